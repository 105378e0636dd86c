using System.Threading.Channels;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Replication;
using Microsoft.Extensions.Time.Testing;
using Xunit;
using Record = Bayou.Records.Record;

namespace Bayou.Unit.Grains.Consumers;

public sealed class SubscriptionDeliveryTests
{
    /// <summary>Each push ends with a look at the clock, so that its timer tells how many there were.</summary>
    [Fact]
    public async Task MessageToAGroup_IsNoWorkForMembersThatDoNotGetIt()
    {
        const int messages = 20;
        await using var fixture = await ConsumerFixture.StartAsync();
        var (time, port) = (new CountingTime(), new Port());
        var members = Enumerable.Range(1, 1000).Select(static id => Plans.NewMember((ulong)id).State).ToList();
        var state = new SubscriptionSnapshot(
            DurableName: "", "group", new ClientId("client"), LastSent: 0, ReservedTo: 0, Pending: [], new Dictionary<ulong, uint>(), members);
        var turns = new SerialExecutor(PoolScheduler.Instance, static exception => Assert.Fail($"{exception}"));
        var delivery = await turns.RunAsync(() => Task.FromResult(new SubscriptionDelivery(
            new SubscriptionId(fixture.Channel.Group, 1), fixture.Channel, state, new DeliveryWays(port, fixture.Links), deadLetters: null, turns, time,
            static exception => Assert.Fail($"{exception}"))));
        delivery.Resume();
        var inboxes = new HashSet<string>();
        for (ulong sequence = 1; sequence <= messages; sequence++)
        {
            await fixture.PublishAsync("s.1");
            var (inbox, arrived) = await port.Arrivals.Reader.ReadAsync(ConsumerFixture.Cancellation);
            Assert.Equal(sequence, arrived);
            Assert.True(inboxes.Add(inbox));
        }

        Assert.Equal(messages, (await delivery.InspectAsync()).PendingCount);
        Assert.InRange(time.Changes, 1, 20 * messages);
        await delivery.StopAsync();
    }

    [Fact]
    public async Task Message_IsNoWorkForAClosedDurable_UntilItResumes()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var (turns, port) = (new CountingExecutor(), new Port());
        var closed = new SubscriptionSnapshot("d", QueueGroup: "", new ClientId("client"), LastSent: 0, ReservedTo: 0, [], new Dictionary<ulong, uint>(), []);
        var delivery = await turns.RunAsync(() => Task.FromResult(new SubscriptionDelivery(
            new SubscriptionId(fixture.Channel.Group, 1), fixture.Channel, closed, new DeliveryWays(port, fixture.Links), deadLetters: null, turns,
            fixture.Time, static exception => Assert.Fail($"{exception}"))));
        await fixture.PublishAsync("s.1");
        Assert.Equal(0, turns.Posted);

        await delivery.RefreshAsync(closed with { Members = [Plans.NewMember(1).State] });
        delivery.Resume();
        Assert.Equal(1UL, (await port.Arrivals.Reader.ReadAsync(ConsumerFixture.Cancellation)).Sequence);
        await fixture.PublishAsync("s.1");
        Assert.Equal(2UL, (await port.Arrivals.Reader.ReadAsync(ConsumerFixture.Cancellation)).Sequence);
        await delivery.StopAsync();
    }

    private sealed class CountingExecutor : ISerialExecutor
    {
        private readonly SerialExecutor _turns = new(PoolScheduler.Instance, static exception => Assert.Fail($"{exception}"));
        private int _posted;

        public int Posted => Volatile.Read(ref _posted);

        public void Post(Action turn)
        {
            Interlocked.Increment(ref _posted);
            _turns.Post(turn);
        }

        public Task<T> RunAsync<T>(Func<Task<T>> turn) => _turns.RunAsync(turn);
    }

    private sealed class CountingTime : FakeTimeProvider
    {
        private int _changes;

        public int Changes => Volatile.Read(ref _changes);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            new Timer(base.CreateTimer(callback, state, dueTime, period), () => Interlocked.Increment(ref _changes));

        private sealed class Timer(ITimer timer, Action onChange) : ITimer
        {
            public bool Change(TimeSpan dueTime, TimeSpan period)
            {
                onChange();
                return timer.Change(dueTime, period);
            }

            public void Dispose() => timer.Dispose();

            public ValueTask DisposeAsync() => timer.DisposeAsync();
        }
    }

    private sealed class Port : IDeliveryPort
    {
        public Channel<(string Inbox, ulong Sequence)> Arrivals { get; } = Channel.CreateUnbounded<(string, ulong)>();

        public IDeliveryWriter Open(ChannelName channel, string inbox) => new Writer(this, inbox);

        public IReceiverWriter Open(ChannelName channel, ConsumerSettings consumer, string inbox) => throw new NotSupportedException();

        public void GiveUp(ConsumerSettings consumer, ulong sequence, uint deliveries) => throw new NotSupportedException();

        public void ExpectAcks(ChannelName channel, AckInbox inbox)
        {
        }

        public void ForgetAcks(ChannelName channel, AckInbox inbox)
        {
        }
    }

    private sealed class Writer(Port port, string inbox) : IDeliveryWriter
    {
        public bool TryWrite(in Record message, uint redeliveryCount) => port.Arrivals.Writer.TryWrite((inbox, message.Sequence));

        public ValueTask<DeliveryOutcome> FlushAsync() => ValueTask.FromResult(DeliveryOutcome.Delivered);
    }
}
