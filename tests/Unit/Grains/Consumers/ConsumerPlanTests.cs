using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

public sealed class ConsumerPlanTests
{
    private const long Second = TimeSpan.TicksPerSecond;

    private static readonly ConsumerSettings Settings = new() { Name = "worker", Protocol = 1, AckWait = TimeSpan.FromSeconds(5), MaxPending = 3 };

    [Fact]
    public void AMessageWithoutAck_GoesOutAgainAfterItsWait()
    {
        var plan = PlanWith(Settings, sent: 2);
        Assert.Equal(new SequenceRange(1, 1), plan.Take(new ConsumerAck(1), now: Second));
        plan.Expire((5 * Second) - 1);
        Assert.False(plan.TryPeekAgain(out _));
        plan.Expire(5 * Second);
        Assert.True(plan.TryPeekAgain(out var again));
        Assert.Equal((2UL, 2U), (again, plan.DeliveriesOf(again)));
        plan.Send(again, 5 * Second);
        Assert.False(plan.TryPeekAgain(out _));
        Assert.Equal((1, 1), (plan.PendingCount, plan.RedeliveredCount));
    }

    [Fact]
    public void AtANewAddress_WhatWasDueComesFirst_AndTheRestInOrder()
    {
        var plan = PlanWith(Settings, sent: 3);
        plan.Take(new ConsumerAck(2, AckMeaning.Again), now: Second);
        plan.Expire(Second);
        plan.Change(Settings with { Address = "elsewhere" });
        plan.Expire(2 * Second);
        List<ulong> order = [];
        while (plan.TryPeekAgain(out var again))
        {
            order.Add(again);
            plan.Send(again, 2 * Second);
        }

        Assert.Equal([2, 1, 3], order);
    }

    [Fact]
    public void Progress_RestartsTheAckWait()
    {
        var plan = PlanWith(Settings, sent: 1);
        Assert.Null(plan.Take(new ConsumerAck(1, AckMeaning.Progress), now: 4 * Second));
        plan.Expire(5 * Second);
        Assert.False(plan.TryPeekAgain(out _));
        plan.Expire(9 * Second);
        Assert.True(plan.TryPeekAgain(out _));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(1000)]
    public void AnotherWait_HoldsForMessagesThatAreOut(int seconds)
    {
        var plan = PlanWith(Settings, sent: 1);
        plan.Change(Settings with { AckWait = TimeSpan.FromSeconds(seconds) });
        plan.Expire((seconds * Second) - 1);
        Assert.False(plan.TryPeekAgain(out _));
        plan.Expire(seconds * Second);
        Assert.True(plan.TryPeekAgain(out _));
    }

    [Fact]
    public void AMessageThatIsWantedAgain_WaitsAsLongAsTheClientSays()
    {
        var plan = PlanWith(Settings, sent: 1);
        plan.Take(new ConsumerAck(1, AckMeaning.Again, TimeSpan.FromSeconds(2)), now: 0);
        Assert.Equal(2 * Second, plan.NextDeadline);
        plan.Expire(2 * Second);
        Assert.True(plan.TryPeekAgain(out _));
    }

    [Fact]
    public void AMessageThatIsAlwaysRefused_HoldsUpNoOther()
    {
        var plan = PlanWith(Settings, sent: 2);
        plan.Take(new ConsumerAck(2, AckMeaning.Again), now: 1);
        plan.Take(new ConsumerAck(1, AckMeaning.Again), now: 2);
        var sent = new List<ulong>();
        for (var now = 3; now < 7; now++)
        {
            plan.Expire(now);
            Assert.True(plan.TryPeekAgain(out var again));
            plan.Send(again, now);
            plan.Take(new ConsumerAck(again, AckMeaning.Again), now);
            sent.Add(again);
        }

        Assert.Equal([2, 1, 2, 1], sent);
    }

    [Fact]
    public void AMessageThatWentOutAsOftenAsItMay_IsGivenUp()
    {
        var plan = PlanWith(Settings with { MaxDeliveries = 2 }, sent: 1);
        Assert.Empty(plan.Expire(5 * Second));
        plan.Send(1, 5 * Second);
        Assert.Equal([1], plan.Expire(10 * Second));
        Assert.False(plan.TryPeekAgain(out _));
        Assert.Equal((0, 1), (plan.PendingCount, plan.RedeliveredCount));
        Assert.Equal(new SequenceRange(1, 1), plan.Take(new ConsumerAck(1), 11 * Second));
        Assert.Null(plan.Take(new ConsumerAck(1), 11 * Second));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(0)]
    public void AMessageThatWasGivenUp_StaysSoUnderAHigherLimit_AndANewLeader(int limit)
    {
        var plan = PlanWith(Settings with { MaxDeliveries = 1 }, sent: 1);
        Assert.Equal([1], plan.Expire(5 * Second));
        plan.Failed.ClearNews();
        plan.Change(Settings with { MaxDeliveries = limit });
        var logged = new SubscriptionSnapshot(
            "worker", "", new ClientId(""), 1, 1, [new(1, 1)], plan.Failed.News.ToDictionary(static sequence => sequence, plan.Failed.CountOf), []);
        foreach (var leader in new[] { plan, new ConsumerPlan(Settings with { MaxDeliveries = limit }, logged, startAfter: 0, now: 0) })
        {
            Assert.Empty(leader.Expire(100 * Second));
            Assert.Equal((0, 0, 1UL), (leader.DueCount, leader.PendingCount, leader.FirstUnacknowledged));
        }
    }

