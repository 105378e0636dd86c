using System.Buffers;
using Bayou.Client.Streaming.Wire;
using Google.Protobuf;
using NATS.Client.Core;

namespace Bayou.Client.Streaming;

/// <summary>
/// A client's session at the server. The server sends heartbeats to an inbox that the client named; the client pings to learn whether the server still knows
/// it.
/// </summary>
internal sealed class Registration(INatsBus bus, ChannelConnectionOptions options, string clientId, TimeProvider time)
{
    /// <summary>How long to wait for a responder to appear: a server that is starting, or the next leader.</summary>
    private static readonly TimeSpan AbsenceTimeout = TimeSpan.FromSeconds(5);

    /// <summary>For this long after an outage a server may still confirm a client, and only later find that it does not know the client.</summary>
    private static readonly TimeSpan Doubt = TimeSpan.FromSeconds(30);

    /// <summary>Delay before a request that had no responders is sent again.</summary>
    public static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>The protocol version that has pings.</summary>
    private const int Protocol = 1;

    /// <summary>Errors of a cluster during a change of leader. They leave open whether the request was carried out.</summary>
    private static readonly string[] PassingErrors =
    [
        "leadership lost while committing log",
        "leadership transfer in progress",
        "node is not the leader",
        "raft is already shutdown",
        "snapshot restored while committing log",
        "timed out enqueuing operation",
    ];

    /// <summary>The limit of unanswered pings that is announced to the server. This client itself never gives up.</summary>
    private const int MaxPingsOut = 88;

    private IAsyncDisposable? _heartbeats;
    private string _link = "";
    private bool _wasAway;
    private long? _backAt;

    /// <summary>
    /// The connect request that went unanswered, if any. The server may have carried it out or may still do so. The retry must be the same request, or the
    /// server would take it for another client's.
    /// </summary>
    private ConnectRequest? _lost;

    /// <summary>Whether the server accepted the client and has not said otherwise since.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>Identifies this registration in publishes and pings.</summary>
    public ByteString ConnId { get; private set; } = ByteString.Empty;

    /// <summary>The subjects on which the server takes each kind of request.</summary>
    public ConnectResponse Subjects { get; private set; } = new();

    /// <summary>Registers the client with the server, for the first time or again.</summary>
    /// <exception cref="ChannelException">The server refused.</exception>
    /// <exception cref="TimeoutException">No server answered.</exception>
    public async Task OpenAsync(CancellationToken cancellation)
    {
        IsOpen = false;

        var request = _lost ?? await PrepareAsync(cancellation);
        _lost = request;
        var response = await RequestAsync(
            $"{options.DiscoverPrefix}.{options.ClusterId}",
            _ => Task.FromResult<IMessage>(request),
            ConnectResponse.Parser,
            static response => response.Error,
            cancellation);
        _lost = null;
        if (response.Error.Length == 0)
        {
            Subjects = response;
        }
        else if (Subjects.PingRequests.Length == 0 || await PingAsync(cancellation) is not [])
        {
            throw new ChannelException(response.Error);
        }

        // A client that is refused but passes the ping is registered too: its earlier request had got through.
        NoteContact();
        IsOpen = true;
    }

    /// <summary>Asks whether the server still knows the client.</summary>
    public async Task<RegistrationState> CheckAsync(CancellationToken cancellation)
    {
        if (!IsOpen)
        {
            return RegistrationState.Forgotten;
        }

        var answer = await PingAsync(cancellation);
        if (answer is null)
        {
            _wasAway = true;
            return RegistrationState.Away;
        }

        // A server that was reachable all the time has not forgotten this client: it has accepted another client with the same id. If the replaced client
        // registered again, the two would replace each other for ever.
        var hadGap = _wasAway || bus.Link != _link;
        if (hadGap)
        {
            _backAt = time.GetTimestamp();
        }

        if (Response.Parser.ParseFrom(answer).Error.Length > 0)
        {
            return _backAt is { } back && time.GetElapsedTime(back) < Doubt ? RegistrationState.Forgotten : RegistrationState.Replaced;
        }

        NoteContact();
        return hadGap ? RegistrationState.Returned : RegistrationState.Known;
    }

    /// <summary>
    /// Sends a request, and retries while no server can answer yet: the server is starting, or the cluster has no leader. <paramref name="prepare"/> makes the
    /// request for each try, and is told whether an earlier one may have been carried out.
    /// </summary>
    /// <exception cref="TimeoutException">There was no answer in time.</exception>
    public async Task<TAnswer> RequestAsync<TAnswer>(
        string subject, Func<bool, Task<IMessage>> prepare, MessageParser<TAnswer> parser, Func<TAnswer, string> errorOf, CancellationToken cancellation)
        where TAnswer : IMessage<TAnswer>
    {
        var start = time.GetTimestamp();
        var mayBeDone = false;
        while (true)
        {
            var error = "nobody listens";
            var payload = (await prepare(mayBeDone)).ToByteArray();
            if (await bus.RequestAsync(subject, payload, options.RequestTimeout, cancellation) is { } bytes)
            {
                var answer = parser.ParseFrom(bytes);
                error = errorOf(answer);
                if (!IsPassing(error))
                {
                    return answer;
                }

                mayBeDone = true;
            }

            if (time.GetElapsedTime(start) + RetryDelay > (options.RequestTimeout < AbsenceTimeout ? options.RequestTimeout : AbsenceTimeout))
            {
                throw new TimeoutException($"No server of the cluster \"{options.ClusterId}\" answers: {error}.");
            }

            await Task.Delay(RetryDelay, time, cancellation);
        }
    }

