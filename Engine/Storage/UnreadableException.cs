namespace Bayou.Storage;

/// <summary>Stored data cannot be read now, but may be readable later, once it is repaired or reachable again.</summary>
public abstract class UnreadableException(string message, Exception? innerException = null) : IOException(message, innerException);

/// <summary>Stored bytes are not what was written. Nothing has been deleted or cut because of it.</summary>
public sealed class StorageCorruptException(string path, long offset, string reason)
    : UnreadableException($"{path}, offset {offset}: {reason}")
{
    /// <summary>File, relative to the data directory.</summary>
    public string Path { get; } = path;

    /// <summary>Where in the file the damage was seen, in bytes.</summary>
    public long Offset { get; } = offset;

    /// <summary>Description of the damage.</summary>
    public string Reason { get; } = reason;
}
