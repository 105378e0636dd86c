using System.Collections.Concurrent;
using Bayou.Records;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;

namespace Bayou.Replication;

/// <summary>
/// Finds the replicas that have missed entries while this silo was down. They cannot see that by themselves, and their groups may have no leaders to tell
/// them. So after its start a silo asks each other one, once, where its logs end. The question and the answer go with heartbeats, and wake no group. Any
/// thread.
/// </summary>
internal sealed class LaggingReplicas(PeerDirectory peers, PeerLiveness liveness, ReplicationOptions options)
{
    private const long NotBegun = long.MaxValue;

    /// <summary>The silos whose answers have reached all replicas here, or that will never answer.</summary>
    private readonly ConcurrentDictionary<SiloNumber, bool> _heard = new();
    private readonly ConcurrentDictionary<SiloNumber, LogEnds> _answers = new();
    private readonly ConcurrentDictionary<SiloNumber, long> _answeredAt = new();
    private long _begunAt = NotBegun;

    private bool HasBegun => Volatile.Read(ref _begunAt) != NotBegun;

    /// <summary>A silo that is silent for so long is down, and is not waited for.</summary>
    private long Patience => 4 * options.SuspectAfter.Ticks;

    /// <summary>Begins to ask and to answer, once this silo has opened its replicas.</summary>
    public void Begin(long now) => Interlocked.CompareExchange(ref _begunAt, now, NotBegun);

    /// <summary>Adds the question, and an answer that is ready, to a heartbeat for another silo.</summary>
    public Heartbeat AddTo(SiloNumber receiver, Heartbeat heartbeat)
    {
        heartbeat.AsksLogEnds = HasBegun && !_heard.ContainsKey(receiver);
        heartbeat.LogEnds = _answers.TryRemove(receiver, out var answer) ? answer : null;
        return heartbeat;
    }

    public void OnHeartbeat(SiloNumber from, Heartbeat heartbeat, IReadOnlyList<ReplicaWorker> workers, long now)
    {
        if (!HasBegun)
        {
            return;
        }

        if (!heartbeat.HasAsksLogEnds)
        {
            _heard[from] = true;
        }
        else if (heartbeat.LogEnds is { } ends)
        {
            Compare(from, ends, workers);
        }

        // The question comes with each heartbeat until it is answered, and an answer may be large.
        if (heartbeat.AsksLogEnds && (!_answeredAt.TryGetValue(from, out var last) || now - last > options.SuspectAfter.Ticks))
        {
            _answeredAt[from] = now;
            Answer(from, workers);
        }
    }

    /// <summary>Whether each other silo has answered, or has had the time for it. One that is up gets longer, but not for ever: it may hang.</summary>
    public bool HasHeardAll(long now) => peers.Current.Silos.Keys.All(silo => silo == peers.Current.Own || _heard.ContainsKey(silo)
        || now - Volatile.Read(ref _begunAt) > (liveness.SilenceOf(silo, now)?.Ticks < Patience ? 5 * Patience : Patience));

    /// <summary>Runs an action on each worker, and another one after the last.</summary>
    private static void Visit(IReadOnlyList<ReplicaWorker> workers, Action<ReplicaWorker> visit, Action then)
    {
        var left = workers.Count;
        foreach (var worker in workers)
        {
            worker.Post(new WorkerAction(onWorker =>
            {
                visit(onWorker);
                if (Interlocked.Decrement(ref left) == 0)
                {
                    then();
                }
            }));
        }
    }

    private void Compare(SiloNumber from, LogEnds ends, IReadOnlyList<ReplicaWorker> workers) => Visit(
        workers,
        worker =>
        {
            foreach (var end in ends.Groups)
            {
                worker.Find(new GroupId(end.Group))?.CatchUpWith((end.Term, end.Index));
            }
        },
        then: () => _heard[from] = true);

    /// <summary>Leaves out the replicas that cannot lead, since their entries may never be passed on.</summary>
    private void Answer(SiloNumber asker, IReadOnlyList<ReplicaWorker> workers)
    {
        var found = new LogEnd[workers.Count][];
        Visit(
            workers,
            worker => found[worker.Number] =
            [
                .. from replica in worker.Replicas
                   where replica is { Asleep: null, IsRetired: false, IsStopped: false, IsDamaged: false }
                   select new LogEnd { Group = replica.Group.Value, Term = replica.End.Term, Index = replica.End.Index },
            ],
            then: () => _answers[asker] = new LogEnds { Groups = { found.SelectMany(static ends => ends) } });
    }
}
