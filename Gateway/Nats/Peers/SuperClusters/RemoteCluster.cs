using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Tls;

namespace Bayou.Gateway.Peers.SuperClusters;

/// <summary>Another cluster, as this server knows it now.</summary>
/// <param name="Name">The name of the cluster.</param>
/// <param name="IsConfigured">Whether the configuration names it. Otherwise it was discovered.</param>
/// <param name="IsInReach">Whether this server can send it messages.</param>
/// <param name="RoundTripTime">The shortest of the last round trips; zero while it is out of reach.</param>
/// <param name="Terms">The last server of it that this one has met; null for none.</param>
public sealed record ClusterState(string Name, bool IsConfigured, bool IsInReach, TimeSpan RoundTripTime, ClusterTerms? Terms)
{
    /// <summary>Servers of it that send messages to this one.</summary>
    public int InboundCount { get; init; }

    /// <summary>Why it is out of reach; null while it is in reach, and before the first attempt has ended.</summary>
    public string? Problem { get; init; }

    /// <summary>Bytes that wait for the outbound connection.</summary>
    public long PendingBytes { get; init; }

    /// <summary>Messages that were sent over the present outbound connection.</summary>
    public long SentCount { get; init; }

    /// <summary>Messages that came over the present inbound connections.</summary>
    public long ReceivedCount { get; init; }

    /// <summary>Messages that were dropped because an outbound connection was full, since the cluster became known.</summary>
    public long DroppedCount { get; init; }
}

/// <summary>Another cluster that this server dials, with its addresses. Changed under the lock of the <see cref="SuperClusterMesh"/>.</summary>
internal sealed class RemoteCluster(string name)
{
    /// <summary>Limit on discovered servers, beside the configured ones, and also on refused servers.</summary>
    public const int MaxServers = 256;

    public string Name => name;

    /// <summary>Null for a discovered cluster.</summary>
    public RemoteClusterOptions? Configured { get; set; }

    /// <summary>The addresses that other servers have named.</summary>
    public RouteUrl[] Discovered { get; set; } = [];

    /// <summary>The connection over which messages go there; null while the cluster is out of reach.</summary>
    public ClusterConnection? Outbound { get; set; }

    public ClusterTerms? Terms { get; set; }

    /// <inheritdoc cref="ClusterState.Problem"/>
    public string? Problem { get; set; }

    /// <summary>Why the connections of this cluster are refused in both directions; null if they are not.</summary>
    public string? Refusal { get; set; }

    /// <summary>The reasons for which servers were refused, by their ids. A server gets a new id when it starts with other settings.</summary>
    public Dictionary<string, string> RefusedServers { get; } = new(StringComparer.Ordinal);

    /// <summary>Messages that former connections have dropped.</summary>
    public long FormerDroppedCount { get; set; }

    /// <summary>Completed when the cluster is no longer to be dialed.</summary>
    public TaskCompletionSource Dropped { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The URL whose credentials count for addresses without any; null for none.</summary>
    public RouteUrl? Login => Configured?.Urls.FirstOrDefault(static url => url.User is not null);

    public RouteUrl[] FindUrls(bool withDiscovered) =>
        [.. (Configured?.Urls ?? []).Concat(withDiscovered ? Discovered : []).DistinctBy(static url => url.Address, StringComparer.OrdinalIgnoreCase)];

    /// <summary>Adds addresses to the known ones, or replaces those if the list is complete.</summary>
    public void Discover(IReadOnlyList<string>? addresses, bool areAll)
    {
        var named = (
            from text in addresses ?? []
            let url = HostPort.TryParse(text ?? "", SuperClusterOptions.DefaultPort, out var one) ? new RouteUrl(one.Host, one.Port) : null
            where Uri.CheckHostName(url?.Host) != UriHostNameType.Unknown
            select url!).ToList();
        Discovered = [.. named.Concat(areAll && named.Count > 0 ? [] : Discovered).Distinct().Take(MaxServers)];
    }

    public TlsNames TlsNamesOf(RouteUrl url) =>
        Configured is { Urls: var urls } && !urls.Contains(url) ? TlsNames.OfDiscovered(url.Host, urls.Select(static known => known.Host)) : new(url.Host);
}
