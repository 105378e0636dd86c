using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Leaders;

/// <summary>
/// Tells whether a durable exists only because of requests that were refused. The member that created it has the number after its own, and later members have
/// the next ones. So it has had no other member if all numbers up to the highest were undone, in whatever order the workers of a queue group leave. What is
/// forgotten here keeps a durable, as does a number that went to another subscription; neither removes one.
/// </summary>
internal sealed class UndoneMembers
{
    private readonly HashSet<MemberId> _undone = [];
    private SubscriptionId _subscription;
    private ulong _highest;

    /// <summary>Notes that a member is being undone; true if that holds for every member that its subscription has ever had.</summary>
    public bool Undo(SubscriptionId id, SubscriptionState subscription, MemberId member)
    {
        if (id != _subscription)
        {
            _undone.Clear();
            (_subscription, _highest) = (id, 0);
        }

        if (member.Value <= subscription.Number)
        {
            // A move has given the durable a later number.
            return false;
        }

        _undone.Add(member);
        _highest = Math.Max(_highest, Math.Max(subscription.Members.Max(static other => other.Id.Value), subscription.LastMember?.Id.Value ?? 0));
        return (ulong)_undone.Count == _highest - subscription.Number;
    }
}
