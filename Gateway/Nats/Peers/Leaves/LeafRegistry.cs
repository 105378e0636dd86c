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
    private HashSet<string> _forwardKeys = [];
    private string[] _toldUrls = [];
    private TaskCompletionSource _hubsChanged = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _formerDroppedCount;
    private long _formerForwardedCount;
    private bool _isStopping;

    public LeafRegistry(
        LocalInterest interest, LeafDescription description, ServerIdentity identity, CurrentSettings settings, ILogger<LeafRegistry> logger,
        RouteMesh? mesh = null)
    {
        (_interest, _description, _identity, _mesh, _logger) = (interest, description, identity, mesh, logger);
        mesh?.Changed += FollowCluster;
        AnnounceForwards(settings.Options.Leaves.Remotes);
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

    /// <summary>The name of the server that a remote has led to another hub than this one, and that this server is to follow; null for none.</summary>
    public string? FindPioneerElsewhere(LeafRemote remote, LeafTerms hub)
    {
        if (_mesh is null || !hub.IsHub)
        {
            return null;
        }

        var turns = new HubTurns(new(_identity.Id, _identity.Name, keys: null), [.. _mesh.Routes.Where(static route => !route.IsForeign).Select(HubsOf)]);
        return turns.FindPioneerElsewhere(HubTurns.KeyOf(remote, hub), HubTurns.KeyOf(hub))?.Name;
    }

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

    /// <summary>The name of a server of the cluster whose <c>forward</c> in an account has other subjects; null if there is none.</summary>
    public string? FindOtherForward(string account) => _mesh is null ? null
        : new HubTurns(new(_identity.Id, _identity.Name, _mesh.Hubs), [.. _mesh.Routes.Where(static route => !route.IsForeign).Select(HubsOf)])
            .FindOtherForward(account)?.Name;

    /// <summary>Tells the cluster what this server stores in outboxes, before it does. See <see cref="HubTurns.Carries"/>.</summary>
    public void AnnounceForwards(IReadOnlyList<LeafRemote> remotes)
    {
        var keys = HubTurns.ForwardKeysOf(remotes);
        lock (_gate)
        {
            if (_mesh is not null && !keys.SetEquals(_forwardKeys))
            {
                _forwardKeys = keys;
                AnnounceHubs();
            }
        }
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
                Follow(leaf);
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

    private static ServerHubs HubsOf(RouteConnection route) => new(route.Remote!.ServerId, route.Remote.ServerName ?? "", route.Remote.Hubs);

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
                accepted.ForEach(leaf => leaf.Send(_description.Describe(leaf).ToLine()));
            }
        }
    }

    private void AnnounceHubs()
    {
        var keys = _forwardKeys.ToDictionary(static key => key, static _ => 0L, StringComparer.Ordinal);
        foreach (var hub in _sharedHubs)
        {
            var since = hub.Statistics.Start.Utc.ToUnixTimeMilliseconds();
            keys.TryAdd(hub.HubKey, since);
            if (hub.RemoteKey is { } remote)
            {
                keys.TryAdd(remote, since);
            }
        }

        _mesh!.Hubs = keys.Count == 0 ? null : keys;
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
        if (_sharedHubs.Count > 0)
        {
            var routes = Array.FindAll(_mesh!.Routes, static route => !route.IsForeign);
            var others = Array.ConvertAll(routes, HubsOf);
            var turns = new HubTurns(new(_identity.Id, _identity.Name, _mesh.Hubs), others);
            foreach (var hub in _sharedHubs.Where(_open.Contains))
            {
                // Two servers have dialed at the same moment, or while there was no route between them.
                var isAstray = hub.RemoteKey is { } remote && turns.FindPioneerElsewhere(remote, hub.HubKey) is not null;
                _interest.Serve(hub, !isAstray && turns.Serves(hub.HubKey));
                _interest.Carry(hub, [.. routes.Where((route, i) => !isAstray && route.TakesInterestByOrigin && turns.Carries(hub.HubKey, others[i]))]);
                if (isAstray)
                {
                    hub.CloseAfterFlush(ClosedReason.ClusterNameConflict);
                }
            }
        }

        TellOfHubs();
    }

    private void TellOfHubs() => Interlocked.Exchange(ref _hubsChanged, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    /// <summary>One leaf that cannot take the new settings must not keep them from the others, or end the server.</summary>
    private void Follow(LeafConnection leaf)
    {
        try
        {
            leaf.JudgeAgain();
            leaf.Subscriptions.RefreshImports();
        }
        catch (Exception failure)
        {
            LogNotFollowed(_logger, failure, leaf);
            leaf.Fail(ProtocolError.AuthorizationViolation);
        }
    }

    [LoggerMessage(1549, LogLevel.Error, "{Leaf} - Applying the reloaded configuration to the leaf failed")]
    private static partial void LogNotFollowed(ILogger logger, Exception failure, LeafConnection leaf);

    [LoggerMessage(1501, LogLevel.Warning, "{Leaf} - Replacing connection from same server")]
    private static partial void LogReplacing(ILogger logger, LeafConnection leaf);
}
