using Bayou.Raft;
using Xunit;

namespace Bayou.Unit.Raft;

/// <summary>The messages that <see cref="RaftOptions.CoalesceMessages"/> saves, and those that it must not.</summary>
public sealed class CoalescingTests
{
    private readonly TestCluster _cluster = new(3, static options => options with { CoalesceMessages = true });

    public CoalescingTests()
    {
        _cluster.Elect(1);
        _cluster.Delivered.Clear();
    }

    private TestReplica Leader => _cluster[1];

    private TestReplica Follower => _cluster[2];

    [Fact]
    public void ProposalsOfOneReady_TakeOneAppendOneAnswerAndOneNotice()
    {
        for (byte i = 0; i < 10; i++)
        {
            Leader.Node.Propose(new[] { i });
        }

        _cluster.Run();
        Assert.Equal(
            [(MessageKind.Append, 10, false), (MessageKind.AppendResponse, 0, false), (MessageKind.Append, 0, true)],
            _cluster.Delivered.Where(static m => m.To == 2 || m.From == 2).Select(static m => (m.Kind, m.Entries.Length, m.IsCommitNotice)));
        Assert.All(_cluster.All, static replica => Assert.Equal(11ul, replica.Applied[^1].Index));
    }

    [Fact]
    public void AppendsThatArriveTogether_GetOneAnswer()
    {
        RaftMessage[] appends = [ProposeOne(), ProposeOne()];
        Array.ForEach(appends, append => Follower.Node.Step(append));
        Assert.Equal(3ul, Follower.Work().Single().Index);
    }

    [Fact]
    public void Rejection_IsNotMergedWithAnAcknowledgement()
    {
        var (first, _, third) = (ProposeOne(), ProposeOne(), ProposeOne());
        Follower.Node.Step(first);
        Follower.Node.Step(third);
        Assert.Equal([false, true], Follower.Work().Select(static answer => answer.IsRejected));
    }

    [Fact]
    public void CommitBeforeTheEndOfTheLog_IsToldAtOnce()
    {
        var (first, second) = (ProposeOne(), ProposeOne());
        var answer = Follower.Receive(first).Single();
        Follower.Receive(second);
        Assert.Empty(Follower.Receive(Leader.Receive(answer).Single(static m => m.To == 2)));
        Assert.Equal(2ul, Follower.Node.CommitIndex);
    }

    [Fact]
    public void NoticeThatDoesNotFit_IsRejectedAndTheFollowerCatchesUp()
    {
        _cluster.Loses = static m => m is { To: 3, Entries.IsEmpty: false } && m.Commit < 2;
        _cluster.Propose(1, 7);
        Assert.Contains(_cluster.Delivered, static m => m is { From: 3, IsRejected: true });
        Assert.Equal(2ul, _cluster[3].Applied[^1].Index);
    }

    [Fact]
    public void LostAnswer_IsAskedForAgainAfterAHeartbeat()
    {
        _cluster.Loses = static m => m is { From: 3, Kind: MessageKind.AppendResponse };
        _cluster.Propose(1, 7);
        Assert.Equal(1ul, Leader.Node.Members[2].MatchIndex);
        _cluster.Loses = static _ => false;
        _cluster.Tick(1);
        Assert.Equal(2ul, Leader.Node.Members[2].MatchIndex);
    }

    [Fact]
    public void ReplicaWithoutAVote_AnswersANotice()
    {
        _cluster[3].Restart(VoteRestriction.NoVote);
        _cluster.Propose(1, 7);
        Assert.Equal(2ul, Leader.Node.Members[2].MatchIndex);
    }

    /// <summary>Proposes an entry, and returns its append to <see cref="Follower"/>.</summary>
    private RaftMessage ProposeOne()
    {
        Leader.Node.Propose(new byte[] { 1 });
        return Leader.Work().Single(static m => m.To == 2);
    }
}
