using System.Globalization;
using System.Text;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>Services that all leaf connections share.</summary>
internal sealed record LeafServices(PeerServices Peers, LeafRegistry Registry, LeafDescription Description);

/// <summary>One leaf connection from the end of its handshake to the last byte, whichever of the two servers dialed.</summary>
internal sealed partial class LeafSession : IDisposable
{
    /// <summary>Longest line after the handshake. Routes pass its subjects on, and must take more.</summary>
    public const int MaxControlLineBytes = 32 * 1024;

    /// <summary>
    /// The limit for a server that this one has dialed. It is higher, since a hub passes on the subjects of its other leaves, which must not end this
    /// connection.
    /// </summary>
    private const int MaxDialedLineBytes = 128 * 1024;

    /// <summary>Round trip up to which compression costs more than it saves, as in nats-server.</summary>
    private static readonly TimeSpan LocalRoundTrip = TimeSpan.FromMilliseconds(10);

    private readonly LeafRegistry _registry;
    private readonly LeafDescription _description;
    private readonly bool _choosesCompression;
    private readonly ITimer _timer;
    private TimeSpan _shortestRoundTrip = TimeSpan.MaxValue;
    private bool _hasReportedLimit;

    /// <summary>The limit that a server which has dialed this one was last told.</summary>
    private int _toldPayloadBytes;