    [Fact]
    public void AMessageThatIsDue_IsGivenUpUnderALowerLimit()
    {
        var plan = PlanWith(Settings, sent: 1);
        Assert.Empty(plan.Expire(5 * Second));
        plan.Change(Settings with { MaxDeliveries = 1 });
        Assert.Equal([1], plan.Expire(5 * Second));
        Assert.Equal(0, plan.DueCount);
    }

    [Fact]
    public void WithOneDelivery_NothingCountsAsRedelivered_AndTheShownFloorStays()
    {
        var plan = PlanWith(Settings with { MaxDeliveries = 1 }, sent: 1);
        Assert.Equal([1], plan.Expire(5 * Second));
        Assert.Equal((0, new ConsumerPlace(0, 0)), (plan.RedeliveredCount, plan.ShownFloor));
    }

    [Fact]
    public void ShownPosition_IgnoresMessagesThatWerePassedOver()
    {
        var plan = new ConsumerPlan(Settings, state: null, startAfter: 2, now: 0);
        plan.Send(5, now: 0);
        plan.Send(8, now: 0);
        plan.PassTo(12);
        Assert.Equal((8UL, new ConsumerPlace(0, 2)), (plan.LastDelivered, plan.ShownFloor));
        plan.Take(new ConsumerAck(5), now: 0);
        Assert.Equal(new ConsumerPlace(1, 7), plan.ShownFloor);
        plan.Take(new ConsumerAck(8), now: 0);
        plan.Send(13, now: 0);
        Assert.Equal(new ConsumerPlace(2, 8), plan.ShownFloor);
    }

    [Fact]
    public void Backoff_GivesEachDeliveryItsOwnWait()
    {
        var plan = PlanWith(Settings with { Backoff = [TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(3)] }, sent: 1);
        plan.Expire(Second);
        Assert.True(plan.TryPeekAgain(out _));
        plan.Send(1, Second);
        plan.Expire((4 * Second) - 1);
        Assert.False(plan.TryPeekAgain(out _));
        plan.Expire(4 * Second);
        Assert.True(plan.TryPeekAgain(out _));
    }

    [Theory]
    [InlineData(0, 0, 30, 30)]
    [InlineData(0, 3, 30, 3)]
    [InlineData(2, 0, 2, 2)]
    public void BackoffOfZero_LeavesTheWorkerAnAckWait(int first, int second, int firstWait, int secondWait)
    {
        TimeSpan[] backoff = [TimeSpan.FromSeconds(first), TimeSpan.FromSeconds(second)];
        var plan = PlanWith(Settings with { AckWait = backoff[0], Backoff = backoff }, sent: 1);
        Assert.Equal(firstWait * Second, plan.FindAckDeadline(1));
        plan.Expire(firstWait * Second);
        plan.Send(1, firstWait * Second);
        Assert.Equal((firstWait + secondWait) * Second, plan.FindAckDeadline(1));
    }

    [Fact]
    public void AnAckOfAll_HoldsForEarlierMessages()
    {
        var plan = PlanWith(Settings with { Acks = ConsumerAcks.All }, sent: 3);
        Assert.False(plan.HasRoom);
        Assert.Equal(new SequenceRange(1, 2), plan.Take(new ConsumerAck(2), now: 0));
        Assert.Equal((1, true), (plan.PendingCount, plan.HasRoom));
        Assert.Equal((2UL, 2UL), plan.AckFloor);
    }

    [Fact]
    public void AnAckOfWhatWasNotSent_MeansNothing()
    {
        var plan = PlanWith(Settings, sent: 1);
        Assert.Null(plan.Take(new ConsumerAck(2), now: 0));
        Assert.NotNull(plan.Take(new ConsumerAck(1), now: 0));
        Assert.Null(plan.Take(new ConsumerAck(1), now: 0));
    }

    [Fact]
    public void WhatAnEarlierLeaderHasSent_GoesOutAgainUntilItIsAcknowledged()
    {
        var known = new SubscriptionSnapshot(
            "worker", QueueGroup: "", new ClientId(""), LastSent: 0, ReservedTo: 9, Pending: [], new Dictionary<ulong, uint>(), Members: []);
        var plan = new ConsumerPlan(Settings, known, startAfter: 0, now: 0);
        plan.Inherit(1);
        plan.Inherit(2);
        Assert.Equal(new SequenceRange(2, 2), plan.Take(new ConsumerAck(2), now: 0));
        Assert.True(plan.TryPeekAgain(out var again));
        Assert.Equal((1UL, 2U, 2UL), (again, plan.DeliveriesOf(again), plan.LastSent));
    }

