using System.Diagnostics.CodeAnalysis;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Sessions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Mqtt.Connections;

/// <summary>
/// One MQTT client: reads its packets, keeps its time, and ends it. Publishes and acknowledgements are handled as they are parsed. What needs the store is
/// left for <see cref="ContinueAsync"/>, during which nothing more is read, so packets take effect in their order. Its other parts take CONNECT, publishes
/// and subscriptions.
/// </summary>
internal sealed partial class MqttConnection(ClientSession client, MqttAccounts accounts, ILogger logger) : IClientDialect, ISessionOwner
{
    /// <summary>The limit for packets without a payload, and for CONNECT, whose will has a limit of its own.</summary>
    private const int MaxControlBytes = 256 << 10;

    /// <summary>Clients subscribe to all their filters in one packet when they connect again. The second half is for lengths and options.</summary>
    private const int MaxFilterPacketBytes = 2 * MaxSessionFilterBytes;

    /// <summary>The least time for CONNECT, unless <c>mqtt</c> sets one. A cellular modem takes several seconds.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(30);

    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile int _maxPayloadBytes;
    private volatile int _maxSubjectBytes;
    private ITimer? _timer;
    private bool _isVersion5;

    /// <summary>Null until the client has sent CONNECT.</summary>
    private ConnectPacket? _connect;

    /// <summary>These three are null until the client has its session.</summary>
    private MqttAccount? _account;
    private ClientOutput? _output;
    private volatile Session? _session;

    /// <summary>Whether the client has been sent the CONNACK that accepts it.</summary>
    private bool _isAccepted;

    /// <summary>The packet that waits for <see cref="ContinueAsync"/>.</summary>
    private Func<Task>? _request;

    /// <summary>Whether the server is busy for the client, which then does not count as silent.</summary>
    private volatile bool _isBusy;

    /// <summary>The <see cref="ReasonCode"/> with which this class has ended the connection; -1 if it has not.</summary>
    private int _reason = -1;

    public long PendingCount => _session?.PendingCount ?? 0;

    ulong ISessionOwner.Version => _session?.Version ?? 0;

    Session? ISessionOwner.Session => _session;

    private ClientConnection Connection => client.Connection;

    private GatewayOptions Options => client.Services.Options;

    private TimeProvider Time => client.Services.Time;

    /// <summary>How long a new connection waits for the packets of the one that it replaces. Another server waits for twice that time.</summary>
    private TimeSpan HandOverTimeout => CallTimes.Of(Time).StepTimeout / 2;

