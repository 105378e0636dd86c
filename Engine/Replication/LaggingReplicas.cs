using System.Collections.Concurrent;
using Bayou.Records;
using Bayou.Replication.Peers;

namespace Bayou.Replication;

/// <summary>
/// The replicas that lack more than their leaders keep in their logs. A silo that has just started cannot see that by itself until it is offered a
/// snapshot, so each heartbeat tells it. Any thread.
/// </summary>
internal sealed class LaggingReplicas(PeerDirectory peers, PeerLiveness liveness, ReplicationOptions options)
{
    /// <summary>The most groups in one heartbeat. Others take their places as they catch up.</summary>
    private const int MaxReported = 64;

    private readonly ConcurrentDictionary<int, (SiloNumber Silo, GroupId Group)[]> _found = new();
    private readonly ConcurrentDictionary<SiloNumber, ulong[]> _heard = new();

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

    public void OnHeartbeat(SiloNumber from, IReadOnlyList<ulong> groups) => _heard[from] = [.. groups];

    /// <summary>Whether each other silo has sent its report, or has had the time for it and is probably down.</summary>
    public bool HasHeardAll(long sinceStart) =>
        sinceStart > 4 * options.SuspectAfter.Ticks || peers.Current.Silos.Keys.All(silo => silo == peers.Current.Own || _heard.ContainsKey(silo));

    /// <summary>The groups whose replicas on this silo lag, as their leaders say.</summary>
    public IEnumerable<GroupId> FindOwn() =>
        _heard.Where(silo => liveness.IsAlive(silo.Key)).SelectMany(static silo => silo.Value).Select(static group => new GroupId(group));
}
