using System.Globalization;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Grains.Administration;

/// <summary>A planned leadership transfer for a group, or the reason why there is none. <c>From</c> is null if the group has no leader. Pure.</summary>
internal sealed record TransferPlan(ulong Group, string? From, string To)
{
    /// <summary>The number of the metadata group, written so that no channel can have it as its name.</summary>
    public const string Metadata = " 0";

    /// <summary>A successor that lacks at most this many entries catches up at once.</summary>
    private const ulong MaxLag = 64;

    /// <summary>The answer for the operator if there is no transfer.</summary>
    public AdminResult? Refusal { get; private init; }

    /// <param name="group">The number of a group, or the name of a channel.</param>
    /// <param name="to">The new leader's node; null for the eligible node that leads the fewest channels.</param>
    /// <param name="cluster">The cluster as it is.</param>
    public static TransferPlan Of(string group, string? to, ClusterSummary cluster)
    {
        // A channel's name may look like a number; names take precedence over group numbers.
        var found = cluster.Groups.FirstOrDefault(candidate => candidate.Channel == group)
            ?? cluster.Groups.FirstOrDefault(candidate => candidate.Stream == group)
            ?? (ulong.TryParse(group, NumberStyles.AllowLeadingWhite, CultureInfo.InvariantCulture, out var number)
                ? cluster.Groups.FirstOrDefault(candidate => candidate.Group == number)
                : null);
        if (found is null)
        {
            return Refuse(AdminOutcome.NotFound, $"There is no group of the number or name {group}.");
        }

        if (to is not null && cluster.Silos.All(silo => silo.NodeId != to))
        {
            return Refuse(AdminOutcome.NotFound, $"The cluster has no node {to}.", [.. cluster.Silos.Select(silo => silo.NodeId)]);
        }

        var leader = found.Leader;
        if (leader is null && !found.Quorum)
        {
            return Refuse(AdminOutcome.Unavailable, $"Group {found.Group} has no leader now.");
        }

        if (leader is not null && leader == to)
        {
            return Refuse(AdminOutcome.Unchanged, $"{to} leads group {found.Group} already.");
        }

        var successors = Successors(found, cluster, cluster.Silos.FirstOrDefault(silo => silo.NodeId == leader)?.Number ?? 0);
        var chosen = successors.Find(successor => to is null || successor == to);
        return chosen is not null
            ? new TransferPlan(found.Group, leader, chosen)
            : Refuse(
                AdminOutcome.Refused,
                to is null
                    ? $"No other node could lead group {found.Group} now."
                    : $"{to} cannot lead group {found.Group} now: it has no vote in it, is not up to date, or is to lead nothing.",
                successors);
    }

    /// <summary>
    /// The nodes that could take over, starting with the one that leads the fewest channels. Among equals the next one after the leader comes first, so that
    /// repeated step-downs reach them all.
    /// </summary>
    private static List<string> Successors(GroupSummary group, ClusterSummary cluster, ulong leaderNumber) =>
    [
        .. group.Replicas
            .Where(replica => replica is { Voter: true, Leader: false, State: ReplicaState.Ok } && (group.Leader is null || replica.Lag <= MaxLag))
            .Join(cluster.Silos.Where(silo => silo is { Drained: false, Leaving: false }), replica => replica.NodeId, silo => silo.NodeId, (_, silo) => silo)
            .OrderBy(silo => silo.Leaders).ThenBy(silo => silo.Number < leaderNumber).ThenBy(silo => silo.Number)
            .Select(silo => silo.NodeId),
    ];

    private static TransferPlan Refuse(AdminOutcome outcome, string message, IReadOnlyList<string>? allowed = null) => new(0, "", "")
    {
        Refusal = new AdminResult { Outcome = outcome, Message = message, Allowed = allowed ?? [] },
    };
}
