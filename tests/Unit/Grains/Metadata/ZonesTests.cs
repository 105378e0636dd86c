using Bayou.Grains.Metadata;
using Bayou.Replication.Peers;
using Xunit;

namespace Bayou.Unit.Grains.Metadata;

/// <summary>Each letter of a layout is the zone of one server, in the order of their numbers; a dash is a server without a zone.</summary>
public sealed class ZonesTests
{
    [Theory]
    [InlineData("abcab", "abc")]
    [InlineData("aabbc", "abc")]
    [InlineData("-abc", "abc")]
    [InlineData("aab", "aba")]
    public void ThreeReplicas_GoToAsManyZonesAsThereAre(string layout, string expected) =>
        Assert.Equal(expected, string.Concat(ZonesOf(layout).Spread(SilosOf(layout), 3).Select(silo => layout[(int)silo.Value - 1])));

    [Theory]
    [InlineData("abc", "")]
    [InlineData("aab", "az:a")]
    [InlineData("ab", "az:a az:b")]
    [InlineData("abca", "az:a")]
    [InlineData("abcab", "")]
    public void AZoneWithHalfOfTheReplicas_IsFatal(string layout, string expected) =>
        Assert.Equal(expected, string.Join(' ', ZonesOf(layout).FindFatal([.. SilosOf(layout).Select(static silo => new ReplicaId(silo).Value)])));

    [Theory]
    [InlineData("-ab", 2)]
    [InlineData("-abc", 3)]
    [InlineData("-", 1)]
    public void ServerWithoutAZone_BlocksNoPlacement(string layout, int replicas) =>
        Assert.True(ZonesOf(layout).AreApart(new SiloLoads().Choose(SilosOf(layout), replicas, absent: [], ZonesOf(layout))));

    [Fact]
    public void Balance_MovesAReplicaOutOfASharedZoneEvenToAFullerServer()
    {
        var silos = SilosOf("aabc");
        var balance = new ReplicaBalance(new() { [silos[0]] = 1, [silos[1]] = 2, [silos[2]] = 1, [silos[3]] = 9 });
        ulong[] replicas = [.. silos.Take(3).Select(static silo => new ReplicaId(silo).Value)];
        Assert.Equal((silos[1], silos[3]), balance.TakeMove(replicas, ZonesOf("aabc"), static _ => true, evensLoad: true));
    }

    private static SiloNumber[] SilosOf(string layout) => [.. layout.Select(static (_, place) => new SiloNumber((ulong)place + 1))];

    private static Zones ZonesOf(string layout) => new("az:", silo => layout[(int)silo.Value - 1] is not '-' and var zone ? [$"az:{zone}"] : []);
}
