namespace Bayou.Replication;

/// <summary>Identity of this silo among those of its cluster, as configured.</summary>
public sealed record ClusterSettings
{
    /// <summary>A server alone: a cluster of one, which it founds by itself.</summary>
    public static readonly ClusterSettings Alone = new() { Name = "alone" };

    /// <summary>The name under which the others know this silo (<c>node_id</c>).</summary>
    public required string Name { get; init; }

    /// <summary>The names of the others that found the cluster together with this silo.</summary>
    public IReadOnlyList<string> Peers { get; init; } = [];

    /// <summary>False for a silo that joins a cluster which others have founded.</summary>
    public bool MayFound { get; init; } = true;

    /// <summary>
    /// Says whom the routes lead to, where they form the cluster; null where <see cref="Peers"/> do. Such a silo is known by its directory, and may change its
    /// name. Any thread.
    /// </summary>
    public Func<Neighbours>? Neighbours { get; init; }

    /// <summary>Says where a peer is called in vain, and why; null if nothing is known against it. Any thread.</summary>
    public Func<string, string?> FailureOf { get; init; } = static _ => null;

    /// <summary>The streaming cluster's id, which goes with the data: clients name it.</summary>
    public string StreamingId { get; init; } = string.Empty;
}

/// <summary>The servers that the routes of a server lead to at one moment.</summary>
/// <param name="Peers">Names of those that can be in one cluster with it.</param>
/// <param name="Expected">How many such servers its configuration speaks of, itself included.</param>
/// <param name="Troubles">Routes that cannot be reached and servers that cannot take part, each with its reason, for the log.</param>
public sealed record Neighbours(IReadOnlyList<string> Peers, int Expected, IReadOnlyList<string> Troubles)
{
    /// <summary>So many make a cluster. They are a majority, so no second cluster can have as many.</summary>
    public int Needed => (Expected / 2) + 1;
}
