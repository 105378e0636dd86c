using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The content of <c>/bayou/groups</c>.</summary>
internal sealed record GroupsReport : PagedReport
{
    /// <summary>The node that answers.</summary>
    public required string NodeId { get; init; }

    public required IReadOnlyList<GroupSummary> Groups { get; init; }

    /// <summary>Nodes that did not answer in time: what only they know is missing.</summary>
    public required IReadOnlyList<string> Unanswered { get; init; }
}
