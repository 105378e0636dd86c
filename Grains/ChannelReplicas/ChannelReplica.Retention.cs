using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Storage.Subjects;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>Retention: which messages are removed, and when. The leader decides by entries of the log.</summary>
public sealed partial class ChannelReplica
{
    private bool _isFullNoticed;
    private volatile RangeSet _deleted = new();
    private volatile SequenceSet _removed = new();

    /// <summary>Subscriptions that are proposed, and perhaps not applied yet.</summary>
    private int _newSubscriptions;

    /// <summary>Whether messages are removed once all subscriptions and consumers have acknowledged them. Any thread.</summary>
    internal bool RemovesAcknowledged => _stream is { Retention: not StreamRetention.Limits } || Policy.Retention == Retention.Acknowledged;

    /// <summary>Whether the message at a sequence was removed, on request or by a limit. Any thread.</summary>
    internal bool IsDeleted(ulong sequence) =>
        sequence < FirstSequence || (_deleted is { IsEmpty: false } deleted && deleted.Contains(sequence)) || _removed.Contains(sequence);

    /// <summary>The first sequence from this one on that may have a message; one beyond the newest where there is none. Any thread.</summary>
    internal ulong NextHeld(ulong sequence)
    {
        sequence = _removed.NextOutside(Math.Max(sequence, FirstSequence));
        while (IsDeleted(sequence))
        {
            sequence = _removed.NextOutside(sequence + 1);
        }

        return sequence;
    }

    /// <summary>Counts the messages after a sequence, including those that an operator deleted. Any thread.</summary>
    internal ulong CountAfter(ulong sequence) => CountBetween(sequence, LastSequence);

    /// <summary>Counts the messages after one sequence and up to another, including those that an operator deleted. Any thread.</summary>
    internal ulong CountBetween(ulong after, ulong until)
    {
        after = Math.Max(after, FirstSequence - 1);
        return after >= until ? 0 : until - after - _removed.CountIn(after + 1, until);
    }

    /// <summary>
    /// Removes the messages below a sequence, oldest first: as many as one entry of the log takes. False if there was none that could be removed.
    /// </summary>
    /// <exception cref="Replication.ReplicaUnavailableException">This silo does not lead the channel, or it has ended.</exception>
    internal Task<bool> PurgeAsync(ulong before)
    {
        var proposal = new PurgeProposal(_replica, this, before);
        _replica.Post(proposal);
        return proposal.Applied;
    }

    /// <summary>As the leader: the next entry that removes messages below a sequence; null if there is nothing more to remove.</summary>
    internal byte[]? TakeBelow(ulong sequence) =>
        !_machine.IsEnded && _tail!.TakeBelow(sequence) is { } trim ? new ChannelCommand { Trim = trim }.ToByteArray() : null;

    /// <summary>Proposes a new subscription. Until it is applied, messages that the other subscriptions have acknowledged are not trimmed.</summary>
    /// <exception cref="Replication.ReplicaUnavailableException">This silo does not lead the channel, or it has ended.</exception>
    internal async Task ProposeSubscriptionAsync(SubscriptionRecord subscription)
    {
        Interlocked.Increment(ref _newSubscriptions);
        try
        {
            await ProposeAsync(new ChannelCommand { CreateSubscription = subscription });
        }
        finally
        {
            Interlocked.Decrement(ref _newSubscriptions);
        }
    }

    /// <summary>Whether this silo's settings are known, so that messages may be removed because of them.</summary>
    private bool KnowsSettings => _services.SettingsKnown.Task.IsCompleted;

    /// <summary>
    /// Whether the channel holds messages that every subscription has acknowledged and that retention should remove. False for a mirror, whose subscriptions
    /// arrive only when mirroring ends.
    /// </summary>
    private bool HoldsAcknowledged =>
        Policy.Retention == Retention.Acknowledged && _machine.Mirror != MirrorStage.Copying && _machine.FirstUnacknowledged > _machine.FirstSequence;

    /// <summary>As the leader, from time to time: proposes the trims that fall due without a publish.</summary>
    private void ProposeTrims()
    {
        if (_services.Store.IsAway)
        {
            // The trim would be refused, but the leader's tail would already have moved on.
            return;
        }

        if (IsResting)
        {
            return;
        }

        if (IsReading)
        {
            // Until this leader has read the stream, it does not know what a trim must record about the trimmed messages for the next leader.
            return;
        }

        // Lowered limits also apply to messages that were stored earlier.
        if (TakeExcess() is { } excess)
        {
            _replica.Propose(excess, MaySkipSync);
        }

        if (HoldsAcknowledged && Volatile.Read(ref _newSubscriptions) == 0 && TakeBelow(_machine.FirstUnacknowledged) is { } acknowledged)
        {
            _replica.Propose(acknowledged);
        }

        if (_services.IsClockTrusted && (_tail!.TakeExpired(NowNanoseconds) ?? _tail.TakeForgotten(NowNanoseconds)) is { } trim)
        {
            _replica.Propose(new ChannelCommand { Trim = trim }.ToByteArray(), MaySkipSync);
        }
    }

    private byte[]? TakeExcess()
    {
        if (!KnowsSettings || _tail!.TakeExcess() is not { } trim)
        {
            return null;
        }

        if (!_isFullNoticed)
        {
            _isFullNoticed = true;
            Full(this, _machine);
        }

        return new ChannelCommand { Trim = trim }.ToByteArray();
    }
}
