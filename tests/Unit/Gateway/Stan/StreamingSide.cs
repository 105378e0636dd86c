using System.Reflection;
using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Stan;
using Bayou.Grains.Gateways;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Shared.Calls;
using Bayou.Links;
using Bayou.Records;
using Bayou.Unit.Gateway.Routing;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Bayou.Unit.Gateway.Stan;

/// <summary>
/// The streaming side of a gateway with one client, and grains that answer as soon as they are asked to go on. Everything runs on the
/// thread of the test.
/// </summary>
public sealed class StreamingSide : IChannelPorts, IChannelPort, IDisposable
{
    private const string Identity = "0123456789012345678901";
    private const string DeliveryInbox = "_INBOX.subscription";
    private static readonly byte[] PublishSubject = "_STAN.pub.c.foo"u8.ToArray();
    private static readonly byte[] PubAckInbox = "_INBOX.acks"u8.ToArray();
    private static readonly byte[] AckInboxOfSubscription = Encoding.ASCII.GetBytes(new AckInbox(new SubscriptionId(new GroupId(5), 6), 7).ToString());

    private readonly SubjectRouter _router = new();
    private readonly SubscriptionGrain _subscription = new();
    private readonly FakeClient _client;
    private readonly IDeliveryWriter _deliveries;
    private readonly Queue<TaskCompletionSource<PublishResult>> _calls = new();
    private readonly byte[] _publish;
    private readonly byte[] _ack = [.. Field(1, "foo"u8), 2 << 3, 0x80, 0x80, 0x00];
    private int _lastAcknowledged;
    private ulong _lastSequence;

    /// <summary>Channels for a process that keeps none, and reaches no silo.</summary>
    public static IChannelPorts NoChannels { get; } =
        new LinkedChannels(new LinkOptions { ClusterId = "test", Name = "gateway" }, TimeProvider.System, NullLogger<LinkedChannels>.Instance);

    public StreamingSide(int payloadBytes)
    {
        _client = new FakeClient(_router, maxPendingBytes: long.MaxValue, keepsWrites: false);
        _client.Subscribe(Encoding.ASCII.GetString(PubAckInbox), "1");
        _client.Subscribe(DeliveryInbox, "2");

        var grains = DispatchProxy.Create<IGrainFactory, GrainFactory>();
        FindSubscription = () => grains.GetGrain<ISubscriptionGrain>(new SubscriptionId(new GroupId(1), 1).ToGrainKey());
        ((GrainFactory)grains).Subscription = _subscription;
        var time = new FakeTimeProvider();
        var sessions = new SessionCache(grains, static () => true, time);
        sessions.Add(new SessionInfo(new ClientId("me"), new SessionEpoch(1), ConnId.FromBytes(Encoding.ASCII.GetBytes(Identity)), "_INBOX.heartbeats"));
        var channels = new ChannelClient(grains, this, time, NullLogger<ChannelClient>.Instance);
        var replies = new InternalPublishers(_router);
        var backlog = new PublishBacklog(time, NullLogger.Instance);
        _deliveries = new StanDeliveries(new StanSubjects("c", "_STAN.discover"), replies, Traffic, time, NullLogger.Instance, new StoredPayloads(cipher: null))
            .Open(new ChannelName("foo"), DeliveryInbox);
        _router.Subscribe("_STAN.pub.c.>"u8,
            new PublishSubscriber(new PublishRights("_STAN.pub.c"), sessions, replies,
                new ChannelPublishers(channels, backlog, replies, new StanPubAcks(NullLogger.Instance), NullLogger.Instance),
                backlog,
                new StreamingService(_router, new StreamingOptions(), time), Traffic, NullLogger.Instance));
        _router.Subscribe("_INBOX.*"u8, new AckSubscriber(
            new AckCollectors(channels, Task.CompletedTask, NullLogger.Instance), NullLogger.Instance, StanKeys.Global), AckInbox.Matches);
        _publish =
        [
            .. Field(1, "me"u8), .. Field(2, Encoding.ASCII.GetBytes(Identity)), .. Field(3, "foo"u8), .. Field(5, new byte[payloadBytes]),
            .. Field(6, Encoding.ASCII.GetBytes(Identity)),
        ];
    }

    /// <summary>Bytes of the record batches that were handed over.</summary>
    public long BatchBytesTaken { get; private set; }

    public StreamingTraffic Traffic { get; } = new();

    public Connection Connection => _client.Connection;

    /// <summary>Messages that the client received: pub acks and deliveries.</summary>
    public long ReceivedCount => _client.Outbound.DeliveredMessageCount;

    /// <summary>Gets the reference to a subscription's grain.</summary>
    public Action FindSubscription { get; }

    /// <summary>Ranges of acks that reached the subscription.</summary>
    public int AckRangeCount => _subscription.RangeCount;

