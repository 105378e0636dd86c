using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Leaders;

/// <summary>
/// Tells whether a durable exists only because of requests that were refused. The log shows which member created it. But the workers of a queue group start
/// together and are refused together, and the creator may not be the last to leave. What is forgotten here keeps a durable, and never removes one.
/// </summary>
internal sealed class UndoneMembers
{
    private SubscriptionId _subscription;
    private MemberId _last;

    /// <summary>The members that a new durable had when the last one was undone.</summary>
    private HashSet<MemberId> _heirs = [];

    /// <summary>Notes that a member is being undone; true if no client has been told of its subscription, unless that is still a member.</summary>
    public bool Undo(SubscriptionId id, SubscriptionState subscription, MemberId member)
    {
        var isKnown = id == _subscription;
        var isNew = (member.Value == subscription.Number + 1 || (isKnown && _heirs.Contains(member)))
            && (subscription.LastMember is not { } left || (isKnown && left.Id == _last));
        (_subscription, _last) = (id, member);
        _heirs = isNew ? [.. subscription.Members.Select(static other => other.Id)] : [];
        return isNew;
    }
}
