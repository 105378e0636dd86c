using Bayou.Grains.Channels;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>Effects of a channel's policy on the delivery plan.</summary>
public sealed class ChannelPolicyTests
{
    private const long Second = TimeSpan.TicksPerSecond;

    private static readonly ChannelPolicy SingleActive = new() { IsSingleActive = true };
    private static readonly ChannelPolicy Waits = new() { RedeliveryWaits = [TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(5)] };

    [Fact]
    public void NarrowestEntry_CountsAsAWhole()
    {
        var options = new StreamingOptions
        {
            ChannelPolicies = new Dictionary<string, ChannelPolicy>
            {
                ["orders.new"] = SingleActive,
                ["orders.*"] = Waits,
                [">"] = new() { RedeliveryWaits = [TimeSpan.FromDays(1)] },
            },
        };
        Assert.Same(SingleActive, ChannelPolicyResolver.Resolve(options, "orders.new"));
        Assert.Same(Waits, ChannelPolicyResolver.Resolve(options, "orders.old"));
        Assert.Equal(TimeSpan.FromDays(1), Assert.Single(ChannelPolicyResolver.Resolve(options, "other").RedeliveryWaits));
        Assert.Same(ChannelPolicy.Default, ChannelPolicyResolver.Resolve(new StreamingOptions(), "other"));
    }

    [Fact]
    public void RedeliveryWaits_GrowWithEachRedelivery_AndTheLastOneHolds()
    {
        (var plan, var members) = Plan(isQueueGroup: false, Waits, 1);
        plan.Assign(1, 1);
        var now = Second;
        foreach (var wait in (long[])[2, 5, 5])
        {
            plan.PushAll(members[0], now);
            Assert.Equal(now + (wait * Second), plan.NextDeadline);
            plan.Expire(now += wait * Second, 1);
        }

        Assert.Equal([(1ul, 3u)], plan.PushAll(members[0], now));
    }

    [Fact]
    public void LongerAckWaitOfTheSubscriber_IsKept()
    {
        var plan = new SubscriptionPlan(isQueueGroup: false, Waits);
        var member = Plans.NewMember(1, ackWaitSeconds: 3);
        plan.AddMember(member);
        plan.Assign(1, 1);
        plan.PushAll(member, now: Second);
        Assert.Equal(4 * Second, plan.NextDeadline);
    }

    [Fact]
    public void SingleActive_TheOldestGetsEverything_AndItsRedeliveriesToo()
    {
        (var plan, var members) = Plan(isQueueGroup: true, SingleActive, 3);
        plan.Assign(1, 4);
        Assert.Equal([1ul, 2ul, 3ul, 4ul], Sequences(plan, members[0], now: 1));
        plan.Expire(2 * Second, 1);
        Assert.Equal([1ul, 2ul, 3ul, 4ul], Sequences(plan, members[0], now: 2 * Second));
        Assert.Empty(Sequences(plan, members[1], now: 2 * Second));
    }

    [Fact]
    public void SingleActive_StandbysDoNotHelpOneThatIsStalled()
    {
        (var plan, var members) = Plan(isQueueGroup: true, SingleActive, 2, maxInFlight: 2);
        Assert.Equal(2ul, plan.Reach);
        plan.Assign(1, 10);
        Assert.Equal(2ul, plan.LastSent);
        Assert.Equal(0, members[1].PendingCount);
    }

    [Fact]
    public void SingleActive_NextInLineBeginsWithWhatTheFormerHadNotAcknowledged_WhenThatLeaves()
    {
        (var plan, var members) = Plan(isQueueGroup: true, SingleActive, 3);
        plan.Assign(1, 3);
        plan.PushAll(members[0], now: 1);
        plan.Acknowledge(new SequenceRange(2, 2));
        plan.RemoveMember(members[0]);
        plan.Assign(1, 5);
        Assert.Equal([(1ul, 1u), (3ul, 1u), (4ul, 0u), (5ul, 0u)], plan.PushAll(members[1], now: 2));
    }

    [Fact]
    public void SingleActive_NextInLineTakesOver_WhenTheFormerDoesNotAnswer_AndKeepsWhatItHas()
    {
        (var plan, var members) = Plan(isQueueGroup: true, SingleActive, 2);
        plan.Assign(1, 2);
        plan.PushAll(members[0], now: 1);
        plan.SetHealth(members[0].State.Client, answers: false);
        plan.Assign(1, 3);
        Assert.Equal([(1ul, 1u), (2ul, 1u), (3ul, 0u)], plan.PushAll(members[1], now: 2));
        Assert.Equal(0, members[0].PendingCount);

        plan.SetHealth(members[0].State.Client, answers: true);
        plan.Assign(1, 4);
        Assert.Equal([4ul], Sequences(plan, members[1], now: 3));
        Assert.Empty(Sequences(plan, members[0], now: 3));
    }

    [Fact]
    public void SingleActive_NextInLineTakesOver_WhenTheFormerCannotBeReachedForAnAckWait()
    {
        (var plan, var members) = Plan(isQueueGroup: true, SingleActive, 2);
        plan.Assign(1, 1);
        plan.PushAll(members[0], now: 1);
        plan.Assign(1, 3);
        plan.Return(members[0], [.. Sequences(plan, members[0], now: 1)], now: 1);
        plan.Expire(Second, 1);
        plan.Assign(1, 3);
        Assert.Empty(Sequences(plan, members[1], now: Second));
        plan.Expire(Second + 1, 1);
        plan.Assign(1, 4);
        Assert.Equal([1ul, 2ul, 3ul, 4ul], Sequences(plan, members[1], now: Second + 1));
        Assert.Equal(0, members[0].PendingCount);
    }

    [Fact]
    public void SingleActive_UnresponsiveMember_StaysActiveIfTheOthersAreUnresponsiveToo()
    {
        (var plan, var members) = Plan(isQueueGroup: true, SingleActive, 2);
        plan.SetHealth(members[1].State.Client, answers: false);
        plan.SetHealth(members[0].State.Client, answers: false);
        plan.Assign(1, 2);
        Assert.Equal(0ul, plan.LastSent);
        plan.SetHealth(members[0].State.Client, answers: true);
        plan.Assign(1, 2);
        Assert.Equal([1ul, 2ul], Sequences(plan, members[0], now: 1));
    }

    [Fact]
    public void SingleActive_MeansNothingOutsideOfQueueGroups()
    {
        (var plan, var members) = Plan(isQueueGroup: false, SingleActive, 1);
        plan.Assign(1, 2);
        Assert.Equal([1ul, 2ul], Sequences(plan, members[0], now: 1));
    }

    private static (SubscriptionPlan Plan, PlannedMember[] Members) Plan(bool isQueueGroup, ChannelPolicy policy, int members, int maxInFlight = 10)
    {
        var plan = new SubscriptionPlan(isQueueGroup, policy);
        PlannedMember[] planned = [.. Enumerable.Range(1, members).Select(id => Plans.NewMember((ulong)id, maxInFlight))];
        foreach (var member in planned)
        {
            plan.AddMember(member);
        }

        return (plan, planned);
    }

    private static ulong[] Sequences(SubscriptionPlan plan, PlannedMember member, long now) =>
        [.. plan.PushAll(member, now).Select(static pushed => pushed.Sequence)];
}
