using System.Diagnostics.CodeAnalysis;

namespace Bayou.Grains.Consumers;

/// <summary>
/// The members of a subscription, and the choice of the next one to serve. A queue group may have a thousand members, and every message and ack needs a choice,
/// so all members are scanned only when some join or leave. Every change to a member must be followed by <see cref="Revise(PlannedMember)"/>.
/// </summary>
/// <param name="isSingleActive">Whether only one member is served.</param>
internal sealed class Roster(bool isSingleActive)
{
    /// <summary>Offsets in <see cref="_forAgain"/>: members without room rank after those with room, and unreachable members rank last.</summary>
    private const long Stalled = 1L << 32;

    private const long Away = 2L << 32;

    private readonly List<PlannedMember> _members = [];
    private readonly ActiveMember _active = new(isSingleActive);
    private readonly Queue<PlannedMember> _ready = new();

    /// <summary>Pending count of each member that can take a new message.</summary>
    private readonly WinnerTree _forNew = new();

    /// <summary>Pending count, plus its offset, of each member that can take a redelivery.</summary>
    private readonly WinnerTree _forAgain = new();

    /// <summary>When each member is started, or its inbox is tried again.</summary>
    private readonly WinnerTree _waking = new();

    /// <summary>When the queued messages of each unreachable member go to other members.</summary>
    private readonly WinnerTree _leaving = new();

    private int _rotation;

    public IReadOnlyList<PlannedMember> Members => _members;

    /// <summary>The only member that is served; null where all are.</summary>
    public PlannedMember? Active => _active.Current;

    public MemberTally Tally { get; private set; }

    /// <summary>When <see cref="TryFindWaking"/> next finds a member; <c>long.MaxValue</c> for never.</summary>
    public long NextWaking => _waking.Lowest;

    /// <summary>Steps spent on finding members, for tests.</summary>
    internal long Steps => _forNew.Steps + _forAgain.Steps + _waking.Steps + _leaving.Steps;

    public void Add(PlannedMember member)
    {
        member.Place = _members.Count;
        _members.Add(member);
        Revise(member);
    }

    public void Remove(PlannedMember member)
    {
        var place = member.Place;
        member.Place = PlannedMember.Nowhere;
        Tally -= member.Tally;
        _members.RemoveAt(place);
        for (; place < _members.Count; place++)
        {
            _members[place].Place = place;
            Revise(_members[place]);
        }

        _forNew.Set(place, WinnerTree.None);
        _forAgain.Set(place, WinnerTree.None);
        _waking.Set(place, WinnerTree.None);
        _leaving.Set(place, WinnerTree.None);
        if (_members.Count == 0)
        {
            _ready.Clear();
        }
    }

    /// <summary>Updates the roster after a change to a member. Ignores a member that has left.</summary>
    public void Revise(PlannedMember member)
    {
        if (member.Place == PlannedMember.Nowhere)
        {
            return;
        }

        var isServed = _active.Allows(member);
        _forNew.Set(member.Place, isServed && member is { CanTakeNew: true, Answers: true } ? member.PendingCount : WinnerTree.None);
        _forAgain.Set(member.Place, isServed ? OrderForAgain(member) : WinnerTree.None);
        _waking.Set(member.Place, member.WakesAt ?? WinnerTree.None);
        _leaving.Set(member.Place, member.Outgoing.Count > 0 ? member.GoneAt ?? WinnerTree.None : WinnerTree.None);

        var tally = MemberTally.Of(member, isServed);
        Tally += tally - member.Tally;
        member.Tally = tally;
        if (member is { IsReady: true, IsQueued: false })
        {
            member.IsQueued = true;
            _ready.Enqueue(member);
        }
    }

