namespace Bayou.Gateway.Peers.Routes;

/// <summary>
/// Decides which connections make up the mesh: one route to each other server, of one cluster. It neither sends nor closes anything.
/// Not thread-safe.
/// </summary>
/// <remarks>
/// Two servers that dial each other at once end up with two connections, and must drop the same one. Between Bayou servers, the connection dialed by
/// the server with the smaller id stays. A NATS server keeps the connection that it registered first, so with a NATS server this table does the same.
/// If that server kept the other connection, it closes the first, which is then replaced.
/// </remarks>
internal sealed class RouteTable(string serverId, string serverName, string clusterName, bool isClusterDynamic)
{
    private readonly Dictionary<string, RouteConnection> _byServer = new(StringComparer.Ordinal);

    public string ClusterName { get; private set; } = clusterName;

    /// <summary>Whether the name was not configured.</summary>
    public bool IsClusterDynamic { get; private set; } = isClusterDynamic;

    public IReadOnlyCollection<RouteConnection> Routes => _byServer.Values;

    public RouteConnection? Find(string server) => _byServer.GetValueOrDefault(server);

    /// <summary>Adopts the cluster name from a reload. Existing routes stay, so that the servers can be renamed one at a time.</summary>
    public void Rename(string name) => (ClusterName, IsClusterDynamic) = (name, false);

    /// <summary>Compares cluster names. A generated name yields to a configured name, and to a greater generated name.</summary>
    public ClusterMatch MatchCluster(string name, bool isDynamic)
    {
        if (name == ClusterName)
        {
            return ClusterMatch.Same;
        }

        var isSmaller = string.CompareOrdinal(ClusterName, name) < 0;
        if (IsClusterDynamic && (!isDynamic || isSmaller))
        {
            (ClusterName, IsClusterDynamic) = (name, isDynamic);
            return ClusterMatch.Adopted;
        }

        return isDynamic ? ClusterMatch.OtherAdopts : ClusterMatch.Conflict;
    }

    /// <summary>Registers a connection as the route to its server, or returns why not.</summary>
    /// <param name="route">The connection, whose server is known.</param>
    /// <param name="other">The other connection to that server, whether it stays or is replaced.</param>
    public RouteVerdict Admit(RouteConnection route, out RouteConnection? other)
    {
        var remote = route.Remote ?? throw new InvalidOperationException("A route is admitted when its server is known.");
        other = null;
        if (remote.ServerId == serverId)
        {
            return RouteVerdict.Self;
        }

        if (!route.IsSolicited && remote.ServerName == serverName)
        {
            return RouteVerdict.DuplicateName;
        }

        if (_byServer.TryGetValue(remote.ServerId, out other) && !GivesWay(other, route))
        {
            other.IsConfigured |= route.IsConfigured;
            return RouteVerdict.Duplicate;
        }

        if (other is not null)
        {
            other.IsRegistered = false;
            route.IsConfigured |= other.IsConfigured;
        }

        _byServer[remote.ServerId] = route;
        route.IsRegistered = true;
        return RouteVerdict.Registered;
    }

    /// <summary>Unregisters a route; false if the connection is not registered.</summary>
    public bool Remove(RouteConnection route)
    {
        if (!route.IsRegistered)
        {
            return false;
        }

        route.IsRegistered = false;
        return _byServer.Remove(route.Remote!.ServerId);
    }

    private bool GivesWay(RouteConnection known, RouteConnection added)
    {
        if (known.IsClosed)
        {
            return true;
        }

        if (!known.IsBayou || !added.IsBayou || known.IsSolicited == added.IsSolicited)
        {
            return false;
        }

        var isOursToDial = string.CompareOrdinal(serverId, added.Remote!.ServerId) < 0;
        return added.IsSolicited == isOursToDial;
    }
}

/// <summary>Result of comparing the cluster names of two servers.</summary>
internal enum ClusterMatch
{
    Same,

    /// <summary>The other server will take over this one's name.</summary>
    OtherAdopts,

    /// <summary>This server has taken over the other one's name, and cannot keep routes made under the old one.</summary>
    Adopted,

    /// <summary>The names differ, and both are configured.</summary>
    Conflict,
}

/// <summary>Verdict on a connection whose server has said who it is.</summary>
internal enum RouteVerdict
{
    /// <summary>The connection is the route to that server from now on.</summary>
    Registered,

    /// <summary>Another route to that server exists, and stays.</summary>
    Duplicate,

    /// <summary>This server dialed itself.</summary>
    Self,

    /// <summary>Another server has this server's name.</summary>
    DuplicateName,
}
