using System.Buffers;
using System.Collections.Concurrent;
using Bayou.Client.Streaming;
using Bayou.Client.Streaming.Wire;
using Google.Protobuf;
using NATS.Client.Core;
using Xunit;

namespace Bayou.Unit.Client;

/// <summary>NATS with a streaming server behind it, as a client sees them: it accepts everything, unless a test tells it otherwise.</summary>
internal sealed class StreamingServerDouble : INatsBus
{
    private readonly ConcurrentDictionary<string, MessageHandler> _listeners = new(StringComparer.Ordinal);
    private Action? _onChange;
    private int _inboxCount;

    public string Link { get; private set; } = "first";

    public bool IsConnected { get; private set; } = true;

    /// <summary>Publishes that arrived, answered or not.</summary>
    public ConcurrentQueue<PubMsg> Publishes { get; } = [];

    public ConcurrentQueue<ConnectRequest> Connects { get; } = [];

    public ConcurrentQueue<SubscriptionRequest> Subscriptions { get; } = [];

    public ConcurrentQueue<Ack> Acks { get; } = [];

    /// <summary>Error in the answer to a publish; empty to accept it, null for no answer.</summary>
    public Func<PubMsg, string?> OnPublish { get; set; } = static _ => "";

    /// <summary>Error in the answer to a ping.</summary>
    public Func<Ping, string> OnPing { get; set; } = static _ => "";

    public string ConnectError { get; set; } = "";

    /// <summary>Errors in the answers to the next subscriptions.</summary>
    public Queue<string> SubscribeErrors { get; } = [];

    /// <summary>Errors in the answers to the next requests to unsubscribe.</summary>
    public Queue<string> UnsubscribeErrors { get; } = [];

    /// <summary>The inboxes of the subscriptions that exist. A request is carried out even if its answer is an error.</summary>
    public List<string> Members { get; } = [];

    /// <summary>A channel whose requests to subscribe and to close get no answer.</summary>
    public string? SilentChannel { get; set; }

    /// <summary>The requests to close that were about <see cref="SilentChannel"/>.</summary>
    public int SilentCloses { get; private set; }

    /// <summary>Whether those wait until they are cancelled, instead of timing out at once.</summary>
    public bool ClosesHang { get; set; }

    public int MaxPayload { get; set; } = int.MaxValue;

    /// <summary>Whether requests are carried out without an answer.</summary>
    public bool LosesAnswers { get; set; }

    /// <summary>Whether no server listens to requests.</summary>
    public bool IsAway { get; set; }

    public IDisposable Watch(Action onChange)
    {
        _onChange = onChange;
        return new Interest(() => _onChange = null);
    }

    public string NewInbox() => $"_INBOX.{Interlocked.Increment(ref _inboxCount)}";

    public ValueTask PublishAsync(string subject, ReadOnlyMemory<byte> payload, string? replyTo, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        if (payload.Length > MaxPayload)
        {
            throw new NatsPayloadTooLargeException("Too large.");
        }

        if (subject.StartsWith("pub.", StringComparison.Ordinal))
        {
            AnswerPublish(PubMsg.Parser.ParseFrom(payload.Span), replyTo!);
        }
        else if (subject == "acks")
        {
            Acks.Enqueue(Ack.Parser.ParseFrom(payload.Span));
        }

        return ValueTask.CompletedTask;
    }

    public Task<byte[]?> RequestAsync(string subject, ReadOnlyMemory<byte> payload, TimeSpan timeout, CancellationToken cancellation)
    {
        Assert.True(IsConnected, "This waits for a connection.");
        if (subject == "sub" && SubscriptionRequest.Parser.ParseFrom(payload.Span).Subject == SilentChannel)
        {
            return Task.FromException<byte[]?>(new TimeoutException());
        }

        if (subject == "subclose" && UnsubscribeRequest.Parser.ParseFrom(payload.Span).Subject == SilentChannel)
        {
            SilentCloses++;
            return ClosesHang ? new TaskCompletionSource<byte[]?>().Task.WaitAsync(cancellation) : Task.FromException<byte[]?>(new TimeoutException());
        }

        var answer = IsAway ? null : Answer(subject, payload.Span)?.ToByteArray();
        return LosesAnswers ? Task.FromException<byte[]?>(new TimeoutException()) : Task.FromResult(answer);
    }

