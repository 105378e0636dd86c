using Bayou.Storage;
using Bayou.Storage.Disk;
using Xunit;

namespace Bayou.Unit.Storage;

/// <summary>Files that are synced one by one. The device takes every write and no sync.</summary>
public sealed class WrittenFilesTests
{
    private const string Device = "/dev/null";

    private readonly WrittenFiles _written = new();

    [Fact]
    public void WriteThatDidNotReachTheDisk_IsToldByTheNextSyncOfAll()
    {
        using var file = Open();
        _written.Sync();
        file.Write(new byte[10], 0);
        Assert.Throws<DiskFailureException>(_written.Sync);
    }

    [Fact]
    public void WriteThatDidNotReachTheDisk_IsToldAlsoWhenTheFileWasClosed()
    {
        var file = Open();
        file.Write(new byte[10], 0);
        file.Dispose();
        Assert.Throws<DiskFailureException>(_written.Sync);
    }

    [Fact]
    public void FailedSyncOfOneFile_IsToldByTheNextSyncOfAllToo()
    {
        using var file = Open();
        file.Write(new byte[10], 0);
        Assert.Throws<DiskFailureException>(file.Sync);
        Assert.Throws<DiskFailureException>(_written.Sync);
    }

    [Fact]
    public void AfterAFailedSync_NoFileCountsAsDurable()
    {
        using var failing = Open();
        failing.Write(new byte[10], 0);
        Assert.Throws<DiskFailureException>(_written.Sync);

        // The system would report success now, as it does for the second sync of a file that has lost its data.
        var path = Path.GetTempFileName();
        using var file = new RealDiskFile(File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, options: FileOptions.DeleteOnClose), path, _written);
        Assert.Throws<DiskFailureException>(file.Sync);
    }

    [Fact]
    public void FileThatWasOnlyRead_IsNotSynced()
    {
        using (var read = Open())
        {
            _ = read.Read(new byte[10], 0);
        }

        _written.Sync();
    }

    [Fact]
    public void WrittenFileThatWasClosed_IsSyncedLaterAndThenReleased()
    {
        var path = Path.GetTempFileName();
        try
        {
            var handle = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite);
            var file = new RealDiskFile(handle, path, _written);
            file.Write(new byte[10], 0);
            file.Dispose();
            Assert.False(handle.IsClosed);
            _written.Sync();
            Assert.True(handle.IsClosed);
        }
        finally
        {
            File.Delete(path);
        }
    }

    private RealDiskFile Open() => new(File.OpenHandle(Device, FileMode.Open, FileAccess.ReadWrite), Device, _written);
}
