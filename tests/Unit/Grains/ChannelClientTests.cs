using System.Reflection;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Placement;
using Bayou.Grains.Shared.Calls;
using Bayou.TestKit;
using Bayou.Unit.Gateway.Stan;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Grains;

public sealed class ChannelClientTests
{
    private static readonly ChannelName Channel = new("foo");
    private static readonly PublishResult Taken = new(7, null);
    private static readonly PublishResult Moved = PublishResult.Lost;
    private static readonly PublishResult Alone = new(0, Refusals.LeadershipLost, PublishRetry.NoQuorum);

    private readonly FakeTimeProvider _time = new();
    private readonly ChannelClient _client;

    public ChannelClientTests() => _client = new ChannelClient(
        DispatchProxy.Create<IGrainFactory, StreamingSide.GrainFactory>(), StreamingSide.NoChannels, _time, NullLogger<ChannelClient>.Instance);

    [Fact]
    public async Task BatchThatFindsNoLeader_IsSentUntilThereIsOne()
    {
        var answers = new Queue<Func<PublishResult>>([static () => Moved, static () => throw new TimeoutException(), static () => Taken]);
        (var result, _) = await AppendAgainAsync(Moved, () => answers.Dequeue()());
        Assert.Equal(Taken, result);
        Assert.Empty(answers);
    }

    /// <summary>The client should get the error before its ack wait runs out, and sooner where waiting is known to be useless.</summary>
    [Fact]
    public async Task BatchIsGivenUp_SoonerWhereTheMajorityIsAway()
    {
        (var moved, var timeout) = await AppendAgainAsync(Moved, static () => Moved);
        Assert.Equal(Moved, moved);
        Assert.InRange(timeout.TotalSeconds, 5, 5.2);
        (var alone, timeout) = await AppendAgainAsync(Alone, static () => Alone);
        Assert.Equal(Alone, alone);
        Assert.InRange(timeout.TotalSeconds, 1.2, 1.4);
    }

    [Fact]
    public async Task BatchThatMayHaveReachedALeader_StaysInDoubtWhenLaterTriesFindNone()
    {
        Assert.True((await AppendAgainAsync(PublishResult.Lost, static () => PublishResult.Absent)).Result.IsInDoubt);
        Assert.False((await AppendAgainAsync(PublishResult.NotHere, static () => PublishResult.Absent)).Result.IsInDoubt);
        Assert.False((await AppendAgainAsync(PublishResult.Lost, static () => new(0, Refusals.AccountFull))).Result.IsInDoubt);
    }

    [Fact]
    public Task CallsToAServerThatStandsStill_EndWithinTwoSeconds_OnceTheirChannelIsAbsent() => Task.Run(async () =>
    {
        // Without the tests' context all that is due runs within Advance.
        var links = new AckTaker { Forwarded = null };
        var client = new ChannelClient(DispatchProxy.Create<IGrainFactory, MuteGrains>(), links, _time, NullLogger<ChannelClient>.Instance);
        var publishing = client.AppendAsync(Channel, new BatchBytes(new byte[1]));
        Task[] requests = [client.ReadAsync(Channel, new MessageQuery(1, "")).AsTask(), client.AcknowledgeAsync(Channel, "worker", [], isConfirmed: true)];
        Pass(5);
        Assert.DoesNotContain(requests.Append(publishing), static request => request.IsCompleted);

        links.HasLostServers = true;
        Pass(10);
        Assert.True((await publishing.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken)).IsInDoubt);
        foreach (var request in requests)
        {
            var failure = await Assert.ThrowsAsync<LeaderMovedException>(() => request.WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken));
            Assert.True(failure.IsAbsent);
        }

