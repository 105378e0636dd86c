using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>Both kinds of delivery on a <see cref="FakeChannel"/>: the rules that they share, and the work that a message takes.</summary>
public sealed class DeliveryPumpTests
{
    private static readonly ConsumerSettings Worker = new() { Name = "worker", Protocol = 1, AckWait = TimeSpan.FromHours(1), MaxWaiting = 2000 };

    private readonly FakeChannel _channel = new();
    private readonly Inboxes _inboxes = new();

    public enum Kind
    {
        Subscription,
        Consumer,
    }

    [Theory]
    [InlineData(Kind.Subscription)]
    [InlineData(Kind.Consumer)]
    public void WithoutALease_NothingIsSent_AndTheOthersAreAskedOnceInAPause(Kind kind)
    {
        Begin(kind, receivers: 1);
        _channel.Publish();
        Assert.Equal(1, Arrivals(receivers: 1));

        _channel.HoldsLease = false;
        _channel.Publish();
        var asked = _channel.Confirmations;
        _channel.Run(TimeSpan.FromMilliseconds(49));
        Assert.InRange(asked, 1, 2);
        Assert.Equal((asked, 1), (_channel.Confirmations, Arrivals(receivers: 1)));

        _channel.HoldsLease = true;
        _channel.Run(TimeSpan.FromMilliseconds(1));
        Assert.Equal(2, Arrivals(receivers: 1));
    }

    [Fact]
    public async Task NoWaitPullBehindAnother_GetsNoMessages_AlthoughTheConfirmationCameTooLateForALease()
    {
        var consumer = BeginConsumer(Worker with { MaxWaiting = 1 }, receivers: 1);
        _channel.HoldsLease = false;
        _channel.Run(consumer.PullAsync(new PullOrder("hasty", Batch: 3, MaxBytes: 0, default, HasToWait: false, Heartbeat: default)));
        Assert.Equal(ReceiverNotice.NoMessages, Assert.Single(await _inboxes["hasty"].ReceiveAsync(1)).Notice);
    }

    [Theory]
    [InlineData(Kind.Subscription)]
    [InlineData(Kind.Consumer)]
    public void Leaving_BringsAcksIntoTheLog_AndSendsNothingMore(Kind kind)
    {
        var (acknowledge, leave) = Begin(kind, receivers: 1);
        _channel.Publish();
        acknowledge(1);
        var leaving = leave();
        _channel.Run();
        _channel.Publish();
        Assert.True(leaving.IsCompletedSuccessfully);
        Assert.Equal([(1UL, 1UL)], _channel.Log[^1].Acknowledged.Select(static range => (range.First, range.Last)));
        Assert.Equal(1, Arrivals(receivers: 1));
    }

    [Theory]
    [InlineData(Kind.Subscription)]
    [InlineData(Kind.Consumer)]
    public void MessageToAThousandReceivers_TakesNoMoreStepsThanToTen(Kind kind) =>
        Assert.InRange(new DeliveryPumpTests().StepsOfMessages(kind, receivers: 1000), 1, 1.2 * StepsOfMessages(kind, receivers: 10));

    [Fact]
    public void RemovalBesideManyPendingMessages_TakesNoMoreStepsThanBesideAThousand() =>
        Assert.InRange(new DeliveryPumpTests().StepsOfRemovals(pending: 100_000), 1, StepsOfRemovals(pending: 1000));

    [Theory]
    [InlineData(100)]
    [InlineData(5000)]
    public void PendingMessagesThatAreGone_AreEnded_HoweverTheyWent(int pending)
    {
        var consumer = BeginConsumer(Worker, receivers: 1);
        _channel.Publish(pending);
        _channel.Remove(50, 50);
        Assert.Equal(pending - 1, _channel.Run(consumer.InspectAsync()).AckPendingCount);
        _channel.FirstSequence = 11;
        _channel.Remove(60, 69);
        Assert.Equal(pending - 21, _channel.Run(consumer.InspectAsync()).AckPendingCount);
        _channel.Remove(80, (ulong)pending);
        Assert.Equal(58, _channel.Run(consumer.InspectAsync()).AckPendingCount);
        _channel.Remove(20, 20);
        Assert.Equal(57, _channel.Run(consumer.InspectAsync()).AckPendingCount);
    }

    [Fact]
    public void MoreRemovalsThanAreKeptForAnIdleConsumer_AreFoundAllTheSame()
    {
        var consumer = BeginConsumer(Worker, receivers: 1);
        _channel.Publish(140_000);
        _channel.Remove(2, 2);
        _channel.Run(consumer.InspectAsync());
        for (var sequence = 4UL; sequence <= 140_000; sequence += 2)
        {
            _channel.Remove(sequence, sequence);
        }

        Assert.Equal(70_000, _channel.Run(consumer.InspectAsync()).AckPendingCount);
    }

    [Fact]
    public void StoppedConsumer_LeavesNoListenerOnTheChannel_AlthoughItIsInspected()
    {
        var consumer = BeginConsumer(Worker, receivers: 1);
        _channel.Publish(5000);
        _channel.Remove(2, 2);
        _channel.Run(consumer.InspectAsync());
        Assert.True(_channel.IsWatchedForRemovals);
        consumer.Stop(ReceiverNotice.ConsumerDeleted);
        _channel.Remove(4, 4);
        _channel.Run(consumer.InspectAsync());
        Assert.False(_channel.IsWatchedForRemovals);
    }

