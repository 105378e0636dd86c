using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Shared.Headers;
using Bayou.Replication;
using Bayou.Storage.Subjects;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>The leader's removal of a channel's oldest messages: by limits, by age, after acks, and for a purge.</summary>
internal sealed class ChannelTrims(ChannelReplica channel, ReplicaServices services)
{
    /// <summary>How long the answer to a change waits for removals: less than clients wait for it. What is left then goes with the next ticks.</summary>
    private static readonly TimeSpan LimitTimeout = TimeSpan.FromSeconds(3);

    private static readonly SubjectFilter Delayed = new([.. MessageSchedule.DelayPrefix, (byte)'>']);

    private bool _isFullNoticed;

    /// <summary>Subscriptions that are proposed, and perhaps not applied yet.</summary>
    private int _newSubscriptions;

    /// <summary>Called, on the worker of the silo that leads, when the channel drops messages for the first time.</summary>
    public Action<ChannelReplica, ChannelStateMachine> Full { get; set; } = static (_, _) => { };

    /// <summary>Null unless the channel is a work queue that wildcard subscriptions can join.</summary>
    public ExpectedSubscribers? Expected { get; set; }

    /// <summary>When a sleeping leader has to wake up to see whether acknowledged messages may go by now; null for never.</summary>
    public TimeSpan? UntilDue => Expected is { } expected && HoldsAcknowledged ? expected.UntilDue : null;

    /// <summary>
    /// Whether the channel holds messages that every subscription has acknowledged and that retention should remove. False for a mirror, whose subscriptions
    /// arrive only when mirroring ends.
    /// </summary>
    private bool HoldsAcknowledged =>
        channel.Policy.Retention == Retention.Acknowledged && channel.Machine.Mirror != MirrorStage.Copying
        && channel.Machine.FirstUnacknowledged > channel.Machine.FirstSequence;

    /// <summary>
    /// Removes the messages below a sequence, oldest first: as many as one entry of the log takes. False if there was none that could be removed.
    /// </summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel, or it has ended.</exception>
    public Task<bool> PurgeAsync(ulong before)
    {
        var proposal = new PurgeProposal(channel.Replica, channel, before);
        channel.Replica.Post(proposal);
        return proposal.Applied;
    }

    /// <summary>Proposes a new subscription. Until it is applied, messages that the other subscriptions have acknowledged are not trimmed.</summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel, or it has ended.</exception>
    public async Task ProposeSubscriptionAsync(SubscriptionRecord subscription)
    {
        Interlocked.Increment(ref _newSubscriptions);
        try
        {
            await channel.ProposeAsync(new ChannelCommand { CreateSubscription = subscription });
        }
        finally
        {
            Interlocked.Decrement(ref _newSubscriptions);
        }
    }

    /// <summary>Enforces changed limits at once: completes when the messages that are over a limit or too old are removed. Any thread.</summary>
    /// <exception cref="ReplicaUnavailableException">This silo does not lead the channel.</exception>
    public async Task EnforceLimitsAsync()
    {
        var (begun, now) = (services.Now, channel.NowNanoseconds);
        while (channel.Stream is not null && services.Now - begun < LimitTimeout.Ticks && await channel.QueryStreamAsync(_ => IsOverLimits(now)))
        {
            channel.Replica.Post(new WorkerAction(_ =>
            {
                if (channel.Tail is not null && channel.KnowsSettings && !channel.Machine.IsEnded)
                {
                    ProposeDue();
                    channel.Removals.RemoveDone();
                }
            }));

            // Its entry follows the trims.
            await channel.Timers.RunAsync();
        }

        // The leader sees nothing too old once it has proposed the trim, which it may have done by itself. Readers see that only when it is applied.
        if (channel.Stream?.MaxAge > TimeSpan.Zero)
        {
            await channel.Timers.RunAsync();
        }
    }

    /// <summary>As the leader: the next entry that removes messages below a sequence; null if there is nothing more to remove.</summary>
    public byte[]? TakeBelow(ulong sequence) =>
        !channel.Machine.IsEnded && channel.Tail!.TakeBelow(sequence) is { } trim ? new ChannelCommand { Trim = trim }.ToByteArray() : null;

    /// <summary>As the leader, from time to time: proposes the trims that fall due without a publish.</summary>
    public void ProposeDue()
    {
        if (services.Store.IsAway)
        {
            // Trims would pile up in the leader's memory, perhaps for hours.
            return;
        }

        if (channel.Hold.IsResting)
        {
            return;
        }

        if (channel.TailReader.IsReading)
        {
            // Until this leader has read the stream, it does not know what a trim must record about the trimmed messages for the next leader.
            return;
        }

        // Lowered limits also apply to messages that were stored earlier.
        if (TakeExcess() is { } excess)
        {
            channel.Replica.Propose(excess, channel.MaySkipSync);
        }

        if (HoldsAcknowledged && Volatile.Read(ref _newSubscriptions) == 0 && Expected?.AllHaveCome() != false
            && TakeBelow(FindFirstNeeded()) is { } acknowledged)
        {
            channel.Replica.Propose(acknowledged);
        }

        var tail = channel.Tail!;
        if (services.IsClockTrusted && (tail.TakeExpired(channel.NowNanoseconds) ?? tail.TakeForgotten(channel.NowNanoseconds)) is { } trim)
        {
            channel.Replica.Propose(new ChannelCommand { Trim = trim }.ToByteArray(), channel.MaySkipSync);
        }
    }

    public byte[]? TakeExcess()
    {
        if (!channel.KnowsSettings || channel.Tail!.TakeExcess() is not { } trim)
        {
            return null;
        }

        if (!_isFullNoticed)
        {
            _isFullNoticed = true;
            Full(channel, channel.Machine);
        }

        return new ChannelCommand { Trim = trim }.ToByteArray();
    }

    /// <summary>Subscribers pass over a delayed message, which looks like an ack. It stays until its time has come.</summary>
    private ulong FindFirstNeeded() =>
        channel.Tail!.Stream is { Settings.AllowsSchedules: true } stream && stream.Subjects.TryFindNext(Delayed, after: 0, out var first)
            ? Math.Min(first, channel.Machine.FirstUnacknowledged)
            : channel.Machine.FirstUnacknowledged;

    private bool IsOverLimits(long now)
    {
        var (machine, stream) = (channel.Machine, channel.StreamTail);
        return (machine.MessageCount > 1 && channel.Limits.AreExceededBy(machine.MessageCount, machine.Bytes)) || stream.MayHaveExcess
            || (services.IsClockTrusted && (channel.Timers.IsUnderWay || stream.Timers.NextDue <= now || channel.Tail!.UntilExpiry(now) == TimeSpan.Zero));
    }
}
