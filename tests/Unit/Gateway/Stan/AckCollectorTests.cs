using System.Reflection;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Stan;

public sealed class AckCollectorTests
{
    private readonly Subscription _subscription = new();
    private readonly FakeLogger _log = new();
    private readonly FakeTimeProvider _time = new();
    private readonly StanConnection _connection = new(new StreamingConnection());
    private readonly AckCollectors _collectors;
    private readonly AckCollector _collector;

    public AckCollectorTests()
    {
        var grains = DispatchProxy.Create<IGrainFactory, StreamingSide.GrainFactory>();
        ((StreamingSide.GrainFactory)grains).Subscription = _subscription;
        var channels = new ChannelClient(grains, StreamingSide.NoChannels, _time, NullLogger<ChannelClient>.Instance);
        _collectors = new AckCollectors(channels, Task.CompletedTask, _log);
        _collector = Find(2);
    }

    /// <summary>A grain may throw any exception, and not only the documented ones.</summary>
    [Fact]
    public async Task AcksThatWereLost_DoNotHoldUpThoseAfterThem()
    {
        _subscription.Failure = new InvalidDataException("broken");
        _collector.Add(1);
        await _collector.WhenDeliveredAsync().WaitAsync(TimeSpan.FromSeconds(60), TestContext.Current.CancellationToken);
        Assert.Equal(3003, Assert.Single(_log.Collector.GetSnapshot()).Id.Id);

        _subscription.Failure = null;
        _collector.Add(2);
        await _collector.WhenDeliveredAsync().WaitAsync(TimeSpan.FromSeconds(60), TestContext.Current.CancellationToken);
        Assert.Equal([new SequenceRange(2, 2)], _subscription.Acknowledged);
    }

    /// <summary>A caller that waits, to close a subscription for example, does not wait for later acks, perhaps for ever.</summary>
    [Fact]
    public async Task WaitForDelivery_IsNotProlongedByLaterAcks()
    {
        var first = new TaskCompletionSource();
        var second = new TaskCompletionSource();
        _subscription.Pauses = new Queue<Task>([first.Task, second.Task]);
        _collector.Add(1);
        var delivered = _collector.WhenDeliveredAsync();
        _collector.Add(2);
        var later = _collector.WhenDeliveredAsync();
        first.SetResult();
        await delivered.WaitAsync(TimeSpan.FromSeconds(60), TestContext.Current.CancellationToken);
        Assert.False(later.IsCompleted);
        second.SetResult();
        await later.WaitAsync(TimeSpan.FromSeconds(60), TestContext.Current.CancellationToken);
        Assert.Equal([new SequenceRange(1, 1), new SequenceRange(2, 2)], _subscription.Acknowledged);
    }

    /// <summary>Gateways are not told of each subscription that ends, and requests wait for the acks before them all the same.</summary>
    [Fact]
    public async Task CollectorThatIsNotUsed_Goes_AndItsConnectionWaitsForItsAcks()
    {
        var pause = new TaskCompletionSource();
        _subscription.Pauses = new Queue<Task>([pause.Task]);
        _collector.Add(1);
        Assert.Same(_collector, Find(2));
        _time.Advance(TimeSpan.FromSeconds(10));
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.NotSame(_collector, Find(2));

        var delivered = _connection.WhenAcksDeliveredAsync();
        Assert.False(delivered.IsCompleted);
        pause.SetResult();
        await delivered.WaitAsync(TimeSpan.FromSeconds(60), TestContext.Current.CancellationToken);
        Assert.Equal([new SequenceRange(1, 1)], _subscription.Acknowledged);
    }

    /// <summary>To end one of 10,000 subscriptions would cost more than to end one of a few.</summary>
    [Fact]
    public async Task CollectorsWithoutAcks_AreNotAskedForThem()
    {
        for (var i = 1ul; i <= 10_000; i++)
        {
            Find(i).Add(1);
        }

        await _connection.WhenAcksDeliveredAsync().WaitAsync(TimeSpan.FromSeconds(60), TestContext.Current.CancellationToken);
        Assert.True(SpinWait.SpinUntil(() => AllocatedToWait() < 1000, TimeSpan.FromSeconds(60)));
    }

    private long AllocatedToWait()
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        _ = _connection.WhenAcksDeliveredAsync();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    private AckCollector Find(ulong subscription) => _collectors.Find(_connection, new AckInbox(new SubscriptionId(new GroupId(1), subscription), 3));

    private sealed class Subscription : ISubscriptionGrain
    {
        public Queue<Task> Pauses { get; set; } = [];

        public Exception? Failure { get; set; }

        public List<SequenceRange> Acknowledged { get; } = [];

        public async Task AckAsync(AckBatch acks)
        {
            await Task.Yield();
            if (Pauses.TryDequeue(out var pause))
            {
                await pause;
            }

            if (Failure is not null)
            {
                throw Failure;
            }

            Acknowledged.AddRange(acks.Ranges);
        }

        public Task StartAsync(MemberId member) => throw new NotSupportedException();

        public Task<SubscriptionStats> InspectAsync() => throw new NotSupportedException();
    }
}