    private long StepsOfMessages(Kind kind, int receivers)
    {
        const int Messages = 50;
        var (acknowledge, _) = Begin(kind, receivers);
        var before = _channel.Steps;
        for (var sequence = 1UL; sequence <= Messages; sequence++)
        {
            _channel.Publish();
            acknowledge(sequence);
            _channel.Run();
        }

        Assert.Equal(Messages, Arrivals(receivers));
        return _channel.Steps - before;
    }

    /// <summary>As in a work queue whose consumer has as many messages as it may: each ack removes a message and makes room for the next.</summary>
    private long StepsOfRemovals(int pending)
    {
        var consumer = BeginConsumer(Worker with { MaxPending = pending }, receivers: 1);
        _channel.Publish(pending + 100);
        var before = 0L;
        for (var sequence = 2UL; sequence <= 100; sequence++)
        {
            before = sequence == 50 ? _channel.Steps : before;
            _channel.Run(consumer.AcknowledgeAsync([new ConsumerAck(sequence)], isConfirmed: false));
            _channel.Remove(sequence, sequence);
            _channel.Run();
        }

        Assert.Equal(pending + 99, Arrivals(receivers: 1));
        return _channel.Steps - before;
    }

    [Fact]
    public void ClientThatSubscribesLate_GetsItsMessagesAtOnce()
    {
        var inbox = _inboxes["_INBOX.1"];
        inbox.Rest = 0;
        var consumer = BeginConsumer(Worker with { Address = "_INBOX.1" }, receivers: 0);
        consumer.Resume();
        _channel.Publish();
        _channel.Run(TimeSpan.FromSeconds(1.5));

        inbox.Subscribe();
        _channel.Run();
        Assert.Equal(1, inbox.MessageCount);

        consumer.Stop(ReceiverNotice.ConsumerDeleted);
        _channel.Run();
        Assert.False(inbox.IsWatched);
    }

    /// <summary>All messages of the fake channel have one subject. A leader has left 1 and 2 pending.</summary>
    [Fact]
    public void OrderedQueueGroup_GoesOnWithTheFirstPendingMessageOfAKey_AndSendsTheNextWhenItsAckIsInTheLog()
    {
        _channel.Policy = new() { OrderBy = "subject" };
        _channel.Publish(3);
        var state = new SubscriptionSnapshot(
            DurableName: "", "group", new ClientId("client"), 2, 2, Pending: [new(1, 2)], new Dictionary<ulong, uint>(), [Plans.NewMember(1).State]);
        var subscription = new SubscriptionDelivery(
            new SubscriptionId(_channel.Group, 1), _channel, state, new DeliveryWays(_inboxes, Link: null!), deadLetters: null, _channel.Turns, _channel.Time,
            FakeChannel.Fail);
        subscription.Resume();
        for (var sequence = 1UL; sequence <= 3; sequence++)
        {
            _channel.Run();
            Assert.Equal(((int)sequence, (int)sequence - 1), (Arrivals(1), _channel.Log.Sum(static progress => progress.Acknowledged.Count)));
            subscription.Acknowledge(new AckBatch(1, [new SequenceRange(sequence, sequence)]));
        }
    }

    private int Arrivals(int receivers) => Enumerable.Range(1, receivers).Sum(receiver => _inboxes[$"_INBOX.{receiver}"].MessageCount);

    private (Action<ulong> Acknowledge, Func<Task> Leave) Begin(Kind kind, int receivers)
    {
        if (kind == Kind.Consumer)
        {
            var consumer = BeginConsumer(Worker, receivers);
            return (sequence => _channel.Run(consumer.AcknowledgeAsync([new ConsumerAck(sequence)], isConfirmed: false)), consumer.LeaveAsync);
        }

        var members = Enumerable.Range(1, receivers).Select(static id => Plans.NewMember((ulong)id).State).ToList();
        var state = new SubscriptionSnapshot(DurableName: "", "group", new ClientId("client"), 0, 0, Pending: [], new Dictionary<ulong, uint>(), members);

        // Without acks from another silo there is nothing to relay, so the link is not used.
        var subscription = new SubscriptionDelivery(
            new SubscriptionId(_channel.Group, 1), _channel, state, new DeliveryWays(_inboxes, Link: null!), deadLetters: null, _channel.Turns, _channel.Time,
            FakeChannel.Fail);
        subscription.Resume();
        _channel.Run();
        return (sequence => subscription.Acknowledge(new AckBatch(1, [new SequenceRange(sequence, sequence)])), subscription.LeaveAsync);
    }

    private ConsumerDelivery BeginConsumer(ConsumerSettings settings, int receivers)
    {
        var consumer = new ConsumerDelivery(
            _channel, settings, new ConsumerStartState(After: 0, State: null, Newest: null, Matches: null), number: 1, (_, inbox) => _inboxes[inbox],
            static () => "pin", _channel.Turns, _channel.Time, FakeChannel.Fail);
        for (var receiver = 1; receiver <= receivers; receiver++)
        {
            _channel.Run(consumer.PullAsync(new PullOrder($"_INBOX.{receiver}", int.MaxValue, MaxBytes: 0, default, HasToWait: true, Heartbeat: default)));
        }

        return consumer;
    }
}
