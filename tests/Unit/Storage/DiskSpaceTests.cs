using Bayou.Storage;
using Bayou.Storage.Disk;
using Xunit;
using static Bayou.Unit.Storage.StoreFixture;

namespace Bayou.Unit.Storage;

/// <summary>A disk that fills up, and a journal that grows without checkpoints.</summary>
[Trait("Features", "S3")]
public sealed class DiskSpaceTests : IDisposable
{
    private const long Capacity = 10 << 20;
    private const long Ballast = 100 << 10;

    private static readonly StorageOptions Options = Small with { BallastBytes = Ballast };

    private readonly SmallDisk _disk = new(new MemoryDisk(), Capacity);

    public void Dispose() => _disk.Dispose();

    [Fact]
    public void Ballast_IsAHundredthAtMost()
    {
        Open(_disk, Options).Dispose();
        Assert.Equal(Ballast, _disk.LengthOf("BALLAST"));

        using var smaller = new SmallDisk(new MemoryDisk(), Capacity / 2);
        Open(smaller, Options).Dispose();
        Assert.Equal(Capacity / 200, smaller.LengthOf("BALLAST"));

        using var volatileDisk = new MemoryDisk();
        Open(volatileDisk, Options).Dispose();
        Assert.False(volatileDisk.Exists("BALLAST"));
    }

    [Theory]
    [InlineData(long.MaxValue, 40_000_000)]
    [InlineData(3_000_000_000, 30_000_000)]
    [InlineData(1_000_000, 24 << 20)]
    public void BallastOfALargeDisk_FollowsTheLimitOfTheStore(long limit, long expected)
    {
        using var large = new SmallDisk(new MemoryDisk(), 40_000_000_000);
        _ = new DiskSpace(large, new StorageOptions { LimitBytes = limit }, static _ => { });
        Assert.Equal(expected, large.LengthOf("BALLAST"));
    }

    [Fact]
    public void FullDisk_IsSeenBeforeItIsFullAndForgottenOnceThereIsRoom()
    {
        using var store = Open(_disk, Options);
        Assert.False(store.IsNearlyFull);
        _disk.ForeignBytes = Capacity * 94 / 100;
        FillJournal(store, 1, 80);
        Assert.Equal((true, true), (store.IsNearlyFull, store.IsShortOfSpace));

        // Little more is not enough for others to give back what they took over.
        _disk.ForeignBytes += _disk.FreeBytes - (Capacity * 55 / 1000);
        Assert.Equal((false, true), (store.IsNearlyFull, store.IsShortOfSpace));
        _disk.ForeignBytes = 0;
        Assert.Equal((false, false), (store.IsNearlyFull, store.IsShortOfSpace));
    }

    /// <summary>The sizes are those of a server, which would fill the disk with a journal of two files.</summary>
    [Theory]
    [InlineData(1 << 20)]
    [InlineData(3 << 20)]
    [InlineData(7 << 20)]
    public void DiskSmallerThanAJournal_IsServedAtEachStart(int capacity)
    {
        using var disk = new SmallDisk(new MemoryDisk(), capacity);
        for (var start = 0UL; start < 5; start++)
        {
            using var store = Open(disk, new StorageOptions());
            FillJournal(store, (start * 100) + 1, 100);
            CheckIn(store, applied: (start + 1) * 100);
        }
    }

    [Fact]
    public void DiskSmallerThanWhatStaysFree_TakesNoPublishesAndSaysWhy()
    {
        var notes = new List<string>();
        using var store = SiloStore.Open(new SmallDisk(new MemoryDisk(), 3 << 20), new StorageOptions(), e => throw e, notes.Add);
        Assert.True(store.IsNearlyFull);
        FillJournal(store, 1, 70);
        Assert.EndsWith("With 3 MiB in all it is too small.", Assert.Single(notes), StringComparison.Ordinal);
    }

    /// <summary>The share of the server does not matter where other programs have filled the disk.</summary>
    [Fact]
    public void DiskThatOthersHaveFilled_IsServedWithTheLittleThatIsLeft()
    {
        using var disk = new SmallDisk(new MemoryDisk(), 1L << 40) { ForeignBytes = (1L << 40) - (1 << 20) };
        for (var start = 0UL; start < 3; start++)
        {
            using var store = Open(disk, new StorageOptions());
            Assert.True(store.IsNearlyFull);
            FillJournal(store, (start * 20) + 1, 20);
        }
    }

