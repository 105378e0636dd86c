using System.Collections.Concurrent;
using Bayou.Records;
using Bayou.Replication.Peers;

namespace Bayou.Replication;

/// <summary>
/// The replicas that lack more than their leaders keep in their logs. A silo that has just started cannot see that by itself until it is offered a
/// snapshot, so each heartbeat tells it. Any thread.
/// </summary>
internal sealed class LaggingReplicas(PeerDirectory peers, ReplicationOptions options)
{
    /// <summary>The most groups in one heartbeat. The others are offered their snapshots while these catch up.</summary>
    private const int MaxReported = 64;

    private readonly ConcurrentDictionary<int, (SiloNumber Silo, GroupId Group)[]> _found = new();
    private readonly ConcurrentDictionary<SiloNumber, (ulong[] Groups, long At)> _heard = new();
    private long _firstHeardAt;

    /// <summary>A silo that sends no heartbeat for so long is down or hangs, and is not waited for.</summary>
    private long Patience => 4 * options.SuspectAfter.Ticks;

    /// <summary>Notes what the leaders among the awake replicas of a worker know now. On that worker.</summary>
    public void Survey(int worker, ReadOnlySpan<Replica> awake)
    {
        List<(SiloNumber, GroupId)>? found = null;
        foreach (var replica in awake)
        {
            foreach (var member in replica is { IsLeading: true, Node: { } node } ? node.Members : [])
            {
                if (member.MatchIndex + 1 < replica.Node!.FirstIndex)
                {
                    (found ??= []).Add((new ReplicaId(member.Id).Silo, replica.Group));
                }
            }
        }

        _found[worker] = found is null ? [] : [.. found];
    }

    /// <summary>The groups for a heartbeat to a silo.</summary>
    public IEnumerable<ulong> Report(SiloNumber to) =>
        _found.SelectMany(static worker => worker.Value).Where(one => one.Silo == to).Take(MaxReported).Select(static one => one.Group.Value);

    /// <summary>A group counts only until the first report without it. Under load, a replica that keeps up is often that far behind for a moment.</summary>
    public void OnHeartbeat(SiloNumber from, IReadOnlyList<ulong> groups, long now)
    {
        Interlocked.CompareExchange(ref _firstHeardAt, now, 0);
        _heard[from] = (_heard.TryGetValue(from, out var before) ? [.. before.Groups.Where(groups.Contains)] : [.. groups], now);
    }

    /// <summary>Whether each other silo has sent its report, or has had the time for it since the first one came.</summary>
    public bool HasHeardAll(long now) =>
        peers.Current.Silos.Keys.All(silo => silo == peers.Current.Own || _heard.ContainsKey(silo)) || now - Volatile.Read(ref _firstHeardAt) > Patience;

    /// <summary>The groups whose replicas on this silo have lagged since its start, as their leaders say.</summary>
    public IEnumerable<GroupId> FindOwn(long now) =>
        _heard.Values.Where(report => now - report.At <= Patience).SelectMany(static report => report.Groups).Select(static group => new GroupId(group));
}
