using Bayou.Links;
using Bayou.Raft;
using Bayou.Replication.Peers;
using Bayou.Replication.Peers.Wire;
using Bayou.Storage;

namespace Bayou.Replication;

/// <summary>
/// A fault of the state machine stops this replica and nothing else. Until its silo starts again it neither leads nor votes nor applies. Its state and its
/// unapplied entries stay, for checkpoints and backups, and it points requests to the replica that leads in its place.
/// </summary>
internal sealed partial class Replica
{
    private const int TicksBetweenCalls = 10;

    private volatile bool _isStopped;
    private int _callTicks;

    /// <summary>The leader that a stopped replica has last heard of, and the term in which it leads.</summary>
    private (ReplicaId? Replica, ulong Term) _successor;

    /// <summary>Reports a fault for which the replica stops. Null where every fault has to end the process: for the metadata, and in a simulation.</summary>
    public Action<Exception>? Stopping { get; set; }

    /// <summary>Whether a fault has stopped this replica. Any thread.</summary>
    public bool IsStopped => _isStopped;

    /// <summary>Whether so many replicas have stopped that the group cannot have a leader. Any thread.</summary>
    public bool IsGroupStopped => _services.Stopped.HaveMostStopped(Group, Membership.Voters);

    /// <summary>Whether an exception stops only this replica. After a failure of the disk no replica of the silo can be trusted.</summary>
    public bool Survives(Exception exception) => Stopping is not null && exception is not DiskFailureException;

    /// <summary>
    /// Stops the replica for a fault that it <see cref="Survives"/>. The caller may be in the middle of its work, so the replica leaves its group only at the
    /// end of the worker's round, and proposes and applies nothing until then.
    /// </summary>
    public void Stop(Exception exception)
    {
        _isStopped = true;
        _services.Stopped.Add(this);
        _worker.Touch(this);
        Stopping!(exception);
    }

    /// <summary>Runs work of the state machine, and stops the replica if that fails.</summary>
    public void Guard<T>(T state, Action<T> work)
    {
        try
        {
            work(state);
        }
        catch (Exception exception) when (Survives(exception))
        {
            Stop(exception);
        }
    }

    /// <summary>Handles a fault in work that runs beside the worker, as if the worker had met it. Any thread.</summary>
    public void Fail(Exception exception) => Post(new WorkerAction(_ =>
    {
        if (!_isRetired)
        {
            System.Runtime.ExceptionServices.ExceptionDispatchInfo.Throw(exception);
        }
    }));

    /// <summary>The replica on another silo has stopped. If it led, the group elects another leader, even in its sleep.</summary>
    public void OnPeerStopped(SiloNumber silo)
    {
        _services.Stopped.Add(this);
        if (Leader?.Silo == silo)
        {
            LoseLeader();
            Attend();
        }
    }

    /// <summary>For the worker: retires a replica that it lets go.</summary>
    public void Release()
    {
        Guard(this, static replica => replica.Retire());
        _services.Stopped.Remove(this);
    }

    /// <summary>Why a request fails at once, if it does because of stopped replicas.</summary>
    private ReplicaUnavailableException? RefuseIfStopped() =>
        IsGroupStopped ? ReplicaUnavailableException.Stopped()
        : _isStopped ? ProposalQueue.NotLeader(LeaderName ?? RunningVoters.Select(voter => _services.Peers.Current.NameOf(voter.Silo)).FirstOrDefault())
        : null;

    private IEnumerable<ReplicaId> RunningVoters => Membership.Voters.Select(static voter => new ReplicaId(voter))
        .Where(voter => _services.Liveness.IsAlive(voter.Silo) && !_services.Stopped.HasStopped(Group, voter.Silo));

    /// <summary>Takes a stopped replica out of its group. It stays awake, for its ticks.</summary>
    private void Halt()
    {
        Wake();
        Guard(this, static replica => replica.Retire());
    }

    /// <summary>A stopped replica answers no message, but learns from them who leads.</summary>
    private void Overhear(in RaftMessage message)
    {
        if (message.Kind is MessageKind.Append or MessageKind.Heartbeat or MessageKind.Snapshot && message.Term >= _successor.Term
            && new ReplicaId(message.From) is var leader && !_services.Stopped.HasStopped(Group, leader.Silo))
        {
            _successor = (leader, message.Term);
            PublishLeader();
        }
    }

    /// <summary>Wakes the other voters while no leader is heard: asleep, they might wait for this replica for ever. Any request does that.</summary>
    private void CallSuccessor()
    {
        if (_successor.Replica is not null || _callTicks++ % TicksBetweenCalls != 0 || IsGroupStopped)
        {
            return;
        }

        Call(RunningVoters);
    }

    private void Call(IEnumerable<ReplicaId> voters)
    {
        foreach (var voter in voters)
        {
            Send(voter.Silo, PeerLane.Control, FrameItem.LogStatusRequest, new LogStatusRequest { Group = Group.Value, From = Id.Value, To = voter.Value });
        }
    }
}