    [Fact]
    public void MessagesRemovedFromAFullDisk_AskForTheCheckpointThatGivesTheirSpaceBack()
    {
        using var store = Open(_disk, Options);
        var log = store.OpenLog(Orders);
        for (var i = 1UL; i <= 40; i++)
        {
            store.Commit(Write(Orders, new JournalEntry(i, 1, 1, Batch(i, payloadBytes: 3500).Bytes)));
            log.Append(Batch(i, payloadBytes: 3500), i);
        }

        var due = 0;
        store.CheckpointDue += () => due++;
        log.TrimTo(10);
        Assert.Equal(0, due);

        _disk.ForeignBytes = _disk.FreeBytes - (400 << 10);
        FillJournal(store, 41, 40);
        Assert.Equal(1, due);
        CheckIn(store, applied: 80);
        log.TrimTo(40);
        Assert.Equal(2, due);
        var free = _disk.FreeBytes;
        CheckIn(store, applied: 80);
        Assert.True(_disk.FreeBytes > free, $"{_disk.FreeBytes} bytes are free, and were {free}.");
    }

    [Fact]
    public void WriteWithoutSpace_TakesTheBallastAndGoesOn()
    {
        using var store = Open(_disk, Options);
        var written = FillJournal(store, 1, 20);
        _disk.ForeignBytes = _disk.FreeBytes;
        FillJournal(store, written + 1, 5);
        Assert.False(_disk.Exists("BALLAST"));
        Assert.True(store.IsNearlyFull);

        // The room is enough for the checkpoint that gives journal files back.
        CheckIn(store, applied: 25);
        Assert.False(_disk.Exists("BALLAST"));
        _disk.ForeignBytes = 0;
        FillJournal(store, 26, 1);
        CheckIn(store, applied: 26);
        Assert.True(_disk.Exists("BALLAST"));
        Assert.False(store.IsNearlyFull);
    }

    /// <summary>A channel writes while it holds the lock of its readers.</summary>
    [Fact]
    public void Ballast_GoesWithoutWaitingForASync()
    {
        var space = new DiskSpace(_disk, Options, _ => { });
        var syncs = _disk.DirectorySyncCount;
        Assert.True(space.TryGiveUpBallast());
        Assert.Equal(syncs, _disk.DirectorySyncCount);
    }

    [Fact]
    public void WriteWithoutSpaceAndWithoutBallast_StopsTheStore()
    {
        var failures = new List<Exception>();
        using var store = SiloStore.Open(_disk, Options with { BallastBytes = 0 }, failures.Add);
        _disk.ForeignBytes = _disk.FreeBytes;
        Assert.Throws<DiskFullException>(() => FillJournal(store, 1, 40));
        Assert.IsType<DiskFullException>(Assert.Single(failures));
    }

    [Fact]
    public void JournalWithoutCheckpoints_AsksMoreLoudlyAndThenForPublishesToBeRefused()
    {
        using var store = Open(new MemoryDisk(), Small with { MaxJournalBytes = 512 << 10 });
        var (due, overdue) = (0, 0);
        store.CheckpointDue += () => due++;
        store.CheckpointOverdue += () => overdue++;
        FillJournal(store, 1, 40);
        Assert.Equal((1, 0, false), (due, overdue, store.IsNearlyFull));
        FillJournal(store, 41, 30);
        Assert.Equal((1, 1, false), (due, overdue, store.IsNearlyFull));
        FillJournal(store, 71, 70);
        Assert.Equal((1, 1, true), (due, overdue, store.IsNearlyFull));
        Assert.InRange(store.Statistics.JournalBytes, 512 << 10, 700 << 10);

        // One that has only begun gives nothing back.
        var checkpoint = store.BeginCheckpoint();
        Assert.True(store.IsNearlyFull);
        checkpoint.Add(State(Orders, applied: 140));
        checkpoint.Complete();
        Assert.False(store.IsNearlyFull);
        Assert.Equal(0, store.Statistics.JournalBytes);
    }

    [Fact]
    public void JournalOverItsBound_IsKnownAfterARestart()
    {
        using var disk = new MemoryDisk();
        var options = Small with { MaxJournalBytes = 256 << 10 };
        using (var store = Open(disk, options))
        {
            FillJournal(store, 1, 100);
        }

        using var again = Open(disk, options);
        Assert.True(again.IsNearlyFull);
        CheckIn(again, applied: 100);
        Assert.False(again.IsNearlyFull);
    }

    private static ulong FillJournal(SiloStore store, ulong from, int count)
    {
        for (var i = 0; i < count; i++)
        {
            store.Commit(Write(Orders, Entry(from + (ulong)i, bytes: 3500)));
        }

        return from + (ulong)count - 1;
    }
}
