using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Peers.SuperClusters;

/// <summary>Chooses the part of this server that gets a message which another Bayou cluster has sent to an address.</summary>
public interface IAddressedReceiver
{
    /// <summary>Returns the subscriber for a message; null drops it. Runs on the read loop of the connection, and must neither block nor throw.</summary>
    IInternalSubscriber? Find(Account account, ReadOnlySpan<byte> address, in PublishedMessage message);
}

/// <summary>
/// The other clusters of the super-cluster, and the connections to them: one that this server dials to each, and those that they dial. Any thread.
/// </summary>
public sealed class SuperClusterMesh : IClusterName
{
    /// <summary>Limit on discovered clusters; more than any super-cluster has.</summary>
    private const int MaxDiscovered = 256;

    private const int MaxNameBytes = 255;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, RemoteCluster> _clusters = new(StringComparer.Ordinal);
    private readonly HashSet<ClusterConnection> _inbound = [];

    /// <summary>Clusters that a reload has removed. Without this set they would be discovered again at once, since their servers dial this one.</summary>
    private readonly HashSet<string> _removed = new(StringComparer.Ordinal);

    private readonly ReloadableSettings _settings;
    private readonly LocalInterest _interest;
    private readonly ReplyWays _ways;
    private readonly ClusterDescription _description;
    private readonly RouteMesh? _routes;
    private Action<RemoteCluster>? _dial;
    private RouteConnection[] _toldRoutes = [];
    private string[] _toldUrls = [];
    private bool _isStopping;

    internal SuperClusterMesh(ReloadableSettings settings, LocalInterest interest, ClusterDescription description, RouteMesh? routes)
    {
        (_settings, _interest, _ways, _description, _routes) = (settings, interest, interest.Ways!, description, routes);
        Calls = new ClusterCalls(this);
        FollowConfigured();
        routes?.Changed += FollowRoutes;
        routes?.ClusterHeardOf += OnHeardOf;
    }

    /// <summary>Raised when a cluster has become known, has come into reach or has left it. Handlers must neither block nor throw.</summary>
    public event Action? Changed;

    /// <summary>The name of this server's cluster.</summary>
    public string Name => Options.Name;

    /// <summary>A snapshot of the other clusters: those in reach first, by their round trips.</summary>
    public IReadOnlyList<ClusterState> Clusters
    {
        get
        {
            lock (_gate)
            {
                return
                [
                    .. _clusters.Values.Select(StateOf).OrderBy(static state => (!state.IsInReach, state.RoundTripTime))
                        .ThenBy(static state => state.Name, StringComparer.Ordinal),
                ];
            }
        }
    }

    /// <summary>Takes the messages of <see cref="InternalPublisher.SendTo"/>; null drops them.</summary>
    public IAddressedReceiver? Receiver { get; set; }

    public ClusterCalls Calls { get; }

    /// <summary>A snapshot of the connections in use, in both directions.</summary>
    internal ClusterConnection[] Connections
    {
        get
        {
            lock (_gate)
            {
                return [.. _clusters.Values.Select(static cluster => cluster.Outbound).OfType<ClusterConnection>(), .. _inbound];
            }
        }
    }

    string IClusterName.ClusterName => Name;

    bool IClusterName.IsClusterNameDynamic => false;

    private SuperClusterOptions Options => _settings.Options.SuperCluster;

    /// <summary>Whether a text can be the name of a cluster, which stands in lines of the log and in headers.</summary>
    public static bool IsName(string? name) => name is { Length: > 0 } && Encoding.UTF8.GetByteCount(name) <= MaxNameBytes
        && !name.Any(static one => char.IsWhiteSpace(one) || char.IsControl(one));

    /// <summary>Finds the connection over which messages go to a cluster; null while that is out of reach.</summary>
    public ClusterPeer? Find(string cluster)
    {
        foreach (var connection in _ways.Connections)
        {
            if (connection.Terms.Cluster == cluster && !connection.IsClosed)
            {
                return connection;
            }
        }

        return null;
    }