    [Fact]
    public void Floor_IsBelowTheFirstMessageWithoutAckHoweverOftenThatGoesOut()
    {
        var plan = PlanWith(Settings, sent: 3);
        plan.Take(new ConsumerAck(2), now: 0);
        Assert.Equal((0UL, 0UL), plan.AckFloor);
        plan.Expire(5 * Second);
        plan.Send(1, 5 * Second);
        Assert.Equal((0UL, 0UL), plan.AckFloor);
        plan.Take(new ConsumerAck(3), 5 * Second);
        Assert.Equal((0UL, 0UL), plan.AckFloor);
        plan.Take(new ConsumerAck(1), 5 * Second);
        Assert.Equal((4UL, 3UL), plan.AckFloor);
    }

    [Fact]
    public void DeliveriesInVain_AreNewsForTheLog()
    {
        var plan = PlanWith(Settings, sent: 2);
        plan.Take(new ConsumerAck(1, AckMeaning.Again), now: 0);
        plan.Expire(5 * Second);
        Assert.Equal([1UL, 2UL], plan.Failed.News.Order());
    }

    /// <summary>A client whose request got no answer reports it to the next leader as well; and no other client may have taken the message since.</summary>
    [Fact]
    public void AFailedDelivery_CountsOnceAcrossLeaderChanges()
    {
        var failed = new Dictionary<ulong, uint>();
        for (var leader = 1; leader <= 3; leader++)
        {
            var known = new SubscriptionSnapshot(
                "worker", QueueGroup: "", new ClientId(""), LastSent: 1, ReservedTo: 1, Pending: [new SequenceRange(1, 1)], failed, Members: []);
            var plan = new ConsumerPlan(Settings with { MaxDeliveries = 3 }, known, startAfter: 0, now: 0);
            plan.Take(new ConsumerAck(1, AckMeaning.Again, Deliveries: 1), now: 0);
            Assert.Empty(plan.Expire(10 * Second));
            Assert.Equal((1U, 2U), (plan.Failed.CountOf(1), plan.DeliveriesOf(1)));
            failed = new Dictionary<ulong, uint> { [1] = plan.Failed.CountOf(1) };
        }
    }

    [Fact]
    public void MessageThatWasDueAtAChangeOfLeader_IsCountedUpToTheLimit()
    {
        var known = new SubscriptionSnapshot(
            "worker", QueueGroup: "", new ClientId(""), LastSent: 1, ReservedTo: 1, Pending: [new SequenceRange(1, 1)],
            new Dictionary<ulong, uint> { [1] = 1 }, Members: []);
        var (plan, counts) = (new ConsumerPlan(Settings with { MaxDeliveries = 3 }, known, startAfter: 0, now: 0), new List<uint>());
        for (var now = 10 * Second; counts.Count < 5 && plan.Expire(now) is []; now += 10 * Second)
        {
            counts.Add(plan.DeliveriesOf(1));
            plan.Send(1, now);
        }

        Assert.Equal([2U, 3U], counts);
    }

    [Fact]
    public void TheDeliveryThatIsAcknowledged_IsTheLastOne()
    {
        var plan = PlanWith(Settings, sent: 2);
        plan.Expire(5 * Second);
        plan.Send(1, 6 * Second);
        Assert.Equal(new AcknowledgedDelivery(1, Deliveries: 2, Number: 3, TimeSpan.FromSeconds(1)), plan.FindDelivery(1, 7 * Second));
        plan.Take(new ConsumerAck(1), 7 * Second);
        Assert.Null(plan.FindDelivery(1, 7 * Second));
    }

    /// <summary>Without an order it does, as in nats-server.</summary>
    [Theory]
    [InlineData("subject", 1UL, false)]
    [InlineData("subject", 2UL, true)]
    [InlineData("", 1UL, true)]
    public void LateNak_TakesNoKeyFromTheNextWorker(string orderBy, ulong refused, bool isDue)
    {
        var plan = PlanWith(Settings with { OrderBy = orderBy }, sent: 1);
        plan.Expire(5 * Second);
        plan.Send(1, 5 * Second);
        plan.Take(new ConsumerAck(1, AckMeaning.Again, Deliveries: refused), 6 * Second);
        plan.Expire(6 * Second);
        Assert.Equal((isDue, isDue ? 2U : 1U), (plan.TryPeekAgain(out _), plan.Failed.CountOf(1)));
    }

    private static ConsumerPlan PlanWith(ConsumerSettings settings, ulong sent)
    {
        var plan = new ConsumerPlan(settings, state: null, startAfter: 0, now: 0);
        plan.Expire(0);
        for (var sequence = 1UL; sequence <= sent; sequence++)
        {
            Assert.False(plan.Send(sequence, now: 0));
        }

        return plan;
    }
}
