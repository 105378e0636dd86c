using Bayou.Storage;
using Bayou.Storage.Disk;
using Xunit;
using static Bayou.Unit.Storage.StoreFixture;

namespace Bayou.Unit.Storage;

/// <summary>The disk with the calls that only Linux has, and without them as on other systems.</summary>
public abstract class RealDiskTests(bool isPortable) : IDisposable
{
    public sealed class OfLinux() : RealDiskTests(isPortable: false);

    public sealed class Portable() : RealDiskTests(isPortable: true);

    private readonly string _root = Directory.CreateTempSubdirectory("bayou-storage-").FullName;

    public void Dispose()
    {
        GC.SuppressFinalize(this);
        Directory.Delete(_root, recursive: true);
    }

    private RealDisk OpenDisk() => new(_root, isShared: false, log: null, isPortable);

    [Fact]
    public void SecondServerOnTheSameDirectory_IsRefusedByName()
    {
        using var first = OpenDisk();
        var refusal = Assert.Throws<DirectoryInUseException>(() => OpenDisk());
        Assert.Contains(_root, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void NewFolder_IsClosedToOtherUsers()
    {
        using var disk = OpenDisk();
        disk.CreateDirectory("messages");
        Assert.False(new DirectoryInfo(Path.Combine(_root, "messages")).UnixFileMode.HasFlag(UnixFileMode.OtherExecute));
    }

    [Fact]
    public void FailedOpen_ReleasesTheDirectory()
    {
        Open(OpenDisk()).Dispose();
        File.Delete(Path.Combine(_root, "wal", "wal-0000000000000001.log"));
        Assert.Throws<StorageCorruptException>(() => Open(OpenDisk()));
        using var disk = OpenDisk();
        Assert.True(disk.Exists("IDENT.a"));
    }

    [Fact]
    public void SyncThatTheSystemRefuses_Throws()
    {
        using var device = File.OpenHandle("/dev/null", FileMode.Open, FileAccess.Write);
        var failure = Assert.Throws<DiskFailureException>(() => NativeDisk.SyncData(device, "/dev/null"));
        Assert.Contains("fdatasync of /dev/null", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void WriteThatTheSystemRefuses_Throws()
    {
        using var file = new RealDiskFile(File.OpenHandle("/dev/full", FileMode.Open, FileAccess.ReadWrite), "/dev/full");
        Assert.Throws<DiskFullException>(() => file.Write(new byte[10], 0));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(4096)]
    [InlineData(10_001)]
    public void UnbufferedFile_IsExtendedWhereverItWasCut(int length)
    {
        using var disk = OpenDisk();
        var bytes = new byte[20_000];
        new Random(7).NextBytes(bytes);
        using (var file = disk.Open("file", create: true))
        {
            file.Write(bytes, 0);
            file.SetLength(length);
        }

        const int Extended = 3 << 20;
        using (var unbuffered = disk.OpenUnbuffered("file"))
        {
            unbuffered.Extend(Extended);
            Assert.Equal(Extended, unbuffered.Length);
        }

        var read = File.ReadAllBytes(Path.Combine(_root, "file"));
        Assert.True(read.AsSpan(0, length).SequenceEqual(bytes.AsSpan(0, length)));
        Assert.Equal(-1, read.AsSpan(length).IndexOfAnyExcept((byte)0));
    }

    [Fact]
    public void UncachedFile_ReadsWhatWasWrittenAtEveryOffsetAndLength()
    {
        using var disk = OpenDisk();
        var bytes = new byte[(2 << 20) + 777];
        new Random(7).NextBytes(bytes);
        using (var file = disk.Open("file", create: true))
        {
            file.Write(bytes, 0);
        }

        using var uncached = disk.OpenUncached("file");
        Assert.Equal(bytes.Length, uncached.Length);
        foreach (var (offset, length) in new[] { (0, bytes.Length), (1, 5000), (4095, 2), (4096, 4096), (1_048_575, 1_048_579), (bytes.Length - 1, 1) })
        {
            var read = new byte[length];
            Assert.Equal(length, uncached.Read(read, offset));
            Assert.True(bytes.AsSpan(offset, length).SequenceEqual(read), $"{length} bytes at {offset}");
        }

        Assert.Equal(777, uncached.Read(new byte[10_000], 2 << 20));
        Assert.Equal(0, uncached.Read(new byte[10], bytes.Length));
        Assert.Throws<FileNotFoundException>(() => disk.OpenUncached("missing"));
        Assert.Throws<FileNotFoundException>(() => disk.OpenUncached("missing/file"));
    }

    [Fact]
    public void Reserve_TakesTheSpaceAtOnce()
    {
        using var disk = OpenDisk();
        Assert.True(disk.CapacityBytes > disk.FreeBytes);
        Assert.True(disk.TryReserve("BALLAST", 64 << 20), "this file system has no fallocate");
        Assert.Equal(64 << 20, disk.LengthOf("BALLAST"));

        // More than any file may have. Of less the system gives what there is before it refuses, and everybody else has a full disk meanwhile.
        Assert.False(disk.TryReserve("TOO MUCH", 1L << 60));
        Assert.False(disk.Exists("TOO MUCH"));
    }

    [Fact]
    public void OpenFile_MayBeReplacedAndDeleted()
    {
        using var disk = OpenDisk();
        using var replaced = disk.Open("old", create: true);
        replaced.Write([1], 0);
        using (var file = disk.Open("new", create: true))
        {
            file.Write([2], 0);
            disk.Rename("new", "old");
            disk.SyncAll();
        }

        var read = new byte[1];
        Assert.Equal(1, replaced.Read(read, 0));
        Assert.Equal(1, read[0]);
        using var open = disk.Open("old");
        disk.Delete("old");
        Assert.False(disk.Exists("old"));
        open.Write([3], 0);
        disk.SyncAll();
    }

    [Fact]
    public void StoreOnDisk_KeepsWhatItAcknowledged()
    {
        using (var store = Open(OpenDisk()))
        {
            store.Start();
            using var done = new CountdownEvent(300);
            for (var i = 1UL; i <= 300; i++)
            {
                var write = Write(Orders, new JournalEntry(i, 1, 1, Batch(i, payloadBytes: 400).Bytes));
                write.Completed = _ => done.Signal();
                store.Append(write);
            }

            done.Wait(TestContext.Current.CancellationToken);
            var log = store.OpenLog(Orders);
            for (var i = 1UL; i <= 150; i++)
            {
                log.Append(Batch(i, payloadBytes: 400), i);
            }

            var checkpoint = store.BeginCheckpoint();
            var rest = new JournalWrite { Group = Orders };
            rest.Entries.AddRange(Enumerable.Range(151, 150).Select(i => new JournalEntry((ulong)i, 1, 1, Batch((ulong)i, payloadBytes: 400).Bytes)));
            store.Append(rest);
            checkpoint.Add(State(Orders, applied: 150));
            log.TrimTo(100);
            checkpoint.Complete();
        }

        using var again = Open(OpenDisk());
        Assert.Equal(150UL, again.Groups[0].AppliedIndex);
        Assert.Equal(150, again.Groups[0].Entries.Count);
        Assert.Equal(Enumerable.Range(1, 150).Select(i => (ulong)i), ReadAll(again.OpenLog(Orders)).Select(batch => batch.BaseSequence));
        Assert.True(again.FreeBytes > 0);
        Assert.Equal(new ScrubStep(0, 0, true), again.Scrub(long.MaxValue) with { Bytes = 0 });
    }
}
