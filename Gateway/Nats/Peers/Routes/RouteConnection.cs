using System.Net;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Tls;

namespace Bayou.Gateway.Peers.Routes;

/// <summary>The connection to another server of the cluster.</summary>
public sealed class RouteConnection : Peer
{
    private static readonly Version FirstTracingVersion = new(2, 11);

    internal RouteConnection(
        ConnectionId id, IConnectionTransport transport, OutboundQueue outbound, SubjectRouter router, ConnectionStatistics statistics)
        : base(ConnectionKind.Route, id, transport, outbound, router, statistics) => Tls = transport.Tls;

    /// <summary>Null if the route is not encrypted.</summary>
    internal TlsPeer? Tls { get; }

    /// <summary>The URL that this server dialed; null if the other server dialed.</summary>
    internal RouteUrl? DialedUrl { get; init; }

    /// <summary>The cluster's options when this server sent its greeting; null until then.</summary>
    internal ClusterOptions? GreetedUnder { get; set; }

    internal bool IsSolicited => DialedUrl is not null;

    /// <summary>Whether the configuration names the other server.</summary>
    internal bool IsConfigured { get; set; }

    /// <summary>The CONNECT of the server that dialed, which a reload checks again; null if there was none.</summary>
    internal RouteConnect? Login { get; set; }

    /// <summary>The cluster's options by which <see cref="Login"/> was accepted.</summary>
    internal ClusterOptions? AcceptedUnder { get; set; }

    /// <summary>Whether a reload has ended the route's login. The route is closing, and must not be told the new ticket meanwhile.</summary>
    internal bool IsShutOut { get; set; }

    /// <summary>First INFO of the other server; null until then.</summary>
    internal RouteInfo? Remote
    {
        get;
        set
        {
            // The form of interest must not change once some has been announced.
            if (field is null)
            {
                TakesOrigins = value is { TakesOrigins: true };
                TakesInterestByOrigin = value is { TakesOrigins: true, EndsInterestByOrigin: true };
            }

            field = value;
            ServerHash = value is { GatewayUrl: not null } ? ReplyWays.Hash(value.ServerId) : null;
            TakesHeaders = value is { Headers: true };
            TakesTraces = TakesHeaders && NatsVersion >= FirstTracingVersion;
        }
    }

    /// <summary>Whether this connection is the route to its server, rather than one still being set up or a duplicate.</summary>
    internal bool IsRegistered { get; set; }

    /// <summary>The older connection to the same server, once it has been challenged to prove that it is alive.</summary>
    internal RouteConnection? Rival { get; set; }

    /// <summary>Whether the other server may send messages over this connection.</summary>
    internal bool IsInUse => IsRegistered || Successor is not null;

    /// <summary>Whether the other server is a Bayou server.</summary>
    internal bool IsBayou => Remote?.Bayou is not null;

    public override bool ChecksChannels => !IsForeign && Remote is { ChecksChannels: true };

    internal override bool NeedsShortAcks => !IsForeign && Remote is { OffersLongAcks: false };

    internal override bool TakesRelayedAcks => !IsForeign && Remote is { TakesRelayedAcks: true };

    internal RoutePeer Identity => new(Remote?.ServerId ?? "", Remote?.ServerName ?? "", RemoteEndPoint?.Address)
    {
        RoutePort = FindRoutePort(),
        NatsVersion = NatsVersion,
        Proof = Remote?.Proof,
    };

    private Version? NatsVersion => Version.TryParse(Remote?.Version.Split('-')[0], out var version) ? version : null;

    /// <summary>The route's name in log lines.</summary>
    public override string ToString() => $"{RemoteEndPoint} - rid:{Id}";

    internal override string? RemoteName => Remote?.ServerName;

    internal override void Ping() => _ = RoundTrips.AskAsync();

    private protected override void EndInterest()
    {
        Subscriptions.Clear();
        RoundTrips.End();
    }

    /// <summary>The address that this server dialed; else the other server's advertised host and port, or the address that it connected from.</summary>
    private EndPoint? FindRoutePort() =>
        IsSolicited || RemoteEndPoint is null || Remote is not { Host.Length: > 0, Port: > 0 and <= IPEndPoint.MaxPort } ? RemoteEndPoint
        : !IPAddress.TryParse(Remote.Host, out var host) ? new DnsEndPoint(Remote.Host, Remote.Port)
        : new IPEndPoint(host.Equals(IPAddress.Any) || host.Equals(IPAddress.IPv6Any) ? RemoteEndPoint.Address : host, Remote.Port);
}
