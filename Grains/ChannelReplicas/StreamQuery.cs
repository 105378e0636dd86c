using Bayou.Grains.Streams;
using Bayou.Replication;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// A query about a stream's subjects. It is queued like a proposal, so that it waits for a leader and for the stream to be read, but adds no log entry.
/// </summary>
internal sealed class StreamQuery<T>(Replica replica, ChannelReplica channel, Func<StreamTail, T> read) : Proposal(replica)
{
    private readonly TaskCompletionSource<T> _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<T> Answer => _answer.Task;

    public override void Release(List<Proposal> due)
    {
        if (!channel.Waiting.Defers(this))
        {
            due.Add(this);
        }
    }

    public override bool TryPrepare(ulong term, List<ReadOnlyMemory<byte>> commands)
    {
        try
        {
            _answer.TrySetResult(read(channel.StreamTail));
        }
        catch (Exception exception)
        {
            // A query proposes nothing, so its failure is its caller's alone.
            _answer.TrySetException(exception);
        }

        return false;
    }

    public override void Complete(object? result)
    {
        // Never called: a query adds no entry that could be applied.
    }

    public override void Fail(ReplicaUnavailableException reason) => _answer.TrySetException(reason);
}
