using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>Sends an account's requests to the JetStream of a hub. None is repeated: a failure ends a device's connection, or a sweep. Any thread.</summary>
internal sealed class HubApi : IInternalSubscriber, IDisposable
{
    /// <summary>Most direct gets that are under way. The hub drops the answers that do not fit its <c>max_pending</c>, by default 64 MiB.</summary>
    private const int MaxReads = 32;

    /// <summary>Room in the line of a message for its sizes, the number of its inbox, and what other servers put before that.</summary>
    private const int LineRoomBytes = 256;

    [SuppressMessage("Usage", "CA2213", Justification = "It has no wait handle, and reads that are under way at the end still release it.")]
    private readonly SemaphoreSlim _reads = new(MaxReads);

    private readonly string _inbox;
    private readonly AwaitedReplies<string, ReceivedMessage> _waiting = new();
    private readonly InternalPublishers _publishers;
    private readonly IDisposable _replies;
    private readonly Lock _gate = new();
    private readonly SubjectRouter _router;
    private readonly TimeProvider _time;
    private readonly string _domain;
    private readonly string _notices;
    private TaskCompletionSource _noticed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IDisposable? _listening;
    private bool _isDisposed;
    private long _count;

    /// <param name="account">The account at the leaf.</param>
    /// <param name="domain">The domain of the hub.</param>
    /// <param name="prefix">The beginning of the leaf's own subjects. Answers come there too, since any device may subscribe to an inbox.</param>
    /// <param name="time">The clock for timeouts.</param>
    public HubApi(Account account, string domain, string prefix, TimeProvider time)
    {
        (_router, _publishers, _domain, _time) = (account.Router, new InternalPublishers(account.Router), domain, time);
        (_inbox, _notices) = ($"{prefix}reply.{Chance.SecretHex(16)}.", $"{prefix}logged");
        _replies = account.Router.SubscribeWithImports(Encoding.ASCII.GetBytes(_inbox + "*"), this);
    }

    /// <summary>A sender is held back while more bytes wait for the connection to the hub, which drops the messages that find it full.</summary>
    public long RoomBytes { get; init; } = long.MaxValue;

    /// <summary>Completes with the next <see cref="Notify"/> at a server of the leaf.</summary>
    public Task Noticed => Volatile.Read(ref _noticed).Task;

    /// <summary>Whether a server of the leaf has called <see cref="Listen"/>.</summary>
    public bool HasListener => _publishers.HasSubscriber(_notices);

    /// <summary>Whether the hub is connected, and takes requests.</summary>
    public bool IsInReach => Reaches(Encoding.UTF8.GetBytes(DomainSubjects.PrefixOf(_domain) + "STREAM.INFO.any"));

    /// <summary>Subscribes to the notices, once the streams are known.</summary>
    public void Listen()
    {
        lock (_gate)
        {
            _listening ??= _isDisposed ? null : _router.SubscribeWithImports(Encoding.ASCII.GetBytes(_notices), this);
        }
    }

    /// <summary>Whether the hub is connected, and takes messages on a subject. A subscriber of all subjects does not count.</summary>
    public bool Reaches(ReadOnlySpan<byte> subject)
    {
        var publisher = _publishers.Rent();
        var isAwaited = publisher.IsAwaited(subject);
        _publishers.Return(publisher);
        return isAwaited;
    }

    /// <inheritdoc cref="InternalPublisher.FindPayloadLimit"/>
    public int FindPayloadLimit(ReadOnlySpan<byte> subject)
    {
        var publisher = _publishers.Rent();
        var bytes = publisher.FindPayloadLimit(subject);
        _publishers.Return(publisher);
        return bytes;
    }

    public void Notify() => _publishers.SendWithHeaders(_notices, headers: [], payload: []);

    /// <summary>Sends a request such as <c>STREAM.INFO.NAME</c>, and returns its answer, which may be a refusal.</summary>
    public Task<JsonNode> AskAsync(string request, JsonObject body) => ParseAsync(RequestAsync(request, body, isFinal: null));

