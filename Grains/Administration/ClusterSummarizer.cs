using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Metadata;
using Bayou.Records;
using Bayou.Replication.Peers;

namespace Bayou.Grains.Administration;

/// <summary>Combines the silos' answers into the summary for an operator. Pure.</summary>
internal sealed class ClusterSummarizer
{
    private readonly ClusterView _known;
    private readonly Dictionary<ulong, ReplicaStats> _leaders;

    private ClusterSummarizer(ClusterView known)
    {
        _known = known;

        // A deposed leader that has not noticed yet also claims to lead, so the higher term wins.
        _leaders = known.Answers.Values.SelectMany(replicas => replicas)
            .Where(replica => replica.Role == ReplicaRole.Leader)
            .GroupBy(replica => replica.Group)
            .ToDictionary(leaders => leaders.Key, leaders => leaders.MaxBy(leader => leader.Term)!);
    }

    public static ClusterSummary Of(ClusterView known, Func<string, string?> addressOf, IReadOnlyList<string> unanswered)
    {
        var picture = new ClusterSummarizer(known);
        return new ClusterSummary
        {
            NodeId = known.NameOf(known.Own),
            Formed = true,
            Level = known.Metadata.Level,
            Silos = [.. known.Metadata.Silos.Present.Select(silo => picture.SiloOf(silo, addressOf))],
            Groups =
                [picture.MetadataGroup(), .. known.Metadata.Channels.OrderBy(channel => channel.Value.Group)
                    .Select(channel => picture.GroupOf(channel.Key, channel.Value))],
            Unanswered = unanswered,
            Troubles = [.. from facts in known.Facts from trouble in facts.Value.Troubles ?? [] select (known.NameOf(facts.Key), trouble)],
        };
    }

    public static int CountOnlyReplicas(ClusterView known, SiloNumber silo) =>
        known.Metadata.Channels.Values.Count(placement => placement.Replicas is [var only] && new ReplicaId(only).Silo == silo);

    /// <summary>Whether a channel is to have a replica on another silo that is neither drained nor down.</summary>
    public static bool HasOtherLeader(ClusterView known, ChannelPlacement placement, SiloNumber silo) => placement.Replicas
        .Select(static replica => new ReplicaId(replica).Silo)
        .Any(other => other != silo && !known.Metadata.Silos.All[other].IsDrained && known.StateOf(other) != SiloState.Dead);

    private SiloSummary SiloOf(SiloNumber silo, Func<string, string?> addressOf)
    {
        var entry = _known.Metadata.Silos.All[silo];
        return new SiloSummary
        {
            Number = silo.Value,
            NodeId = entry.Identity.Name,
            Address = addressOf(entry.Identity.Name),
            State = _known.StateOf(silo),
            Zone = _known.Zones.Of(silo),
            Disk = _known.Facts.GetValueOrDefault(silo)?.Disk,
            MetadataLeader = LeaderOf(GroupId.Metadata.Value)?.Silo == silo,
            MetadataVoter = _known.Metadata.Voters.Any(voter => new ReplicaId(voter).Silo == silo),
            Drained = entry.IsDrained,
            Leaving = entry.IsLeaving,
            Level = _known.LevelOf(silo),
            Leaders = _leaders.Values.Count(leader => leader.Group != GroupId.Metadata.Value && new ReplicaId(leader.Replica).Silo == silo),
            MovableLeaders = _known.Metadata.Channels.Values.Count(placement =>
                LeaderOf(placement.Group.Value)?.Silo == silo && HasOtherLeader(_known, placement, silo)),
            OnlyReplicas = CountOnlyReplicas(_known, silo),
            Replicas = _known.Metadata.Channels.Values.Count(placement => placement.On(silo) is not null),
        };
    }

    private ReplicaId? LeaderOf(ulong group) => _leaders.TryGetValue(group, out var leader) ? new ReplicaId(leader.Replica) : null;

    private GroupSummary MetadataGroup()
    {
        var metadata = _known.Metadata;
        return Describe(GroupId.Metadata.Value, channel: null, metadata.Voters, [.. metadata.Learners], [], metadata.Voters.Count);
    }

    private GroupSummary GroupOf(string channel, ChannelPlacement placement) =>
        Describe(placement.Group.Value, channel, placement.Replicas, [], placement.Leaving,
            Math.Min(placement.Wanted, _known.Metadata.Silos.Active.Count(silo => !_known.Metadata.IsExcluded(silo) || placement.IsKeptOn(silo))));

