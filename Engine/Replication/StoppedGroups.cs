using System.Collections.Concurrent;
using Bayou.Records;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;

namespace Bayou.Replication;

/// <summary>
/// The groups of which a replica has stopped after a fault, here or on another silo. Each heartbeat repeats its sender's reports on them, so a lost one
/// does no harm, and a silo that starts again has nothing to take back. Any thread.
/// </summary>
internal sealed class StoppedGroups(PeerDirectory peers, PeerLiveness liveness)
{
    /// <summary>The most groups in one heartbeat. For any further group, the other silos only notice that its leader is silent.</summary>
    private const int MaxReported = 1024;

    private readonly ConcurrentDictionary<GroupId, Replica> _own = new();
    private readonly ConcurrentDictionary<SiloNumber, Dictionary<GroupId, ReplicaReport>> _heard = new();
    private volatile bool _isKnown;

    /// <summary>Notes a replica of this silo that has stopped, or whose peer has.</summary>
    public void Add(Replica replica)
    {
        _own[replica.Group] = replica;
        _isKnown = true;
    }

    public void Remove(Replica replica) => _own.TryRemove(KeyValuePair.Create(replica.Group, replica));

    /// <summary>The reports for a heartbeat. A replica that runs is among them if its group cannot, since it may have the newest copy.</summary>
    public IEnumerable<ReplicaReport> Report() => !_isKnown ? [] : _own.Values
        .Where(static replica => replica.IsStopped || replica.IsGroupStopped)
        .Take(MaxReported)
        .Select(static replica => new ReplicaReport { Group = replica.Group.Value, IsStopped = replica.IsStopped, Applied = replica.AppliedIndex });

    /// <summary>Takes the reports in a heartbeat, and returns the groups that have stopped on its sender since the last one.</summary>
    public IReadOnlyList<GroupId> OnHeartbeat(SiloNumber from, IReadOnlyList<ReplicaReport> reports)
    {
        if (reports.Count == 0)
        {
            _heard.TryRemove(from, out _);
            return [];
        }

        var before = _heard.GetValueOrDefault(from);
        var heard = _heard[from] = reports.DistinctBy(static report => report.Group).ToDictionary(static report => new GroupId(report.Group));
        _isKnown = true;
        return [.. heard.Where(pair => pair.Value.IsStopped && before?.GetValueOrDefault(pair.Key) is not { IsStopped: true }).Select(static pair => pair.Key)];
    }

    /// <summary>Whether a group's replica on a silo has stopped.</summary>
    public bool HasStopped(GroupId group, SiloNumber silo) => _isKnown && Find(group, silo) is { IsStopped: true };

    /// <summary>Whether so many of a group's voters have stopped that the rest cannot have a leader.</summary>
    public bool HaveMostStopped(GroupId group, IReadOnlyList<ulong> voters)
    {
        var stopped = 0;
        for (var i = 0; _isKnown && i < voters.Count; i++)
        {
            stopped += HasStopped(group, new ReplicaId(voters[i]).Silo) ? 1 : 0;
        }

        return stopped > 0 && voters.Count - stopped <= voters.Count / 2;
    }

    /// <summary>
    /// The live silo that has applied the most of a stopped group. Only a leader that has applied a message acknowledges it, so none of those is missing there.
    /// </summary>
    public SiloNumber FindNewest(GroupId group) => peers.Current.Silos.Keys
        .Where(silo => silo == peers.Current.Own || liveness.IsAlive(silo))
        .Select(silo => (Silo: silo, Find(group, silo)?.Applied))
        .Where(static copy => copy.Applied is not null)
        .OrderByDescending(static copy => copy.Applied).ThenBy(static copy => copy.Silo)
        .Select(static copy => copy.Silo)
        .FirstOrDefault();

    private (bool IsStopped, ulong Applied)? Find(GroupId group, SiloNumber silo) =>
        silo == peers.Current.Own ? (_own.TryGetValue(group, out var own) ? (own.IsStopped, own.AppliedIndex) : null)
        : _heard.TryGetValue(silo, out var reports) && reports.TryGetValue(group, out var report) ? (report.IsStopped, report.Applied)
        : null;
}
