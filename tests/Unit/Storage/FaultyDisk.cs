using Bayou.Storage;

namespace Bayou.Unit.Storage;

/// <summary>A disk whose writes, syncs or reads can be made to fail.</summary>
internal sealed class FaultyDisk(IDisk disk) : IDisk
{
    public bool FailsWrites { get; set; }

    public bool FailsSyncs { get; set; }

    /// <summary>The file that cannot be read past the cache, as one with a bad sector; null for none.</summary>
    public string? Unreadable { get; set; }

    /// <summary>Whether writes are dropped, so that a test can measure the cost of the store itself.</summary>
    public bool IsSilent { get; set; }

    /// <summary>Runs in each sync of a file.</summary>
    public Action? Syncing { get; set; }

    public long FreeBytes => disk.FreeBytes;

    public long CapacityBytes => disk.CapacityBytes;

    public IDiskFile Open(string path, bool create = false) => new FaultyFile(disk.Open(path, create), this);

    public IDiskFile OpenUncached(string path) => new FaultyFile(disk.OpenUncached(path), this, failsReads: path == Unreadable);

    public bool Exists(string path) => disk.Exists(path);

    public long LengthOf(string path) => disk.LengthOf(path);

    public IReadOnlyList<string> List(string directory) => disk.List(directory);

    public void Delete(string path) => disk.Delete(path);

    public void DeleteEmptyDirectory(string path) => disk.DeleteEmptyDirectory(path);

    public void Rename(string source, string target) => disk.Rename(source, target);

    public void CreateDirectory(string path) => disk.CreateDirectory(path);

    public void SyncDirectory(string path) => Check(FailsSyncs);

    public void SyncAll() => Check(FailsSyncs);

    public void Dispose() => disk.Dispose();

    private static void Check(bool fails)
    {
        if (fails)
        {
            throw new DiskFailureException("input/output error");
        }
    }

    private sealed class FaultyFile(IDiskFile file, FaultyDisk disk, bool failsReads = false) : IDiskFile
    {
        public long Length => file.Length;

        public int Read(Span<byte> buffer, long offset)
        {
            Check(failsReads);
            return file.Read(buffer, offset);
        }

        public void Write(ReadOnlySpan<byte> bytes, long offset)
        {
            Check(disk.FailsWrites);
            if (!disk.IsSilent)
            {
                file.Write(bytes, offset);
            }
        }

        public void Sync()
        {
            Check(disk.FailsSyncs);
            disk.Syncing?.Invoke();
            if (!disk.IsSilent)
            {
                file.Sync();
            }
        }

        public void SetLength(long length) => file.SetLength(length);

        public void Extend(long length) => file.Extend(length);

        public void Dispose() => file.Dispose();
    }
}