    /// <param name="id">The connection's number.</param>
    /// <param name="handshake">The finished handshake, with the connection.</param>
    /// <param name="terms">The handshake's outcome.</param>
    /// <param name="services">The shared services.</param>
    /// <param name="remote">The remote that this server has dialed, or null.</param>
    /// <param name="login">The login of the server that has dialed, or null.</param>
    public LeafSession(ConnectionId id, LeafHandshake handshake, LeafTerms terms, LeafServices services, LeafRemote? remote, LeafLogin? login)
    {
        (Services, _registry, MarkStart) = (services.Peers, services.Registry, services.Description.MarkStartOf(terms.Account));
        var (options, time) = (Services.Options, Services.Time);
        var (transport, outbound) = PacedPeer.Open(handshake.Transport, Services);
        Leaf = new LeafConnection(id, transport, outbound, new ConnectionStatistics(Moment.Now(time)), terms)
        {
            Subjects = terms.ToRules(options, services.Description.Streaming, hasDialed: login is null),
            ServiceGroup = terms.IsHub ? services.Description.ServiceGroup : null,
            GivesWay = terms.IsHub == (string.CompareOrdinal(Encoding.UTF8.GetString(terms.Origin), services.Description.Origin) > 0),
            MaxPendingBytes = options.MaxPendingBytes,
            Remote = remote,
            Login = login,
            Compressor = handshake.Compressor,
            OwnCluster = services.Description.Cluster,
        };
        (_description, _toldPayloadBytes) = (services.Description, MaxPayloadBytes);
        Leaf.Trace = Services.CreateTrace(Leaf);
        Reader = Leaf.Reader = new ConnectionReader(Leaf, transport, CreateParser(), Services);
        _choosesCompression = (remote?.Compression ?? options.Leaves.Compression) == LeafCompression.Auto;
        _timer = time.CreateTimer(static state => ((LeafSession)state!).Watch(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public LeafConnection Leaf { get; }

    public PeerServices Services { get; }

    public ConnectionReader Reader { get; }

    /// <inheritdoc cref="LeafDescription.MarkStartOf"/>
    public byte[] MarkStart { get; }

    /// <summary>Gets each INFO of a server that this one has dialed, from the answer to the login on.</summary>
    public Action<LeafInfo>? OnInfo { get; init; }

    /// <summary>Says whether the remote that this server has dialed is no longer wanted.</summary>
    public Func<bool>? IsDropped { get; init; }

    /// <summary>The limit of a server that this one has dialed; null if the other server dialed.</summary>
    public HubPayloadLimit? HubLimit { get; init; }

    /// <summary>The error for which either side has ended the connection; null for none.</summary>
    public string? Error { get; private set; }

    /// <summary>Limit on the subscriptions of a leaf that has dialed this server.</summary>
    public int MaxSubscriptions => Leaf.Login is not { } login ? int.MaxValue : Math.Min(
        Services.Options.MaxSubscriptions > 0 ? Services.Options.MaxSubscriptions : int.MaxValue,
        Math.Min(Leaf.Account.Limits.MaxSubscriptions ?? int.MaxValue, login.Limits?.MaxSubscriptions ?? int.MaxValue));

    /// <summary>The largest message that the other server may send.</summary>
    public int MaxPayloadBytes => Math.Max(Leaf.OfferPayload(Services.Options), LargestAnswerBytes);

    /// <summary>
    /// Larger messages are dropped, unless they are answers for MQTT. Where a hub dials, its leaf is not told the hub's limits, and the hub may be offered more
    /// than the leaf's. Both hold all the same.
    /// </summary>
    public int AdmittedBytes { get; private set; } = int.MaxValue;

    /// <summary>
    /// A server that this one has dialed does not know the limit here, and would end each connection with the same message of a mirror. An outbox may have to
    /// fetch such a message, which grows by a third as JSON.
    /// </summary>
    private int LargestAnswerBytes => Leaf.Remote is null ? 0
        : Services.Options.Mqtt.Domain is not null ? LeafConnection.MqttAnswerBytes
        : ((Leaf.Terms.ServerPayloadBytes is > 0 and < (64 << 20) and var bytes ? bytes : 64 << 20) / 3 * 4) + (64 << 10);

    private TimeSpan PingInterval => TimeSpan.FromTicks(Math.Min(Services.Options.PingInterval.Ticks, Services.Options.Leaves.PingInterval.Ticks));

    /// <summary>Serves the other server until either side ends the connection, or <paramref name="stopping"/> is cancelled.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        var writing = Leaf.RunWriterAsync();
        Services.Ledger.Track(Leaf);
        await _registry.IntroduceAsync(Leaf, Services.Time);
        _registry.Add(Leaf);

        if (Leaf is { Router.HasClusters: true, IsHub: false })
        {
            Leaf.Send(LeafWriter.InterestLine("_GR_.>"u8, queueGroup: default, weight: 1));
        }

        // Last, so that its arrival shows that the interest has arrived.
        Leaf.Send(LeafWriter.InterestLine([.. MarkStart, .. Encoding.ASCII.GetBytes(Leaf.Id.ToString())], queueGroup: default, weight: 1));
        LogCreated(Services.Logger, Leaf, Leaf.Account.Name, Leaf.IsHub ? "hub" : "leaf", Quote(Leaf.Terms.ServerName), Quote(Leaf.Terms.Domain));
        Watch();
        await using (stopping.Register(static state => ((LeafConnection)state!).CloseAfterFlush(ClosedReason.ServerShutdown), Leaf))
        {
            // A reload between the login and the registration has missed this connection.
            Leaf.Login?.Attach(Leaf);
            Leaf.JudgeAgain();
            if (IsDropped?.Invoke() is true)
            {
                Leaf.Drop();
            }

            await Reader.RunAsync();
        }

        await _timer.DisposeAsync();
        _registry.Remove(Leaf);
        var reason = Leaf.ClosedReason ?? ClosedReason.ClientClosed;
        LogClosed(Services.Logger, Leaf, ClosedReasons.Text(reason), Leaf.Account.Name);
        await Leaf.EndSoonAsync(writing, Services.Time);
        Services.Ledger.Forget(Leaf);
    }

    public void Dispose()
    {
        _timer.Dispose();
        Leaf.Outbound.Dispose();
    }

    public void TakeInfo(LeafInfo info)
    {
        OnInfo?.Invoke(info);
        if (HubLimit is { } limit && info.MaxPayload > 0)
        {
            limit.NoteAnnounced(info.MaxPayload);
            Leaf.MaxPayloadBytes = limit.Bytes;
        }
    }

    /// <summary>Whether one of this server's marks is that of an open connection.</summary>
    public bool IsOfOpenConnection(ReadOnlySpan<byte> mark) =>
        ulong.TryParse(mark[MarkStart.Length..], CultureInfo.InvariantCulture, out var id)
        && Array.Exists(_registry.Open, leaf => leaf.Id.Value == id && !leaf.IsClosed);

    /// <summary>Ends the connection with an error, which both sides log.</summary>
    public ProtocolError Reject(string error)
    {
        Leaf.Send(PeerHandshake.ErrorLine(error));
        return End(error);
    }

    /// <summary>Ends the connection for a reason that only this side logs.</summary>
    public ProtocolError End(string reason)
    {
        Error = reason;
        LogRejected(Services.Logger, Leaf, reason);
        Leaf.CloseAfterFlush(ClosedReason.ProtocolViolation);
        return ProtocolError.Rejected;
    }

    /// <summary>Logs an error of the other server, which closes the connection itself if the error is fatal.</summary>
    public void OnError(ReadOnlySpan<byte> text) => LogError(Services.Logger, Leaf, Error = PeerHandshake.TextOfError(text));

    /// <summary>Tells the other server, once, that it has announced more subscriptions than it may.</summary>
    public void RefuseInterest()
    {
        if (!_hasReportedLimit)
        {
            _hasReportedLimit = true;
            LogTooManySubscriptions(Services.Logger, Leaf, MaxSubscriptions);
            Leaf.Fail(ProtocolError.MaxSubscriptionsExceeded);
        }
    }

    private static string Quote(string text) => GoQuote.Quote(Encoding.UTF8.GetBytes(text));

    /// <summary>Closes a dead connection, and pings a live one. Any byte that arrives is a sign of life, and so is a full connection that takes more.</summary>
    private void Watch()
    {
        var (now, interval) = (Moment.ReadMonotonic(Services.Time), PingInterval);
        var alive = new[] { Leaf.LastSignOfLife, Leaf.Compressor?.LastHeard ?? default }.Max();
        if ((now - alive).TotalSeconds > interval.TotalSeconds * Services.Options.Leaves.MaxPingsOut)
        {
            Leaf.Close(ClosedReason.StaleConnection);
            return;
        }

        if (Leaf.TakeDrops() is > 0 and var dropped)
        {
            LogDropped(Services.Logger, Leaf, dropped);
        }

        FollowPayloadLimit();
        Leaf.SuperClusterReplies.Expire(now);
        _ = MeasureAsync();
        _timer.Change(TimerRange.Fit(interval), Timeout.InfiniteTimeSpan);
    }

    /// <summary>The server that has dialed sends nothing above the limit that it knows, so it must learn when that is raised.</summary>
    private void FollowPayloadLimit()
    {
        if (HubLimit is { } limit)
        {
            Leaf.MaxPayloadBytes = limit.Bytes;
        }
        else if (_toldPayloadBytes != MaxPayloadBytes)
        {
            _toldPayloadBytes = MaxPayloadBytes;
            Leaf.Send(_description.Describe(Leaf).ToLine());
        }
    }

    private async Task MeasureAsync()
    {
        if (await Leaf.MeasureAsync(Services.Time))
        {
            ChooseCompression();
        }
    }

    /// <summary>
    /// Compresses on a connection that is long or slow. The shortest round trip counts, since the PING of a busy local connection is late too.
    /// </summary>
    private void ChooseCompression()
    {
        if (_choosesCompression)
        {
            _shortestRoundTrip = TimeSpan.FromTicks(Math.Min(_shortestRoundTrip.Ticks, Leaf.Statistics.RoundTripTime.Ticks));
            Leaf.Compressor?.Compresses = _shortestRoundTrip > LocalRoundTrip || Leaf.Transport.IsSlow;
        }
    }

    private IOperationParser CreateParser()
    {
        var commands = new LeafCommands(this);
        return Leaf.Trace is { } trace ? new Parser<TracingRouteCommands<LeafCommands>>(this, new(commands, trace)) : new Parser<LeafCommands>(this, commands);
    }

    [LoggerMessage(1502, LogLevel.Information, "{Leaf} - Leafnode connection created for account: {Account}, to the {Role} {Server} with domain {Domain}")]
    private static partial void LogCreated(ILogger logger, LeafConnection leaf, string account, string role, string server, string domain);

    [LoggerMessage(1503, LogLevel.Information, "{Leaf} - Leafnode connection closed: {Reason} - Account: {Account}")]
    private static partial void LogClosed(ILogger logger, LeafConnection leaf, string reason, string account);

    [LoggerMessage(1504, LogLevel.Error, "{Leaf} - {Error}")]
    private static partial void LogRejected(ILogger logger, LeafConnection leaf, string error);

    [LoggerMessage(1505, LogLevel.Error, "{Leaf} - Leafnode Error {Text}")]
    private static partial void LogError(ILogger logger, LeafConnection leaf, string text);

    [LoggerMessage(1506, LogLevel.Warning, "{Leaf} - Dropped {Count} messages: max_pending bytes wait for the line, or they exceed a max_payload")]
    private static partial void LogDropped(ILogger logger, LeafConnection leaf, long count);

    [LoggerMessage(1507, LogLevel.Error, "{Leaf} - maximum subscriptions exceeded: the leaf gets no messages for those beyond {Count}")]
    private static partial void LogTooManySubscriptions(ILogger logger, LeafConnection leaf, int count);

    /// <summary>Parses what the other server sends, within the limits as they are at each read.</summary>
    private sealed class Parser<THandler>(LeafSession session, THandler handler) : IOperationParser
        where THandler : struct, IRouteCommandHandler
    {
        private THandler _handler = handler;

        public ParseStatus Parse(ReadOnlySpan<byte> input, out int consumed, out int needed, out ProtocolError error)
        {
            if (session.Leaf is { Remote.IsHub: true } or { Remote: null, IsHub: true })
            {
                session.AdmittedBytes = session.Leaf.LimitPayload(session.Services.Options.MaxPayloadBytes);
            }

            return new RouteParser<THandler>(session.Leaf.Login is null ? MaxDialedLineBytes : MaxControlLineBytes, session.MaxPayloadBytes, isOfLeaf: true)
                .Parse(input, ref _handler, out consumed, out needed, out error);
        }
    }
}