    /// <summary>Publishes so many messages in one read of the client, which gets their pub acks.</summary>
    public void Publish(int count)
    {
        for (var i = 0; i < count; i++)
        {
            Dispatch(PublishSubject, PubAckInbox, _publish);
        }

        CompleteRead();
    }

    /// <summary>Acknowledges so many deliveries in one read of the client, one after the other; two million at most.</summary>
    public void Acknowledge(int count)
    {
        for (var i = 0; i < count; i++)
        {
            _lastAcknowledged++;
            _ack[^3] = (byte)(_lastAcknowledged | 0x80);
            _ack[^2] = (byte)((_lastAcknowledged >> 7) | 0x80);
            _ack[^1] = (byte)(_lastAcknowledged >> 14);
            Dispatch(AckInboxOfSubscription, [], _ack);
        }

        CompleteRead();
    }

    /// <summary>Delivers messages to the client.</summary>
    public DeliveryOutcome Deliver(in RecordBatch messages)
    {
        foreach (var message in messages)
        {
            _deliveries.TryWrite(message, redeliveryCount: 0);
        }

        var flushing = _deliveries.FlushAsync();
        return flushing.IsCompletedSuccessfully ? flushing.Result : throw new InvalidOperationException("The client has no room.");
    }

    /// <summary>Messages as a channel holds them.</summary>
    public static RecordBatch NewBatch(int count, int payloadBytes)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        for (var i = 0; i < count; i++)
        {
            builder.Add(NewRecord.Of([], [], [], [], new byte[payloadBytes]));
        }

        var bytes = builder.Build(producerId: 1, batchNumber: 1);
        RecordBatchStamp.Apply(bytes, baseSequence: 1, timestamp: 1_000_000_000, term: 1, accountedBytes: 0);
        RecordBatch.TryRead(bytes, out var batch);
        return batch;
    }

    public IChannelPort? Find(ChannelName channel) => this;

    public Task<PublishResult?> CreateAsync(ChannelName channel) => throw new NotSupportedException("The channel is in this process.");

    public bool TryFollow(SubscriptionId subscription, ulong sequence, Action next) => false;

    /// <summary>Sends acks to the subscription's grain.</summary>
    public Task<bool> TryAcknowledgeAsync(SubscriptionId subscription, AckBatch acks) => Task.FromResult(false);

    public Task<PublishResult> Enqueue(BatchBytes batch)
    {
        BatchBytesTaken += batch.Bytes.Length;
        var call = new TaskCompletionSource<PublishResult>();
        _calls.Enqueue(call);
        return call.Task;
    }

    public void Run()
    {
        while (_calls.TryDequeue(out var call))
        {
            call.SetResult(new PublishResult(++_lastSequence, null));
        }
    }

    public void Dispose() => _client.Dispose();

    private void Dispatch(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> replyTo, ReadOnlySpan<byte> payload) =>
        _client.Connection.Dispatcher.Dispatch(new PublishedMessage
        {
            Publisher = _client.Connection,
            Subject = subject,
            ReplyTo = replyTo,
            Payload = payload,
            TotalSizeDigits = "0"u8,
        });

    private void CompleteRead()
    {
        _client.Connection.Dispatcher.CompleteRead(_client.Connection);
        _client.Connection.Dispatcher.Flush();
    }

    /// <summary>A field of a protobuf message that holds bytes; shorter than 16 KiB.</summary>
    private static byte[] Field(int number, ReadOnlySpan<byte> bytes) =>
        [(byte)((number << 3) | 2), (byte)(bytes.Length | 0x80), (byte)(bytes.Length >> 7), .. bytes];

    /// <summary>Factory with one grain of each kind.</summary>
    public class GrainFactory : DispatchProxy
    {
        private readonly IChannelGrain _channel = Create<IChannelGrain, NoGrain>();

        public ISubscriptionGrain? Subscription { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.ReturnType == typeof(ISubscriptionGrain) ? Subscription : _channel;
    }

    public class NoGrain : DispatchProxy
    {
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => throw new NotSupportedException("The channel is in this process.");
    }

    private sealed class SubscriptionGrain : ISubscriptionGrain
    {
        public int RangeCount { get; private set; }

        public Task AckAsync(AckBatch acks)
        {
            RangeCount += acks.Ranges.Length;
            return Task.CompletedTask;
        }

        public Task RefreshAsync() => throw new NotSupportedException();

        public Task StartAsync(MemberId member) => throw new NotSupportedException();

        public Task ResumeAsync() => throw new NotSupportedException();

        public Task FlushAsync() => throw new NotSupportedException();

        public Task SetClientHealthAsync(ClientId client, bool answers) => throw new NotSupportedException();

        public Task<SubscriptionStats> InspectAsync() => throw new NotSupportedException();
    }
}
