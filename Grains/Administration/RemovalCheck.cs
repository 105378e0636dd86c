using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Metadata;
using Bayou.Records;
using Bayou.Replication.Peers;

namespace Bayou.Grains.Administration;

/// <summary>Whether a silo can be removed, and what that costs. Pure.</summary>
internal static class RemovalCheck
{
    /// <summary>Maximum number of channels named in a refusal; there may be thousands.</summary>
    private const int MaxNamed = 5;

    /// <summary>The same for a warning of losses. The log names each channel when it begins empty, or goes on with fewer copies.</summary>
    private const int MaxNamedLosses = 100;

    /// <summary>
    /// Why the silo cannot be removed, for the operator; null if it can. To change its members, a group needs a live majority of both the old and the new
    /// membership. No channel stands in the way of a lost silo.
    /// </summary>
    /// <param name="silo">The silo that is to leave.</param>
    /// <param name="after">The metadata as it would be after the removal.</param>
    /// <param name="known">The cluster as it is.</param>
    public static string? Obstacle(SiloNumber silo, MetadataStateMachine after, ClusterView known)
    {
        var before = known.Metadata;
        var name = known.NameOf(silo);

        // The metadata have just answered, so their present voters have a majority. A silo that is down gets no vote during a removal.
        var present = known.Find(GroupId.Metadata.Value, new ReplicaId(known.Own).Value)?.Voters ?? before.Voters;
        List<ulong> voters = [.. after.Voters.Where(voter => present.Contains(voter) || known.IsAlive(new ReplicaId(voter).Silo))];
        if (voters.Count == 0 || !known.HasMajority(voters))
        {
            return $"Without {name} the metadata would have no majority of live voters.";
        }

        if (FindStalledVote(silo, present, after, known) is { } stalled)
        {
            return stalled;
        }

        if (!known.IsAlive(silo))
        {
            return known.IsLost(silo) ? null
                : $"{known.NameOf(known.Own)} does not hear {name}, but {known.NameOf(known.FindWitness(silo))} does. Mend the network, or ask at that server.";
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
        return lost.Count == 0 ? null : $"Without {name} there would be no majority of live replicas of {Name(lost)}.";
    }

    /// <summary>Consequences of a removal that the operator has to decide on.</summary>
    public static IReadOnlyList<string> Warnings(MetadataStateMachine before, MetadataStateMachine after)
    {
        var fewer = after.Channels.Count(channel =>
            before.Find(channel.Value.Group) is { } placement && channel.Value.Replicas.Count < placement.Replicas.Count);
        return fewer == 0 ? [] : [$"Groups that will have one replica less, since no server is left that could take it: {fewer}."];
    }

    /// <summary>
    /// Whether a silo's removal has gone too far to be taken back. The silo stops once it holds nothing. And a group that was told to do without its vote, and
    /// has no majority without it, goes on only when the silo is gone: the silo would come back to it as a new replica, which cannot vote.
    /// </summary>
    public static bool IsFinal(SiloNumber silo, ClusterView known, ClusterSummary summary)
    {
        var name = known.NameOf(silo);
        return known.Metadata.Silos.All[silo].IsLeaving && (known.Metadata.Vacated.Contains(silo) || summary.Groups.Any(WaitsForItsEnd));

        bool WaitsForItsEnd(GroupSummary group) =>
            group.Channel is { } channel && known.Metadata.Channels[channel].On(silo) is null
            && group.Replicas.Any(replica => replica.Voter && replica.NodeId == name)
            && (!group.Quorum || group.Replicas.Count(static replica => replica.Voter) <= 2);
    }

    /// <summary>Whether a leaving silo may be given up for another removal. Not if that needs a warning: it may be down only for a moment.</summary>
    public static bool MayMakeWay(SiloNumber leaving, ClusterView known, ClusterSummary summary) =>
        known.IsLost(leaving) && LossesOf(leaving, known.Metadata, known, summary).Warnings.Count == 0;

    /// <summary>Finds the effect of a lost silo's removal on the channels that cannot replace its replicas by themselves.</summary>
    public static Losses LossesOf(SiloNumber silo, MetadataStateMachine after, ClusterView known, ClusterSummary summary)
    {
        var losses = new Losses([], [], []);
        var withoutQuorum = summary.Groups.Where(static group => !group.Quorum).Select(static group => group.Group).ToHashSet();
        var tooDamaged = summary.Groups.Where(group => IsTooDamaged(group, known)).Select(static group => group.Group).ToHashSet();
        var (name, doubtful) = (known.NameOf(silo), new List<string>());
        foreach (var (channel, placement) in known.Metadata.Channels.Where(channel => channel.Value.On(silo) is not null))
        {
            var holders = placement.Replicas.Concat(placement.Leaving).Distinct().ToList();
            if (holders.TrueForAll(replica => new ReplicaId(replica).Silo == silo || known.IsVoteless(placement.Group.Value, replica)))
            {
                losses.Emptied.Add(channel);
            }
            else if (tooDamaged.Contains(placement.Group.Value))
            {
                losses.Released.Add(channel);
                doubtful.Add(channel);
            }
            else if (withoutQuorum.Contains(placement.Group.Value))
            {
                losses.Released.Add(channel);

                // Of two voters, each has everything that was committed.
                doubtful.AddRange(placement is { Replicas.Count: 2, Leaving.Count: 0 } && holders.Exists(IsAlive) ? [] : [channel]);
            }
            else if (holders.Exists(replica => known.Find(placement.Group.Value, replica) is { Role: ReplicaRole.Leader, IsDamaged: true }))
            {
                // Such a leader keeps a voter for as long as its silo is in the cluster.
                losses.Released.Add(channel);
                doubtful.AddRange(holders.Exists(replica => IsWholeCopy(placement.Group.Value, replica)) ? [] : [channel]);
            }
            else if (!after.Channels[channel].Replicas.All(IsAlive))
            {
                losses.Released.Add(channel);
            }
        }

        if (losses.Emptied.Count > 0)
        {
            losses.Warnings.Add($"{name} has the only copy of {Name(losses.Emptied, MaxNamedLosses)}. Each begins empty: its messages and consumers are "
                + $"lost, also if {name} comes back.");
        }

        if (doubtful.Count > 0)
        {
            losses.Warnings.Add($"Most copies of {Name(doubtful, MaxNamedLosses)} are away or damaged. Once all its lost servers are removed, each goes on "
                + "with the copies that are left, which may lack the newest messages, or begins empty.");
        }

        return losses;

        bool IsAlive(ulong replica) => known.IsAlive(new ReplicaId(replica).Silo);

        bool IsWholeCopy(ulong group, ulong replica) => known.Find(group, replica) is { IsDamaged: false } && !known.IsVoteless(group, replica);
    }

    /// <summary>An older leader of the metadata takes a vote away only when its successor can vote. Meanwhile that one could not be removed either.</summary>
    private static string? FindStalledVote(SiloNumber silo, IReadOnlyList<ulong> present, MetadataStateMachine after, ClusterView known)
    {
        var voters = present.Select(static voter => new ReplicaId(voter).Silo).ToList();
        var heirs = after.Voters.Select(static voter => new ReplicaId(voter).Silo).Except(voters).ToList();
        var older = voters.Find(voter => voter != silo && known.IsAlive(voter) && known.LevelOf(voter) < FormatLevels.PostponedVotes);
        return older == SiloNumber.None || !voters.Contains(silo) || known.Metadata.Silos.All[silo].IsLeaving || heirs.Count == 0 || heirs.Exists(known.IsAlive)
            ? null
            : $"The vote of {known.NameOf(silo)} in the metadata would go to {known.NameOf(heirs[0])}, which is down, and an older release would wait for it. "
                + $"Start {known.NameOf(heirs[0])}, remove it first, or upgrade {known.NameOf(older)}.";
    }

    /// <summary>Whether a group has no leader, and could elect one only with the vote of a damaged replica, which may wait for the lost silo.</summary>
    private static bool IsTooDamaged(GroupSummary group, ClusterView known)
    {
        if (group is not { Leader: null, Channel: { } channel })
        {
            return false;
        }

        // The summary calls a replica that is to leave leaving, damaged or not. And a server that was not heard since this one's start is not called down.
        var placement = known.Metadata.Channels[channel];
        var damaged = placement.Replicas.Concat(placement.Leaving).Where(replica => known.Find(group.Group, replica) is { IsDamaged: true })
            .Select(replica => known.NameOf(new ReplicaId(replica).Silo)).ToList();
        var voters = group.Replicas.Where(static replica => replica.Voter).ToList();
        return (group.Damaged || damaged.Count > 0)
            && 2 * voters.Count(voter => voter.State is not (ReplicaState.Down or ReplicaState.Unknown) && !damaged.Contains(voter.NodeId)) <= voters.Count;
    }

    public static string Name(List<string> channels, int limit = MaxNamed) =>
        string.Join(", ", channels.Take(limit).Select(static channel => new ChannelName(channel).Described))
        + (channels.Count > limit ? $" and {channels.Count - limit} more" : "");

    /// <param name="Emptied">Channels of which no other silo has a whole copy.</param>
    /// <param name="Released">Channels that would keep the removal waiting for other lost silos, or for a majority.</param>
    /// <param name="Warnings">The same for the operator.</param>
    internal sealed record Losses(List<string> Emptied, List<string> Released, List<string> Warnings);
}
