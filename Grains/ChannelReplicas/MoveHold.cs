using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Replication;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// Holds a stream still while another cluster takes it over. The hold is an entry of the stream's own log, since a new leader may hear late of the metadata,
/// and must not acknowledge anything that the other cluster lacks.
/// </summary>
internal sealed class MoveHold(ChannelReplica channel)
{
    /// <summary>As the leader: whether limits and timers have to wait, so that the stream comes to rest and stays there.</summary>
    public bool IsResting => channel.Tail is { Hold: not 0 } || channel.Stream?.Allows(StreamUse.Expire) == false;

    /// <summary>The next sequence; null while messages are on their way into the log, or this silo does not lead. Any thread.</summary>
    public Task<ulong?> FindRestAsync() => channel.Replica.QueryAsync(() => channel.Tail is { IsSettled: true } tail ? tail.NextSequence : (ulong?)null);

    /// <summary>Completes when the log holds the stream still, under the version of the settings that ask for it. Any thread.</summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel, or it has ended.</exception>
    public Task BeginAsync(ulong hold)
    {
        var proposal = new HoldProposal(channel, hold, isRelease: false);
        channel.Replica.Post(proposal);
        return proposal.Applied;
    }

    /// <summary>As the leader: refuses changes to the messages of a stream that is held or being filled. Leaving out lost sequences changes none.</summary>
    public bool RefusesWhileStill(Proposal proposal)
    {
        var isHeld = channel.Tail is { Hold: not 0 };
        var refuses = proposal switch
        {
            PublishProposal publish => (isHeld && !SequenceGaps.ArePlaceholders(publish.Header)) || MayOpenSoon(),
            RemovalProposal => isHeld && !channel.Gaps.AwaitsGap,
            PurgeProposal or CopyProposal => isHeld,
            _ => false,
        };
        if (refuses)
        {
            proposal.Fail(ChannelReplica.Moving());
        }

        return refuses;
    }

    /// <summary>As the leader: ends a hold that later settings no longer ask for.</summary>
    public void ReleaseIfDue()
    {
        if (channel.Tail is { Hold: not 0 and var hold }
            && channel.Stream is { Phase: not (StreamPhase.Held or StreamPhase.Left) } stream && stream.Version > hold)
        {
            channel.Replica.Post(new HoldProposal(channel, hold, isRelease: true));
        }
    }

    /// <summary>Whether a publish has to be sent again, because the stream is being filled and may take it in a moment.</summary>
    private bool MayOpenSoon() => channel.Stream switch
    {
        null => false,
        { Phase: StreamPhase.Arriving } => true,

        // While the log says that it is a copy, publishes are refused for good. Before and after, only the phase keeps them out, and it may be out of date.
        var stream when stream.Allows(StreamUse.Load) => channel.Tail is not { IsMirror: true },

        // A stream that has just arrived has its own settings a moment before its log ceases to be a copy.
        var stream => stream.Generation > 0 && channel.Copying.IsStillMirror,
    };

    /// <summary>Begins or ends a hold. The leader's tail follows at once, so that no batch gets behind the entry.</summary>
    private sealed class HoldProposal(ChannelReplica channel, ulong hold, bool isRelease) : Proposal(channel.Replica)
    {
        private readonly TaskCompletionSource _applied = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Applied => _applied.Task;

        public override bool TryPrepare(ulong term, List<ReadOnlyMemory<byte>> commands)
        {
            var tail = channel.Tail!;
            if (isRelease && tail.Hold != hold)
            {
                return false;
            }

            tail.Hold = isRelease ? 0 : Math.Max(tail.Hold, hold);
            commands.Add(new ChannelCommand { SetHold = new SetHold { Hold = tail.Hold } }.ToByteArray());
            return true;
        }

        public override void Complete(object? result)
        {
            if (result is null)
            {
                _applied.TrySetResult();
            }
            else
            {
                Fail(ReplicaUnavailableException.Ended(channel.Name.Described));
            }
        }

        public override void Fail(ReplicaUnavailableException reason)
        {
            // No caller waits for a release, which the next leader or tick proposes again.
            if (!isRelease)
            {
                _applied.TrySetException(reason);
            }
        }
    }
}
