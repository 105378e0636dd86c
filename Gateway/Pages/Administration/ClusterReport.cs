using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The content of <c>/bayou/cluster</c>.</summary>
internal sealed record ClusterReport : Report
{
    /// <summary>The node that answers.</summary>
    public required string NodeId { get; init; }

    /// <summary>Whether this server belongs to a cluster; if not, the rest is empty.</summary>
    public required bool Formed { get; init; }

    /// <inheritdoc cref="ClusterSummary.Level"/>
    public required int Level { get; init; }

    public required IReadOnlyList<SiloSummary> Servers { get; init; }

    // The servers again, for the programs of earlier versions.
    public required IReadOnlyList<SiloSummary> Silos { get; init; }

    public required GroupCounts Groups { get; init; }

    /// <summary>The zones whose loss would stop something.</summary>
    public required IReadOnlyList<ZoneRisk> ZoneRisks { get; init; }

    /// <summary>All that needs attention in the cluster; empty if all is well.</summary>
    public required IReadOnlyList<Trouble> Troubles { get; init; }

    /// <summary>When the last good backup of everything began; missing without one.</summary>
    public DateTimeOffset? BackedUpAt { get; init; }

    /// <summary>Nodes that did not answer in time; data that only they have is missing.</summary>
    public required IReadOnlyList<string> Unanswered { get; init; }
}

/// <summary>The streams and channels that would stop with a zone.</summary>
/// <param name="Zone">The tag of the zone.</param>
/// <param name="HasMetadata">Whether the whole cluster would lose its majority.</param>
/// <param name="Count">How many streams and channels would lose theirs.</param>
/// <param name="Names">The first twenty of them, those with several replicas first.</param>
internal sealed record ZoneRisk(string Zone, bool HasMetadata, int Count, IReadOnlyList<string> Names)
{
    private const int MaxNames = 20;

    public static IReadOnlyList<ZoneRisk> Of(IEnumerable<GroupSummary> groups) =>
    [
        .. from one in groups
           from zone in one.FatalZones ?? []
           group one by zone into stopped
           orderby stopped.Key
           let names = stopped.OrderBy(static one => one.Wanted == 1).Select(static one => one.Stream ?? one.Channel).OfType<string>().ToList()
           select new ZoneRisk(stopped.Key, names.Count < stopped.Count(), names.Count, [.. names.Take(MaxNames)]),
    ];
}

/// <summary>How many groups there are, and how many of them need attention.</summary>
internal sealed record GroupCounts(int Total, int WithoutQuorum, int WithoutLeader, int UnderReplicated, int Moving, int Damaged, int Stopped)
{
    public static GroupCounts Of(IReadOnlyCollection<GroupSummary> groups) => new(
        groups.Count,
        groups.Count(group => !group.Quorum),
        groups.Count(group => group.Leader is null),
        groups.Count(group => group.UnderReplicated),
        groups.Count(group => group.Moving),
        groups.Count(group => group.Damaged),
        groups.Count(group => group.Stopped));
}