    public void Begin()
    {
        var timeout = TimerRange.Fit(Options.Mqtt.AuthTimeout ?? (Options.AuthTimeout > ConnectTimeout ? Options.AuthTimeout : ConnectTimeout));
        _timer = Time.CreateTimer(static state => ((MqttConnection)state!).OnElapsed(), this, timeout, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Also called at each reload, whereas <see cref="TakeRights"/> is only if the users have changed.</summary>
    public void Limit(int maxControlLineBytes, int maxPayloadBytes)
    {
        _maxSubjectBytes = Math.Min(maxControlLineBytes, AccountStores.MaxSubjectBytes);
        _maxPayloadBytes = Math.Min(maxPayloadBytes, Records.NewRecord.MaxContentBytes / 2);
        if (_session is { } session)
        {
            // The gate waits for a connection that is just hiding subscriptions by the former limit.
            using var rights = client.RightsGate.EnterScope();
            if (HasGainedRoom(session))
            {
                Close(ReasonCode.AdministrativeAction);
            }
        }
    }

    public ParseStatus Parse(ReadOnlySpan<byte> input, out int consumed, out int needed, out ProtocolError error)
    {
        (consumed, needed, error) = (0, 0, ProtocolError.None);
        if (TakeRoundBack() is { IsCompleted: false } earlier)
        {
            client.Reader.Suspend(earlier);
            error = ProtocolError.Undecided;
            return ParseStatus.ProtocolError;
        }

        try
        {
            while (error == ProtocolError.None && input[consumed..] is { IsEmpty: false } rest)
            {
                if (_skipped.Count > 0)
                {
                    consumed += Skip(rest.Length);
                    continue;
                }

                var (kind, flags) = ((PacketKind)(rest[0] >> 4), rest[0] & 15);
                if ((_connect is null) != (kind == PacketKind.Connect))
                {
                    throw MqttException.Violation(_connect is null ? "the first packet is no CONNECT of MQTT" : "the client has sent a second CONNECT");
                }

                if (!PacketReader.TryReadVarInt(rest[1..], out var length, out var lengthBytes))
                {
                    needed = rest.Length + 1;
                    return ParseStatus.NeedMoreData;
                }

                if (kind == PacketKind.Publish && length > _maxPayloadBytes && !_isVersion5)
                {
                    if (BeginSkipping(flags, rest[(1 + lengthBytes)..], length) is { } headBytes)
                    {
                        needed = 1 + lengthBytes + headBytes;
                        return ParseStatus.NeedMoreData;
                    }

                    consumed += 1 + lengthBytes;
                    continue;
                }

                if (length > (kind == PacketKind.Publish ? _maxPayloadBytes : LimitOf(kind)))
                {
                    throw new MqttException(ReasonCode.PacketTooLarge, $"a packet has {length} bytes");
                }

                if (rest.Length < 1 + lengthBytes + length)
                {
                    needed = 1 + lengthBytes + length;
                    return ParseStatus.NeedMoreData;
                }

                if (kind == PacketKind.Publish && !client.Reader.Admits(length))
                {
                    error = ProtocolError.Undecided;
                    break;
                }

                var body = rest.Slice(1 + lengthBytes, length);
                error = Connection.IsClosed ? ProtocolError.Rejected : kind == PacketKind.Publish ? OnPublish(flags, body) : OnPacket(kind, flags, body);
                consumed += 1 + lengthBytes + length;
            }
        }
        catch (MqttException exception)
        {
            Fail(exception);
            error = ProtocolError.Rejected;
        }

        return error == ProtocolError.None ? ParseStatus.Complete : ParseStatus.ProtocolError;
    }

    private int LimitOf(PacketKind kind) => _isAccepted && kind is PacketKind.Subscribe or PacketKind.Unsubscribe ? MaxFilterPacketBytes : MaxControlBytes;

    public bool TryContinue([NotNullWhen(true)] out Task? work)
    {
        work = _request is null && TryLeaveRound() ? null : ContinueAsync();
        return work is not null;
    }

    public async Task EndAsync(ClosedReason reason)
    {
        _isBusy = true;
        try
        {
            if (_session is { } session)
            {
                await EndSessionAsync(session, reason);
            }
            else if (_claimed is { Record.Will: not null } claimed)
            {
                // Only a connection that was accepted has a will.
                await _account!.Owners.TryAbandonAsync(claimed, claimed.Record.Leave(_account.Stores.Sessions.Now) with { Will = null }, will: null);
            }
        }
        catch (Exception exception)
        {
            // The record still names this server, whose sweeper finds that the connection is gone.
            LogNotSaved(logger, Connection, Describe(exception));
        }
        finally
        {
            if (_key is not null)
            {
                _account!.Owners.Remove(_key, this);
            }

            _ended.TrySetResult();
        }

        if (_connect?.Password?.Length > _maxSubjectBytes)
        {
            // The options stay in memory with a closed connection.
            Connection.Options = Connection.Options with { Password = null, AuthToken = null, Jwt = null };
        }

        var code = _reason >= 0 ? (ReasonCode)_reason : ReasonOf(reason);

        // As with Mosquitto, a malformed CONNECT gets no answer.
        var last = _isAccepted ? (_isVersion5 ? PacketWriter.Disconnect(code) : [])
            : _isAnswerable && code != ReasonCode.MalformedPacket ? PacketWriter.ConnAck(_isVersion5, code) : [];
        if (code != ReasonCode.Success && last.Length <= (_connect?.MaximumPacketSize ?? uint.MaxValue))
        {
            Connection.Send(last);
        }
    }

    Task ISessionOwner.EndAsync(ReasonCode reason)
    {
        Close(reason);
        return _ended.Task;
    }

    async Task ISessionOwner.HandOverAsync()
    {
        // A DISCONNECT may wait behind messages that are being stored, or behind the CONNECT itself.
        await WhenAnsweredAsync().WaitAsync(HandOverTimeout, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Close(ReasonCode.SessionTakenOver);
        await _ended.Task;
    }

    public void Dispose()
    {
        _timer?.Dispose();
        _leftTimer?.Dispose();
        _session?.Dispose();
        _ended.TrySetResult();
    }

    /// <summary>The reason for a client whose connection the server around this class ends; <see cref="ReasonCode.Success"/> for none.</summary>
    private static ReasonCode ReasonOf(ClosedReason reason) => reason switch
    {
        ClosedReason.AuthenticationFailure or ClosedReason.CredentialsRevoked => ReasonCode.NotAuthorized,
        ClosedReason.AuthenticationExpired => ReasonCode.MaximumConnectTime,
        ClosedReason.MaxConnectionsExceeded or ClosedReason.MaxAccountConnectionsExceeded => ReasonCode.QuotaExceeded,
        ClosedReason.ServerShutdown => ReasonCode.ServerShuttingDown,
        ClosedReason.Kicked => ReasonCode.AdministrativeAction,
        ClosedReason.InternalError => ReasonCode.UnspecifiedError,
        _ => ReasonCode.Success,
    };

    private static ClosedReason ClosedReasonOf(ReasonCode reason) => reason switch
    {
        ReasonCode.Success => ClosedReason.ClientClosed,
        ReasonCode.NotAuthorized => ClosedReason.AuthenticationFailure,
        ReasonCode.KeepAliveTimeout => ClosedReason.StaleConnection,
        ReasonCode.SessionTakenOver => ClosedReason.DuplicateClientId,
        ReasonCode.AdministrativeAction => ClosedReason.Kicked,
        ReasonCode.PacketTooLarge => ClosedReason.MaxPayloadExceeded,
        ReasonCode.ServerUnavailable or ReasonCode.ServerBusy or ReasonCode.UnspecifiedError or ReasonCode.QuotaExceeded => ClosedReason.InternalError,
        _ => ClosedReason.ProtocolViolation,
    };

    /// <summary>Whether a failure is one that a store has now and then, and not a fault of this server.</summary>
    private static bool IsOfStore(Exception exception) => exception.IsFailedCall() || exception is MqttException;

    private static string Describe(Exception exception) => IsOfStore(exception) ? exception.Message : exception.ToString();

    private ProtocolError OnPacket(PacketKind kind, int flags, ReadOnlySpan<byte> body)
    {
        if (flags != (kind is PacketKind.PubRel or PacketKind.Subscribe or PacketKind.Unsubscribe ? 2 : 0))
        {
            throw MqttException.Malformed("a packet has flags that its kind has not");
        }

        switch (kind)
        {
            case PacketKind.PubAck or PacketKind.PubRec or PacketKind.PubComp:
                _session!.Acknowledge(AckPacket.Read(kind, body, _isVersion5));
                return ProtocolError.None;
            case PacketKind.PubRel:
                OnRelease(AckPacket.Read(kind, body, _isVersion5).Id);
                return ProtocolError.None;
            case PacketKind.PingReq:
                new PacketReader(body).RequireEnd();
                Connection.Dispatcher.Append(Connection, PacketWriter.PingResp);
                return ProtocolError.None;
            default:
                _request = ReadRequest(kind, body);
                client.Reader.NoteChange();
                return ProtocolError.Stalled;
        }
    }

    private Func<Task> ReadRequest(PacketKind kind, ReadOnlySpan<byte> body)
    {
        switch (kind)
        {
            case PacketKind.Connect:
                ReadConnect(body);
                return ConnectAsync;
            case PacketKind.Subscribe:
                var subscribe = SubscribePacket.Read(body, _isVersion5);
                return () => SubscribeAsync(subscribe);
            case PacketKind.Unsubscribe:
                var unsubscribe = UnsubscribePacket.Read(body, _isVersion5);
                return () => UnsubscribeAsync(unsubscribe);
            case PacketKind.Disconnect:
                var (keepsWill, expiry) = DisconnectPacket.Read(body, _isVersion5);
                _session!.Disconnect(
                    keepsWill,
                    expiry > 0 && _connect!.SessionExpiry == 0 ? throw MqttException.Violation("a session that was to end with its connection is to live on")
                    : expiry is { } seconds ? LimitExpiry(seconds) : null);
                return () =>
                {
                    Close(ReasonCode.Success);
                    return Task.CompletedTask;
                };
            default:
                throw MqttException.Violation("the client has sent a packet that this server takes from no client");
        }
    }

    private async Task ContinueAsync()
    {
        (var request, _request) = (_request, null);
        await TakeRoundBack();
        await WorkAsync(request);
    }

    /// <summary>Finishes the round, and then does what a packet behind it asks for. Never fails.</summary>
    private async Task WorkAsync(Func<Task>? request)
    {
        _isBusy = true;
        try
        {
            await FinishRoundAsync();
            if (!Connection.IsClosed && request is not null)
            {
                await request();
            }
        }
        catch (Exception exception)
        {
            await ExplainAndFailAsync(exception);
        }

        Connection.Statistics.LastHeard = Moment.ReadMonotonic(Time);
        _isBusy = false;
    }

    /// <summary>Packets may arrive while a round that was left is finished, and may leave another.</summary>
    private async Task WhenAnsweredAsync()
    {
        await TakeRoundBack();
        await client.Reader.WhenIdleAsync();
        await TakeRoundBack();
    }

    private async Task EndSessionAsync(Session session, ClosedReason reason)
    {
        // Publishes that came before a faulty packet, or before the end of the input, count.
        _request = null;
        await ContinueAsync();
        _isBusy = true;
        if (_heldBack is { } heldBack)
        {
            await heldBack.WhenStoredOrRefusedAsync().WaitAsync(PublishBacklog.Timeout, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var isSettled = !_isInDoubt && _heldBack is not { IsBusy: true };
        _heldBack?.Stop();
        Array.ForEach(Connection.Subscriptions.Snapshot(), Connection.End);
        await session.StopAsync();
        await LeaveSharesAsync(session);
        session.Disconnect(keepsWill: _isAccepted, expiry: null);
        lock (client.RightsGate)
        {
            if (CheckWill(session) is { } denied)
            {
                client.RefusePublish(denied);
            }
        }

        try
        {
            await _account!.Owners.LeaveAsync(session, isSettled, exception => LogNotSaved(logger, Connection, Describe(exception)));
        }
        catch (MqttException exception) when (exception.Reason == ReasonCode.SessionTakenOver)
        {
            // The server that has changed the session has also seen to the will.
        }

        if (_isAccepted)
        {
            DeviceEvent.Publish(_account!.Stores, Connection, _isVersion5, ClosedReasons.Text(reason));
        }
    }

    private void CountLimit(string limit) => Connection.Account.Counts.Count(Connection.Account.Name, limit);

    /// <summary>Ends the connection, and logs why. Any thread.</summary>
    private void Fail(Exception exception)
    {
        if (!Connection.IsClosed)
        {
            LogFailed(logger, Connection, Describe(exception));
            Close(exception is MqttException known ? known.Reason : !IsOfStore(exception) ? ReasonCode.UnspecifiedError
                : _isAccepted ? ReasonCode.ServerBusy : ReasonCode.ServerUnavailable);
        }
    }

    /// <summary>Ends the connection. Only the first reason is kept. Any thread.</summary>
    private void Close(ReasonCode reason)
    {
        if (!Connection.IsClosed && Interlocked.CompareExchange(ref _reason, (int)reason, -1) == -1)
        {
            if (reason == ReasonCode.AdministrativeAction)
            {
                // The next connection sends what has waited. This one ends only in its own turn, and until then newer messages would overtake those.
                _session?.Pause();
            }

            Connection.CloseAfterFlush(ClosedReasonOf(reason));
        }
    }

    /// <summary>Ends a connection without a CONNECT in time, and one that is silent for one and a half times its keep alive.</summary>
    private void OnElapsed()
    {
        if (_connect is null)
        {
            Connection.CloseAfterFlush(ClosedReason.AuthenticationTimeout);
        }
        else if (_keepAlive > TimeSpan.Zero)
        {
            var left = (_keepAlive * 1.5) - (_isBusy ? TimeSpan.Zero : Moment.ReadMonotonic(Time) - Connection.Statistics.LastHeard);
            if (left <= TimeSpan.Zero)
            {
                Close(ReasonCode.KeepAliveTimeout);
            }
            else
            {
                _timer!.Change(left, Timeout.InfiniteTimeSpan);
            }
        }
    }

    [LoggerMessage(3401, LogLevel.Error, "{Connection} - MQTT connection ends: {Reason}")]
    private static partial void LogFailed(ILogger logger, ClientConnection connection, string reason);

    [LoggerMessage(3402, LogLevel.Warning, "{Connection} - The end of the MQTT connection is not stored yet: {Reason}")]
    private static partial void LogNotSaved(ILogger logger, ClientConnection connection, string reason);

    [LoggerMessage(3403, LogLevel.Warning, "{Connection} - MQTT subscription to {Filter} is refused: {Reason}")]
    private static partial void LogNotSubscribed(ILogger logger, ClientConnection connection, string filter, string reason);

    [LoggerMessage(3405, LogLevel.Warning, "{Connection} - MQTT session drops messages that it has kept although its user may not have them")]
    private static partial void LogWithheldDropped(ILogger logger, ClientConnection connection);
}