    public ValueTask<IAsyncDisposable> SubscribeAsync(string subject, MessageHandler handler, CancellationToken cancellation)
    {
        _listeners[subject] = handler;
        return ValueTask.FromResult<IAsyncDisposable>(new Interest(() => _listeners.TryRemove(subject, out _)));
    }

    /// <summary>Sends a message to the newest subscription.</summary>
    public void Deliver(ulong sequence, string data = "", uint redeliveryCount = 0, string? channel = null, long timestamp = 0)
    {
        var subscription = Subscriptions.Last();
        var message = new MsgProto
        {
            Sequence = sequence,
            Subject = channel ?? subscription.Subject,
            Data = ByteString.CopyFromUtf8(data),
            RedeliveryCount = redeliveryCount,
            Timestamp = timestamp,
        };
        Send(subscription.Inbox, subscription.Inbox, message.ToByteArray());
    }

    /// <summary>Whether a subject has a subscriber.</summary>
    public bool HasListener(string subject) => _listeners.ContainsKey(subject);

    /// <summary>Replaces the connection by a new one.</summary>
    public void Reconnect()
    {
        Disconnect();
        Link += "'";
        IsConnected = true;
        _onChange?.Invoke();
    }

    public void Disconnect()
    {
        IsConnected = false;
        _onChange?.Invoke();
    }

    private IMessage? Answer(string subject, ReadOnlySpan<byte> payload)
    {
        switch (subject)
        {
            case "_STAN.discover.test-cluster":
                Connects.Enqueue(ConnectRequest.Parser.ParseFrom(payload));
                return new ConnectResponse
                {
                    PubPrefix = "pub",
                    SubRequests = "sub",
                    UnsubRequests = "unsub",
                    SubCloseRequests = "subclose",
                    CloseRequests = "close",
                    PingRequests = "ping",
                    Error = ConnectError,
                };
            case "sub":
                Subscriptions.Enqueue(SubscriptionRequest.Parser.ParseFrom(payload));
                Members.Add(Subscriptions.Last().Inbox);
                return new SubscriptionResponse { AckInbox = "acks", Error = SubscribeErrors.TryDequeue(out var error) ? error : "" };
            case "ping":
                return new Response { Error = OnPing(Ping.Parser.ParseFrom(payload)) };
            case "subclose":
                var closing = UnsubscribeRequest.Parser.ParseFrom(payload);
                var channel = closing.Subject;
                Members.Remove(closing.Inbox == "acks" ? Subscriptions.Last().Inbox : closing.Inbox);
                return new SubscriptionResponse { Error = Subscriptions.Any(subscription => subscription.Subject == channel) ? "" : "stan: unknown channel" };
            case "unsub":
                return new SubscriptionResponse { Error = UnsubscribeErrors.TryDequeue(out var refusal) ? refusal : "" };
            default:
                return new Response();
        }
    }

    private void AnswerPublish(PubMsg message, string replyTo)
    {
        var inbox = replyTo[..replyTo.LastIndexOf('.')] + ".*";
        if (IsAway)
        {
            Send(inbox, replyTo, []);
            return;
        }

        Publishes.Enqueue(message);
        if (OnPublish(message) is { } error)
        {
            Send(inbox, replyTo, new PubAck { Guid = message.Guid, Error = error }.ToByteArray());
        }
    }

    private void Send(string listener, string subject, byte[] payload)
    {
        if (_listeners.TryGetValue(listener, out var handler))
        {
            handler(subject, replyTo: null, new ReadOnlySequence<byte>(payload));
        }
    }

    private sealed class Interest(Action end) : IAsyncDisposable, IDisposable
    {
        public void Dispose() => end();

        public ValueTask DisposeAsync()
        {
            end();
            return ValueTask.CompletedTask;
        }
    }
}
