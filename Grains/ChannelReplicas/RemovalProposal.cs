using Bayou.Grains.Streams;
using Bayou.Replication;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// Proposes to remove messages from a stream; which messages is decided at the moment of the proposal. Afterwards the next message gets a sequence of at least
/// <paramref name="next"/>.
/// </summary>
internal sealed class RemovalProposal(Replica replica, ChannelReplica channel, Func<StreamTail, ulong> remove, ulong next) : Proposal(replica)
{
    private readonly TaskCompletionSource<ulong> _applied = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ulong _count;

    /// <summary>Completes with the number of removed messages.</summary>
    public Task<ulong> Applied => _applied.Task;

    /// <summary>Whether the leader would decide the same again if the entry were lost.</summary>
    public bool IsRoutine { get; init; }

    public override bool MayStayInDoubt => IsRoutine;

    public override int? UnsyncedMessages => IsRoutine && channel.MaySkipSync ? 0 : null;

    public override void Release(List<Proposal> due)
    {
        if (!channel.Waiting.Defers(this))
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
        // An applied batch returns its first sequence, an applied command null.
        if (result is null or ulong)
        {
            _applied.TrySetResult(_count);
        }
        else
        {
            Fail(ReplicaUnavailableException.Ended(channel.Name.Described));
        }
    }

    public override void Fail(ReplicaUnavailableException reason) => _applied.TrySetException(reason);
}
