using Bayou.Grains.Channels;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>Builders for the tests of the delivery plan.</summary>
internal static class Plans
{
    public static PlannedMember NewMember(ulong id, int maxInFlight = 10, double ackWaitSeconds = 1) => new(new MemberState
    {
        Id = new MemberId(id),
        Client = new ClientId($"client-{id}"),
        Session = new SessionEpoch(1),
        Inbox = $"_INBOX.{id}",
        AckSecret = id,
        MaxInFlight = maxInFlight,
        AckWait = TimeSpan.FromSeconds(ackWaitSeconds),
    })
    {
        IsStarted = true,
    };

    /// <summary>Pushes everything planned for a member; returns the sequences and their redelivery counts.</summary>
    public static List<(ulong Sequence, uint Count)> PushAll(this SubscriptionPlan plan, PlannedMember member, long now, int most = int.MaxValue)
    {
        var pushed = new List<(ulong, uint)>();
        while (pushed.Count < most && plan.TryPeek(member, out var sequence, out var count))
        {
            plan.Take(member, now);
            pushed.Add((sequence, count));
        }

        return pushed;
    }
}
