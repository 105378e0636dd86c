using System.Net;
using Bayou.Gateway.Authorization;
using Bayou.Gateway.Connections;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Routes;

/// <summary>The connection to another server of the cluster.</summary>
public sealed class RouteConnection : Connection
{
    internal RouteConnection(
        ConnectionId id, IConnectionTransport transport, OutboundQueue outbound, SubjectRouter router, ConnectionStatistics statistics)
        : base(id, transport, outbound, router, statistics)
    {
        Subscriptions = new RouteSubscriptions(this);
        RoundTrips = new RoundTrips(this);
    }

    /// <summary>The URL that this server dialed; null if the other server dialed.</summary>
    internal RouteUrl? DialedUrl { get; init; }

    internal bool IsSolicited => DialedUrl is not null;

    /// <summary>Whether the configuration names the other server.</summary>
    internal bool IsConfigured { get; set; }

    /// <summary>Subjects allowed on the route, see <see cref="ClusterOptions.Permissions"/>; null for all.</summary>
    internal UserRules? Rules { get; init; }

    /// <summary>The CONNECT of the server that dialed, which a reload checks again; null if there was none.</summary>
    internal RouteConnect? Login { get; set; }

    /// <summary>First INFO of the other server; null until then.</summary>
    internal RouteInfo? Remote { get; set; }

    /// <summary>Whether this connection is the route to its server, rather than one still being set up or a duplicate.</summary>
    internal bool IsRegistered { get; set; }

    /// <summary>The older connection to the same server, once it has been challenged to prove that it is alive.</summary>
    internal RouteConnection? Rival { get; set; }

    /// <summary>
    /// The connection that has replaced this one; null if none has. Until the other server learns of the replacement, it still sends over this
    /// connection, and has announced only part of its interest over the new one.
    /// </summary>
    internal RouteConnection? Successor { get; set; }

    /// <summary>The connection over which the other server is to be sent messages.</summary>
    internal RouteConnection Target => Successor?.Target ?? this;

    /// <summary>Whether the other server may send messages over this connection.</summary>
    internal bool IsInUse => IsRegistered || Successor is not null;

    /// <summary>Whether the other server is a Bayou server.</summary>
    internal bool IsBayou => Remote?.Bayou is not null;

    /// <summary>
    /// Whether the other server is outside this one's streaming cluster, so that it cannot itself answer its clients' requests to that cluster.
    /// </summary>
    internal bool IsForeign { get; set; }

    /// <summary>Whether this server answers the streaming requests of the other server's clients.</summary>
    internal bool IsServed { get; set; }

    internal bool TakesHeaders => Remote is { Headers: true };

    /// <summary>Whether the other server traces messages, as servers do from version 2.11 on.</summary>
    internal bool TakesTraces => TakesHeaders && NatsVersion >= new Version(2, 11);

    internal RouteSubscriptions Subscriptions { get; }

    internal RoundTrips RoundTrips { get; }

    internal RoutePeer Peer =>
        new(Remote?.ServerId ?? "", Remote?.ServerName ?? "", RemoteEndPoint?.Address) { RoutePort = FindRoutePort(), NatsVersion = NatsVersion };

    private Version? NatsVersion => Version.TryParse(Remote?.Version.Split('-')[0], out var version) ? version : null;

    /// <summary>The route's name in log lines.</summary>
    public override string ToString() => $"{RemoteEndPoint} - rid:{Id}";

    internal override bool IsRoute => true;

    public override Task SettleAsync() => RoundTrips.AskAsync();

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
