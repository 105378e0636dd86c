using System.Text;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Peers.SuperClusters;

/// <summary>Services that all connections between clusters share.</summary>
internal sealed record ClusterServices(PeerServices Peers, SuperClusterMesh Mesh, ClusterDescription Description);

/// <summary>One connection between clusters from the end of its handshake to the last byte, whichever of the two servers dialed.</summary>
internal sealed partial class ClusterSession : IDisposable
{
    /// <summary>Number of recent round trips that are kept. The shortest is used, since a busy connection also delays its PINGs.</summary>
    private const int RoundTripCount = 5;

    private readonly ClusterInfo _info;
    private readonly RemoteCluster? _dialed;
    private readonly ITimer _timer;
    private readonly Queue<TimeSpan> _roundTrips = new();

    /// <param name="transport">The connection.</param>
    /// <param name="info">The other server's description.</param>
    /// <param name="services">The shared services.</param>
    /// <param name="dialed">The cluster that this server has dialed, or null.</param>
    /// <param name="login">The login of the server that has dialed, or null.</param>
    public ClusterSession(IConnectionTransport transport, ClusterInfo info, ClusterServices services, RemoteCluster? dialed, ClusterConnect? login)
    {
        (Peers, Mesh, _info, _dialed) = (services.Peers, services.Mesh, info, dialed);
        var ((paced, outbound), terms) = (PacedPeer.Open(transport, Peers), services.Description.TermsOf(info));
        Connection = new ClusterConnection(Peers.Ledger.NextId(), paced, outbound, Peers.Accounts.Global.Router, new(Moment.Now(Peers.Time)), terms)
        {
            Login = login,
            Tls = transport.Tls,
            Fence = terms.ToFence(services.Description.Streaming),
            DiscoverPrefix = terms.IsBayou ? PassedUsers.PrefixOf(services.Description.Streaming?.DiscoverPrefix) : null,
            OwnCluster = Mesh.Name,
            MaxPendingBytes = Peers.Options.MaxPendingBytes,
        };
        Connection.Trace = Peers.CreateTrace(Connection);
        Reader = Connection.Reader = new ConnectionReader(Connection, paced, CreateParser(), Peers);
        _timer = Peers.Time.CreateTimer(static state => ((ClusterSession)state!).Watch(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public ClusterConnection Connection { get; }

    public PeerServices Peers { get; }

    public SuperClusterMesh Mesh { get; }

    public ConnectionReader Reader { get; }

    /// <summary>Whether the other server has answered a PING, and so has accepted the login.</summary>
    public bool HasAnswered { get; private set; }

    /// <summary>The error for which the other server has ended the connection; null for none.</summary>
    public string? Error { get; private set; }

    /// <summary>Serves the other server until either side ends the connection, or <paramref name="stopping"/> is cancelled.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        var writing = Connection.RunWriterAsync();
        Peers.Ledger.Track(Connection);
        if (_dialed is null)
        {
            Mesh.AddInbound(Connection, _info);
            LogRegistered(Peers.Logger, Connection, "Inbound", "from", Connection.Terms.Cluster, Quote(Connection.Terms.ServerName));
        }

        Watch();
        await using (stopping.Register(static state => ((ClusterConnection)state!).CloseAfterFlush(ClosedReason.ServerShutdown), Connection))
        {
            await Reader.RunAsync();
        }

        await _timer.DisposeAsync();
        Connection.NoteReason(ClosedReason.ClientClosed);
        Mesh.Remove(Connection, _dialed);
        Mesh.Calls.OnClosed(Connection);
        // A login that is refused repeatedly is logged once, by the dialer.
        var level = HasAnswered || _dialed is null ? LogLevel.Information : LogLevel.Debug;
        LogClosed(Peers.Logger, level, Connection, ClosedReasons.Text(Connection.ClosedReason!.Value), Connection.Terms.Cluster);
        await Connection.EndSoonAsync(writing, Peers.Time);
        Peers.Ledger.Forget(Connection);
    }

    public void Dispose()
    {
        _timer.Dispose();
        Connection.Outbound.Dispose();
    }

    /// <summary>Takes the addresses in a later INFO of a server that this one has dialed. The commands about accounts need no action.</summary>
    public void OnInfo(ClusterInfo info)
    {
        if (_dialed is not null && info is { GatewayCmd: ClusterInfo.Gossip, Gateway: { } third })
        {
            Mesh.OnHeardOf(third, info.GatewayUrls);
        }
        else if (_dialed is not null && info.GatewayCmd == 0 && info.Gateway == _dialed.Name)
        {
            Mesh.OnDescribed(_dialed, info);
        }
    }

    public void OnError(ReadOnlySpan<byte> text)
    {
        Error = PeerHandshake.TextOfError(text);
        LogError(Peers.Logger, HasAnswered || _dialed is null ? LogLevel.Error : LogLevel.Debug, Connection, Error);
        Connection.CloseAfterFlush(ClosedReason.ParseError);
    }

    private static string Quote(string text) => GoQuote.Quote(Encoding.UTF8.GetBytes(text));

    /// <summary>Closes a dead connection, and pings a live one.</summary>
    private void Watch()
    {
        var options = Peers.Options.SuperCluster;
        var interval = TimeSpan.FromTicks(Math.Min(Peers.Options.PingInterval.Ticks, options.PingInterval.Ticks));
        if ((Moment.ReadMonotonic(Peers.Time) - Connection.LastSignOfLife).TotalSeconds > interval.TotalSeconds * options.MaxPingsOut)
        {
            Connection.Close(ClosedReason.StaleConnection);
            return;
        }

        if (Connection.TakeDrops() is > 0 and var dropped)
        {
            LogDropped(Peers.Logger, Connection, dropped, Connection.Terms.Cluster);
        }

        _ = MeasureAsync();
        _timer.Change(TimerRange.Fit(interval), Timeout.InfiniteTimeSpan);
    }

    private async Task MeasureAsync()
    {
        if (!await Connection.MeasureAsync(Peers.Time))
        {
            return;
        }

        bool isFirst;
        lock (_roundTrips)
        {
            _roundTrips.Enqueue(Connection.Statistics.RoundTripTime);
            if (_roundTrips.Count > RoundTripCount)
            {
                _roundTrips.Dequeue();
            }

            (Connection.Distance, isFirst, HasAnswered) = (_roundTrips.Min(), !HasAnswered, true);
        }

        if (isFirst && _dialed is not null)
        {
            Mesh.AddOutbound(_dialed, Connection);
            LogRegistered(Peers.Logger, Connection, "Outbound", "to", Connection.Terms.Cluster, Quote(Connection.Terms.ServerName));
            if (await DomainCheck.FindClashAsync(Connection, Peers) is { } clash)
            {
                Mesh.Refuse(_dialed, Connection.Terms.ServerId, clash);
            }
        }
        else if (isFirst && await DomainCheck.IsBorrowerAsync(Connection, Peers))
        {
            Mesh.Lend(Connection);
        }
    }

    private IOperationParser CreateParser()
    {
        var commands = new ClusterCommands(this);
        return Connection.Trace is { } trace
            ? new RouteOperationParser<TracingRouteCommands<ClusterCommands>>(Peers.Options, new(commands, trace))
            : new RouteOperationParser<ClusterCommands>(Peers.Options, commands);
    }

    [LoggerMessage(1540, LogLevel.Information, "{Connection} - {Kind} gateway connection {Direction} \"{Cluster}\" ({Server}) registered")]
    private static partial void LogRegistered(ILogger logger, ClusterConnection connection, string kind, string direction, string cluster, string server);

    [LoggerMessage(EventId = 1541, Message = "{Connection} - Gateway connection closed: {Reason} - Cluster: {Cluster}")]
    private static partial void LogClosed(ILogger logger, LogLevel level, ClusterConnection connection, string reason, string cluster);

    [LoggerMessage(EventId = 1542, Message = "{Connection} - Gateway Error {Text}")]
    private static partial void LogError(ILogger logger, LogLevel level, ClusterConnection connection, string text);

    [LoggerMessage(1543, LogLevel.Warning, "{Connection} - Dropped {Count} messages for \"{Cluster}\": max_pending bytes wait for the line")]
    private static partial void LogDropped(ILogger logger, ClusterConnection connection, long count, string cluster);
}
