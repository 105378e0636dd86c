using System.Diagnostics.CodeAnalysis;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Consumers;

/// <summary>A receiver as the delivery plan sees it.</summary>
public sealed class PlannedMember(MemberState state)
{
    internal const int Nowhere = -1;

    public MemberState State { get; } = state;

    public MemberId Id => State.Id;

    /// <summary>Unacknowledged messages assigned to the member, including those not pushed yet.</summary>
    public int PendingCount { get; internal set; }

    /// <summary>Highest sequence assigned to the member.</summary>
    public ulong LastSent { get; internal set; }

    /// <summary>Its client was told that it is subscribed; nothing is sent before.</summary>
    public bool IsStarted { get; internal set; }

    /// <summary>
    /// When the member is started at the latest, since the call that confirms its client got the subscribe response may be lost. Null for never.
    /// </summary>
    public long? StartsBy { get; internal set; }

    /// <summary>Its client answers heartbeats.</summary>
    public bool Answers { get; internal set; } = true;

    /// <summary>Set if its inbox had no subscriber at the last push; nothing is pushed before this time.</summary>
    public long? ParkedUntil { get; internal set; }

    /// <summary>Gets no new messages until it acknowledges one.</summary>
    public bool IsStalled => PendingCount >= State.MaxInFlight;

    /// <summary>When the member is started, or its inbox is tried again, if nothing else happens; null for never.</summary>
    internal long? WakesAt => ParkedUntil ?? (IsStarted ? null : StartsBy);

    /// <summary>When the member's queued messages go to other members, unless a push reaches it first; null while pushes reach it.</summary>
    internal long? GoneAt { get; set; }

    /// <summary>Whether the member is started and, as far as is known, reachable.</summary>
    internal bool IsThere => IsStarted && Answers && GoneAt is null;

    /// <summary>A member that could not be reached gets one message, which shows whether it is back.</summary>
    internal bool CanTakeNew => IsStarted && !IsStalled && ParkedUntil is null && (GoneAt is null || Outgoing.Count == 0);

    internal Queue<ulong> Outgoing { get; set; } = new();

    internal int ParkCount { get; set; }

    /// <summary>Whether the member has queued messages that can be pushed now.</summary>
    internal bool IsReady => IsStarted && ParkedUntil is null && Outgoing.Count > 0;

    /// <summary>The member's index in the roster; <see cref="Nowhere"/> when it has left.</summary>
    internal int Place { get; set; } = Nowhere;

    /// <summary>The member's share of the totals in the <see cref="Roster"/>.</summary>
    internal MemberTally Tally { get; set; }

    /// <summary>Whether the member is in the ready queue of the <see cref="Roster"/>.</summary>
    internal bool IsQueued { get; set; }
}

/// <summary>
/// The member of a queue group that gets everything, where the channel's policy wants a single one: the member that has been there longest. It stays active
/// until it leaves or, if another member is available, until it stops answering heartbeats or cannot be reached for an ack wait.
/// </summary>
internal sealed class ActiveMember(bool isSingle)
{
    /// <summary>Null where every member is served, or there is none.</summary>
    public PlannedMember? Current { get; private set; }

    /// <summary>Replaces an active member that cannot be reached.</summary>
    public void Pass(PlannedMember next) => Current = next;

    /// <summary>Whether a member may be given messages.</summary>
    public bool Allows(PlannedMember member) => !isSingle || member == Current;

    /// <summary>Chooses the active member after members came, left or changed. True if <paramref name="former"/> was replaced but is still a member.</summary>
    public bool TryReplace(List<PlannedMember> members, [NotNullWhen(true)] out PlannedMember? former)
    {
        former = Current;
        if (!isSingle || (Current is { Answers: true } && members.Contains(Current)))
        {
            return false;
        }

        var isThere = former is not null && members.Contains(former);
        Current = members.Find(static member => member.Answers) ?? (isThere ? former : members is [var oldest, ..] ? oldest : null);
        return isThere && Current != former;
    }
}
