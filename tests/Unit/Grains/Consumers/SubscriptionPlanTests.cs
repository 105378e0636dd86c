using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

public sealed class SubscriptionPlanTests
{
    private const long Second = TimeSpan.TicksPerSecond;

    [Fact]
    public void IdleMembers_TakeTurns()
    {
        (var plan, var members) = Group(3);
        plan.Assign(1, 9);
        Assert.All(members, member => Assert.Equal(3, plan.PushAll(member, now: 1).Count));
    }

    [Fact]
    [Trait("Features", "D25")]
    public void MemberWithFewestPending_IsChosen()
    {
        (var plan, var members) = Group(2);
        plan.Assign(1, 4);
        ulong[] first = [.. plan.PushAll(members[0], now: 1).Select(static pushed => pushed.Sequence)];
        plan.PushAll(members[1], now: 1);
        foreach (var sequence in first)
        {
            plan.Acknowledge(new SequenceRange(sequence, sequence));
        }

        plan.Assign(1, 6);
        Assert.Equal([5ul, 6ul], plan.PushAll(members[0], now: 1).Select(static pushed => pushed.Sequence));
        Assert.Empty(plan.PushAll(members[1], now: 1));
    }

    [Fact]
    public void StalledMembers_LeaveThePositionWhereItIs()
    {
        (var plan, _) = Group(2, maxInFlight: 1);
        plan.Assign(1, 10);
        Assert.Equal(2ul, plan.LastSent);
        Assert.Equal(2, plan.PendingCount);
    }

    [Fact]
    public void AckWait_RunsFromThePushAndNotFromThePlan()
    {
        (var plan, var members) = Group(1);
        plan.Assign(1, 1);
        plan.Expire(10 * Second, 1);
        Assert.Null(plan.NextDeadline);
        plan.PushAll(members[0], now: 10 * Second);
        Assert.Equal(11 * Second, plan.NextDeadline);
        plan.Expire((11 * Second) - 1, 1);
        Assert.Empty(plan.PushAll(members[0], now: 11 * Second));
        plan.Expire(11 * Second, 1);
        Assert.Equal([(1ul, 1u)], plan.PushAll(members[0], now: 11 * Second));
    }

    [Fact]
    [Trait("Features", "O3")]
    public void Restored_PendingComesFirstFlaggedAndBeyondMaxInFlight()
    {
        var plan = new SubscriptionPlan(isQueueGroup: false);
        plan.Restore(5, [new SequenceRange(2, 3), new SequenceRange(5, 5)]);
        var member = Plans.NewMember(1, maxInFlight: 1);
        plan.AddMember(member);
        plan.Assign(1, 9);
        Assert.Equal([(2ul, 1u), (3ul, 1u), (5ul, 1u)], plan.PushAll(member, now: 1));
        plan.Acknowledge(new SequenceRange(2, 5));
        plan.Assign(1, 9);
        Assert.Equal([(6ul, 0u)], plan.PushAll(member, now: 1));
    }

    [Fact]
    public void Restored_WhatMayHaveBeenSentComesFlaggedAndWithinMaxInFlight()
    {
        var plan = new SubscriptionPlan(isQueueGroup: false);
        plan.Restore(2, [new SequenceRange(2, 2)], maybeSent: 5);
        var member = Plans.NewMember(1, maxInFlight: 2);
        plan.AddMember(member);
        plan.Assign(1, 9);
        Assert.Equal([(2ul, 1u), (3ul, 1u)], plan.PushAll(member, now: 1));
        plan.Acknowledge(new SequenceRange(2, 3));
        plan.Assign(1, 9);
        Assert.Equal([(4ul, 1u), (5ul, 1u)], plan.PushAll(member, now: 1));
        plan.Acknowledge(new SequenceRange(4, 5));
        plan.Assign(1, 9);
        Assert.Equal([(6ul, 0u), (7ul, 0u)], plan.PushAll(member, now: 1));
    }

