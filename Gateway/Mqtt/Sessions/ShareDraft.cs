using Bayou.Gateway.Mqtt.Stores;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>The next version of a shared subscription's record, and the rules by which members come, go and get messages.</summary>
internal sealed partial class ShareDraft
{
    /// <summary>Most open messages of all members together, since each write of the record lists them.</summary>
    private const int MaxOpen = 16_384;

    /// <summary>Room in the record for an open message, which up to three of its lists name, and for a part of the members.</summary>
    private const int OpenBytes = 64;

    private readonly int _maxOpen;
    private readonly int _maxRecordBytes;
    private readonly MemberList _members;
    private readonly SortedSet<ulong> _returned;
    private readonly Dictionary<ulong, InboxRecord> _inboxes;
    private readonly Predicate<string> _isReachable;
    private ulong _kept;

    /// <param name="stored">The current version; null if there is none.</param>
    /// <param name="isReachable">Whether a server can be reached. Members at the others get no messages.</param>
    /// <param name="maxRecordBytes">The limit for the stored record.</param>
    public ShareDraft(SessionRecord? stored, Predicate<string> isReachable, int maxRecordBytes = int.MaxValue)
    {
        var share = stored?.Share ?? new();
        (_members, _returned, Position, _isReachable) = (new(share.Members), [.. share.Returned], stored?.Position ?? 0, isReachable);
        (_kept, _inboxes, _passes, _lastSkipped) = (share.Kept, share.ListInboxes(), stored?.Passes ?? [], stored?.LastSkipped ?? 0);
        (_maxOpen, _maxRecordBytes) = (Math.Clamp(maxRecordBytes / OpenBytes, 1, MaxOpen), maxRecordBytes);
        MoveTo(Position);
    }

    /// <summary>Every message up to this sequence has been dealt.</summary>
    public ulong Position { get; private set; }

    /// <summary>Whether there is a change that must be stored before it counts.</summary>
    public bool MustBeStored { get; private set; }

    /// <summary>Whether members have completed messages, which may be stored later.</summary>
    public bool HasProgress { get; private set; }

    /// <summary>The number of messages that were dropped for lack of room in the record, although a member that may have them could still come.</summary>
    public int DroppedCount { get; private set; }

    /// <summary>The server of the member that gets the next message; null if no member has room.</summary>
    public string? NextServer => ListRooms().FirstOrDefault(static one => one.Room > 0).Member?.Server;

    /// <summary>The number of messages that the members have room for.</summary>
    public int Room => ListRooms().Sum(static one => one.Room);

    /// <summary>Adds a member in place of the session's earlier connections. Does nothing if it is there, or a later connection is.</summary>
    /// <param name="member">The member.</param>
    /// <param name="isResumed">Whether the session had this subscription before its connection began.</param>
    /// <param name="end">The end of the log, where the shared subscription begins if it has no other member.</param>
    /// <param name="maxMembers">The number of members at which no further session may join.</param>
    /// <returns>False if the member is refused for that limit.</returns>
    public bool Join(MemberRecord member, bool isResumed, ulong end, int maxMembers = int.MaxValue)
    {
        var ofSession = _members.FindOfSession(member.Session);
        if (_members.Find(member.Id) is not null || ofSession.Exists(other => other.Epoch > member.Epoch))
        {
            return true;
        }

        if (ofSession.Count == 0 && _members.Count >= maxMembers)
        {
            return false;
        }

        // A session that has not resumed its subscription has no claim to what waited for its earlier connections.
        var isFirst = _members.SubscribedCount == (isResumed ? 0 : ofSession.Count(static other => other.Window > 0));
        foreach (var former in ofSession.Where(other => other.Epoch < member.Epoch))
        {
            Dismiss(former.Id, stays: false);
        }

        if (isFirst)
        {
            _returned.Clear();
            MoveTo(end);
        }

        _members.Add(member);
        MustBeStored = true;
        return true;
    }

    /// <summary>Takes what a member has done with its messages. One that has unsubscribed leaves with its last message.</summary>
    public void Settle(long id, IReadOnlySet<ulong> completed, IReadOnlySet<ulong> refused, bool isSubscribed)
    {
        if (_members.Find(id) is not { Server: not null } former)
        {
            return;
        }

        var givenBack = Array.FindAll(former.Taken, refused.Contains);
        var member = former with
        {
            Window = isSubscribed ? former.Window : 0,
            Taken = Array.FindAll(former.Taken, sequence => !completed.Contains(sequence) && !refused.Contains(sequence)),
            Refused = [.. former.Refused, .. givenBack],
        };
        _members.Replace(member);
        _returned.UnionWith(givenBack);
        HasProgress |= member.Taken.Length < former.Taken.Length;
        MustBeStored |= givenBack.Length > 0 || member.Window != former.Window;
        if (member is { Window: 0, Taken: [] })
        {
            Dismiss(id, stays: false);
        }
    }