    /// <summary>Sends a direct get in its turn, and returns its last answer.</summary>
    public async Task<ReceivedMessage> ReadAsync(string stream, JsonObject body, Func<ReceivedMessage, bool>? isFinal = null)
    {
        await _reads.WaitAsync();
        try
        {
            return await RequestAsync($"DIRECT.GET.{stream}", body, isFinal);
        }
        finally
        {
            _reads.Release();
        }
    }

    /// <summary>Whether the line of a message is short enough for the hub, which ends the connection for a longer one.</summary>
    public bool CanName(ReadOnlySpan<byte> subject, string replyEnd) =>
        subject.Length + _inbox.Length + replyEnd.Length + LineRoomBytes <= LeafSession.MaxControlLineBytes;

    /// <summary>Publishes a message before it returns, so that messages keep their order, and waits for the ack. On the read loop of a sender.</summary>
    public Task<JsonNode> PublishAsync(
        ReadOnlySpan<byte> subject, ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload, string replyEnd, StreamingConnection? sender) =>
        ParseAsync(SendAsync(subject, headers, payload, isFinal: null, sender, replyEnd));

    public MqttException Failure(string text) => new(ReasonCode.ServerUnavailable, $"the JetStream of domain {_domain} {text}");

    public void Dispose()
    {
        _replies.Dispose();
        lock (_gate)
        {
            _isDisposed = true;
            _listening?.Dispose();
        }
    }

    void IInternalSubscriber.OnMessage(in PublishedMessage message)
    {
        if (Ascii.Equals(message.Subject, _notices))
        {
            Interlocked.Exchange(ref _noticed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
        }
        else
        {
            _waiting.Answer(Encoding.UTF8.GetString(message.Subject), new(Subject: [], ReplyTo: [], message.Headers.ToArray(), message.Payload.ToArray()));
        }
    }

    void IInternalSubscriber.OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: each answer is handed over on arrival.
    }

    private async Task<JsonNode> ParseAsync(Task<ReceivedMessage> answering) =>
        await answering is { Payload: [(byte)'{', ..] } answer && !HeaderBlock.HasStatus(answer.Headers)
            ? JsonNode.Parse(answer.Payload)!
            : throw Failure("is out of reach");

    private Task<ReceivedMessage> RequestAsync(string request, JsonObject body, Func<ReceivedMessage, bool>? isFinal) =>
        SendAsync(Encoding.UTF8.GetBytes(DomainSubjects.PrefixOf(_domain) + request), headers: [], Encoding.UTF8.GetBytes(body.ToJsonString()), isFinal);

    private Task<ReceivedMessage> SendAsync(
        ReadOnlySpan<byte> subject, ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload, Func<ReceivedMessage, bool>? isFinal,
        StreamingConnection? sender = null, string replyEnd = "")
    {
        if (!Reaches(subject))
        {
            return Task.FromException<ReceivedMessage>(Failure("is out of reach"));
        }

        var inbox = _inbox + Interlocked.Increment(ref _count).ToString(CultureInfo.InvariantCulture) + replyEnd;
        var answering = AwaitAnswerAsync(inbox, isFinal);
        var publisher = _publishers.Rent();
        var replyTo = Encoding.ASCII.GetBytes(inbox);
        var outcome = publisher.Publish(new PublishedMessage { Subject = subject, ReplyTo = replyTo, Headers = headers, Payload = payload });
        publisher.FlushSoon();
        _publishers.Return(publisher);
        if (outcome.ReceiverCount == 0)
        {
            _waiting.Fail(inbox, Failure("is out of reach"));
        }
        else if (outcome.MostPending is Peer way && way.PendingBytes > RoomBytes)
        {
            // It waits for the socket and not for acks: the sender may be this very connection, by which they come.
            sender?.HoldUntilDrained(way, RoomBytes / 2);
        }

        return answering;
    }

    private async Task<ReceivedMessage> AwaitAnswerAsync(string inbox, Func<ReceivedMessage, bool>? isFinal)
    {
        using var awaited = _waiting.Expect(inbox, isFinal);
        try
        {
            return await awaited.Reply.WaitAsync(PublishBacklog.Timeout, _time);
        }
        catch (TimeoutException)
        {
            throw Failure("does not answer");
        }
    }
}