    private GroupSummary Describe(
        ulong group, string? channel, IReadOnlyList<ulong> voters, IReadOnlyList<ulong> learners, IReadOnlyList<ulong> leaving, int wanted)
    {
        var leader = _leaders.GetValueOrDefault(group);

        // Without a leader, the replica with the longest log knows the voters best. An empty one knows only the founders.
        var witness = leader ?? voters.Concat(leaving).Where(replica => !_known.IsBlank(group, replica)).Select(replica => _known.Find(group, replica))
            .Where(stats => stats is { Voters.Count: > 0 }).MaxBy(stats => stats!.AppliedIndex);
        var current = witness?.Voters ?? [.. voters.Concat(leaving).Where(replica => !_known.IsBlank(group, replica))];
        var outgoing = witness?.VotersOutgoing ?? [];
        var replicas = voters.Concat(learners).Concat(leaving).Concat(current).Concat(outgoing).Distinct()
            .Select(replica => DescribeReplica(group, replica, leader, current, outgoing, voters, learners))
            .ToList();

        // The only replica of a group is elected by its first use, and nothing waits for that.
        var sole = replicas is [{ Voter: true, State: ReplicaState.Ok } only] ? only.NodeId : null;
        return new GroupSummary
        {
            Group = group,
            Channel = channel,
            Stream = StreamChannels.FindStream(channel),
            Leader = leader is null ? sole : _known.NameOf(new ReplicaId(leader.Replica).Silo),
            Term = leader?.Term,
            Quorum = _known.HasMajority(current) && _known.HasMajority(outgoing)
                && 2 * replicas.Count(replica => replica is { Voter: true, State: ReplicaState.Stopped }) < current.Count,
            Wanted = wanted,
            FatalZones = _known.Zones.FindFatal(current).Order(StringComparer.Ordinal).ToList() is [_, ..] zones ? zones : null,
            UnderReplicated = replicas.Count(replica => replica is { Voter: true, State: ReplicaState.Ok }) < wanted,
            Moving = outgoing.Count > 0 || leaving.Count > 0 || replicas.Exists(replica => replica.State is ReplicaState.Learning or ReplicaState.Leaving),
            Damaged = replicas.Exists(replica => replica.State is ReplicaState.Damaged or ReplicaState.Diverged),
            Stopped = replicas.Exists(replica => replica.State == ReplicaState.Stopped),
            Replicas = [.. replicas.OrderBy(replica => replica.NodeId, StringComparer.Ordinal)],
        };
    }

    private ReplicaSummary DescribeReplica(
        ulong group, ulong replica, ReplicaStats? leader, IReadOnlyList<ulong> current, IReadOnlyList<ulong> outgoing,
        IReadOnlyList<ulong> voters, IReadOnlyList<ulong> learners)
    {
        var silo = new ReplicaId(replica).Silo;
        var stats = _known.Find(group, replica);
        var match = leader?.Members.Where(member => member.Replica == replica).Select(member => (ulong?)member.MatchIndex).FirstOrDefault();
        return new ReplicaSummary
        {
            NodeId = _known.NameOf(silo),
            State = StateOf(silo, stats, isWanted: voters.Contains(replica) || learners.Contains(replica),
                isLearning: voters.Contains(replica) && !current.Contains(replica)),
            Leader = leader?.Replica == replica,
            Voter = current.Contains(replica) || outgoing.Contains(replica),
            Match = match,
            Commit = stats?.CommitIndex,
            Applied = stats?.AppliedIndex,
            Lag = match is { } index ? leader!.CommitIndex - Math.Min(index, leader.CommitIndex) : null,
        };
    }

    private ReplicaState StateOf(SiloNumber silo, ReplicaStats? stats, bool isWanted, bool isLearning) =>
        _known.StateOf(silo) == SiloState.Dead ? ReplicaState.Down
        : !_known.Answers.ContainsKey(silo) ? ReplicaState.Unknown
        : !isWanted ? ReplicaState.Leaving
        : stats is null ? ReplicaState.Missing
        : stats.IsStopped ? ReplicaState.Stopped
        : stats.Role == ReplicaRole.Diverged ? ReplicaState.Diverged
        : stats.IsDamaged ? ReplicaState.Damaged
        : isLearning ? ReplicaState.Learning
        : stats.AwaitsRoom ? ReplicaState.Missing
        : ReplicaState.Ok;
}
