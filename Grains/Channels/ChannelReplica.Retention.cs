using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Storage.Subjects;
using Google.Protobuf;

namespace Bayou.Grains.Channels;

/// <summary>Which messages go, and when. The leader decides it, by entries of the log.</summary>
public sealed partial class ChannelReplica
{
    private bool _isFullNoticed;
    private volatile RangeSet _deleted = new();
    private volatile SequenceSet _removed = new();

    /// <summary>Subscriptions that are proposed, and perhaps not applied yet.</summary>
    private int _newSubscriptions;

    /// <summary>Whether messages go once all subscriptions and consumers have acknowledged them. Any thread.</summary>
    internal bool RemovesAcknowledged => _stream is { Retention: not StreamRetention.Limits } || Policy.Retention == Retention.Acknowledged;

    /// <summary>Whether the message under a sequence was taken out, on request or by a limit. Any thread.</summary>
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

    /// <summary>How many messages there are after this one, those that an operator took out included. Any thread.</summary>
    internal ulong CountAfter(ulong sequence) => CountBetween(sequence, LastSequence);

    /// <summary>The same for those up to another message.</summary>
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

    /// <summary>Proposes a subscription. Until it is known, everything stays that only the others have acknowledged.</summary>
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

    /// <summary>Whether messages may go because of the settings that are known here.</summary>
    private bool KnowsSettings => _services.SettingsKnown.Task.IsCompleted;

    /// <summary>Whether the channel holds more than it may. One message is always allowed.</summary>
    private bool IsFull => _machine.MessageCount > 1 && Limits.AreExceededBy(_machine.MessageCount, _machine.Bytes);

    /// <summary>
    /// Whether the channel holds messages that every subscription has acknowledged, and should not. The subscriptions to a copy come with its end.
    /// </summary>
    private bool HoldsAcknowledged =>
        Policy.Retention == Retention.Acknowledged && _machine.Mirror != MirrorStage.Copying && _machine.FirstUnacknowledged > _machine.FirstSequence;

    /// <summary>As the leader, from time to time: what has to go although nothing was published.</summary>
    private void ProposeTrims()
    {
        if (_services.Store.IsAway)
        {
            // It would be refused, and the leader's idea of the channel's end would have gone on.
            return;
        }

        if (IsReading)
        {
            // Until this leader has read the stream, it does not know what a trim must record about the trimmed messages for the next leader.
            return;
        }

        // Limits that were lowered hold for what was stored before, too.
        if (TakeExcess() is { } excess)
        {
            _replica.Propose(excess);
        }

        if (HoldsAcknowledged && Volatile.Read(ref _newSubscriptions) == 0 && TakeBelow(_machine.FirstUnacknowledged) is { } acknowledged)
        {
            _replica.Propose(acknowledged);
        }

        if (_services.IsClockTrusted && (_tail!.TakeExpired(NowNanoseconds) ?? _tail.TakeForgotten(NowNanoseconds)) is { } trim)
        {
            _replica.Propose(new ChannelCommand { Trim = trim }.ToByteArray());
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
