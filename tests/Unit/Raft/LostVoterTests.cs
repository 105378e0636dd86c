using Bayou.Raft;
using Xunit;

namespace Bayou.Unit.Raft;

/// <summary>Groups whose driver declares voters lost for good.</summary>
public sealed class LostVoterTests
{
    [Fact]
    public void LeaderOfTwo_CommitsOnceItDoesWithoutTheOther()
    {
        var cluster = new TestCluster(2);
        cluster.Elect(1);
        cluster.Isolate(2);
        cluster.Propose(1, 7);
        var leader = cluster[1].Node;
        Assert.Equal(leader.LastIndex - 1, leader.CommitIndex);

        leader.DoWithout([2]);
        Assert.Equal(leader.LastIndex, leader.CommitIndex);
    }

    [Theory]
    [InlineData(5, new ulong[] { 3, 4, 5 })]
    [InlineData(3, new ulong[] { 3 })]
    public void OneOfTwoThatAreLeft_DecidesNothingAlone(int voters, ulong[] lost)
    {
        var cluster = new TestCluster(voters);
        Array.ForEach(lost, cluster.Isolate);
        var node = cluster[1].Node;
        node.DoWithout(lost);
        cluster.Loses = static message => message.To == 2;
        node.Campaign();
        cluster.Run();
        Assert.NotEqual(RaftRole.Leader, node.Role);

        cluster.Loses = static _ => false;
        node.Campaign();
        cluster.Run();
        Assert.Equal((RaftRole.Leader, node.LastIndex), (node.Role, node.CommitIndex));

        cluster.Isolate(2);
        cluster.Propose(1, 7);
        Assert.Equal(node.LastIndex - 1, node.CommitIndex);
    }

    /// <summary>Two of the three that are left would not meet a majority that counts on the lost ones' earlier answers.</summary>
    [Fact]
    public void MajorityThatIsLeft_IsStillNeeded()
    {
        var cluster = new TestCluster(5);
        Array.ForEach<ulong>([3, 4, 5], cluster.Isolate);
        cluster[1].Node.DoWithout([4, 5]);
        cluster[1].Node.Campaign();
        cluster.Run();
        Assert.NotEqual(RaftRole.Leader, cluster[1].Node.Role);
    }
}