    /// <summary>Takes a member's rights, <see cref="MemberRecord.Waits"/> and <see cref="MemberRecord.Sending"/>.</summary>
    public void Describe(long id, MemberRights rights, bool waits, IReadOnlySet<ulong> sending)
    {
        if (_members.Find(id) is { Server: not null } former)
        {
            var hasRoom = rights.Barred.Sum(static pattern => pattern.Length + 3) <= MaxPatternBytes / _members.Count;
            var member = former with
            {
                Denied = rights.Denied,
                Barred = rights.Barred.Length > 0 && hasRoom ? rights.Barred : null,
                Waits = waits || rights.IsNew,
                Sending = sending.Count == 0 ? [] : Array.FindAll(former.Taken, sending.Contains),
            };
            _members.Replace(member);
            MustBeStored |= member.Sending.Except(former.Sending).Any() || !member.Barred.AsSpan().SequenceEqual(former.Barred);
        }
    }

    /// <summary>Lets a member be dealt the messages that it has refused.</summary>
    public void ForgetRefusals(long id)
    {
        if (_members.Find(id) is { Refused.Length: > 0 } member)
        {
            _members.Replace(member with { Refused = [] });
            MustBeStored = true;
        }
    }

    /// <summary>Takes a member's <see cref="MemberRecord.IsBusy"/>.</summary>
    public void SetBusy(long id, bool isBusy)
    {
        if (_members.Find(id) is { Server: not null } member && member.IsBusy != isBusy)
        {
            _members.Replace(member with { IsBusy = isBusy });
            MustBeStored = true;
        }
    }

    /// <summary>Takes a member's <see cref="MemberRecord.Moved"/>.</summary>
    public void SetMoved(long id, int count)
    {
        if (_members.Find(id) is { Server: not null } member && member.Moved != count)
        {
            _members.Replace(member with { Moved = count });
            HasProgress = true;
        }
    }

    /// <summary>Names the inbox for some of a member's messages, unless they have one.</summary>
    public void BeginMoves(long id, IReadOnlyDictionary<ulong, InboxRecord> inboxes)
    {
        foreach (var sequence in inboxes.Count == 0 ? [] : _members.Find(id)?.Taken ?? [])
        {
            MustBeStored |= inboxes.TryGetValue(sequence, out var inbox) && _inboxes.TryAdd(sequence, inbox);
        }
    }

    /// <summary>Gives up some of a member's messages.</summary>
    public void Drop(long id, ulong[]? sequences)
    {
        if (sequences is not null && _members.Find(id) is { } member)
        {
            _members.Replace(member with { Taken = [.. member.Taken.Except(sequences)] });
            MustBeStored = true;
        }
    }

    /// <summary>Gives up the messages up to a sequence that have not been dealt, or that all members have refused.</summary>
    public void DropWaiting(ulong last)
    {
        if (last > Position && _members.Count > 0)
        {
            MoveTo(last);
            MustBeStored = true;
        }

        if (_kept <= last && _returned.Contains(_kept))
        {
            _returned.RemoveWhere(sequence => sequence <= last);
            (_kept, MustBeStored) = (_returned.Min, true);
        }
    }

    /// <summary>Takes a member's messages back. If it stays, messages wait for it while it is away.</summary>
    public void Dismiss(long id, bool stays)
    {
        if (_members.Find(id) is not { } member || (stays && member.Server is null))
        {
            return;
        }

        _returned.UnionWith(member.Taken.Except(member.Sending));
        _members.Remove(id);
        if (stays && member.Window > 0)
        {
            _members.Add(member with { Server = null, Taken = [], Refused = [], Sending = [], Barred = null, Waits = false, Moved = 0 });
        }

        MustBeStored = true;
    }

