using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Bayou.Storage;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>A channel whose replica here, or most of whose replicas, a fault has stopped.</summary>
public sealed partial class ChannelReplica
{
    /// <inheritdoc cref="Replica.IsStopped"/>
    internal bool IsStopped => _replica.IsStopped;

    /// <summary>
    /// Stops the channel on this silo for an exception in work beside its worker, such as a delivery, unless that only tells of something out of reach.
    /// Any thread.
    /// </summary>
    internal void OnFailed(Exception exception)
    {
        if (IsFault(exception))
        {
            _replica.Fail(exception);
        }
    }

    /// <summary>Whether an exception shows a fault of the program. A disk, a database or another server may be back at the next try.</summary>
    internal static bool IsFault(Exception exception) => exception is not (IOException or OrleansException or TimeoutException or OperationCanceledException);

    /// <summary>
    /// Confirms that this replica has all that the channel has acknowledged, as a backup needs it. That is its leader or, in a channel that has stopped, the
    /// replica that got furthest. Returns whether it has stopped.
    /// </summary>
    /// <exception cref="ReplicaUnavailableException">Another silo has to answer, or none can.</exception>
    internal async Task<bool> RequireNewestAsync()
    {
        try
        {
            await RequireLeadingAsync();
            return false;
        }
        catch (ReplicaUnavailableException exception) when (exception.Reason == ReplicaUnavailability.Stopped)
        {
            var (newest, peers) = (_services.Stopped.FindNewest(Group), _services.Peers.Current);
            return newest == peers.Own ? true : throw ProposalQueue.NotLeader(newest == SiloNumber.None ? null : peers.NameOf(newest));
        }
    }

    /// <summary>Makes the index of a segment, on the thread that does so for all channels; null after a fault.</summary>
    private ReadOnlyMemory<byte>[]? Index(StreamSettings stream, SegmentInfo segment)
    {
        try
        {
            return StreamTail.Index(stream, _log, segment);
        }
        catch (Exception exception) when (IsFault(exception))
        {
            _replica.Fail(exception);
            return null;
        }
    }
}
