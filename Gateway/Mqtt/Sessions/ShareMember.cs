using Bayou.Gateway.Mqtt.Stores;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// A connected session in one shared subscription. It learns from the stored record which messages were dealt to it, and remembers what it has done with
/// them until the record shows that. So a write whose outcome is unknown can be made again. Any thread.
/// </summary>
/// <param name="share">The shared subscription.</param>
/// <param name="joining">Its entry in the record.</param>
/// <param name="isResumed">Whether the session had the subscription before its connection began.</param>
/// <param name="wake">Called when messages were dealt to it.</param>
/// <param name="expel">Ends the connection, because the member was taken out.</param>
internal sealed class ShareMember(SharedSubscription share, MemberRecord joining, bool isResumed, Action wake, Action expel)
{
    private static readonly HashSet<ulong> Nothing = [];

    private readonly Lock _gate = new();

    /// <summary>The messages that the session has yet to read.</summary>
    private readonly SortedSet<ulong> _unread = [];

    private readonly HashSet<ulong> _completed = [];
    private readonly HashSet<ulong> _refused = [];
    private readonly HashSet<ulong> _sending = [];
    private readonly Dictionary<ulong, InboxRecord> _moving = [];
    private HashSet<ulong> _taken = [];
    private int _movedCount;
    private bool _waits;
    private bool _isSubscribed = true;

    /// <summary>How often its user has gained a right: in all, until the last draft, and until the last stored record.</summary>
    private (int All, int Drafted, int Stored) _gains;

    /// <summary>Null until the connection has ended; then whether the session stays a member.</summary>
    private bool? _stays;

    private volatile bool _hasUnread;
    private volatile bool _isOver;
    private volatile bool _wasBusy;

    public SharedSubscription Share => share;

    public long Id => joining.Id;

    /// <summary>The subscription with its newest options.</summary>
    public required SessionSubscription Subscription { get; set; }

    public required MemberRights Rights
    {
        private get;
        set
        {
            lock (_gate)
            {
                // The record cannot tell: it may have had no room for the former rights, or no write while they held.
                _gains.All += field?.Barred.Except(value.Barred, StringComparer.Ordinal).Any() == true ? 1 : 0;
                field = value;
            }
        }
    }

    /// <summary>The number of members at which it is refused.</summary>
    public required int MaxMembers { private get; init; }

    /// <summary>Asks the session for <see cref="MemberRecord.IsBusy"/>.</summary>
    public required Predicate<ShareMember> IsBusy { private get; init; }

    /// <summary>Whether the shared subscription was full. The member is then over without having been listed.</summary>
    public bool IsRefused { get; private set; }

    /// <summary>Whether a stored record has listed it.</summary>
    public bool HasJoined { get; private set; }

    /// <summary>Whether the stored record no longer lists it as connected.</summary>
    public bool IsOver => _isOver;

    public bool HasUnread => _hasUnread;

    /// <summary>Reads the next messages that were dealt to it. The caller completes or refuses each. One call at a time.</summary>
    public async Task<List<StoredMessage>> ReadAsync(int count)
    {
        ulong[] wanted;
        lock (_gate)
        {
            wanted = [.. _unread.Take(count)];
        }

        if (wanted.Length == 0)
        {
            return [];
        }

        var (found, last) = await share.ReadAsync(wanted);
        foreach (var gone in wanted.Where(sequence => sequence <= last).Except(found.Select(static message => message.Sequence)))
        {
            Complete(gone);
        }

        lock (_gate)
        {
            _unread.ExceptWith(wanted.Where(sequence => sequence <= last));
            _hasUnread = _unread.Count > 0;
        }

        return found;
    }

    /// <summary>Whether the stored record lists a message as this member's. One that is given up is not listed, though its delivery stays open.</summary>
    public bool Holds(ulong sequence)
    {
        lock (_gate)
        {
            return _taken.Contains(sequence);
        }
    }

    public void Complete(ulong sequence)
    {
        lock (_gate)
        {
            _completed.Add(sequence);
        }

        share.WakeIfBehind();
    }

    /// <summary>Changes its <see cref="MemberRecord.Moved"/>.</summary>
    public void CountMoved(int change)
    {
        lock (_gate)
        {
            _movedCount += change;
        }

        if (change < 0)
        {
            share.WakeIfBehind();
        }
    }