        void Pass(int tenths)
        {
            while (tenths-- > 0)
            {
                _time.Advance(TimeSpan.FromMilliseconds(100));
            }
        }
    }, TestContext.Current.CancellationToken);

    /// <summary>A failure without a change of the leader would happen again the next time.</summary>
    [Fact]
    public async Task FailureOfAnotherKind_IsAnAnswer()
    {
        (var result, var timeout) = await AppendAgainAsync(Moved, static () => throw new InvalidDataException("broken"));
        Assert.Equal(new PublishResult(0, Refusals.LeadershipLost), result);
        Assert.InRange(timeout.TotalSeconds, 0, 0.1);
    }

    [Fact]
    public async Task AcksOfAConsumer_GoOverTheLinksWhileThereIsNoSilo()
    {
        var links = new AckTaker();
        var client = new ChannelClient(new CurrentSilo(), links, _time, NullLogger<ChannelClient>.Instance);
        var acknowledging = client.AcknowledgeAsync(Channel, "worker", [new ConsumerAck(7)], isConfirmed: true);
        Assert.True(await acknowledging.WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken));
        Assert.Equal([new ConsumerAck(7)], links.Taken);
    }

    [Fact]
    public async Task Pull_GoesOverTheLinksWhileThereIsNoSilo()
    {
        var links = new AckTaker();
        var client = new ChannelClient(new CurrentSilo(), links, _time, NullLogger<ChannelClient>.Instance);
        var order = new PullOrder("client", Batch: 3, MaxBytes: 0, Expires: default, HasToWait: true, Heartbeat: default);
        Assert.True(await client.PullAsync(Channel, "worker", order).WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken));
        Assert.Equal([order], links.Pulls);
    }

    [Fact]
    public async Task BatchesAndAcksForAChannelWithoutAReplicaHere_GoOverTheLinksWhileThereIsNoSilo()
    {
        var links = new AckTaker();
        var client = new ChannelClient(new CurrentSilo(), links, _time, NullLogger<ChannelClient>.Instance);
        Assert.Equal(Taken, await client.AppendAsync(Channel, new BatchBytes(new byte[1])));
        var sending = client.RouteTo(new SubscriptionId(new(2), 1), channel: null).SendAsync(new AckBatch(1, [new SequenceRange(7, 7)]));
        await sending.WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken);
        Assert.Equal([new ConsumerAck(7)], links.Taken);
    }

    private async Task<(PublishResult Result, TimeSpan Timeout)> AppendAgainAsync(PublishResult first, Func<PublishResult> again)
    {
        // Without the tests' context all that is due runs within Advance.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var start = _time.GetTimestamp();
        var appending = _client.AppendAgainAsync(Channel, first, () => new ValueTask<PublishResult>(again()));
        while (!appending.IsCompleted)
        {
            _time.Advance(TimeSpan.FromMilliseconds(10));
        }

        return (await appending, _time.GetElapsedTime(start));
    }

    /// <summary>A factory of grains that never answer.</summary>
    public class MuteGrains : DispatchProxy
    {
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => targetMethod!.Name switch
        {
            nameof(IGrainFactory.GetGrain) => Create(targetMethod.ReturnType, typeof(MuteGrains)),
            nameof(IChannelGrain.PublishAsync) => new ValueTask<PublishResult>(new TaskCompletionSource<PublishResult>().Task),
            nameof(IStreamGrain.ReadAsync) => new TaskCompletionSource<StoredMessage?>().Task,
            _ => new TaskCompletionSource<bool?>().Task,
        };
    }

    private sealed class AckTaker : IChannelPorts
    {
        public List<ConsumerAck> Taken { get; } = [];

        public List<PullOrder> Pulls { get; } = [];

        public PublishResult? Forwarded { get; init; } = ChannelClientTests.Taken;

        public bool HasLostServers { get; set; }

        public bool IsAbsent(ChannelName channel) => HasLostServers;

        public Task<bool> TryPullAsync(ChannelName channel, string consumer, PullOrder order)
        {
            Pulls.Add(order);
            return Task.FromResult(true);
        }

        public IChannelPort? Find(ChannelName channel) => null;

        public Task<PublishResult?> CreateAsync(ChannelName channel) => Task.FromResult<PublishResult?>(null);

        public bool TryFollow(SubscriptionId subscription, ulong sequence, Action next) => throw new NotSupportedException();

        public Task<bool> TryAcknowledgeAsync(SubscriptionId subscription, AckBatch acks) => Task.FromResult(false);

        public Task<PublishResult?> TryForwardAsync(ChannelName channel, BatchBytes batch) => Task.FromResult(Forwarded);

        public Task<bool> TryForwardAsync(SubscriptionId subscription, AckBatch acks)
        {
            Taken.AddRange(acks.Ranges.Select(static range => new ConsumerAck(range.First)));
            return Task.FromResult(true);
        }

        public Task<bool> TryAcknowledgeAsync(ChannelName channel, string consumer, ConsumerAck[] acks, bool isConfirmed)
        {
            Taken.AddRange(acks);
            return Task.FromResult(true);
        }
    }
}
