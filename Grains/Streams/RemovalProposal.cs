using Bayou.Grains.Channels;
using Bayou.Replication;

namespace Bayou.Grains.Streams;

/// <summary>
/// A client's wish to take messages out of a stream: which ones that are is decided when it is proposed. The sequence of the next message is at
/// least <paramref name="next"/>.
/// </summary>
internal sealed class RemovalProposal(Replica replica, ChannelReplica channel, Func<StreamTail, ulong> remove, ulong next) : Proposal(replica)
{
    private readonly TaskCompletionSource<ulong> _applied = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ulong _count;

    /// <summary>How many messages went.</summary>
    public Task<ulong> Applied => _applied.Task;

    public override void Release(List<Proposal> due)
    {
        if (!channel.Holds(this))
        {
            due.Add(this);
        }
    }

    public override bool TryPrepare(ulong term, List<ReadOnlyMemory<byte>> commands)
    {
        _count = remove(channel.StreamTail);
        if (channel.TakeRemoved() is { } entry)
        {
            commands.Add(entry);
        }

        channel.SkipTo(next, term, commands);
        if (commands.Count == 0)
        {
            _applied.TrySetResult(0);
        }

        return commands.Count > 0;
    }

    public override void Complete(object? result)
    {
        // A batch gives its first sequence, a command nothing.
        if (result is null or ulong)
        {
            _applied.TrySetResult(_count);
        }
        else
        {
            Fail(ReplicaUnavailableException.Ended(channel.Name.Value));
        }
    }

    public override void Fail(ReplicaUnavailableException reason) => _applied.TrySetException(reason);
}
