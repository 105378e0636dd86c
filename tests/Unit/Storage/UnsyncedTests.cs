using Bayou.Records;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Xunit;
using static Bayou.Unit.Storage.StoreFixture;

namespace Bayou.Unit.Storage;

/// <summary>Entries that are acknowledged before they are synced. A store that is not disposed of stands for a process that was killed.</summary>
public sealed class UnsyncedTests
{
    private static readonly GroupId Quick = new(9);

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 40)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void KillTakesNothing_AndAPowerCutOnlyTheNewestUnsyncedEntries(int seed)
    {
        var (random, disk) = (new Random(seed), new MemoryDisk(tracksCrash: true));
        var (quick, orders) = (new List<JournalEntry>(), new List<JournalEntry>());
        var (durable, mayLack) = (0, false);
        for (var term = 1UL; term <= 6; term++)
        {
            var store = Open(disk);
            var recovered = EntriesOf(store, Quick);
            Assert.InRange(recovered.Count, durable, quick.Count);
            AssertSame(quick[..recovered.Count], recovered);
            AssertSame(orders, EntriesOf(store, Orders));
            Assert.True(store.MayLackUnsynced || recovered.Count == quick.Count, "Entries are lost, and the store does not say that they may be.");
            Assert.True(mayLack || !store.MayLackUnsynced, "The store suspects a loss although the power never went.");

            quick = [.. recovered, Entry((ulong)recovered.Count + 1, term)];
            store.Commit(Write(Quick, quick[^1]));
            store.ConfirmLosses();
            durable = quick.Count;
            for (var steps = random.Next(200); steps > 0; steps--)
            {
                Step(store, term);
            }

            if (random.Next(2) == 0)
            {
                disk.Crash(random);
                mayLack = true;
            }
            else if (!mayLack)
            {
                durable = quick.Count;
            }
        }

        void Step(SiloStore store, ulong term)
        {
            var next = Entry((ulong)quick.Count + 1, term, random.Next(1, 3000));
            switch (random.Next(12))
            {
                case 0:
                    store.SyncUnsynced();
                    break;
                case 1:
                    store.Pump();
                    break;
                case 2:
                    orders.Add(Entry((ulong)orders.Count + 1, term));
                    store.Commit(Write(Orders, orders[^1]));
                    break;
                case 3:
                    quick.Add(next);
                    store.Commit(Write(Quick, next));
                    durable = quick.Count;
                    break;
                default:
                    quick.Add(next);
                    Assert.True(store.TryAppendUnsynced(Write(Quick, next), messages: 1));
                    break;
            }
        }
    }

    [Fact]
    public void PossibleLoss_IsToldAtEachStart_UntilItIsConfirmed()
    {
        var disk = new MemoryDisk(tracksCrash: true);
        Assert.True(Begin(disk).TryAppendUnsynced(Write(Quick, Entry(2)), messages: 1));
        disk.Crash(new Random(1));
        foreach (var isConfirmed in (bool[])[false, true])
        {
            using var store = Open(disk);
            store.Start();
            Assert.True(store.MayLackUnsynced);
            if (isConfirmed)
            {
                store.ConfirmLosses();
            }
        }

        using var later = Open(disk);
        Assert.False(later.MayLackUnsynced);
    }

    [Fact]
    public void OrderlyStop_LeavesAllInTheJournal_AndNoFileThatAnOlderVersionDoesNotRead()
    {
        var disk = new MemoryDisk(tracksCrash: true);
        using (var store = Begin(disk))
        {
            store.Start();
            Assert.True(store.TryAppendUnsynced(Write(Quick, Entry(2)), messages: 1));
        }

        disk.Crash(new Random(1));
        Assert.All(disk.List("wal"), static name => Assert.StartsWith("wal-", name, StringComparison.Ordinal));
        using var later = Open(disk);
        AssertSame([Entry(1), Entry(2)], EntriesOf(later, Quick));
        Assert.False(later.MayLackUnsynced);
    }

    [Theory]
    [InlineData(SiloStore.MaxUnsyncedMessages / 2, 10)]
    [InlineData(1, 4_000_000)]
    public void BeyondALimit_WritesHaveToBeSynced_UntilTheJournalHasCaughtUp(int messages, int bytes)
    {
        using var store = Begin(new MemoryDisk());
        Assert.Equal([true, true, false], [TryAppend(2), TryAppend(3), TryAppend(4)]);
        while (store.HasWork)
        {
            store.Pump();
        }

        Assert.True(TryAppend(4));

        bool TryAppend(ulong index) => store.TryAppendUnsynced(Write(Quick, Entry(index, bytes: bytes)), messages);
    }

    [Fact]
    public void UnsyncedEntryOfAGroupThatWasDeleted_DoesNotComeBack()
    {
        var disk = new MemoryDisk();
        var store = Begin(disk);
        Assert.True(store.TryAppendUnsynced(Write(Quick, Entry(2)), messages: 1));
        store.Commit(new JournalWrite { Group = Quick, GroupDeleted = true });
        using var later = Open(disk);
        Assert.Empty(later.Groups);
    }

    private static SiloStore Begin(MemoryDisk disk)
    {
        var store = Open(disk);
        store.Commit(Write(Quick, Entry(1)));
        return store;
    }

    private static IReadOnlyList<JournalEntry> EntriesOf(SiloStore store, GroupId group) =>
        store.Groups.FirstOrDefault(recovered => recovered.Group == group)?.Entries ?? [];
}
