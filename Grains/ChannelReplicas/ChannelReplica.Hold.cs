using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Replication;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// Holds a stream still while another cluster takes it over. The hold is an entry of the stream's own log, since a new leader may hear late of the metadata,
/// and must not acknowledge anything that the other cluster lacks.
/// </summary>
public sealed partial class ChannelReplica
{
    /// <summary>Whether the log holds the stream still. Any thread.</summary>
    internal bool IsHeld => _machine.Hold != 0;

    /// <summary>Whether the stream serves no client, because it is held or has yet to arrive. Any thread.</summary>
    internal bool IsStill => IsHeld || _stream is { IsArriving: true };

    /// <summary>As the leader of a stream that moves away: the last report of the new home. Any thread.</summary>
    internal MoveProgress? MoveProgress { get; set; }

    /// <summary>As the leader: whether limits and timers have to wait, so that the stream comes to rest and stays there.</summary>
    private bool IsResting => _tail is { Hold: not 0 } || _stream is { IsHeld: true };

    /// <summary>The failure of a request to a still stream. Callers retry it like one that finds no leader.</summary>
    internal static ReplicaUnavailableException Moving() => new("The stream is moving to another cluster.") { Reason = ReplicaUnavailability.Unknown };

    /// <summary>The next sequence; null while messages are on their way into the log, or this silo does not lead. Any thread.</summary>
    internal Task<ulong?> FindRestAsync() => _replica.QueryAsync(() => _tail is { IsSettled: true } tail ? tail.NextSequence : (ulong?)null);

    /// <summary>Completes when the log holds the stream still, under the version of the settings that ask for it. Any thread.</summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel, or it has ended.</exception>
    internal Task HoldAsync(ulong hold)
    {
        var proposal = new HoldProposal(this, hold, isRelease: false);
        _replica.Post(proposal);
        return proposal.Applied;
    }

    /// <summary>Starts the deliveries again, unless the stream is still. Any thread.</summary>
    internal void Resume() => _replica.Post(new WorkerAction(_ => _replica.Staying()));

    /// <summary>As the leader: refuses what would change the messages of a still stream. The gap after a power cut changes none.</summary>
    private bool RefusesWhileStill(Proposal proposal)
    {
        var isHeld = _tail is { Hold: not 0 };
        var refuses = proposal switch
        {
            // A stream that has just arrived judges publishes only once it has its own settings and has ceased to be a copy.
            PublishProposal => isHeld || _stream is { IsArriving: true } || (IsStillMirror && _stream!.Generation > 0),
            RemovalProposal => isHeld && !AwaitsGap,
            PurgeProposal or MirrorProposal => isHeld,
            _ => false,
        };
        if (refuses)
        {
            proposal.Fail(Moving());
        }

        return refuses;
    }

    /// <summary>As the leader: ends a hold that later settings no longer ask for.</summary>
    private void ReleaseIfDue()
    {
        if (_tail is { Hold: not 0 and var hold } && _stream is { IsHeld: false } stream && stream.Version > hold)
        {
            _replica.Post(new HoldProposal(this, hold, isRelease: true));
        }
    }

    private void OnHoldChanged()
    {
        if (IsHeld)
        {
            _ends.Tell();
        }
        else
        {
            Resume();
        }
    }

    /// <summary>Begins or ends a hold. The leader's tail follows at once, so that no batch gets behind the entry.</summary>
    private sealed class HoldProposal(ChannelReplica channel, ulong hold, bool isRelease) : Proposal(channel._replica)
    {
        private readonly TaskCompletionSource _applied = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Applied => _applied.Task;

        public override bool TryPrepare(ulong term, List<ReadOnlyMemory<byte>> commands)
        {
            var tail = channel._tail!;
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
