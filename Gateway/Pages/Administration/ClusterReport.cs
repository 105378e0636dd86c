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

    public required IReadOnlyList<SiloSummary> Silos { get; init; }

    public required GroupCounts Groups { get; init; }

    /// <summary>Nodes that did not answer in time; data that only they have is missing.</summary>
    public required IReadOnlyList<string> Unanswered { get; init; }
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
