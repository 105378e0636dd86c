namespace Bayou.Storage;

/// <summary>
/// The store's only access to files. Paths are relative to one root, separated by '/'. An operation that changes the disk
/// throws <see cref="DiskFailureException"/> when it fails; callers do not retry it, except for a write that found no space
/// (<see cref="DiskFullException"/>).
/// </summary>
public interface IDisk : IDisposable
{
    /// <summary>Bytes that can still be written.</summary>
    long FreeBytes { get; }

    /// <summary>Total size of the disk in bytes; 0 for a disk that never gets full.</summary>
    long CapacityBytes => 0;

    /// <summary>Stays the same for as long as the system keeps what was written and not synced, which is until the machine stops. Empty if unknown.</summary>
    Guid Boot => Guid.Empty;

    /// <summary>Opens a file for reading and writing. A missing file is a <see cref="FileNotFoundException"/> unless <paramref name="create"/>.</summary>
    IDiskFile Open(string path, bool create = false);

    /// <summary>
    /// Opens a file for reads that bypass the system's cache, where the disk supports it. The cache may hold data that a failed sync never brought to the
    /// disk, and it hides damage to data that was read before.
    /// </summary>
    IDiskFile OpenUncached(string path) => Open(path);

    /// <summary>
    /// Opens a file that is written in whole 4 KiB blocks, from memory aligned to 4 KiB, and synced at once. Writes bypass the system's cache where the
    /// disk supports it, which saves a copy and shortens the sync.
    /// </summary>
    IDiskFile OpenUnbuffered(string path) => Open(path);

    bool Exists(string path);

    /// <summary>Length of a file in bytes, or -1 where there is none.</summary>
    long LengthOf(string path);

    /// <summary>Sorted names (without the directory) of a directory's entries; empty if the directory does not exist.</summary>
    IReadOnlyList<string> List(string directory);

    /// <summary>Creates a file that occupies the given space without writing all of it; false if the disk cannot do that or has no room.</summary>
    bool TryReserve(string path, long bytes) => false;

    /// <summary>Removes a file; one that is not there is no error.</summary>
    void Delete(string path);

    /// <summary>Removes a directory if it is empty; otherwise does nothing.</summary>
    void DeleteEmptyDirectory(string path);

    /// <summary>Renames a file, replacing any file of the target name.</summary>
    void Rename(string source, string target);

    void CreateDirectory(string path);

    /// <summary>Makes creations, renames and deletions in a directory durable. The empty path is the root.</summary>
    void SyncDirectory(string path);

    /// <summary>Makes everything written through this disk durable.</summary>
    void SyncAll();

    /// <summary>Registers a callback that is called once if another server is found to own the disk. Nothing may be written after that.</summary>
    void Watch(Action<Exception> fail)
    {
    }
}

/// <summary>An open file of an <see cref="IDisk"/>. Reads and writes at given offsets may come from several threads.</summary>
public interface IDiskFile : IDisposable
{
    long Length { get; }

    /// <summary>Reads until the buffer is full or the file ends; returns how many bytes were read.</summary>
    int Read(Span<byte> buffer, long offset);

    void Write(ReadOnlySpan<byte> bytes, long offset);

    /// <summary>Returns when all that was written to this file, and its length, are durable.</summary>
    void Sync();

    /// <summary>Lets the disk begin to write a range, so that a later sync finds less to do. It does not wait, and promises nothing.</summary>
    void BeginWriteBack(long offset, long length)
    {
    }

    /// <summary>Cuts the file, or extends it by a hole.</summary>
    void SetLength(long length);

    /// <summary>Extends the file by zeros that occupy real space, so that later writes there change no metadata.</summary>
    void Extend(long length);
}
