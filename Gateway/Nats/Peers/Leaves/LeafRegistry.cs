using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>The open leaf connections of this server, and its part in those of its cluster. Any thread.</summary>
internal sealed partial class LeafRegistry
{
    /// <summary>Longest wait for the other servers of the cluster to learn of a new connection to a hub.</summary>
    private static readonly TimeSpan NoticeTime = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly HashSet<LeafConnection> _open = [];
    private readonly List<LeafConnection> _sharedHubs = [];
    private readonly LocalInterest _interest;
    private readonly LeafDescription _description;
    private readonly ServerIdentity _identity;
    private readonly RouteMesh? _mesh;
    private readonly ILogger<LeafRegistry> _logger;
    private string[] _toldUrls = [];
    private TaskCompletionSource _hubsChanged = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _formerDroppedCount;
    private long _formerForwardedCount;
    private bool _isStopping;

    public LeafRegistry(LocalInterest interest, LeafDescription description, ServerIdentity identity, ILogger<LeafRegistry> logger, RouteMesh? mesh = null)
    {
        (_interest, _description, _identity, _mesh, _logger) = (interest, description, identity, mesh, logger);
        mesh?.Changed += FollowCluster;
    }

    /// <summary>Raised when a connection has begun. Handlers must neither block nor throw.</summary>
    public event Action<LeafConnection>? Opened;

    /// <summary>Raised when a connection has ended. Handlers must neither block nor throw.</summary>
    public event Action<LeafConnection>? Closed;

    /// <summary>A snapshot of the connections.</summary>
    public LeafConnection[] Open
    {
        get
        {
            lock (_gate)
            {
                return [.. _open];
            }
        }
    }

    /// <summary>Messages that were dropped on all connections, open and closed.</summary>
    public long DroppedCount
    {
        get
        {
            lock (_gate)
            {
                return _formerDroppedCount + _open.Sum(static leaf => leaf.DroppedCount);
            }
        }
    }

    /// <summary>Messages of outboxes that were stored over all connections, open and closed.</summary>
    public long ForwardedCount
    {
        get
        {
            lock (_gate)
            {
                return _formerForwardedCount + _open.Sum(static leaf => leaf.ForwardedCount);
            }
        }
    }

    /// <inheritdoc cref="HubConnections.Changed"/>
    public Task HubsChanged => Volatile.Read(ref _hubsChanged).Task;