    /// <summary>Deals the returned messages and then new ones to the members in turn, as far as they have room.</summary>
    /// <param name="next">The next messages after the start of the plan. Those that are not wanted are passed over.</param>
    /// <param name="plan">The result of <see cref="PlanPass"/>. Without one, the messages begin after <see cref="Position"/>.</param>
    public void Deal(IEnumerable<(ulong Sequence, string Subject, bool IsWanted)> next, PassRecord? plan = null)
    {
        var hands = ListRooms().Select(static one => new Hand(one.Member, one.Room)).ToList();
        var keptCount = hands.Count > 0 && _returned.Count > 0 ? LimitKept(DealReturned(hands), hands.Count) : 0;
        var read = plan?.Until ?? Position;
        foreach (var (sequence, subject, isWanted) in next)
        {
            var (isDue, isSkipped) = isWanted ? Judge(sequence, subject, plan) : default;
            if (isDue && (_returned.Count - keptCount >= _maxOpen || !TryGive(hands, sequence)))
            {
                break;
            }

            _lastSkipped = isSkipped ? Math.Max(_lastSkipped, sequence) : _lastSkipped;
            Position = Position < read ? Position : isSkipped ? sequence - 1 : sequence;
            (read, MustBeStored) = (sequence, true);
        }

        _passes = Position < read ? (plan! with { Until = read }).AddTo(_passes) : _passes;
        MoveTo(Position);
        foreach (var hand in hands)
        {
            _members.Remove(hand.Member.Id);
            _members.Add(hand.Member with { Taken = [.. hand.Member.Taken, .. hand.Dealt] });
        }
    }

    /// <summary>The record. Without members it is that of a session that has ended, which the stream removes.</summary>
    /// <param name="filter">The whole filter, with <c>$share</c> and the name.</param>
    /// <param name="log">The id of the log.</param>
    public SessionRecord ToRecord(string filter, long log)
    {
        if (_members.Count == 0)
        {
            return new SessionRecord { ClientId = filter, Log = log, Position = Position, Share = new() };
        }

        var share = new ShareRecord { Members = [.. _members.All], Returned = [.. _returned], Kept = _kept };
        if (_members.All.Any(static member => member.Refused.Length > 0))
        {
            var open = share.ListOpen().ToHashSet();
            share = share with { Members = [.. _members.All.Select(member => member with { Refused = Array.FindAll(member.Refused, open.Contains) })] };
        }

        if (_inboxes.Count > 0)
        {
            var moves = share.ListOpen().Where(_inboxes.ContainsKey).GroupBy(sequence => _inboxes[sequence]);
            share = share with { Moves = [.. moves.Select(static move => new MoveRecord(move.Key, [.. move]))] };
        }

        return new SessionRecord
        {
            ClientId = filter,
            Expiry = SessionRecord.Forever,
            Subscriptions = [new SubscriptionRecord { Filter = filter, Qos = 2 }],
            Log = log,
            Position = Position,
            Hidden = FindHidden(),
            Passes = _passes.Length > 0 ? _passes : null,
            LastSkipped = _passes.Length > 0 ? _lastSkipped : 0,
            Share = share,
        };
    }

    /// <summary>Gives a message to the first hand that takes it, which then goes to the end.</summary>
    private static bool TryGive(List<Hand> hands, ulong sequence)
    {
        for (var i = 0; i < hands.Count; i++)
        {
            var hand = hands[i];
            if (hand.Dealt.Count < hand.Room && !hand.Refused.Contains(sequence))
            {
                hand.Dealt.Add(sequence);
                hands.RemoveAt(i);
                hands.Add(hand);
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns the messages that all hands have refused, and that are kept. They are dropped if every member would refuse them for good.</summary>
    private List<ulong> DealReturned(List<Hand> hands)
    {
        var (isAwaited, kept) = (IsAwaited(hands.Select(static hand => hand.Member)), new List<ulong>());
        foreach (var sequence in _returned.ToList())
        {
            var isRefused = hands.TrueForAll(hand => hand.Refused.Contains(sequence));
            if (isRefused && isAwaited)
            {
                kept.Add(sequence);
            }
            else if (isRefused || TryGive(hands, sequence))
            {
                _returned.Remove(sequence);
                MustBeStored = true;
            }
        }

        return kept;
    }

    /// <summary>The members that are subscribed and can be reached, in their turn, with the number of messages that each takes.</summary>
    private IEnumerable<(MemberRecord Member, int Room)> ListRooms()
    {
        var present = _members.All.Where(member => member is { Server: not null, Window: > 0 } && _isReachable(member.Server));
        var areAllBusy = present.All(static member => member.IsBusy);
        return present.Select(member => (member, member.IsBusy && !areAllBusy ? 0 : RoomOf(member)));
    }

    private int RoomOf(MemberRecord member) =>
        Math.Max(0, Math.Min(member.Window - member.Moved, Math.Max(1, _maxOpen / _members.Count)) - member.Taken.Length);

    /// <summary>A member during one deal.</summary>
    private sealed record Hand(MemberRecord Member, int Room)
    {
        public List<ulong> Dealt { get; } = [];

        public HashSet<ulong> Refused { get; } = [.. Member.Refused];
    }
}