    [Fact]
    public void LeavingMember_HandsOverWhatItHadFlagged()
    {
        (var plan, var members) = Group(2, maxInFlight: 2);
        plan.Assign(1, 4);
        ulong[] left = [.. plan.PushAll(members[0], now: 1).Select(static pushed => pushed.Sequence)];
        plan.PushAll(members[1], now: 1);
        plan.RemoveMember(members[0]);
        plan.Assign(1, 4);
        Assert.Equal(left.Select(static sequence => (sequence, 1u)), plan.PushAll(members[1], now: 1));
    }

    [Fact]
    public void LeavingMember_HandsOverWhatItNeverGotUnflagged()
    {
        (var plan, var members) = Group(1);
        plan.Assign(1, 2);
        plan.RemoveMember(members[0]);
        var next = Plans.NewMember(2);
        plan.AddMember(next);
        plan.Assign(1, 3);
        Assert.Equal([(1ul, 0u), (2ul, 0u), (3ul, 0u)], plan.PushAll(next, now: 1));
    }

    [Fact]
    public void MessageThatComesAfterLaterOnes_IsNotNew()
    {
        (var plan, var members) = Group(2);
        plan.Assign(1, 2);
        plan.RemoveMember(members[0]);
        plan.Assign(1, 3);
        Assert.Equal([(2ul, 0u), (1ul, 1u), (3ul, 0u)], plan.PushAll(members[1], now: 1));
    }

    [Fact]
    public void Ack_CountsWhicheverMemberOwnsTheMessage()
    {
        (var plan, var members) = Group(1);
        plan.Assign(1, 3);
        plan.PushAll(members[0], now: 1);
        plan.AddMember(Plans.NewMember(2));
        plan.Expire(2 * Second, 1);
        Assert.Equal(3, plan.Acknowledge(new SequenceRange(1, 3)));
        Assert.Equal(0, plan.PendingCount);
        Assert.All(plan.Members, static member => Assert.Equal(0, member.PendingCount));
    }

    [Theory]
    [InlineData(0, ulong.MaxValue, 3)]
    [InlineData(99, 99, 0)]
    [InlineData(2, 2, 1)]
    [InlineData(0, 0, 0)]
    public void AnyAck_FreesWhatIsPendingAndNothingElse(ulong first, ulong last, int freed)
    {
        (var plan, var members) = Group(1);
        plan.Assign(1, 3);
        plan.PushAll(members[0], now: 1);
        Assert.Equal(freed, plan.Acknowledge(new SequenceRange(first, last)));
        Assert.Equal(3 - freed, plan.PendingCount);
    }

    [Fact]
    public void PushToAnInboxWithoutASubscriber_WaitsAndGoesAgainUnflagged()
    {
        (var plan, var members) = Group(1);
        plan.Assign(1, 3);
        ulong[] pushed = [.. plan.PushAll(members[0], now: 1).Select(static one => one.Sequence)];
        plan.Return(members[0], pushed, now: 1);
        var until = Assert.NotNull(members[0].ParkedUntil);
        Assert.Equal(until, plan.NextDeadline);
        plan.WakeMembers(until);
        Assert.Equal([(1ul, 0u), (2ul, 0u), (3ul, 0u)], plan.PushAll(members[0], until));
    }

    [Fact]
    public void PushThatMayHaveArrived_GoesAgainFlagged()
    {
        (var plan, var members) = Group(1);
        plan.Assign(1, 2);
        plan.PushAll(members[0], now: 1);
        plan.Return(members[0], [1, 2], now: 1, mayHaveArrived: true);
        var until = Assert.NotNull(members[0].ParkedUntil);
        plan.WakeMembers(until);
        Assert.Equal([(1ul, 1u), (2ul, 1u)], plan.PushAll(members[0], until));
    }

