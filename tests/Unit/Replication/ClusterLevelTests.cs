using Bayou.Grains.Interfaces;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Grains.Replicas;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Bayou.Unit.Grains.Metadata;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Bayou.Unit.Grains.Replication;

/// <summary>Decisions about format levels. The simulation's <c>LevelTests</c> have silos that act on them.</summary>
public sealed class ClusterLevelTests
{
    private static readonly SiloNumber A = new(1);
    private static readonly SiloNumber B = new(2);
    private static readonly SiloNumber C = new(3);

    [Theory]
    [InlineData(2, true, 2, null)]
    [InlineData(1, true, 2, "Server b does not know formats of level 2. Upgrade it first.")]
    [InlineData(0, true, 2, "Server b does not know formats of level 2. Upgrade it first.")]
    [InlineData(2, true, 1, "Server c does not know formats of level 2. Upgrade it first.")]
    [InlineData(2, false, 2,
        "Server b is away, and may come back as one that does not know formats of level 2. Start it, or remove it from the cluster.")]
    public void Level_TakesAllServers(uint knownByB, bool isBAlive, uint knownByC, string? obstacle)
    {
        var level = new ClusterLevel(known: 2, required: 1);
        level.OnHeartbeat(B, knownByB, required: 1);
        level.OnHeartbeat(C, knownByC, required: 1);
        Assert.Equal(obstacle, level.ObstacleTo(2, [(B, "b", isBAlive), (C, "c", true)]));
        Assert.Equal("This server does not know formats of level 3. Upgrade it first.", level.ObstacleTo(3, []));
    }

    [Fact]
    public void RestartedServer_HasToReportItsLevelAgain()
    {
        var level = new ClusterLevel(known: 2, required: 1);
        Assert.True(level.OnHeartbeat(B, known: 2, required: 1));
        Assert.False(level.OnHeartbeat(B, known: 2, required: 1));
        level.Forget(B);
        Assert.StartsWith("Server b is away", level.ObstacleTo(2, [(B, "b", true)]), StringComparison.Ordinal);
        Assert.True(level.OnHeartbeat(B, known: 0, required: 0));
        Assert.Equal(1, level.KnownBy(B));
    }

    [Fact]
    public void StoreFollowsTheOthers_AsFarAsItsServerKnowsTheLevel()
    {
        var level = new ClusterLevel(known: 2, required: 1);
        Assert.Equal(1, level.Wanted);
        level.OnHeartbeat(B, known: 3, required: 2);
        level.OnHeartbeat(C, known: 3, required: 3);
        Assert.Equal(2, level.Wanted);
        Assert.Equal(1, level.RequiredByAll([A, B, C], own: A));
        level.Required = 2;
        Assert.Equal(2, level.RequiredByAll([A, B, C], own: A));
        Assert.Equal(1, level.RequiredByAll([A, B, C, new(4)], own: A));
    }

    [Fact]
    public void LevelInForce_KeepsOutServersThatDoNotKnowIt()
    {
        var machine = SiloChangeTests.Founded(3);
        var before = machine.Save();
        machine.Apply(new MetadataCommand { RaiseLevel = new RaiseLevel { Level = 1 } });
        Assert.Equal(before, machine.Save());

        machine.Apply(new MetadataCommand { RaiseLevel = new RaiseLevel { Level = 2 } });
        machine = Copy(machine);
        Assert.Equal(2, machine.Level);
        Assert.Equal(SiloNumber.None, Register(machine, knownLevel: 0));
        Assert.Equal(SiloNumber.None, Register(machine, knownLevel: 1));
        Assert.Equal(new SiloNumber(4), Register(machine, knownLevel: 2));
    }

    [Fact]
    public async Task ServerAlone_RaisesTheLevelByItselfUpToTheOneItKnows()
    {
        using var store = SiloStore.Open(new MemoryDisk(), new StorageOptions { Level = 2 }, static exception => Assert.Fail($"{exception}"));
        await using var host = new ReplicaHost(
            store, new StreamingOptions(), new ReplicationOptions(), ClusterSettings.Alone, ReplicaEnvironment.Of(network: null, TimeProvider.System),
            NullLogger<ReplicaHost>.Instance, static exception => Assert.Fail($"{exception}"));
        host.Start();
        await host.ReadyAsync(TestContext.Current.CancellationToken);
        Assert.NotNull(await host.RequireLevelAsync(3));
        Assert.Equal((1, 1), (host.Level, store.Level));
        Assert.Null(await host.RequireLevelAsync(2));
        Assert.Equal((2, 2), (host.Level, store.Level));
    }

    private static MetadataStateMachine Copy(MetadataStateMachine machine)
    {
        var copy = new MetadataStateMachine();
        copy.Restore(machine.Save());
        return copy;
    }

    private static SiloNumber Register(MetadataStateMachine machine, uint knownLevel) => machine.Apply(new MetadataCommand
    {
        RegisterSilo = new RegisterSilo { Name = "new", Silo = ByteString.CopyFrom(new byte[16]), KnownLevel = knownLevel },
    }).Silo;
}