    /// <summary>Called when the session's window may have room again.</summary>
    public void OnRoom()
    {
        if (_wasBusy)
        {
            share.WakeIfBehind();
        }
    }

    /// <summary>Gives a message back, for another member.</summary>
    /// <param name="sequence">The message.</param>
    /// <param name="isForNow">See <see cref="MemberRecord.Waits"/>.</param>
    public void Refuse(ulong sequence, bool isForNow)
    {
        lock (_gate)
        {
            _refused.Add(sequence);
            _waits |= isForNow;
        }

        share.Wake();
    }

    /// <summary>Stores that messages are about to be sent with QoS 2; false if they are not this member's any more.</summary>
    /// <param name="sequences">The messages.</param>
    /// <param name="inbox">The inbox into which they move first; null if they are sent as they are.</param>
    public async Task<bool> TryBeginSendingAsync(List<ulong> sequences, InboxRecord? inbox)
    {
        lock (_gate)
        {
            sequences.ForEach(inbox is null ? sequence => _sending.Add(sequence) : sequence => _moving[sequence] = inbox);
        }

        await share.SaveAsync();
        return !IsOver;
    }

    /// <summary>Takes no new messages from the next write of the record on.</summary>
    public void Unsubscribe()
    {
        lock (_gate)
        {
            _isSubscribed = false;
        }
    }

    /// <summary>Gives back, with the next write of the record, all messages that it has not completed. None of these was sent with QoS 2.</summary>
    public void Leave(bool stays)
    {
        lock (_gate)
        {
            _stays = stays;
        }
    }

    /// <summary>Writes all that the stored record may lack into its next version. Without room, the shared subscription counts as full.</summary>
    public void WriteTo(ShareDraft draft, ulong end, bool hasRoom)
    {
        // The session calls this member under its own lock, so it is asked outside of this one.
        var isBusy = _wasBusy = IsBusy(this);
        lock (_gate)
        {
            if (!HasJoined)
            {
                IsRefused = !draft.Join(joining, isResumed, end, hasRoom ? MaxMembers : 0);
            }

            draft.Settle(Id, _completed, _refused, _isSubscribed);
            _gains.Drafted = _gains.All;
            if (_gains.Drafted != _gains.Stored)
            {
                draft.ForgetRefusals(Id);
            }

            draft.Describe(Id, Rights, _waits, _stays is null ? _sending : Nothing);
            draft.SetBusy(Id, isBusy);
            draft.SetMoved(Id, _movedCount);
            draft.BeginMoves(Id, _moving);
            if (_stays is { } stays)
            {
                draft.Dismiss(Id, stays);
            }
        }
    }

    /// <summary>Takes its entry in a stored record that <see cref="WriteTo"/> has seen; null if there is none.</summary>
    public void Accept(MemberRecord? stored)
    {
        bool isExpelled;
        lock (_gate)
        {
            var taken = stored?.Taken.ToHashSet() ?? [];
            _unread.UnionWith(taken.Where(sequence => !_taken.Contains(sequence)));
            _unread.RemoveWhere(sequence => !taken.Contains(sequence));
            _completed.IntersectWith(taken);
            _refused.IntersectWith(taken);
            _sending.IntersectWith(taken);
            _gains.Stored = _gains.Drafted;
            _moving.Keys.Except(taken).ToList().ForEach(sequence => _moving.Remove(sequence));
            (_taken, _hasUnread, HasJoined, _isOver) = (taken, _unread.Count > 0, true, stored?.Server is null);
            isExpelled = _isOver && _isSubscribed && _stays is null && !IsRefused;
        }

        if (isExpelled)
        {
            expel();
        }
        else if (_hasUnread)
        {
            wake();
        }
    }
}

/// <summary>The topics of a shared subscription that a member's user may not have.</summary>
/// <param name="Denied">See <see cref="MemberRecord.Denied"/>.</param>
/// <param name="Barred">See <see cref="MemberRecord.Barred"/>.</param>
/// <param name="IsNew">Whether its session has had some of them before.</param>
internal sealed record MemberRights(uint Denied, string[] Barred, bool IsNew);
