using Bayou.Records;
using Bayou.Replication;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// Proposes a mirrored batch, which keeps its sequences and timestamp from the other server. Without a batch, proposes that the channel becomes a mirror and
/// continues at a sequence.
/// </summary>
internal sealed class CopyProposal(Replica replica, ChannelReplica channel, ulong firstSequence, RecordBatch? batch) : Proposal(replica)
{
    private readonly TaskCompletionSource _applied = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task Applied => _applied.Task;

    public override void Release(List<Proposal> due)
    {
        if (!channel.Waiting.Defers(this))
        {
            due.Add(this);
        }
    }

    public override bool TryPrepare(ulong term, List<ReadOnlyMemory<byte>> commands)
    {
        if (channel.Copying.Refuse(firstSequence, isBatch: batch is not null) is { } refusal)
        {
            Fail(refusal);
            return false;
        }

        channel.Copying.Prepare(firstSequence, batch, term, commands);
        return true;
    }

    public override void Complete(object? result)
    {
        // An applied batch returns its first sequence, an applied command null.
        if (result is null or ulong)
        {
            _applied.TrySetResult();
        }
        else
        {
            Fail(ReplicaUnavailableException.Ended(channel.Name.Described));
        }
    }

    public override void Fail(ReplicaUnavailableException reason) => _applied.TrySetException(reason);
}