    /// <summary>Has every known cluster dialed, and from now on each new one. <paramref name="dial"/> is called under the lock.</summary>
    internal void Begin(Action<RemoteCluster> dial)
    {
        lock (_gate)
        {
            _dial = dial;
            foreach (var cluster in _clusters.Values)
            {
                dial(cluster);
            }
        }
    }

    /// <summary>Applies reloaded options. Removed clusters lose their connections, and so do servers whose login or certificate no longer holds.</summary>
    internal void Follow()
    {
        FollowConfigured();
        foreach (var connection in Connections)
        {
            if (IsShutOut(connection))
            {
                connection.CloseAfterFlush(ClosedReason.WrongGateway);
            }
        }

        Changed?.Invoke();
    }

    /// <summary>Why the servers of a cluster may not connect to this one; null if they may.</summary>
    internal string? FindRefusal(string name)
    {
        lock (_gate)
        {
            return _clusters.TryGetValue(name, out var known) ? known.Refusal
                : MayDiscover(name) ? null : "it is not among the gateways that this server takes";
        }
    }

    internal RouteUrl[] UrlsOf(RemoteCluster cluster)
    {
        lock (_gate)
        {
            return cluster.FindUrls(withDiscovered: !Options.IgnoresDiscovered);
        }
    }

    /// <summary>Takes the addresses of a cluster that another server has named, and dials it if it is new.</summary>
    internal void OnHeardOf(string name, IReadOnlyList<string>? urls)
    {
        bool isNew;
        lock (_gate)
        {
            isNew = Discover(name, urls);
        }

        if (isNew)
        {
            Changed?.Invoke();
        }
    }

    /// <summary>Takes the addresses that a server names for its own cluster.</summary>
    internal void OnDescribed(RemoteCluster cluster, ClusterInfo info)
    {
        lock (_gate)
        {
            cluster.Discover(info.GatewayUrls, areAll: true);
        }
    }

    /// <summary>Registers a connection that another server has dialed. It hears of this cluster's interest, and of the other clusters.</summary>
    internal void AddInbound(ClusterConnection connection, ClusterInfo info)
    {
        lock (_gate)
        {
            _inbound.Add(connection);
            if (_isStopping || IsShutOut(connection))
            {
                connection.CloseAfterFlush(_isStopping ? ClosedReason.ServerShutdown : ClosedReason.WrongGateway);
                return;
            }

            _interest.Join(connection);
            Discover(connection.Terms.Cluster, info.GatewayUrls);
            _clusters.GetValueOrDefault(connection.Terms.Cluster)?.Terms ??= connection.Terms;
            // A route may have come since the greeting.
            connection.Send(_description.Describe().ToLine());
            Introduce(_clusters.Values.Where(static other => other.Refusal is null), connection);
        }

        Changed?.Invoke();
    }

    /// <summary>Opens this JetStream to a server that has dialed and turns out to have none. It hears of all interest again, now with the API.</summary>
    internal void Lend(ClusterConnection connection)
    {
        connection.Fence = (connection.Terms with { BorrowsJetStream = true }).ToFence(_description.Streaming);
        _interest.Repeat(connection);
    }

    /// <summary>
    /// Announces the clusters in reach again. Two clusters that know each other only by discovery forget each other when their connection is down.
    /// </summary>
    internal void Gossip()
    {
        lock (_gate)
        {
            foreach (var connection in _inbound)
            {
                Introduce(_clusters.Values.Where(static other => other.Outbound is not null), connection);
            }
        }
    }

    /// <summary>Registers a connection that this server has dialed, once the other server has answered on it.</summary>
    internal void AddOutbound(RemoteCluster cluster, ClusterConnection connection)
    {
        lock (_gate)
        {
            // A reload since the handshake has missed this connection.
            if (!IsTrusted(connection))
            {
                connection.CloseAfterFlush(ClosedReason.WrongGateway);
                return;
            }

            if (connection.IsClosed)
            {
                return;
            }

            (cluster.Outbound, cluster.Terms, cluster.Problem) = (connection, connection.Terms, null);
            _ways.Connections = [.. _ways.Connections, connection];
            Array.ForEach(_toldRoutes, route => Introduce(cluster, route));
        }

        Changed?.Invoke();
    }

