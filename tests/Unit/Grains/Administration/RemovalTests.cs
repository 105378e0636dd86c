using Bayou.Grains.Administration;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Replication.Peers;
using Xunit;

namespace Bayou.Unit.Grains.Administration;

public sealed class RemovalTests
{
    [Fact]
    public void LiveSilo_MayGo() => Assert.Null(Obstacle(new TestCluster(4).With("orders"), 1));

    [Fact]
    public void DeadSilo_MayGo() => Assert.Null(Obstacle(new TestCluster(4).With("orders").Kill(1), 1));

    [Fact]
    public void LiveSiloBesideADeadOne_StaysBecauseOfTheMetadata() =>
        Assert.Contains("metadata", Obstacle(new TestCluster(3).With("orders").Kill(3), 1), StringComparison.Ordinal);

    /// <summary>Six silos, of which five vote in the metadata; the channel is on three of them, one of which is dead.</summary>
    [Fact]
    public void SiloWhoseChannelWouldLoseItsQuorum_Stays()
    {
        var cluster = new TestCluster(6).With("orders");
        var replicas = cluster.Metadata.Channels["orders"].Replicas.Select(replica => new ReplicaId(replica).Silo.Value).ToList();
        cluster.Kill(replicas[1]).Kill(replicas[2]);
        Assert.Contains("orders", Obstacle(cluster, replicas[0]), StringComparison.Ordinal);
    }

