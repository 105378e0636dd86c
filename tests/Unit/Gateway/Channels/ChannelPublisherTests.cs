using System.Reflection;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Unit.Gateway.Stan;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Bayou.Unit.Gateway.Channels;

public sealed class ChannelPublisherTests
{
    private static readonly StanPubAcks Acks = new(NullLogger.Instance);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private static readonly SubscriptionId Subscription = new(new Bayou.Records.GroupId(5), 6);

    [Fact]
    public async Task CallAnsweredAtOnce_WhileEarlierAnswersArePassedOn_DoesNotDeadlock()
    {
        var channel = new LocalChannel();
        var client = new StalledClient();
        var router = new SubjectRouter();
        router.Subscribe("_INBOX.acks"u8, client);
        var publisher = new ChannelPublisher(
            new ChannelName("foo"), ClientOf(channel), NewBacklog(), new InternalPublishers(router), Acks, static _ => { }, NullLogger.Instance,
            RecordEncryption.None);
        Add(publisher, "first");
        publisher.Send();
        var passingOn = Task.Run(() => channel.First.SetResult(new PublishResult(1, null)), TestContext.Current.CancellationToken);
        await client.Reached.Task.WaitAsync(Timeout, TestContext.Current.CancellationToken);

        var sending = Task.Run(() => Send(publisher, "second"), TestContext.Current.CancellationToken);
        await channel.SecondCalled.Task.WaitAsync(Timeout, TestContext.Current.CancellationToken);
        client.GoOn.Set();

        await Task.WhenAll(passingOn, sending).WaitAsync(Timeout, TestContext.Current.CancellationToken);
        Assert.Equal(2, client.AckCount);
    }

    [Fact]
    public async Task PublishForADeletedStream_IsRefused_AndNotSentToTheNextOfItsName()
    {
        var (channel, client) = (new LocalChannel(), new StalledClient());
        client.GoOn.Set();
        var publisher = NewPublisher(channel, client);
        Send(publisher, "under way");
        publisher.End();
        Send(publisher, "later");
        channel.First.SetResult(PublishResult.NotHere);
        await client.Reached.Task.WaitAsync(Timeout, TestContext.Current.CancellationToken);
        Assert.False(channel.SecondCalled.Task.IsCompleted);
    }

    [Fact]
    public void CallThatFailsAtOnce_IsAnswered_AndSoAreThoseAfterIt()
    {
        var channel = new BrokenChannel();
        var client = new StalledClient();
        client.GoOn.Set();
        var router = new SubjectRouter();
        router.Subscribe("_INBOX.acks"u8, client);
        var backlog = NewBacklog();
        var publisher = new ChannelPublisher(
            new ChannelName("foo"), ClientOf(channel), backlog, new InternalPublishers(router), Acks, static _ => { }, NullLogger.Instance,
            RecordEncryption.None);
        Send(publisher, "refused");
        Assert.Equal((1, 1), (client.AckCount, backlog.RefusedCount));
        channel.IsBroken = false;
        Send(publisher, "taken");
        Assert.Equal((2, 1), (client.AckCount, backlog.RefusedCount));
    }

    /// <summary>Other publishers to the same channel do not wait for it.</summary>
    [Fact]
    public async Task PublisherThatHasSubscribedItself_IsAnsweredAfterItsMessage()
    {
        var channel = new FollowedChannel();
        var client = new StalledClient();
        client.GoOn.Set();
        var publisher = NewPublisher(channel, client);
        var subscriber = new StreamingConnection();
        subscriber.OnSubscribed(new ChannelName("foo"), Subscription, new ClientId("me"));
        subscriber.OnPublishIssued(cost: 1);
        Add(publisher, "own", subscriber);
        Add(publisher, "other");
        publisher.Send();
        var answered = subscriber.WhenPublishesCompletedAsync();
        Assert.Equal((1, false), (client.AckCount, answered.IsCompleted));
        Assert.Equal((Subscription, 1ul), (channel.Followed, channel.Sequence));

        channel.Next!();
        await answered.WaitAsync(Timeout, TestContext.Current.CancellationToken);
        Assert.Equal(2, client.AckCount);

        subscriber.OnUnsubscribed(new ChannelName("foo"), Subscription);
        Add(publisher, "later", subscriber);
        publisher.Send();
        Assert.Equal(3, client.AckCount);
    }

    /// <summary>The order of these calls is that of the publishes, whatever they await later.</summary>
    [Fact]
    public void ChannelThatIsNotKnown_IsAskedForBeforeTheNextOneIs()
    {
        var channels = new FullCluster();
        var client = new StalledClient();
        client.GoOn.Set();
        foreach (var name in (string[])["b", "a", "c"])
        {
            Send(NewPublisher(channels, client, name), "x");
            Assert.Equal(name, channels.Asked[^1].Value);
        }

        Assert.Equal((3, 3), (channels.Asked.Count, client.AckCount));
    }

