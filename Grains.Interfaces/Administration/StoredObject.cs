namespace Bayou.Grains.Interfaces.Administration;

/// <summary>An object of an object store.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Size">Bytes of its content.</param>
/// <param name="Time">When it was stored, or deleted.</param>
/// <param name="IsDeleted">Whether the object was deleted, so that only its name is left.</param>
/// <param name="Link">The store and the object that this one links to; null if it has content of its own.</param>
public sealed record StoredObject(string Name, long Size, DateTimeOffset Time, bool IsDeleted, string? Link);

/// <summary>The content of an object.</summary>
/// <param name="Size">Length of the content in bytes.</param>
/// <param name="CopyToAsync">Writes the content to a stream. Throws before the last bytes if the content differs from what was stored.</param>
public sealed record ObjectContent(long Size, Func<Stream, CancellationToken, Task> CopyToAsync);
