using Bayou.Replication;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>Proposes an operator's purge. Like every trim, its extent is decided at the moment of the proposal.</summary>
internal sealed class PurgeProposal(Replica replica, ChannelReplica channel, ulong before) : Proposal(replica)
{
    private readonly TaskCompletionSource<bool> _applied = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>False if there was nothing to remove.</summary>
    public Task<bool> Applied => _applied.Task;

    public override void Release(List<Proposal> due)
    {
        if (!channel.Waiting.Defers(this))
        {
            due.Add(this);
        }
    }

    public override bool TryPrepare(ulong term, List<ReadOnlyMemory<byte>> commands)
    {
        if (channel.Trims.TakeBelow(before) is not { } trim)
        {
            _applied.TrySetResult(false);
            return false;
        }

        commands.Add(trim);
        return true;
    }

    public override void Complete(object? result)
    {
        if (result is null)
        {
            _applied.TrySetResult(true);
        }
        else
        {
            Fail(ReplicaUnavailableException.Ended(channel.Name.Described));
        }
    }

    public override void Fail(ReplicaUnavailableException reason) => _applied.TrySetException(reason);
}