    [Fact]
    public void WhatWaitsForACrashedMember_GoesToAnotherOneAfterTheAckWait()
    {
        (var plan, var members) = Group(2);
        plan.Assign(1, 4);
        plan.PushAll(members[1], now: Second);
        MissAll(plan, members[0], now: Second);

        plan.Expire((2 * Second) - 1, 1);
        plan.Assign(1, 4);
        Assert.Empty(plan.PushAll(members[1], (2 * Second) - 1));

        plan.Acknowledge(new SequenceRange(2, 2));
        plan.Acknowledge(new SequenceRange(4, 4));
        MissUntil(plan, members[0], 2 * Second);
        plan.Assign(1, 4);
        Assert.Equal([1ul, 3ul], plan.PushAll(members[1], 2 * Second).Select(static pushed => pushed.Sequence));
    }

    [Fact]
    public void CrashedMember_GetsOneMessageAtATimeUntilAPushReachesIt()
    {
        (var plan, var members) = Group(2);
        plan.Assign(1, 2);
        plan.PushAll(members[1], now: Second);
        MissAll(plan, members[0], now: Second);
        MissUntil(plan, members[0], 2 * Second);
        plan.Assign(1, 8);
        Assert.Equal((1, 7), (members[0].Outgoing.Count, members[1].PendingCount));

        // The next member gets that one as soon as it turns out that the first one is still away.
        MissAll(plan, members[0], now: 2 * Second);
        plan.Expire(2 * Second, 1);
        plan.Assign(1, 8);
        Assert.Equal((0, 8), (members[0].Outgoing.Count, members[1].PendingCount));

        MissUntil(plan, members[0], 5 * Second);
        plan.Assign(1, 9);
        Assert.Single(plan.PushAll(members[0], 5 * Second));
        plan.Delivered(members[0]);
        plan.Assign(1, 12);
        Assert.Equal(3, plan.PushAll(members[0], 5 * Second).Count);
    }

    [Fact]
    public void OnlyMember_KeepsWhatWaitsForItUntilItIsBackOrAnotherOneJoins()
    {
        (var plan, var members) = Group(1);
        plan.Assign(1, 3);
        MissAll(plan, members[0], now: Second);
        MissUntil(plan, members[0], 8 * Second);
        plan.Assign(1, 3);
        Assert.Equal([(1ul, 0u), (2ul, 0u), (3ul, 0u)], plan.PushAll(members[0], 9 * Second));

        plan.Return(members[0], [1, 2, 3], now: 9 * Second);
        var next = Plans.NewMember(2);
        plan.AddMember(next);
        MissUntil(plan, members[0], 12 * Second);
        plan.Assign(1, 3);
        Assert.Equal([(1ul, 0u), (2ul, 0u), (3ul, 0u)], plan.PushAll(next, 10 * Second));
    }

    [Fact]
    public void MemberThatCannotBeReached_KeepsWhatItIsAtWorkOn()
    {
        var plan = new SubscriptionPlan(isQueueGroup: true, new ChannelPolicy { RedeliveryWaits = [TimeSpan.FromSeconds(5)] });
        PlannedMember[] members = [Plans.NewMember(1), Plans.NewMember(2)];
        Array.ForEach(members, plan.AddMember);
        plan.Assign(1, 2);
        plan.PushAll(members[0], now: Second);
        plan.PushAll(members[1], now: Second);
        plan.Assign(1, 4);
        MissAll(plan, members[0], now: Second);
        MissUntil(plan, members[0], 2 * Second);
        plan.Assign(1, 4);
        Assert.Equal([3ul, 4ul], plan.PushAll(members[1], 2 * Second).Select(static pushed => pushed.Sequence).Order());
        Assert.Equal(1, members[0].PendingCount);
    }

    [Fact]
    public void MessageThatAMemberDidNotAcknowledgeInTime_GoesToAnotherOneThatHasRoom()
    {
        (var plan, var members) = Group(2);
        plan.Assign(1, 8);
        plan.PushAll(members[0], now: 1);
        plan.PushAll(members[1], now: 1);
        foreach (var sequence in (ulong[])[2, 4, 6, 8])
        {
            plan.Acknowledge(new SequenceRange(sequence, sequence));
        }

        plan.Expire(2 * Second, 1);
        Assert.Equal([(1ul, 1u), (3ul, 1u), (5ul, 1u), (7ul, 1u)], plan.PushAll(members[1], 2 * Second));
    }