    /// <summary>Forgets a connection that has ended.</summary>
    internal void Remove(ClusterConnection connection, RemoteCluster? cluster)
    {
        _interest.Leave(connection);
        lock (_gate)
        {
            if (cluster?.Outbound == connection)
            {
                cluster.Outbound = null;
                cluster.FormerDroppedCount += connection.DroppedCount;
                _ways.Connections = Array.FindAll(_ways.Connections, other => other != connection);
            }
            else if (!_inbound.Remove(connection))
            {
                return;
            }
        }

        Changed?.Invoke();
    }

    /// <summary>Closes the connections of a cluster in both directions, for a reason that holds for as long as one of its servers runs.</summary>
    internal void Refuse(RemoteCluster cluster, string serverId, string reason)
    {
        lock (_gate)
        {
            if (cluster.RefusedServers.Count == RemoteCluster.MaxServers)
            {
                cluster.RefusedServers.Clear();
            }

            cluster.Refusal = cluster.RefusedServers[serverId] = reason;
        }

        foreach (var connection in Connections.Where(connection => connection.Terms.Cluster == cluster.Name))
        {
            connection.CloseAfterFlush(ClosedReason.WrongGateway);
        }
    }

    /// <summary>Returns why a server was refused before; null if it was not, and then its cluster may connect again.</summary>
    internal string? Reconsider(RemoteCluster cluster, string serverId)
    {
        lock (_gate)
        {
            return cluster.Refusal = cluster.RefusedServers.GetValueOrDefault(serverId);
        }
    }

    /// <summary>Forgets a discovered cluster that was never reached. False for any other, whose outage may be temporary.</summary>
    internal bool TryForget(RemoteCluster cluster)
    {
        lock (_gate)
        {
            if (cluster is not { Configured: null, Refusal: null, Terms: null })
            {
                return false;
            }

            Drop(cluster);
        }

        Changed?.Invoke();
        return true;
    }

    /// <summary>Closes later inbound connections at once, and returns those that are open.</summary>
    internal ClusterConnection[] StopInbound()
    {
        lock (_gate)
        {
            _isStopping = true;
            return [.. _inbound];
        }
    }

    /// <summary>Whether the present settings refuse the other server. A reload can come between its login and its registration.</summary>
    private bool IsShutOut(ClusterConnection connection) => !IsTrusted(connection) || (connection.Login is { } login
        && (FindRefusal(connection.Terms.Cluster) is not null || (Options is var options && !ReferenceEquals(options, login.AcceptedUnder)
            && !ClusterAcceptor.Accepts(options, login))));

    /// <summary>Whether the present settings of TLS accept the other server's certificate, or its lack of one.</summary>
    private bool IsTrusted(ClusterConnection connection) =>
        (connection.IsOutbound ? _settings.Now.FindClusterTls(connection.Terms.Cluster) : _settings.Now.SuperClusterTls) is not { } tls
        || (connection.Tls is { } peer && tls.Keeps(peer));

    private bool MayDiscover(string name) => Options is { RejectsUnknown: false, IgnoresDiscovered: false } && IsName(name) && name != Name
        && !_removed.Contains(name) && _clusters.Count < Options.Clusters.Count + MaxDiscovered;

    /// <summary>Returns whether the cluster is new.</summary>
    private bool Discover(string name, IReadOnlyList<string>? urls)
    {
        var cluster = _clusters.GetValueOrDefault(name) ?? new RemoteCluster(name);
        cluster.Discover(urls, areAll: false);
        return cluster.Discovered.Length > 0 && MayDiscover(name) && TryAdd(cluster);
    }

