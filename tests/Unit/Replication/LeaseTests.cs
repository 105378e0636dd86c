using Bayou.Raft;
using Bayou.Replication;
using Xunit;

namespace Bayou.Unit.Replication;

public sealed class LeaseTests
{
    private static readonly RaftMessage Request = new() { Kind = MessageKind.Vote, From = 2, Term = 5 };

    [Fact]
    public void Lease_LastsUntilTheLatestEndThatWasConfirmed()
    {
        var lease = new LeaderLease();
        Assert.False(lease.IsHeld(0));
        lease.Extend(term: 1, until: 500);
        lease.Extend(term: 1, until: 400);
        Assert.Equal((true, false), (lease.IsHeld(499), lease.IsHeld(500)));
    }

    [Fact]
    public void SurrenderedLease_ComesBackOnlyInAnotherTerm()
    {
        var lease = new LeaderLease();
        lease.Extend(term: 1, until: 500);
        lease.Surrender(term: 1);
        lease.Extend(term: 1, until: 600);
        Assert.False(lease.IsHeld(100));
        lease.Extend(term: 2, until: 600);
        Assert.True(lease.IsHeld(100));
    }

    [Fact]
    public void Promise_HoldsTheLatestRequestOfEachCandidate_UntilItEnds()
    {
        var promise = new VotePromise(until: 500);
        Assert.True(promise.TryHold(Request, now: 1));
        Assert.True(promise.TryHold(Request with { Term = 6 }, now: 2));
        Assert.True(promise.TryHold(Request with { From = 3, Kind = MessageKind.PreVote }, now: 499));
        Assert.Null(promise.Release(now: 499));
        Assert.Equal([(2UL, 6UL), (3UL, 5UL)], promise.Release(now: 500)!.Select(static held => (held.From, held.Term)));
        Assert.False(promise.TryHold(Request, now: 500));
    }

    [Fact]
    public void Promise_DoesNotStandInTheWayOfATransfer() => Assert.False(new VotePromise(until: 500).TryHold(Request with { IsTransfer = true }, now: 1));

    [Fact]
    public void RenewedPromise_DropsTheRequests()
    {
        var promise = new VotePromise(until: 500);
        promise.TryHold(Request, now: 1);
        promise.Renew(end: 700);
        Assert.Null(promise.Release(now: 700));
    }
}
