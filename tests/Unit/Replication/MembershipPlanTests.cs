using Bayou.Raft;
using Bayou.Raft.Membership;
using Bayou.Replication;
using CsCheck;
using Xunit;

namespace Bayou.Unit.Replication;

public sealed class MembershipPlanTests
{
    [Fact]
    public void MembersAsWanted_NothingIsChanged() =>
        Assert.Null(MembershipPlan.Next(ConfState.OfVoters(1, 2, 3), [1, 2, 3], [], _ => true));

    [Fact]
    public void NewReplica_LearnsFirst()
    {
        var change = MembershipPlan.Next(ConfState.OfVoters(1, 2, 3), [1, 2, 4], [], _ => true)!;
        Assert.Equal(new ConfChangeStep(ConfChangeKind.AddLearner, 4), Assert.Single(change.Steps));
    }

    /// <summary>A group that has lost half of its voters relies on this when it does not wait for a learner that is ahead.</summary>
    [Fact]
    public void ChangeOfVotersThatIsNotJoint_LeavesNoLearner()
    {
        var sets = Enumerable.Range(0, 32).Select(static bits => new ulong[] { 1, 2, 3, 4, 5 }.Where((_, i) => ((bits >> i) & 1) != 0).ToList()).ToList();
        Assert.Empty(
            from voters in sets.Skip(1)
            from learners in sets.Where(set => !set.Intersect(voters).Any())
            from wanted in sets.Skip(1)
            from caughtUp in sets
            let change = MembershipPlan.Next(ConfState.OfVoters(voters) with { Learners = learners }, wanted, [], caughtUp.Contains)
            where change is { EntersJoint: false, Steps: [var step] } && (step.Kind == ConfChangeKind.AddVoter || voters.Contains(step.Replica))
                && learners.Exists(learner => learner != step.Replica)
            select change);
    }

    [Fact]
    public void LearnerThatLags_IsWaitedFor()
    {
        var members = ConfState.OfVoters(1, 2, 3) with { Learners = [4] };
        Assert.Null(MembershipPlan.Next(members, [1, 2, 4], [], _ => false));
    }

    [Fact]
    public void LearnerThatCaughtUp_ChangesPlacesInOneJointStep()
    {
        var members = ConfState.OfVoters(1, 2, 3) with { Learners = [4] };
        var change = MembershipPlan.Next(members, [1, 2, 4], [], _ => true)!;
        Assert.True(change.EntersJoint);
        Assert.Equal([new(ConfChangeKind.AddVoter, 4), new(ConfChangeKind.Remove, 3)], change.Steps);
    }

    [Fact]
    public void LearnerThatLags_DoesNotDelayThePromotionOfAnother()
    {
        var members = ConfState.OfVoters(1, 2, 3, 4, 5) with { Learners = [6, 7] };
        var change = MembershipPlan.Next(members, [1, 2, 3, 6, 7], [], static replica => replica is not (5 or 7))!;
        Assert.True(change.EntersJoint);
        Assert.Equal([new(ConfChangeKind.AddVoter, 6), new(ConfChangeKind.Remove, 5)], change.Steps);
    }

    /// <summary>One of two servers that were to have a copy is away, and the first one is lost: with the vote of the former the latter can go on.</summary>
    [Fact]
    public void GroupThatGrows_WaitsForAsManyAsKeepItAsSafeAsItWas()
    {
        var members = ConfState.OfVoters(1) with { Learners = [2, 3] };
        Assert.Null(MembershipPlan.Next(members, [1, 2, 3], [], static replica => replica == 1));
        Assert.Equal(
            [new(ConfChangeKind.AddVoter, 2), new(ConfChangeKind.AddVoter, 3)],
            MembershipPlan.Next(members, [1, 2, 3], [], static replica => replica != 3)!.Steps);

        members = ConfState.OfVoters(1, 2, 3) with { Learners = [4, 5] };
        Assert.Null(MembershipPlan.Next(members, [1, 2, 3, 4, 5], [], static replica => replica < 4));
    }