    [Theory, InlineData(true, 100, 1, 3), InlineData(true, 10, 1, 5), InlineData(true, 100, 100, 5), InlineData(false, 100, 1, 5)]
    public void SmallPublishes_ShareABatchBehindTwoCalls_OnlyInACrowdThatNoOtherReplicaWaitsFor(bool isOnlyReplica, int crowd, int waves, int lastCalls)
    {
        var channel = new WaitingChannel { IsOnlyReplica = isOnlyReplica };
        var client = new StalledClient();
        client.GoOn.Set();
        var publisher = NewPublisher(channel, client);
        CountCalls(publishes: crowd);
        var calls = Enumerable.Range(0, waves).Select(_ => CountCalls(publishes: 5)).ToList();
        Assert.Equal((lastCalls, crowd + (5 * waves)), (calls[^1], client.AckCount));

        int CountCalls(int publishes)
        {
            var first = channel.Calls.Count;
            for (var i = 0; i < publishes; i++)
            {
                Send(publisher, "a");
            }

            for (var i = first; i < channel.Calls.Count; i++)
            {
                channel.Calls[i].SetResult(new PublishResult((ulong)i + 1, null));
            }

            return channel.Calls.Count - first;
        }
    }

    /// <summary>A device notes its refusals; one in another region has an inbox, as a client of NATS has.</summary>
    [Theory, InlineData(true), InlineData(false)]
    public void MessagesThatNeverFit_AreToldSo_AndNoOthersOfTheirBatch(bool isRefusedWhole)
    {
        var (channel, backlog, inboxes, notes) = (new LocalChannel(), NewBacklog(), new NotedVerdicts(), new RefusalNotes { Ticket = 0 });
        var publisher = new ChannelPublisher(
            new ChannelName("foo"), ClientOf(channel), backlog, new InternalPublishers(new SubjectRouter()), inboxes, static _ => { }, NullLogger.Instance,
            RecordEncryption.None);
        var device = new StreamingConnection { Refusals = notes };
        foreach (var sender in (StreamingConnection?[])[device, device, null, null])
        {
            sender?.OnPublishIssued(cost: 1);
            Add(publisher, "a", sender);
        }

        publisher.Send();
        channel.First.SetResult(new PublishResult(0, isRefusedWhole ? Refusals.ServerFull : null)
        {
            Verdicts = isRefusedWhole ? null : [.. Enumerable.Range(0, 4).Select(static place => new PublishVerdict(place, PublishRefusal.TooManyOfSubject))],
            NeverFitting = [1, 2],
        });

        PublishVerdict[] verdicts = [.. notes.TakeAll()!.Select(static refused => refused.Verdict), .. inboxes.Verdicts];
        Assert.Equal([false, true, true, false], verdicts.Select(static verdict => verdict.NeverFits));
        Assert.All(verdicts, static verdict => Assert.True(RefusedPublish.LacksRoom(verdict)));
        Assert.Equal(4, backlog.RefusedCount);
    }

    /// <summary>The way to these channels, and to no grains.</summary>
    internal static ChannelClient ClientOf(IChannelPorts channels, TimeProvider? time = null) =>
        new(DispatchProxy.Create<IGrainFactory, NoGrains>(), channels, time ?? TimeProvider.System, NullLogger<ChannelClient>.Instance);

    private static PublishBacklog NewBacklog() => new(TimeProvider.System, NullLogger.Instance);

    private static ChannelPublisher NewPublisher(IChannelPorts channels, StalledClient client, string name = "foo")
    {
        var router = new SubjectRouter();
        router.Subscribe("_INBOX.acks"u8, client);
        return new ChannelPublisher(
            new ChannelName(name), ClientOf(channels), NewBacklog(), new InternalPublishers(router), Acks, static _ => { }, NullLogger.Instance,
            RecordEncryption.None);
    }

    private static void Send(ChannelPublisher publisher, string guid)
    {
        Add(publisher, guid);
        publisher.Send();
    }

    private static void Add(ChannelPublisher publisher, string guid, StreamingConnection? sender = null)
    {
        byte[] payload = [2 << 3 | 2, (byte)guid.Length, .. System.Text.Encoding.ASCII.GetBytes(guid)];
        Assert.True(PubMsg.TryRead(payload, out var publish));
        Assert.True(publisher.TryAdd(sender ?? new StreamingConnection(), publish.Message, "_INBOX.acks"u8));
    }

    private sealed class NotedVerdicts : IPubAckWriter
    {
        public List<PublishVerdict> Verdicts { get; } = [];

        public void Write(
            InternalPublisher publisher, ChannelName channel, ReadOnlySpan<byte> ackInbox, ReadOnlySpan<byte> messageId, ulong sequence,
            PublishVerdict? verdict) => Verdicts.Add(verdict!.Value);
    }