    [Fact]
    public void LostSiloWithTheOnlyCopy_MayGoAfterAWarningThatNamesTheStream()
    {
        var cluster = new TestCluster(3).With("*ONE", replicas: 1).With("orders").Kill(1);
        Assert.Null(Obstacle(cluster, 1));
        var losses = Losses(cluster, 1);
        Assert.Equal(["*ONE"], losses.Emptied);
        Assert.Empty(losses.Released);
        Assert.StartsWith("silo1 has the only copy of stream ONE. ", Assert.Single(losses.Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(4, true)]
    [InlineData(5, false)]
    public void HalfCopiedReplica_IsNoCopy_UnlessItMayStillApplyItsVote(ulong committed, bool isEmptied)
    {
        var cluster = new TestCluster(3).With("orders", replicas: 2).Kill(1);
        ref var learner = ref cluster.Replica("orders", 2);
        var source = new ReplicaId(new SiloNumber(1)).Value;
        learner = learner with { Role = ReplicaRole.Follower, Voters = [source], AppliedIndex = 4, CommitIndex = committed };
        Assert.Equal(isEmptied, Losses(cluster, 1).Emptied.Contains("orders"));
    }

    [Fact]
    public void LostSiloWithOneOfTwoCopies_LosesNothing()
    {
        var losses = Losses(new TestCluster(3).With("orders", replicas: 2).Kill(1), 1);
        Assert.Equal(["orders"], losses.Released);
        Assert.Empty(losses.Warnings);
    }

    [Fact]
    public void LostSiloOfAChannelWithoutMajority_MayGoAfterAWarning()
    {
        var cluster = new TestCluster(5).With("orders").Kill(1).Kill(2);
        Assert.Null(Obstacle(cluster, 1));
        Assert.Equal(["orders"], Losses(cluster, 1).Released);
        Assert.StartsWith("Most copies of channel orders are away", Assert.Single(Losses(cluster, 1).Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void ChannelsThatGetFewerReplicas_AreWarnedOf()
    {
        var cluster = new TestCluster(3).With("orders").With("invoices");
        Assert.Equal(["Groups that will have one replica less, since no server is left that could take it: 2."],
            RemovalCheck.Warnings(cluster.Metadata, After(cluster, 1)));
        Assert.Empty(RemovalCheck.Warnings(cluster.Metadata, cluster.Metadata));
    }

    [Fact]
    public void WhatMoves_IsSaidByName()
    {
        var cluster = new TestCluster(4).With("orders");
        Assert.Equal(
            [new ReplicaMove(0, null, "silo1", null), new ReplicaMove(1, "orders", "silo1", "silo4")],
            PlacementDifference.Between(cluster.Metadata, After(cluster, 1)));
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public void RemovalOfALostSilo_IsFinal_OnceAGroupThatNeedsItsVoteHasLetGoOfIt(int replicas, bool isFinal)
    {
        var cluster = new TestCluster(3).With("orders", replicas).With("invoices").Kill(1);
        cluster.Metadata.Apply(new MetadataCommand { RemoveSilo = new RemoveSilo { Silo = 1 } });
        Assert.False(IsFinal(cluster, 1));

        Settle(cluster, "orders");
        Assert.Equal(isFinal, IsFinal(cluster, 1));
    }

    [Fact]
    public void RemovalOfALiveSilo_IsFinal_OnceItHoldsNothing()
    {
        var cluster = new TestCluster(4).With("orders");
        cluster.Metadata.Apply(new MetadataCommand { RemoveSilo = new RemoveSilo { Silo = 1 } });
        Assert.False(IsFinal(cluster, 1));

        Settle(cluster, "orders");
        Assert.True(IsFinal(cluster, 1));
    }

    [Fact]
    public void SiloThatOnlyAnotherOneHears_IsNotLost()
    {
        var cluster = new TestCluster(3).With("orders").Kill(3);
        Assert.StartsWith("silo1 does not hear silo3, but silo2 does.", ObstacleWhereSilo2Hears([1, 2, 3]), StringComparison.Ordinal);
        Assert.Null(ObstacleWhereSilo2Hears([1, 2]));
        Assert.Null(ObstacleWhereSilo2Hears(heard: null));

        string? ObstacleWhereSilo2Hears(ulong[]? heard) => RemovalCheck.Obstacle(new SiloNumber(3), After(cluster, 3), cluster.Known with
        {
            Facts = new Dictionary<SiloNumber, ServerFacts> { [new SiloNumber(2)] = new([], Disk: null) { Heard = heard } },
        });
    }

    /// <summary>The orderly removal of silo 1 has just begun when it goes down, and another silo with it.</summary>
    [Theory]
    [InlineData(2, 2, false)]
    [InlineData(3, 2, false)]
    [InlineData(3, 5, true)]
    public void LeavingSiloThatIsDown_MakesWay_OnlyIfTheOthersHaveEverything(int replicas, ulong lost, bool mayMakeWay)
    {
        var cluster = new TestCluster(5).With("orders", replicas);
        cluster.Metadata.Apply(new MetadataCommand { RemoveSilo = new RemoveSilo { Silo = 1 } });
        var known = cluster.Kill(1).Kill(lost).Known;
        Assert.Equal(mayMakeWay, RemovalCheck.MayMakeWay(new SiloNumber(1), known, ClusterSummarizer.Of(known, static _ => null, [])));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void LostSiloBesideADamagedReplica_IsReleasedAfterAWarning(int replicas)
    {
        var cluster = new TestCluster(5).With("orders", replicas).Kill(1);
        cluster.Leader("orders") = cluster.Leader("orders") with { Role = ReplicaRole.Follower, IsDamaged = true };
        Assert.Equal(["orders"], Losses(cluster, 1).Released);
        Assert.StartsWith("Most copies of channel orders are away or damaged", Assert.Single(Losses(cluster, 1).Warnings), StringComparison.Ordinal);
    }

    /// <summary>Such a leader keeps its voters until they have left the cluster, so the removal must not wait for it.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void LostSiloBesideADamagedLeader_IsReleased_WithAWarningIfNoWholeCopyIsLeft(bool isOtherDamaged)
    {
        var cluster = new TestCluster(3).With("orders").Kill(1);
        cluster.Leader("orders") = cluster.Leader("orders") with { IsDamaged = true };
        cluster.Replica("orders", 3) = cluster.Replica("orders", 3) with { IsDamaged = isOtherDamaged };
        Assert.Equal(["orders"], Losses(cluster, 1).Released);
        Assert.Equal(isOtherDamaged, Losses(cluster, 1).Warnings.Count > 0);
    }

    /// <summary>Five of the six silos vote, and the sixth is down.</summary>
    [Fact]
    public void VoteThatGoesToASiloThatIsDown_HoldsUpARemovalBesideAnOlderRelease()
    {
        var cluster = new TestCluster(6).Kill(6);
        var mixed = cluster.Known with { LevelOf = static silo => silo.Value == 3 ? 4 : 5 };
        Assert.Contains("Start silo6, remove it first, or upgrade silo3", ObstacleIn(mixed, 2), StringComparison.Ordinal);
        Assert.Null(ObstacleIn(mixed, 6));
        Assert.Null(ObstacleIn(mixed with { LevelOf = static _ => 5 }, 2));

        string? ObstacleIn(ClusterView known, ulong silo) => RemovalCheck.Obstacle(new SiloNumber(silo), After(cluster, silo), known);
    }

    private static void Settle(TestCluster cluster, string channel)
    {
        var placement = cluster.Metadata.Channels[channel];
        cluster.Metadata.Apply(new MetadataCommand { SettleGroup = new SettleGroup { Group = placement.Group.Value, Replicas = { placement.Leaving } } });
    }

    private static bool IsFinal(TestCluster cluster, ulong silo) =>
        RemovalCheck.IsFinal(new SiloNumber(silo), cluster.Known, ClusterSummarizer.Of(cluster.Known, static _ => null, []));

    private static string? Obstacle(TestCluster cluster, ulong silo) => RemovalCheck.Obstacle(new SiloNumber(silo), After(cluster, silo), cluster.Known);

    private static RemovalCheck.Losses Losses(TestCluster cluster, ulong silo) =>
        RemovalCheck.LossesOf(new SiloNumber(silo), After(cluster, silo), cluster.Known, ClusterSummarizer.Of(cluster.Known, static _ => null, []));

    private static MetadataStateMachine After(TestCluster cluster, ulong silo) =>
        cluster.Metadata.Preview(new MetadataCommand { RemoveSilo = new RemoveSilo { Silo = silo } }, out _);
}