    [Fact]
    public void MemberThatIsNotStartedExplicitly_StartsAtItsDeadline()
    {
        var plan = new SubscriptionPlan(isQueueGroup: false);
        var member = Plans.NewMember(1);
        (member.IsStarted, member.StartsBy) = (false, 10 * Second);
        plan.AddMember(member);
        plan.Assign(1, 3);
        Assert.Equal((0ul, 10 * Second), (plan.LastSent, plan.NextDeadline));

        plan.WakeMembers((10 * Second) - 1);
        plan.Assign(1, 3);
        Assert.Equal(0ul, plan.LastSent);

        plan.WakeMembers(10 * Second);
        plan.Assign(1, 3);
        Assert.Equal(3, plan.PushAll(member, 10 * Second).Count);
    }

    [Fact]
    public void EvictedMessage_CountsAsAcknowledgedWhenItsAckWaitEnds()
    {
        (var plan, var members) = Group(1, maxInFlight: 2);
        plan.Assign(1, 2);
        plan.PushAll(members[0], now: 1);
        plan.Assign(8, 12);
        Assert.Empty(plan.PushAll(members[0], now: 1));
        plan.Expire(2 * Second, firstSequence: 8);
        plan.Assign(8, 12);
        Assert.Equal([(8ul, 0u), (9ul, 0u)], plan.PushAll(members[0], 2 * Second));
    }

    [Fact]
    public void MemberThatDoesNotAnswer_GetsNothing()
    {
        (var plan, var members) = Group(2);
        plan.SetHealth(members[0].State.Client, answers: false);
        plan.Assign(1, 4);
        Assert.Empty(plan.PushAll(members[0], now: 1));
        Assert.Equal(4, plan.PushAll(members[1], now: 1).Count);
    }

    [Fact]
    [Trait("Features", "D36")]
    public void MuteSubscriberOfItsOwn_IsNotRedeliveredToUntilItAnswers()
    {
        var plan = new SubscriptionPlan(isQueueGroup: false);
        var member = Plans.NewMember(1);
        plan.AddMember(member);
        plan.Assign(1, 1);
        plan.PushAll(member, now: 1);
        plan.SetHealth(member.State.Client, answers: false);
        plan.Expire(5 * Second, 1);
        Assert.Empty(plan.PushAll(member, 5 * Second));
        plan.SetHealth(member.State.Client, answers: true);
        plan.Expire(6 * Second, 1);
        Assert.Equal([(1ul, 1u)], plan.PushAll(member, 6 * Second));
    }

    /// <summary>Pushes everything planned for a member whose inbox has no subscriber, so the messages return to the plan.</summary>
    private static void MissAll(SubscriptionPlan plan, PlannedMember member, long now) =>
        plan.Return(member, [.. plan.PushAll(member, now).Select(static pushed => pushed.Sequence)], now);

    /// <summary>Pushes in vain to a member whenever the plan says so, up to <paramref name="end"/>.</summary>
    private static void MissUntil(SubscriptionPlan plan, PlannedMember member, long end)
    {
        while (member.ParkedUntil is { } next && next <= end)
        {
            plan.WakeMembers(next);
            plan.Expire(next, 1);
            if (member.Outgoing.Count > 0)
            {
                MissAll(plan, member, next);
            }
        }
    }

    private static (SubscriptionPlan Plan, PlannedMember[] Members) Group(int count, int maxInFlight = 10)
    {
        var plan = new SubscriptionPlan(isQueueGroup: true);
        PlannedMember[] members = [.. Enumerable.Range(1, count).Select(id => Plans.NewMember((ulong)id, maxInFlight))];
        foreach (var member in members)
        {
            plan.AddMember(member);
        }

        return (plan, members);
    }
}
