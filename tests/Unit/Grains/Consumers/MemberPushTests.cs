using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Wire;
using Bayou.Grains.Consumers;
using Bayou.Grains.Gateways;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;
using Bayou.Records.Retries;
using Bayou.Replication.Peers;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Xunit;
using static Bayou.Unit.Storage.StoreFixture;

namespace Bayou.Unit.Grains.Consumers;

public sealed class MemberPushTests
{
    /// <summary>Otherwise they would stay pending for ever.</summary>
    [Fact]
    public async Task SequencesWithoutAMessage_ArePassedAndReported()
    {
        using var disk = new MemoryDisk();
        using var store = Open(disk);
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        builder.Add(NewRecord.Of([], [], [], [], "1"u8));
        builder.AddSkipped();
        builder.Add(NewRecord.Of([], [], [], [], "3"u8));
        builder.Add(NewRecord.Of([], [], [], [], "deleted"u8));
        builder.Add(NewRecord.Of([], [], [], [], "5"u8));
        var log = Append(store, builder);

        var plan = new SubscriptionPlan(isQueueGroup: false);
        var member = Plans.NewMember(1);
        plan.AddMember(member);
        plan.Assign(1, 5);
        var passed = new List<ulong>();
        using var push = new MemberPush(member, log.OpenReader(), static sequence => sequence == 4, Everything(), passed.Add);
        Assert.Equal(DeliveryOutcome.Delivered, await push.SendAsync(plan, now: 1));
        Assert.Equal([1ul, 3ul, 5ul], push.Sequences);
        Assert.Equal([2ul, 4ul], passed);
        Assert.Equal(3, plan.PendingCount);
    }

    /// <summary>Two ways to a client keep no order between them.</summary>
    [Fact]
    public async Task AnotherSilo_TakesOverWhenWhatWasSentFromHereHasArrived()
    {
        using var disk = new MemoryDisk();
        using var store = Open(disk);
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        for (var i = 0; i < 5; i++)
        {
            builder.Add(NewRecord.Of([], [], [], [], "1"u8));
        }

        var log = Append(store, builder);

        var plan = new SubscriptionPlan(isQueueGroup: false);
        var member = Plans.NewMember(1);
        plan.AddMember(member);
        plan.Assign(1, 3);
        using var push = new MemberPush(member, log.OpenReader(), static _ => false, Everything(), static _ => { });
        Assert.Equal(DeliveryOutcome.Delivered, await push.SendAsync(plan, now: 1));
        var home = new SiloNumber(2);
        push.Follow(home, [new SequenceRange(1, 2)], now: 1);
        Assert.Equal(SiloNumber.None, push.Home);
        push.Follow(home, [new SequenceRange(3, 3)], now: 1);
        Assert.Equal(home, push.Home);

        plan.Assign(1, 5);
        var order = new Relay();
        Assert.True(push.TryFill(plan, now: 1, order));
        Assert.Equal((4ul, 2ul), (order.Runs[0].First, order.Runs[0].Count));
        Assert.Equal([4ul, 5ul], push.Sequences);

        // The client has moved, and the last message is still on its way.
        push.Follow(SiloNumber.None, [new SequenceRange(4, 4)], now: 1);
        Assert.Equal(home, push.Home);
        push.Follow(SiloNumber.None, [new SequenceRange(5, 5)], now: 1);
        Assert.Equal(SiloNumber.None, push.Home);

        // After a failure to send, the silo gets nothing for a while.
        push.ComeBack(now: 1, CallTimes.Default);
        push.Follow(home, [new SequenceRange(5, 5)], now: 1 + TimeSpan.TicksPerMillisecond);
        Assert.Equal(SiloNumber.None, push.Home);
        push.Follow(home, [new SequenceRange(5, 5)], now: 2 * TimeSpan.TicksPerSecond);
        Assert.Equal(home, push.Home);
    }

    private static GatheringWriter Everything() => new(new ChannelName("orders"), "_INBOX.1", static _ => Task.FromResult(DeliveryOutcome.Delivered));

    private static ChannelLog Append(SiloStore store, RecordBatchBuilder batch)
    {
        var bytes = batch.Build(producerId: 1, batchNumber: 1);
        RecordBatchStamp.Apply(bytes, baseSequence: 1, timestamp: 1, term: 1, accountedBytes: 0);
        var log = store.OpenLog(Orders);
        log.Append(LoggedBatch.Read(bytes), 1);
        return log;
    }
}
