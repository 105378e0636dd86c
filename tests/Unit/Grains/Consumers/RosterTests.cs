using Bayou.Grains.Consumers;
using CsCheck;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

public sealed class RosterTests
{
    private const long Second = TimeSpan.TicksPerSecond;

    private static readonly Gen<(int What, int Which, int Much)[]> Steps = Gen.Select(Gen.Int[0, 8], Gen.Int[0, 40], Gen.Int[0, 4]).Array[1, 120];

    /// <summary>The rules are simple where all members are looked at.</summary>
    [Fact]
    public void Choice_IsThatOfALookAtAllMembers() => Steps.ForAll(
        static steps =>
        {
            var roster = new Roster(isSingleActive: false);
            var rotation = 0;
            foreach (var (what, which, much) in steps)
            {
                Change(roster, what, which, much);
                PlannedMember[] members = [.. roster.Members];
                var owner = members.Length > 0 && much > 0 ? members[which % members.Length] : null;
                Assert.Same(Select(members, ref rotation, static member => member.CanTakeNew && member.Answers), roster.SelectForNew());
                Assert.Same(SelectForAgain(members, ref rotation, owner), roster.SelectForAgain(owner));
                Assert.Equal(members.Min(static member => member.WakesAt) ?? long.MaxValue, roster.NextWaking);
                Assert.Equal(
                    members.Aggregate(default(MemberTally), static (sum, member) => sum + MemberTally.Of(member, isServed: true)), roster.Tally);
            }
        },
        cases: 2000);

    /// <summary>Steps grow with the logarithm of the number of members.</summary>
    [Fact]
    public void MessageToAThousandMembers_TakesFewMoreStepsThanToTen() => Assert.InRange(StepsFor(1000), 1, 4 * StepsFor(10));

    private static long StepsFor(int count)
    {
        const int messages = 2000;
        var plan = new SubscriptionPlan(isQueueGroup: true);
        PlannedMember[] members = [.. Enumerable.Range(1, count).Select(static id => Plans.NewMember((ulong)id))];
        Array.ForEach(members, plan.AddMember);
        var before = plan.Steps;
        for (ulong sequence = 1; sequence <= messages; sequence++)
        {
            plan.WakeMembers((long)sequence);
            plan.Expire((long)sequence, firstSequence: 1);
            plan.Assign(1, sequence);
            Assert.True(plan.TryTakeReady(out var member));
            Assert.Single(plan.PushAll(member, (long)sequence));
            Assert.False(plan.TryTakeReady(out _));
            Assert.Equal(1, plan.Acknowledge(new(sequence, sequence)));
        }

        return plan.Steps - before;
    }

    private static void Change(Roster roster, int what, int which, int much)
    {
        if (what < 2)
        {
            roster.Add(new PlannedMember(Plans.NewMember(1, maxInFlight: 1 + (which % 3)).State) { IsStarted = much > 0, StartsBy = which });
            return;
        }

        if (roster.Members.Count == 0)
        {
            return;
        }

        var member = roster.Members[which % roster.Members.Count];
        switch (what)
        {
            case 2:
                roster.Remove(member);
                break;
            case 3:
                member.Answers = much > 1;
                break;
            case 4:
                member.ParkedUntil = much > 1 ? null : much * Second;
                break;
            case 5:
                member.GoneAt = much > 1 ? null : much * Second;
                break;
            default:
                member.PendingCount = much;
                break;
        }

        roster.Revise(member);
    }

    private static PlannedMember? SelectForAgain(PlannedMember[] members, ref int rotation, PlannedMember? owner) =>
        Select(members, ref rotation, member => member.IsThere && !member.IsStalled && member != owner)
        ?? Select(members, ref rotation, static member => member.IsThere && !member.IsStalled)
        ?? Select(members, ref rotation, static member => member.IsThere)
        ?? owner
        ?? Select(members, ref rotation, static member => member.IsStarted);

    private static PlannedMember? Select(PlannedMember[] members, ref int rotation, Func<PlannedMember, bool> isEligible)
    {
        var start = rotation;
        var best = Enumerable.Range(0, members.Length).Select(i => (start + i) % members.Length)
            .Where(place => isEligible(members[place])).OrderBy(place => members[place].PendingCount).Select(static place => (int?)place).FirstOrDefault();
        rotation = best + 1 ?? rotation;
        return best is { } found ? members[found] : null;
    }
}
