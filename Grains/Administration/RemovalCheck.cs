using Bayou.Grains.Metadata;
using Bayou.Replication.Peers;

namespace Bayou.Grains.Administration;

/// <summary>Whether a silo can be removed without a group being lost. Pure.</summary>
internal static class RemovalCheck
{
    /// <summary>Maximum number of channels named in a refusal; there may be thousands.</summary>
    private const int MaxNamed = 5;

    /// <summary>
    /// Why the silo cannot be removed, for the operator; null if it can. To change its members, a group needs a live majority of both the old and the new
    /// membership.
    /// </summary>
    /// <param name="silo">The silo that is to leave.</param>
    /// <param name="after">The metadata as it would be after the removal.</param>
    /// <param name="known">The cluster as it is.</param>
    public static string? Obstacle(SiloNumber silo, MetadataStateMachine after, ClusterKnowledge known)
    {
        var before = known.Metadata;
        var name = known.NameOf(silo);
        if (!known.HasMajority([.. before.Voters]) || !known.HasMajority([.. after.Voters]))
        {
            return $"Without {name} the metadata would have no majority of live voters.";
        }

        var stranded = after.Channels.Values.FirstOrDefault(placement => placement is { Stream.Tags: { } tags, Replicas: [var only] }
            && before.Find(placement.Group)!.IsKeptOn(silo) && !after.Silos.Suits(new ReplicaId(only).Silo, tags)
            && !before.Find(placement.Group)!.Replicas.Contains(only));
        if (stranded is not null)
        {
            return $"Stream {stranded.Stream!.Name} has its only replica on {name}, and no other node has its tags.";
        }

        var lost = after.Channels
            .Where(channel => before.Find(channel.Value.Group) is { } placement && placement.IsKeptOn(silo)
                && !(known.HasMajority([.. placement.Replicas]) && known.HasMajority([.. channel.Value.Replicas])))
            .Select(channel => channel.Key)
            .ToList();
        return lost.Count == 0
            ? null
            : $"Without {name} there would be no majority of live replicas of {lost.Count} channels: "
                + $"{string.Join(", ", lost.Take(MaxNamed))}{(lost.Count > MaxNamed ? ", ..." : "")}.";
    }

    /// <summary>Consequences of a removal that the operator has to decide on.</summary>
    public static IReadOnlyList<string> Warnings(MetadataStateMachine before, MetadataStateMachine after)
    {
        var fewer = after.Channels.Count(channel =>
            before.Find(channel.Value.Group) is { } placement && channel.Value.Replicas.Count < placement.Replicas.Count);
        return fewer == 0 ? [] : [$"{fewer} channels will have one replica less: there is no silo left that could take it."];
    }
}