    /// <summary>
    /// Tells the cluster of a new connection to a hub, before <see cref="Add"/>. The server that has relayed this one's messages must stop before the hub
    /// learns this one's interest, or messages would arrive twice.
    /// </summary>
    public async Task IntroduceAsync(LeafConnection leaf, TimeProvider time)
    {
        if (leaf.ServiceGroup is null)
        {
            return;
        }

        lock (_gate)
        {
            _sharedHubs.Add(leaf);
            AnnounceHubs();
        }

        await Task.WhenAll(_mesh!.Routes.Where(static route => !route.IsForeign).Select(static route => route.SettleAsync()))
            .WaitAsync(NoticeTime, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Registers a connection, and begins to announce interest on it. It replaces an older one that the same server has dialed.</summary>
    public void Add(LeafConnection leaf)
    {
        LeafConnection? replaced;
        lock (_gate)
        {
            replaced = _open.FirstOrDefault(other => !other.IsClosed && AreOfSameRemote(leaf, other));
            _open.Add(leaf);
            leaf.IsServed = leaf.ServiceGroup is null;
            _interest.Join(leaf);
            if (leaf.IsHub)
            {
                TakeTurns();
            }

            if (_isStopping)
            {
                leaf.CloseAfterFlush(ClosedReason.ServerShutdown);
            }
        }

        if (replaced is not null)
        {
            LogReplacing(_logger, leaf);
            replaced.Reject(ClosedReasons.Text(ClosedReason.DuplicateLeaf), ClosedReason.DuplicateLeaf);
            replaced.Subscriptions.Clear();
        }

        Opened?.Invoke(leaf);
    }

    public void Remove(LeafConnection leaf)
    {
        lock (_gate)
        {
            _open.Remove(leaf);
            _interest.Leave(leaf);
            _formerDroppedCount += leaf.DroppedCount;
            _formerForwardedCount += leaf.ForwardedCount;
            if (_sharedHubs.Remove(leaf))
            {
                AnnounceHubs();
            }
            else if (leaf.IsHub)
            {
                TellOfHubs();
            }
        }

        Closed?.Invoke(leaf);
    }

    /// <summary>Closes later connections at once, and returns those that are open.</summary>
    public LeafConnection[] Stop()
    {
        lock (_gate)
        {
            _isStopping = true;
            return [.. _open];
        }
    }

    /// <summary>Applies reloaded users, imports and limits. An account with too many leaves keeps its oldest.</summary>
    public void Follow()
    {
        TellOfHubs();
        foreach (var account in Open.GroupBy(static leaf => leaf.Account))
        {
            foreach (var leaf in account)
            {
                leaf.Login?.JudgeAgain();
                leaf.Subscriptions.RefreshImports();
            }

            var open = account.Where(static leaf => !leaf.IsClosed).OrderBy(static leaf => leaf.Id.Value);
            foreach (var leaf in open.Skip(account.Key.Limits.MaxLeaves ?? int.MaxValue))
            {
                leaf.Fail(ProtocolError.MaxAccountConnectionsExceeded);
            }
        }
    }

    /// <summary>Whether two accepted connections are of one remote of one server. An older nats-server names no account, and may have several.</summary>
    private static bool AreOfSameRemote(LeafConnection one, LeafConnection other) =>
        one.Remote is null && other.Remote is null && one.Account == other.Account && one.Terms is { ServerName.Length: > 0, RemoteAccount.Length: > 0 } terms
        && (terms.ServerName, terms.Cluster, terms.RemoteAccount) == (other.Terms.ServerName, other.Terms.Cluster, other.Terms.RemoteAccount);

    private static string KeyOf(LeafConnection hub) => $"{hub.Account.Name} {Convert.ToBase64String(hub.Origin!)} {hub.Terms.RemoteAccount}";

    private void FollowCluster()
    {
        lock (_gate)
        {
            TakeTurns();
            if (_open.Count == 0)
            {
                return;
            }

            // A cluster without a configured name may have been renamed, and the hub must know this server under the new name.
            var cluster = _description.Cluster;
            foreach (var leaf in _open.Where(leaf => (leaf.Remote is not null || leaf.IsHub) && leaf.OwnCluster != cluster).ToList())
            {
                leaf.CloseAfterFlush(ClosedReason.ClusterNameConflict);
            }

            if (_open.Where(static leaf => leaf.Remote is null).ToList() is [_, ..] accepted && _description.Urls is var urls && !urls.SequenceEqual(_toldUrls))
            {
                _toldUrls = urls;
                var info = _description.Describe();
                accepted.ForEach(leaf => leaf.Send((info with { RemoteAccount = leaf.Account.Name }).ToLine()));
            }
        }
    }

    private void AnnounceHubs()
    {
        _mesh!.Hubs = _sharedHubs.Count == 0
            ? null
            : _sharedHubs.GroupBy(KeyOf, StringComparer.Ordinal).ToDictionary(
                static hub => hub.Key, static hub => hub.First().Statistics.Start.Utc.ToUnixTimeMilliseconds(), StringComparer.Ordinal);
        TakeTurns();
        _mesh.Announce();
    }

    /// <summary>
    /// Announces streams, API and imports to each hub for which this server has the cluster's oldest connection. With one such server at a time, the hub's
    /// messages are stored in order, and a restarted server takes nothing over before it can serve. The same server relays for those without a connection to
    /// the hub, since any of them may lead a stream.
    /// </summary>
    private void TakeTurns()
    {
        foreach (var hub in _sharedHubs.Where(_open.Contains))
        {
            var key = KeyOf(hub);
            var (own, routes) = (_mesh!.Hubs![key], Array.FindAll(_mesh.Routes, static route => !route.IsForeign));
            var isOurs = !Array.Exists(routes, route => route.Remote is { Hubs: { } hubs } other
                && hubs.TryGetValue(key, out var since) && (since == own ? string.CompareOrdinal(other.ServerId, _identity.Id) < 0 : since < own));
            _interest.Serve(hub, isOurs);
            _interest.Carry(hub, [.. routes.Where(route => isOurs && route.TakesInterestByOrigin && route.Remote?.Hubs?.ContainsKey(key) is not true)]);
        }

        TellOfHubs();
    }

    private void TellOfHubs() => Interlocked.Exchange(ref _hubsChanged, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    [LoggerMessage(1501, LogLevel.Warning, "{Leaf} - Replacing connection from same server")]
    private static partial void LogReplacing(ILogger logger, LeafConnection leaf);
}