    /// <summary>Takes a member that has messages ready to push. The member is queued again when it has more.</summary>
    public bool TryTakeReady([NotNullWhen(true)] out PlannedMember? member)
    {
        while (_ready.TryDequeue(out member))
        {
            member.IsQueued = false;
            if (member.IsReady)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Selects the member for a new message: the one with room and the fewest pending messages. Ties are served in turn.</summary>
    public PlannedMember? SelectForNew() => _forNew.Lowest < WinnerTree.None ? TakeTurn(_forNew) : null;

    /// <summary>Selects the member for a redelivery. Members other than the owner are preferred: the owner let the ack wait run out, and may be gone.</summary>
    public PlannedMember? SelectForAgain(PlannedMember? owner)
    {
        if (owner is not null)
        {
            _forAgain.Set(owner.Place, WinnerTree.None);
            var other = _forAgain.Lowest < Stalled ? TakeTurn(_forAgain) : null;
            Revise(owner);
            if (other is not null)
            {
                return other;
            }
        }

        return _forAgain.Lowest < (owner is null ? WinnerTree.None : Away) ? TakeTurn(_forAgain) : owner;
    }

    /// <summary>Finds a member that is due to be started, or to have its inbox tried again.</summary>
    public bool TryFindWaking(long now, [NotNullWhen(true)] out PlannedMember? member) => TryFind(_waking, now, out member);

    /// <summary>Finds a member that was unreachable for so long that its queued messages go to others, provided that some member is reachable.</summary>
    public bool TryFindLeaving(long now, [NotNullWhen(true)] out PlannedMember? member)
    {
        member = null;
        return Tally.There > 0 && TryFind(_leaving, now, out member);
    }

    /// <summary>Makes the first reachable member the single active member.</summary>
    public void PassOn()
    {
        _active.Pass(_members.Find(static member => member.IsThere)!);
        _members.ForEach(Revise);
    }

    /// <summary>Chooses the single active member. True if <paramref name="former"/> was replaced but is still a member.</summary>
    public bool TryReplaceActive([NotNullWhen(true)] out PlannedMember? former)
    {
        var before = Active;
        var isReplaced = _active.TryReplace(_members, out former);
        if (Active != before)
        {
            _members.ForEach(Revise);
        }

        return isReplaced;
    }

    private static long OrderForAgain(PlannedMember member) =>
        !member.IsStarted ? WinnerTree.None : (member.IsThere ? member.IsStalled ? Stalled : 0 : Away) + member.PendingCount;

    private PlannedMember TakeTurn(WinnerTree tree)
    {
        var place = tree.FirstFrom(_rotation % _members.Count);
        _rotation = place + 1;
        return _members[place];
    }

    private bool TryFind(WinnerTree tree, long now, [NotNullWhen(true)] out PlannedMember? member)
    {
        member = tree.Lowest <= now ? _members[tree.FirstFrom(0)] : null;
        return member is not null;
    }
}

/// <summary>Sums over members.</summary>
/// <param name="Free">How many can take a new message.</param>
/// <param name="Unstarted">How many are not started.</param>
/// <param name="There">How many can be reached, as far as is known.</param>
/// <param name="Room">New messages that the served members can take now.</param>
/// <param name="Total">New messages that the same members could take if nothing were pending.</param>
internal readonly record struct MemberTally(int Free, int Unstarted, int There, long Room, long Total)
{
    public static MemberTally Of(PlannedMember member, bool isServed)
    {
        var canTakeNew = member.CanTakeNew;
        return new(
            canTakeNew ? 1 : 0,
            member.IsStarted ? 0 : 1,
            member.IsThere ? 1 : 0,
            isServed && canTakeNew ? member.State.MaxInFlight - member.PendingCount : 0,
            isServed && canTakeNew ? member.State.MaxInFlight : 0);
    }

    public static MemberTally operator +(MemberTally some, MemberTally others) => new(
        some.Free + others.Free, some.Unstarted + others.Unstarted, some.There + others.There, some.Room + others.Room, some.Total + others.Total);

    public static MemberTally operator -(MemberTally all, MemberTally some) => new(
        all.Free - some.Free, all.Unstarted - some.Unstarted, all.There - some.There, all.Room - some.Room, all.Total - some.Total);
}
