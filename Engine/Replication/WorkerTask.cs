using Bayou.Links;
using Bayou.Replication.Peers;
using Google.Protobuf;

namespace Bayou.Replication;

/// <summary>Something for a worker to do in its turn.</summary>
internal abstract class WorkerTask
{
    /// <summary>
    /// Whether the task takes long, or may wait for the disk or for a journal write, and so must not run on a thread that others depend on: the journal's
    /// thread, or one that reads a socket.
    /// </summary>
    public virtual bool MayBlock => false;

    /// <summary>Whether the task may run before the proposals that its worker has put off. Asked on the worker.</summary>
    public virtual bool MayOvertake => false;

    public abstract void Run(ReplicaWorker worker);
}

/// <summary>A worker task that runs a delegate.</summary>
internal sealed class WorkerAction(Action<ReplicaWorker> action, bool mayBlock = false, bool mayOvertake = false) : WorkerTask
{
    public override bool MayBlock => mayBlock;

    public override bool MayOvertake => mayOvertake || Owner is { DeferredCount: 0 };

    /// <summary>The replica to which the action was posted, and which stops if the action fails; null for none.</summary>
    public Replica? Owner { get; set; }

    public override void Run(ReplicaWorker worker)
    {
        if (Owner is { } owner)
        {
            owner.Guard(worker, action);
        }
        else
        {
            action(worker);
        }
    }
}

/// <summary>Puts an item for another silo into the worker's outgoing frames.</summary>
internal sealed class Sending(SiloNumber target, PeerLane lane, FrameItem kind, IMessage content) : WorkerTask
{
    public override bool MayOvertake => true;

    public override void Run(ReplicaWorker worker) => worker.OutgoingFrames.Add(target, lane, kind, content);
}

/// <summary>Something for a replica to do on its worker.</summary>
internal abstract class ReplicaTask(Replica replica) : WorkerTask
{
    public Replica Replica { get; } = replica;

    public override bool MayOvertake => Replica.DeferredCount == 0;

    public sealed override void Run(ReplicaWorker worker)
    {
        Run();
        worker.Touch(Replica);
    }

    protected abstract void Run();
}

/// <summary>Reads a replica's state on its worker, where nothing changes it meanwhile.</summary>
internal sealed class ReplicaQuery<T>(Replica replica, Func<T> read) : ReplicaTask(replica)
{
    private readonly TaskCompletionSource<T> _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<T> Answer => _answer.Task;

    protected override void Run()
    {
        try
        {
            _answer.SetResult(read());
        }
        catch (Exception exception)
        {
            _answer.SetException(exception);
        }
    }
}