    /// <summary>Whether an error is temporary, so that a retry of the request may succeed.</summary>
    public static bool IsPassing(string error) => PassingErrors.Contains(error, StringComparer.Ordinal);

    /// <summary>Sends a message that needs no reply, if there is a connection.</summary>
    public async Task TellAsync(string subject, IMessage message)
    {
        using var timeout = new CancellationTokenSource(RetryDelay, time);
        try
        {
            await bus.PublishAsync(subject, message.ToByteArray(), replyTo: null, timeout.Token);
        }
        catch (OperationCanceledException)
        {
            // There was no connection in time, so the message is dropped.
        }
    }

    /// <summary>Sends the close request, if the client is registered and connected.</summary>
    public async Task CloseAsync()
    {
        if (IsOpen && bus.IsConnected)
        {
            try
            {
                var request = new CloseRequest { ClientId = clientId };
                await bus.RequestAsync(Subjects.CloseRequests, request.ToByteArray(), options.RequestTimeout, CancellationToken.None);
            }
            catch (Exception exception) when (exception is TimeoutException or NatsException or ObjectDisposedException)
            {
                // The server notices when its heartbeats go unanswered.
            }
        }

        IsOpen = false;
        await StopListeningAsync();
    }

    /// <summary>Throws if the server's reply contains an error.</summary>
    public static void Check(string error)
    {
        if (error.Length > 0)
        {
            throw new ChannelException(error);
        }
    }

    /// <summary>
    /// Pings the server. Returns the reply, which is empty if all is well, or null if there is no reply. A server without pings counts as having replied that
    /// all is well.
    /// </summary>
    private async Task<byte[]?> PingAsync(CancellationToken cancellation)
    {
        if (!bus.IsConnected)
        {
            // A ping would wait for the connection, and hold up a caller that closes the client or one of its subscriptions meanwhile.
            return null;
        }

        try
        {
            return Subjects.PingRequests.Length == 0
                ? []
                : await bus.RequestAsync(Subjects.PingRequests, new Ping { ConnId = ConnId }.ToByteArray(), options.RequestTimeout, cancellation);
        }
        catch (TimeoutException)
        {
            return null;
        }
    }

    /// <summary>
    /// Builds a new connect request with a new heartbeat inbox. The old inbox is closed first: the server probes it, and would take a reply to mean that
    /// another client holds the id.
    /// </summary>
    private async Task<ConnectRequest> PrepareAsync(CancellationToken cancellation)
    {
        await StopListeningAsync();
        var inbox = bus.NewInbox();
        ConnId = ByteString.CopyFromUtf8(Nuid.NewNuid());
        _heartbeats = await bus.SubscribeAsync(inbox, OnHeartbeat, cancellation);
        return new ConnectRequest
        {
            ClientId = clientId,
            HeartbeatInbox = inbox,
            Protocol = Protocol,
            ConnId = ConnId,
            PingInterval = Math.Max(1, (int)options.PingInterval.TotalSeconds),
            PingMaxOut = MaxPingsOut,
        };
    }

    private void NoteContact()
    {
        _link = bus.Link;
        _wasAway = false;
    }

    private async Task StopListeningAsync()
    {
        if (_heartbeats is { } heartbeats)
        {
            _heartbeats = null;
            await heartbeats.DisposeAsync();
        }
    }

    private void OnHeartbeat(string subject, string? replyTo, in ReadOnlySequence<byte> payload)
    {
        if (replyTo is not null)
        {
            _ = AnswerAsync(replyTo);
        }
    }

    private async Task AnswerAsync(string replyTo)
    {
        try
        {
            await bus.PublishAsync(replyTo, default, replyTo: null, CancellationToken.None);
        }
        catch (Exception exception) when (exception is NatsException or ObjectDisposedException or OperationCanceledException)
        {
            // The connection has ended; the server sends its next heartbeat over the new one.
        }
    }
}

/// <summary>States of a client's registration.</summary>
internal enum RegistrationState
{
    /// <summary>The server knows the client, and there was no interruption.</summary>
    Known,

    /// <summary>The server knows the client but was out of reach, so messages in transit may be lost.</summary>
    Returned,

    /// <summary>The server was out of reach and does not know the client any more.</summary>
    Forgotten,

    /// <summary>Another client has taken the client id.</summary>
    Replaced,

    /// <summary>No server answers the ping.</summary>
    Away,
}