    /// <summary>A channel whose first call waits for the test, and whose later calls return at once.</summary>
    private sealed class LocalChannel : IChannelPorts, IChannelPort
    {
        private int _calls;

        public TaskCompletionSource<PublishResult> First { get; } = new();

        public TaskCompletionSource SecondCalled { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public IChannelPort Find(ChannelName channel) => this;

        public Task<PublishResult?> CreateAsync(ChannelName channel) => throw new NotSupportedException("It is there.");

        public bool TryFollow(SubscriptionId subscription, ulong sequence, Action next) => false;

        public Task<bool> TryAcknowledgeAsync(SubscriptionId subscription, AckBatch acks) => Task.FromResult(false);

        public Task<PublishResult> Enqueue(BatchBytes batch)
        {
            if (++_calls == 1)
            {
                return First.Task;
            }

            SecondCalled.TrySetResult();
            return Task.FromResult(new PublishResult(2, null));
        }

        public void Run()
        {
        }
    }

    /// <summary>A channel whose calls the test answers.</summary>
    private sealed class WaitingChannel : IChannelPorts, IChannelPort
    {
        public bool IsOnlyReplica { get; init; }

        public List<TaskCompletionSource<PublishResult>> Calls { get; } = [];

        public IChannelPort Find(ChannelName channel) => this;

        public Task<PublishResult?> CreateAsync(ChannelName channel) => throw new NotSupportedException("It is there.");

        public bool TryFollow(SubscriptionId subscription, ulong sequence, Action next) => false;

        public Task<bool> TryAcknowledgeAsync(SubscriptionId subscription, AckBatch acks) => Task.FromResult(false);

        public Task<PublishResult> Enqueue(BatchBytes batch)
        {
            Calls.Add(new());
            return Calls[^1].Task;
        }

        public void Run()
        {
        }
    }

    /// <summary>A channel with a subscriber that gets its messages when the test says so.</summary>
    private sealed class FollowedChannel : IChannelPorts, IChannelPort
    {
        private ulong _next = 1;

        public SubscriptionId Followed { get; private set; }

        public ulong Sequence { get; private set; }

        public Action? Next { get; private set; }

        public IChannelPort Find(ChannelName channel) => this;

        public Task<PublishResult?> CreateAsync(ChannelName channel) => throw new NotSupportedException("It is there.");

        public bool TryFollow(SubscriptionId subscription, ulong sequence, Action next)
        {
            (Followed, Sequence, Next) = (subscription, sequence, next);
            return true;
        }

        public Task<bool> TryAcknowledgeAsync(SubscriptionId subscription, AckBatch acks) => Task.FromResult(false);

        public Task<PublishResult> Enqueue(BatchBytes batch) => Task.FromResult(new PublishResult(_next++, null));

        public void Run()
        {
        }
    }

    /// <summary>A cluster without room for new channels.</summary>
    private sealed class FullCluster : IChannelPorts
    {
        public List<ChannelName> Asked { get; } = [];

        public IChannelPort? Find(ChannelName channel) => null;

        public Task<PublishResult?> CreateAsync(ChannelName channel)
        {
            Asked.Add(channel);
            return Task.FromResult<PublishResult?>(new PublishResult(0, "too many channels"));
        }

        public bool TryFollow(SubscriptionId subscription, ulong sequence, Action next) => false;

        public Task<bool> TryAcknowledgeAsync(SubscriptionId subscription, AckBatch acks) => Task.FromResult(false);
    }

    /// <summary>A channel that fails before there is a call that could.</summary>
    private sealed class BrokenChannel : IChannelPorts, IChannelPort
    {
        public bool IsBroken { get; set; } = true;

        public IChannelPort Find(ChannelName channel) => this;

        public Task<PublishResult?> CreateAsync(ChannelName channel) => throw new NotSupportedException("It is there.");

        public bool TryFollow(SubscriptionId subscription, ulong sequence, Action next) => false;

        public Task<bool> TryAcknowledgeAsync(SubscriptionId subscription, AckBatch acks) => Task.FromResult(false);

        public Task<PublishResult> Enqueue(BatchBytes batch) =>
            IsBroken ? throw new InvalidOperationException("broken") : Task.FromResult(new PublishResult(1, null));

        public void Run()
        {
        }
    }

    /// <summary>A client that waits for the test before it takes its first pub ack.</summary>
    private sealed class StalledClient : IInternalSubscriber
    {
        public TaskCompletionSource Reached { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ManualResetEventSlim GoOn { get; } = new();

        public int AckCount { get; private set; }

        public void OnMessage(in PublishedMessage message)
        {
            AckCount++;
            Reached.TrySetResult();
            GoOn.Wait(Timeout);
        }

        public void OnReadCompleted(IPublisher publisher)
        {
        }
    }

    public class NoGrains : DispatchProxy
    {
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => DispatchProxy.Create<IChannelGrain, StreamingSide.NoGrain>();
    }
}
