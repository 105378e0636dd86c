using System.Text;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Records;
using Bayou.Storage;
using Bayou.Storage.Disk;
using CsCheck;
using Google.Protobuf;
using Xunit;
using static Bayou.Unit.Storage.StoreFixture;

namespace Bayou.Unit.Grains.Channels;

/// <summary>A leader that does not store repeated publishes, by the publishers' ids.</summary>
public sealed class DeduplicationTests : IDisposable
{
    private const long Second = 1_000_000_000;
    private const int WindowSeconds = 5;

    private readonly MemoryDisk _disk = new();
    private readonly SiloStore _store;
    private readonly Queue<RecordBatch> _proposed = new();
    private ChannelStateMachine _machine = new("orders");
    private LeaderTail _tail;
    private ulong _number;

    public DeduplicationTests()
    {
        _store = Open(_disk);
        _tail = Lead();
    }

    public void Dispose()
    {
        _store.Dispose();
        _disk.Dispose();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void RepeatedMessages_AreLeftOut_WhereverTheFirstOneIs(bool isApplied)
    {
        Assert.Equal(["a", "b"], Propose(now: 1, "a", "b", "a"));
        if (isApplied)
        {
            Apply();
        }

        Assert.Equal(["c"], Propose(now: 2, "b", "c", "a"));
        Apply();
        Assert.Equal(3ul, _machine.LastSequence);
    }

    [Fact]
    public void BatchOfRepetitionsAlone_HasNoMessage_AndIsRememberedAsThere()
    {
        Propose(now: 1, "a");
        Assert.Empty(Propose(now: 2, "a"));
        Assert.Equal(["b"], Propose(now: 3, "b"));
        Apply();
        Assert.Equal(2ul, _machine.LastSequence);
        var origin = _machine.FindProducer(1)!;
        Assert.Equal(3ul, origin.LastNumber);
        Assert.True(origin.TryFind(2, out _, out _));
    }

    [Fact]
    public void MessagesWithoutAnId_AreNeverRepetitions() => Assert.Equal(["", ""], Propose(now: 1, "", ""));

    [Fact]
    public void Ids_OutliveTheirMessages()
    {
        Propose(now: 1, "a", "b");
        Apply();
        _machine.Apply(new ChannelCommand { Trim = _tail.TakeBelow(3) });
        Assert.Equal(0, _machine.MessageCount);
        Assert.Empty(Propose(now: 2, "a"));
    }

    [Fact]
    public void LeaderThatIsToldOfNoWindow_HasIdsForgotten()
    {
        Propose(now: 1, "a");
        Apply();
        _tail = Lead(windowSeconds: 0);
        Assert.Equal(["a"], Propose(now: 2, "a"));
        Apply();
        Assert.Empty(_machine.Recent.ToRecords());
    }

    /// <summary>The state has the form from before there were ids in it.</summary>
    [Fact]
    public void StateWithoutIds_IsReadAndGoesOn()
    {
        _machine =
            ChannelStateMachine.Restore(
                new ChannelState { Name = "orders", FirstSequence = 1, LastSequence = 7, LastTimestamp = 1, Bytes = 70, NextNumber = 1 }.ToByteArray());
        _tail = Lead();
        Assert.Equal(["a"], Propose(now: 1, "a"));
        Apply();
        Assert.Empty(Propose(now: 2, "a"));
        Assert.Equal(8ul, _machine.LastSequence);
    }

    [Fact]
    public void OldestIds_GoWhereThereAreTooMany()
    {
        const int Each = 1000;
        for (var i = 0; i <= RecentMessages.MaxCount / Each; i++)
        {
            Propose(now: 1, [.. Enumerable.Range(i * Each, Each).Select(static id => $"{id}")]);
        }

        Apply();
        Assert.Equal(RecentMessages.MaxCount * 16, _machine.Recent.ToRecords().Sum(static record => record.Ids.Length));
        Assert.Equal(["999"], Propose(now: 1, "999", "1000"));
    }

    /// <summary>Property: an id is stored if no message with it was within the window, or is under way still, whichever silo leads.</summary>
    [Fact]
    public void AnyHistory_StoresEachIdOnceInAWindow() =>
        Gen.Select(Gen.Int[0, 4].Array[1, 4], Gen.Int[0, 3], Gen.Int[0, 5]).Array[1, 60].ForAll(steps =>
        {
            using var history = new DeduplicationTests();
            List<(string Id, int At)> applied = [];
            List<(string Id, int At)> underWay = [];
            var now = 1;
            foreach ((var ids, var pause, var what) in steps)
            {
                now += pause;
                List<string> expected = [];
                foreach (var id in ids.Select(static id => $"{id}"))
                {
                    if (underWay.Any(other => other.Id == id) || applied.Any(stored => stored.Id == id && stored.At >= now - WindowSeconds))
                    {
                        continue;
                    }

                    expected.Add(id);
                    underWay.Add((id, now));
                }

                Assert.Equal(expected, history.Propose(now, [.. ids.Select(static id => $"{id}")]));
                if (what == 0)
                {
                    history.ChangeLeader();
                    underWay.Clear();
                }
                else if (what < 3)
                {
                    history.Apply();
                    applied.AddRange(underWay);
                    underWay.Clear();
                }
            }
        });

    private LeaderTail Lead(int windowSeconds = WindowSeconds) =>
        new(_machine, _store.OpenLog(Orders), new ChannelLimits(), nameBytes: 6, TimeSpan.FromSeconds(windowSeconds));

    /// <summary>Makes another silo lead, from a snapshot; entries under way are lost.</summary>
    private void ChangeLeader()
    {
        _proposed.Clear();
        _machine = ChannelStateMachine.Restore(_machine.Save());
        _tail = Lead();
    }

    /// <summary>Publishes a batch; returns the ids of the messages that are stored.</summary>
    private List<string> Propose(int now, params string[] ids)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        foreach (var id in ids)
        {
            builder.Add(NewRecord.Of([], [], Encoding.UTF8.GetBytes(id), [], "payload"u8));
        }

        var batch = LoggedBatch.Read(_tail.Stamp(builder.Build(producerId: 1, ++_number), term: 1, now * Second));
        _proposed.Enqueue(batch);
        var left = new List<string>();
        foreach (var record in batch)
        {
            left.Add(Encoding.UTF8.GetString(record.MessageId));
        }

        return left;
    }

    private void Apply()
    {
        while (_proposed.TryDequeue(out var batch))
        {
            _machine.Apply(batch);
            _tail.OnApplied(batch);
        }
    }
}
