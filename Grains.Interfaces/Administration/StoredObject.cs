namespace Bayou.Grains.Interfaces.Administration;

/// <summary>An object of an object store.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Size">Bytes of its content.</param>
/// <param name="Time">When it was stored, or deleted.</param>
/// <param name="IsDeleted">Only its name is left.</param>
/// <param name="Link">The store and the object that it stands for; null if it has a content of its own.</param>
public sealed record StoredObject(string Name, long Size, DateTimeOffset Time, bool IsDeleted, string? Link);

/// <summary>The content of an object.</summary>
/// <param name="Size">So many bytes.</param>
/// <param name="CopyToAsync">Writes them to a stream. It throws before the last of them if they are not what was stored.</param>
public sealed record ObjectContent(long Size, Func<Stream, CancellationToken, Task> CopyToAsync);
