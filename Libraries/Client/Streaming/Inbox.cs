using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Threading.Channels;
using Bayou.Client.Streaming.Wire;
using Google.Protobuf;

namespace Bayou.Client.Streaming;

/// <summary>
/// Queues the messages of a subscription that have arrived and are not read yet. The queue never exceeds the subscription's in-flight limit, because
/// redeliveries of a queued message are dropped.
/// </summary>
internal sealed class Inbox(INatsBus bus, SubscriptionRequest request, TimeProvider time)
{
    /// <summary>Most channels whose progress is kept. Beyond that it is dropped, at the price of repeats after a renewal.</summary>
    private const int MaxChannels = 10_000;

    private readonly Channel<(MsgProto Message, bool IsNew)> _messages =
        Channel.CreateUnbounded<(MsgProto, bool)>(new UnboundedChannelOptions { SingleWriter = true });

    private readonly Dictionary<string, ChannelProgress> _progress = new(StringComparer.Ordinal);
    private readonly HashSet<(string Channel, ulong Sequence)> _unread = [];
    private readonly Lock _gate = new();
    private readonly long _begun = time.GetTimestamp();
    private readonly string _firstLink = bus.Link;
    private long _unbrokenSince = time.GetTimestamp();
    private volatile bool _wasBroken;

    public SubscriptionRequest Request => request;

    /// <summary>The subject on which the server takes acks.</summary>
    public string AckInbox { get; set; } = "";

    /// <summary>Whether the server knows this subscription.</summary>
    public bool IsSubscribed { get; set; }

    /// <summary>The NATS subscription to the inbox subject.</summary>
    public IAsyncDisposable? Interest { get; set; }

    /// <summary>
    /// Builds the request to resubscribe at a server that has forgotten the client. A subscription to one channel resumes after the messages that are known to
    /// have arrived. Without such a position it starts at the time when it began, and passes over what it has had. The server ignores all this for a durable or
    /// a queue group that it still has.
    /// </summary>
    public SubscriptionRequest Renew()
    {
        var renewed = request.Clone();
        lock (_gate)
        {
            // Messages of a wildcard subscription bear the names of their channels, so nothing is found for it.
            var own = request.DurableName.Length == 0 ? _progress.GetValueOrDefault(request.Subject) : null;
            if ((request.QueueGroup.Length > 0 ? own?.Settled : own?.Received) is > 0 and var arrived)
            {
                renewed.StartPosition = StartPosition.BySequence;
                renewed.StartSequence = arrived + 1;
                return renewed;
            }

            // A queue group that still exists may send this member an old message of another, which must not be passed over.
            if (request is { DurableName: "", QueueGroup: "" })
            {
                foreach (var progress in _progress.Values)
                {
                    progress.Replay();
                }
            }
        }

        if (request.StartPosition is not (StartPosition.BySequence or StartPosition.FromFirst))
        {
            renewed.StartPosition = StartPosition.ByAge;
            renewed.StartTimeDelta += time.GetElapsedTime(_begun).Ticks * TimeSpan.NanosecondsPerTick;
        }

        return renewed;
    }

    /// <summary>Takes the result of a check of the session: whether the server has been within reach since the last one.</summary>
    public void OnChecked(bool isUnbroken)
    {
        if (!isUnbroken || !IsSubscribed)
        {
            _wasBroken = true;
            _unbrokenSince = time.GetTimestamp();
        }
        else if (time.GetElapsedTime(_unbrokenSince).TotalSeconds > request.AckWaitSeconds + 1.0)
        {
            _unbrokenSince = time.GetTimestamp();
            lock (_gate)
            {
                foreach (var progress in _progress.Values)
                {
                    progress.Settle();
                }
            }
        }
    }

    public void OnMessage(string subject, string? replyTo, in ReadOnlySequence<byte> payload)
    {
        MsgProto message;
        try
        {
            message = MsgProto.Parser.ParseFrom(payload);
        }
        catch (InvalidProtocolBufferException)
        {
            // Anybody can publish to an inbox; this was not the server.
            return;
        }

        lock (_gate)
        {
            if (_progress.Count > MaxChannels)
            {
                _progress.Clear();
            }

            // A message may come over a new connection before a check has noticed the break.
            ref var progress = ref CollectionsMarshal.GetValueRefOrAddDefault(_progress, message.Subject, out _);
            progress ??= new(beginsAfterBreak: _wasBroken || bus.Link != _firstLink);
            var isNew = progress.Take(message);
            if (_unread.Add((message.Subject, message.Sequence)))
            {
                _messages.Writer.TryWrite((message, isNew));
            }
        }
    }

    public async IAsyncEnumerable<MsgProto> ReadAllAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var (message, isNew) in _messages.Reader.ReadAllAsync(cancellation))
        {
            lock (_gate)
            {
                _unread.Remove((message.Subject, message.Sequence));
            }

            if (isNew)
            {
                yield return message;
            }
            else
            {
                await AcknowledgeAsync(message, cancellation);
            }
        }
    }

    /// <summary>
    /// Sends an ack. Only the wait for a connection can be cancelled, so that a processed message is not redelivered just because the program stops right after
    /// it.
    /// </summary>
    public ValueTask AcknowledgeAsync(MsgProto message, CancellationToken cancellation) => bus.PublishAsync(
        AckInbox,
        new Ack { Subject = message.Subject, Sequence = message.Sequence }.ToByteArray(),
        replyTo: null,
        bus.IsConnected ? CancellationToken.None : cancellation);

    /// <summary>Ends the subscription locally. The reader gets the reason as an exception, if there is one.</summary>
    public async ValueTask EndAsync(Exception? reason)
    {
        _messages.Writer.TryComplete(reason);
        if (Interest is { } interest)
        {
            Interest = null;
            await interest.DisposeAsync();
        }
    }
}