    [Fact]
    public void GroupThatShrinks_WaitsUntilThoseThatStayCanCommit()
    {
        var members = ConfState.OfVoters(1, 2, 3);
        Assert.Null(MembershipPlan.Next(members, [3], [], static replica => replica != 3));
        Assert.Equal(
            [new(ConfChangeKind.Remove, 1), new(ConfChangeKind.Remove, 2)], MembershipPlan.Next(members, [3], [], static _ => true)!.Steps);
    }

    [Fact]
    public void LeaderThatIsToLeave_GivesUpItsOfficeFirst()
    {
        var members = ConfState.OfVoters(1, 2, 3) with { Learners = [4] };
        Assert.Equal(3UL, MembershipPlan.Successor(members, leader: 1, [2, 3, 4], replica => replica != 2));
        Assert.Null(MembershipPlan.Successor(members, leader: 2, [2, 3, 4], _ => true));
        Assert.Null(MembershipPlan.Successor(ConfState.OfVoters(1) with { Learners = [4] }, leader: 1, [4], _ => true));
    }

    [Theory]
    [InlineData(true, new ulong[] { 1, 2, 3 }, new ulong[0], new ulong[0])]
    [InlineData(false, new ulong[] { 1, 2, 3 }, new ulong[] { 4 }, new ulong[0])]
    [InlineData(false, new ulong[] { 1, 2, 3 }, new ulong[0], new ulong[] { 1, 2, 4 })]
    [InlineData(false, new ulong[] { 1, 2 }, new ulong[0], new ulong[0])]
    [InlineData(false, new ulong[] { 1, 2, 4 }, new ulong[0], new ulong[0])]
    public void WantedMembers_AreMetByJustThose(bool areMet, ulong[] voters, ulong[] learners, ulong[] outgoing) => Assert.Equal(
        areMet, new WantedMembers([3, 1, 2], []).AreMet(new ConfState { Voters = voters, Learners = learners, VotersOutgoing = outgoing }));

    [Fact]
    public void JointMembership_IsLeftBeforeAnythingElse() =>
        Assert.Null(MembershipPlan.Next(ConfState.OfVoters(1, 2, 4) with { VotersOutgoing = [1, 2, 3] }, [1, 2, 5], [], _ => true));

    [Fact]
    public void AnyMemberships_LeadToTheWantedOneStepByStep() => Gen.Select(
        Gen.ULong[1, 9].HashSet[1, 5], Gen.ULong[1, 9].HashSet[1, 5], Gen.ULong[1, 9].HashSet[0, 3], Gen.ULong[1, 9].HashSet[0, 9])
            .ForAll(static (now, wanted, learn, lag) =>
        {
            learn.ExceptWith(wanted);
            var members = ConfState.OfVoters([.. now]);
            for (var step = 0; step < 20; step++)
            {
                // Those that lag do so for a while.
                var votersBefore = members.Voters.Count;
                if (MembershipPlan.Next(members, [.. wanted.Order()], learn, replica => step >= 8 || !lag.Contains(replica)) is not { } change)
                {
                    if (step < 8)
                    {
                        continue;
                    }

                    Assert.Equal(wanted.Order(), members.Voters);
                    Assert.Equal(learn.Order(), members.Learners);
                    return;
                }

                members = Applied(members, change);
                Assert.True(members.Voters.Count >= Math.Min(votersBefore, wanted.Count), "The group has lost voters on the way.");
            }

            Assert.Fail("It never comes to an end.");
        });

    /// <summary>Membership after a change, once the joint configuration is left again.</summary>
    private static ConfState Applied(ConfState members, ConfChange change)
    {
        var voters = members.Voters.ToHashSet();
        var learners = members.Learners.ToHashSet();
        foreach (var step in change.Steps)
        {
            voters.Remove(step.Replica);
            learners.Remove(step.Replica);
            if (step.Kind == ConfChangeKind.AddVoter)
            {
                voters.Add(step.Replica);
            }

            if (step.Kind == ConfChangeKind.AddLearner)
            {
                learners.Add(step.Replica);
            }
        }

        Assert.NotEmpty(voters);
        return new ConfState { Voters = [.. voters.Order()], Learners = [.. learners.Order()] };
    }
}
