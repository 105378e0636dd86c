namespace Bayou.Replication;

/// <summary>Identity of this silo among those of its cluster, as configured.</summary>
public sealed record ClusterSettings
{
    /// <summary>A server alone: a cluster of one, which it founds by itself.</summary>
    public static readonly ClusterSettings Alone = new() { Name = "alone" };

    /// <summary>The name under which the others know this silo (<c>node_id</c>).</summary>
    public required string Name { get; init; }

    /// <summary>The names of the other silos that found the cluster together with this silo.</summary>
    public IReadOnlyList<string> Peers { get; init; } = [];

    /// <summary>Reads the tags by which streams choose this silo (<c>server_tags</c>). A reload may change them.</summary>
    public Func<IReadOnlyList<string>> ReadTags { get; init; } = static () => [];

    /// <summary>False for a silo that joins a cluster which others have founded.</summary>
    public bool MayFound { get; init; } = true;

    /// <summary>If routes form the cluster: the one that has this silo's streams. An empty silo then founds none and joins no other.</summary>
    public Guid Awaited { get; init; }

    /// <summary>
    /// Returns the servers that the routes lead to, if routes form the cluster; null if <see cref="Peers"/> do. With routes, a silo is identified by its data
    /// directory and may change its name. Any thread.
    /// </summary>
    public Func<Neighbours>? Neighbours { get; init; }

    /// <summary>Returns the address at which a peer cannot be reached, and why; null if no failure is known. Any thread.</summary>
    public Func<string, string?> FailureOf { get; init; } = static _ => null;

    /// <summary>The streaming cluster's id, which clients name when they connect. It belongs to the data.</summary>
    public string StreamingId { get; init; } = string.Empty;
}

/// <summary>The servers that the routes of a server lead to at one moment.</summary>
/// <param name="Peers">Names of the servers that can be in one cluster with this server.</param>
/// <param name="Expected">How many such servers its configuration implies, itself included.</param>
/// <param name="Troubles">Routes that cannot be reached and servers that cannot take part, each with its reason, for the log.</param>
public sealed record Neighbours(IReadOnlyList<string> Peers, int Expected, IReadOnlyList<string> Troubles)
{
    /// <summary>Servers needed to form a cluster: a majority, so that no second cluster can have as many.</summary>
    public int Needed => (Expected / 2) + 1;

    /// <summary>Whether a server has streams of nats-server, from which a cluster is going to be made. No empty one is founded meanwhile.</summary>
    public bool IsTakeoverDue { get; init; }
}
