using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Bayou.Replication;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>The part that a stream's replica has in copying other streams, in being copied, and in republishing.</summary>
public sealed partial class ChannelReplica
{
    /// <summary>Messages that this silo has proposed and is to republish; null until there is one.</summary>
    private RepublishQueue? _republished;

    /// <summary>As the leader of a stream with a mirror or sources: the progress with each origin. Any thread.</summary>
    internal SourceStats[] Feeds { get; set; } = [];

    /// <summary>Takes the messages to republish once they are stored.</summary>
    internal RepublishLane? Republishing { get; init; }

    /// <summary>Changes the stream's <see cref="SourcePositions"/>; completes when the log has the change. Any thread.</summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel, or it has ended.</exception>
    internal Task LogSourcesAsync(Action<StreamTail> change)
    {
        // Positions have no entry of their own: they travel with the removals, which every released version keeps them for.
        var proposal = new RemovalProposal(_replica, this, Change, next: 0);
        _replica.Post(proposal);
        return proposal.Applied;

        ulong Change(StreamTail stream)
        {
            change(stream);
            return 0;
        }
    }

    /// <summary>Waits for a message after a sequence, but no longer than the limit, or than the channel lives. Any thread.</summary>
    internal async Task WaitForMessageAsync(ulong after, TimeSpan limit)
    {
        if (limit <= TimeSpan.Zero || LastSequence > after)
        {
            return;
        }

        var news = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var listening = Listen(Look);
        Look();
        await news.Task.EndsWithinAsync(limit, _services.Time);

        void Look()
        {
            if (LastSequence > after || IsEnded)
            {
                news.TrySetResult();
            }
        }
    }

    private void OnRepublishing(ulong sequence, ulong previous) => (_republished ??= new()).Add(_replica.Term, sequence, previous, _stream!);

    /// <summary>Called once readers see the applied messages, since a subscriber may ask for the one that it is told of.</summary>
    private void PassOnRepublished()
    {
        while (_republished?.Applied.TryDequeue(out var due) == true)
        {
            Republishing?.Add(due);
        }
    }
}
