using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>Deliveries that the plan counts, and the end of a message after the last one.</summary>
[Trait("Features", "C17")]
public sealed class MaxDeliveriesTests
{
    private const long Second = TimeSpan.TicksPerSecond;

    private static readonly ChannelPolicy Twice = new() { MaxDeliveries = 2 };

    private readonly PlannedMember _member = Plans.NewMember(1);

    [Fact]
    public void Message_IsGivenUpWhenItsLastAckWaitIsOver_AndPendingUntilItIsAcknowledged()
    {
        var plan = Plan(Twice);
        plan.Assign(1, 2);
        plan.PushAll(_member, now: Second);
        plan.Expire(2 * Second, 1);
        Assert.Equal([(1ul, 1u), (2ul, 1u)], plan.PushAll(_member, now: 2 * Second));
        Assert.Empty(plan.Failed.GivenUp);

        plan.Expire(3 * Second, 1);
        plan.Assign(1, 3);
        Assert.Equal([(3ul, 0u)], plan.PushAll(_member, now: 3 * Second));
        Assert.Equal([1ul, 2ul], plan.Failed.GivenUp);
        Assert.Equal((3, 1), (plan.PendingCount, _member.PendingCount));

        Assert.Equal(2, plan.Acknowledge(new SequenceRange(1, 2)));
        Assert.Empty(plan.Failed.GivenUp);
        Assert.Equal((1, 1), (plan.PendingCount, _member.PendingCount));
    }

    [Fact]
    public void ReceiverThatLeft_CountsForWhatItWasSent_AndNotForWhatItWasToBeSent()
    {
        var plan = Plan(new ChannelPolicy { MaxDeliveries = 1 });
        plan.Assign(1, 3);
        plan.PushAll(_member, now: Second, most: 2);
        plan.Acknowledge(new SequenceRange(2, 2));
        plan.RemoveMember(_member);
        Assert.Equal([1ul], plan.Failed.GivenUp);

        var next = Plans.NewMember(2);
        plan.AddMember(next);
        plan.Assign(1, 3);
        Assert.Equal([(3ul, 0u)], plan.PushAll(next, now: Second));
    }

    [Fact]
    public void PushThatReachedNoSubscriber_DoesNotCount()
    {
        var plan = Plan(new ChannelPolicy { MaxDeliveries = 1 });
        plan.Assign(1, 1);
        for (var now = Second; now < 5 * Second; now += Second)
        {
            plan.WakeMembers(now);
            Assert.Single(plan.PushAll(_member, now));
            plan.Return(_member, [1], now);
        }

        plan.Expire(10 * Second, 1);
        Assert.Empty(plan.Failed.GivenUp);
    }

    [Fact]
    public void News_AreWhatTheLogHasNotBeenTold_OfMessagesThatArePending()
    {
        var plan = Plan(Twice);
        plan.Assign(1, 3);
        plan.PushAll(_member, now: Second);
        Assert.Empty(plan.Failed.News);
        plan.Expire(2 * Second, 1);
        Assert.Equal([1ul, 2ul, 3ul], plan.Failed.News.Order());
        plan.Acknowledge(new SequenceRange(3, 3));
        Assert.Equal([1ul, 2ul], plan.Failed.News.Order());

        plan.Failed.ClearNews();
        plan.Acknowledge(new SequenceRange(2, 2));
        plan.Failed.Renew(1);
        plan.Failed.Renew(2);
        Assert.Equal([1ul], plan.Failed.News);
    }

    [Fact]
    public void NextLeader_GoesOnCounting_AndDoesNotDeliverWhatWasGivenUp()
    {
        var plan = Plan(Twice, new() { [1] = 2, [2] = 1 });
        plan.Restore(3, [new SequenceRange(1, 3)]);
        Assert.Equal([1ul], plan.Failed.GivenUp);
        plan.Assign(1, 3);
        Assert.Equal([(2ul, 2u), (3ul, 1u)], plan.PushAll(_member, now: Second));
        plan.Expire(2 * Second, 1);
        Assert.Equal([1ul, 2ul], plan.Failed.GivenUp);
        Assert.Equal([(3ul, 2u)], plan.PushAll(_member, now: 2 * Second));
    }

    [Fact]
    public void NextLeader_GoesOnWithTheNextWait()
    {
        var plan = Plan(new ChannelPolicy { RedeliveryWaits = [.. Enumerable.Range(1, 9).Select(static i => TimeSpan.FromSeconds(i))] }, new() { [1] = 4 });
        plan.Restore(1, [new SequenceRange(1, 1)]);
        plan.Assign(1, 1);
        plan.PushAll(_member, now: Second);
        Assert.Equal(7 * Second, plan.NextDeadline);
    }

    [Fact]
    public void NothingNewIsSent_WhileMuchThatWasGivenUpWaitsForItsEnd()
    {
        var member = Plans.NewMember(1, maxInFlight: 2000);
        var plan = new SubscriptionPlan(isQueueGroup: false, new ChannelPolicy { MaxDeliveries = 1 });
        plan.AddMember(member);
        plan.Assign(1, 2000);
        plan.PushAll(member, now: Second);
        plan.Expire(2 * Second, 1);
        plan.Assign(1, 5000);
        Assert.Equal(2000ul, plan.LastSent);
        plan.Acknowledge(new SequenceRange(1, 1000));
        plan.Assign(1, 5000);
        Assert.Equal(4000ul, plan.LastSent);
    }

    [Fact]
    public void WhereNoPolicyAsksForIt_NothingIsCounted()
    {
        var plan = Plan(ChannelPolicy.Default);
        plan.Assign(1, 1);
        for (var now = Second; now < 9 * Second; now += Second)
        {
            Assert.Single(plan.PushAll(_member, now));
            plan.Expire(now + Second, 1);
        }

        Assert.Empty(plan.Failed.News);
    }

    private SubscriptionPlan Plan(ChannelPolicy policy, Dictionary<ulong, uint>? failed = null)
    {
        var plan = new SubscriptionPlan(isQueueGroup: false, policy, failed);
        plan.AddMember(_member);
        return plan;
    }
}
