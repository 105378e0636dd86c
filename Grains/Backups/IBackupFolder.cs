namespace Bayou.Grains.Backups;

/// <summary>The place of a <see cref="BackupRepository"/>: a directory, or a bucket. Names have slashes. Failures are <see cref="IOException"/>s.</summary>
public interface IBackupFolder : IDisposable
{
    /// <summary>The files below a folder, with their lengths, by their whole names.</summary>
    Task<Dictionary<string, long>> ListAsync(string folder);

    /// <summary>Null if there is no such file.</summary>
    Task<byte[]?> ReadAsync(string name);

    /// <summary>Writes a file durably. It appears whole or not at all.</summary>
    Task WriteAsync(string name, ReadOnlyMemory<byte> bytes);

    Task DeleteAsync(string name);

    /// <summary>Keeps other writers out until the result is disposed of; throws if one is at work.</summary>
    Task<IAsyncDisposable> LockAsync();
}
