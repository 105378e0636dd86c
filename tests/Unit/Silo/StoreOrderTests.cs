using System.Text.Json;
using Bayou.Gateway.Peers.Routes;
using Bayou.Grains.Interfaces;
using Bayou.Hosting.Clustering;
using Xunit;

namespace Bayou.Unit.Silo;

public sealed class StoreOrderTests
{
    private static readonly DateTimeOffset Start = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Fact]
    public void ServerThatRestarts_FindsItsPlaceFree()
    {
        var first = NewOrder(1);
        var second = NewOrder(2);
        Meet(first, second);
        Assert.True(first.IsFirst);
        Assert.False(second.IsFirst);

        second.OnPeerLost(PeerOf(first));
        Assert.False(second.IsFirst);
        var again = NewOrder(1, Start.AddDays(1));
        Meet(again, second);
        Assert.True(again.IsFirst);
        Assert.False(second.IsFirst);
    }

    /// <summary>No client waits for a store that was lost with its process; otherwise no server would answer at all.</summary>
    [Fact]
    public void StoresInMemory_ComeLastAndByAge()
    {
        var old = NewOrder(9, Start, StoreKind.Memory);
        var young = NewOrder(1, Start.AddSeconds(1), StoreKind.Memory);
        Meet(old, young);
        Assert.Equal((true, false), (old.IsFirst, young.IsFirst));
        young.OnPeerLost(PeerOf(old));
        Assert.True(young.IsFirst);

        var kept = NewOrder(10, Start.AddDays(1));
        Meet(kept, young);
        Assert.Equal((true, false), (kept.IsFirst, young.IsFirst));
    }

    [Theory]
    [InlineData("""{"cluster":"mine","node":"a"}""", false)]
    [InlineData("""{"cluster":"other","node":"a"}""", true)]
    [InlineData("""{"cluster":"other","store":"0"}""", true)]
    [InlineData("""{"cluster":"mine"}""", true)]
    public void ServerOfACluster_ComesFirst(string description, bool isFirst)
    {
        var order = NewOrder(1);
        order.OnPeer(new RoutePeer("N", "N", Address: null), JsonSerializer.Deserialize<JsonElement>(description));
        Assert.Equal(isFirst, order.IsFirst);
    }

    private static void Meet(StoreOrder one, StoreOrder other)
    {
        one.OnPeer(PeerOf(other), Describe(other));
        other.OnPeer(PeerOf(one), Describe(one));
    }

    private static JsonElement Describe(StoreOrder order)
    {
        var description = order.Describe();
        description["cluster"] = "mine";
        return JsonSerializer.SerializeToElement(description);
    }

    private static RoutePeer PeerOf(StoreOrder order) => new($"N{order.GetHashCode()}", "", Address: null);

    private static StoreOrder NewOrder(byte store, DateTimeOffset? start = null, StoreKind kind = StoreKind.File) =>
        new(new StreamingOptions { ClusterId = "mine", Store = kind }, new Guid(store, 0, 0, new byte[8]), start ?? Start);
}
