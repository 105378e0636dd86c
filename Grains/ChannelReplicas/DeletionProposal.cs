using Bayou.Grains.Channels.Log;
using Bayou.Replication;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>Proposes to delete a message of a channel that is no stream. That is decided on the worker, since the channel may just be becoming one.</summary>
internal sealed class DeletionProposal(Replica replica, ChannelReplica channel, ulong sequence) : Proposal(replica)
{
    private readonly TaskCompletionSource<bool> _applied = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>False if the channel is a stream, which removes its messages in another way.</summary>
    public Task<bool> Applied => _applied.Task;

    public override bool TryPrepare(ulong term, List<ReadOnlyMemory<byte>> commands)
    {
        if (channel.Stream is not null)
        {
            _applied.TrySetResult(false);
            return false;
        }

        channel.Tail!.Deleting.Add(sequence);
        commands.Add(new ChannelCommand { DeleteMessage = new DeleteMessage { Sequence = sequence } }.ToByteArray());
        return true;
    }

    public override void Complete(object? result)
    {
        channel.Tail?.Deleting.Remove(sequence);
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