    private bool TryAdd(RemoteCluster cluster)
    {
        if (!_clusters.TryAdd(cluster.Name, cluster))
        {
            return false;
        }

        _dial?.Invoke(cluster);
        return true;
    }

    private void Drop(RemoteCluster cluster)
    {
        if (cluster.Dropped.TrySetResult())
        {
            _clusters.Remove(cluster.Name);
        }
    }

    private void FollowConfigured()
    {
        lock (_gate)
        {
            var wanted = Options.Clusters.Where(options => options.Name != Name).ToDictionary(static options => options.Name, StringComparer.Ordinal);
            foreach (var cluster in _clusters.Values.Where(cluster => !wanted.ContainsKey(cluster.Name)).ToList())
            {
                if (cluster.Configured is not null)
                {
                    _removed.Add(cluster.Name);
                }

                // A reload is also the way to be rid of a discovered cluster that is gone for good.
                var isGone = cluster is { Outbound: null, Refusal: null, Terms: not null } && !_inbound.Any(one => one.Terms.Cluster == cluster.Name);
                if (cluster.Configured is not null || Options.RejectsUnknown || Options.IgnoresDiscovered || isGone)
                {
                    Drop(cluster);
                }
            }

            foreach (var (name, options) in wanted)
            {
                var cluster = _clusters.GetValueOrDefault(name) ?? new RemoteCluster(name);
                cluster.Configured = options;
                _removed.Remove(name);
                TryAdd(cluster);
            }
        }
    }

    /// <summary>Tells new servers of this cluster about the other clusters, and those about the addresses of this one.</summary>
    private void FollowRoutes()
    {
        lock (_gate)
        {
            var routes = Array.FindAll(_routes!.Routes, static route => route.ServerHash is not null);
            _ways.Routes = [.. routes];
            foreach (var route in routes.Except(_toldRoutes))
            {
                foreach (var cluster in _clusters.Values.Where(static cluster => cluster.Outbound is not null))
                {
                    Introduce(cluster, route);
                }
            }

            _toldRoutes = routes;
            if (_description.Urls is var urls && !urls.SequenceEqual(_toldUrls))
            {
                _toldUrls = urls;
                var info = _description.Describe().ToLine();
                foreach (var connection in _inbound)
                {
                    connection.Send(info);
                }
            }
        }
    }

    /// <summary>
    /// Tells another server of this cluster about a remote cluster. The INFO has another id than the route, so it is not taken for this server's description.
    /// </summary>
    private void Introduce(RemoteCluster cluster, RouteConnection route)
    {
        var gossip = _description.Name(cluster.Name, AddressesOf(cluster));
        route.Send((gossip with { ServerId = "GW" + gossip.ServerId }).ToLine());
    }

    private void Introduce(IEnumerable<RemoteCluster> clusters, ClusterConnection connection)
    {
        foreach (var cluster in clusters.Where(cluster => cluster.Name != connection.Terms.Cluster))
        {
            connection.Send(_description.Name(cluster.Name, AddressesOf(cluster)).ToLine());
        }
    }

    private string[] AddressesOf(RemoteCluster cluster) => Array.ConvertAll(UrlsOf(cluster), static url => url.Address);

    private ClusterState StateOf(RemoteCluster cluster)
    {
        var connection = cluster.Outbound is { IsClosed: false } open ? open : null;
        var inbound = _inbound.Where(other => other.Terms.Cluster == cluster.Name).ToList();
        return new ClusterState(cluster.Name, cluster.Configured is not null, connection is not null, connection?.Distance ?? TimeSpan.Zero, cluster.Terms)
        {
            InboundCount = inbound.Count,
            Problem = connection is null ? cluster.Refusal ?? cluster.Problem : null,
            PendingBytes = connection?.PendingBytes ?? 0,
            SentCount = connection?.Outbound.DeliveredMessageCount ?? 0,
            ReceivedCount = inbound.Sum(static other => other.Statistics.InMessageCount),
            DroppedCount = cluster.FormerDroppedCount + (cluster.Outbound?.DroppedCount ?? 0),
        };
    }
}
