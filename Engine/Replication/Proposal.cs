namespace Bayou.Replication;

/// <summary>
/// Commands on their way into a group's log. They are prepared only when the replica proposes them, since only then is it known which entries precede them.
/// </summary>
internal abstract class Proposal(Replica replica) : ReplicaTask(replica)
{
    /// <summary>When the proposal fails if no leader has taken it; set by its replica.</summary>
    public long Deadline { get; set; }

    /// <summary>If the commands may be applied before they are synced: the most sequences that they take. Null if they must be durable first.</summary>
    public virtual int? UnsyncedMessages => null;

    /// <summary>
    /// Whether it may be failed while it is in the log, and applied later, with the leader going on as it is. That needs a proposer for whom the outcome makes
    /// no difference, or who finds it out by sending the same again.
    /// </summary>
    public virtual bool MayStayInDoubt => false;

    /// <summary>As the leader: adds the proposals that may be proposed now to <paramref name="due"/>, in order. This one may have to wait for others.</summary>
    public virtual void Release(List<Proposal> due) => due.Add(this);

    /// <summary>
    /// Adds the commands to propose, one or more; the first one's result completes the proposal. False if the proposal was refused after all, and its proposer
    /// has been told.
    /// </summary>
    public abstract bool TryPrepare(ulong term, List<ReadOnlyMemory<byte>> commands);

    /// <summary>The first command was applied.</summary>
    public abstract void Complete(object? result);

    /// <summary>Fails the proposal: it will not be applied, or its outcome is unknown. If it is completed after all, its proposer has moved on.</summary>
    public abstract void Fail(ReplicaUnavailableException reason);

    protected override void Run() => Replica.Admit(this);
}

/// <summary>A proposal of one command that is already encoded.</summary>
internal sealed class CommandProposal(Replica replica, ReadOnlyMemory<byte> command, bool maySkipSync, bool mayStayInDoubt) : Proposal(replica)
{
    private readonly TaskCompletionSource<object?> _applied = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<object?> Applied => _applied.Task;

    public override int? UnsyncedMessages => maySkipSync ? 0 : null;

    public override bool MayStayInDoubt => mayStayInDoubt;

    public override bool TryPrepare(ulong term, List<ReadOnlyMemory<byte>> commands)
    {
        commands.Add(command);
        return true;
    }

    public override void Complete(object? result) => _applied.TrySetResult(result);

    public override void Fail(ReplicaUnavailableException reason) => _applied.TrySetException(reason);
}
