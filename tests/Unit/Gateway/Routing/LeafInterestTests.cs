using System.Text;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Unit.Gateway.Peers.Routes;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Routing;

public sealed class LeafInterestTests
{
    [Fact]
    public void WeightsForAllLeavesAtOnce_AreThoseForEach()
    {
        var (router, table, jobs) = (new SubjectRouter(), new InterestTable(), new Interest("jobs"u8.ToArray(), "workers"u8.ToArray()));
        using var route = new FakeRoute(router);
        Peer[] leaves = [Leaf.Of(router, "a"), Leaf.Of(router, "a"), Leaf.Of(router, "b"), Leaf.Of(router, "c", isIsolated: true)];
        Peer[] sources = [.. leaves, Leaf.Of(router, "hub", isHub: true), route.Route];
        table.Change(jobs, new(InterestScope.Cluster), delta: 1);
        table.Change(jobs, new(InterestScope.Cluster, route.Route) { Origin = "b"u8.ToArray() }, delta: 2);
        foreach (var (index, peer) in sources.Index())
        {
            table.Change(jobs, new(InterestScope.Cluster, peer) { Origin = peer.Origin }, delta: 4 << index);
        }

        Assert.Equal(leaves.Select(leaf => table.WeightFor(leaf, jobs)), leaves.Select(table.WeighForLeaves(jobs).For));
    }

    /// <summary>Several leaves or several hubs in one cluster are no loop. A leaf and a hub are.</summary>
    [Theory, InlineData(false, false), InlineData(false, true), InlineData(true, false), InlineData(true, true)]
    public void MarkOfALoop_GoesBackToItsCluster_OnlyFromItsLeafToItsHubOrTheOtherWay(bool isFromHub, bool isToHub)
    {
        var router = new SubjectRouter();
        var (source, listener) = (Leaf.Of(router, "a", isFromHub), Leaf.Of(router, "a", isToHub, givesWay: true));
        var interest = new InterestSource(InterestScope.Cluster, source) { Origin = source.Origin };

        Assert.Equal((false, isFromHub != isToHub), (interest.IsToldTo(listener), (interest with { IsOfMark = true }).IsToldTo(listener)));
        Assert.False((interest with { IsOfMark = true }).IsToldTo(Leaf.Of(router, "a", isToHub)));
    }

    [Fact]
    public void Route_HearsOfTheInterestOfAHub_OnlyWhileItIsCarried()
    {
        var interest = new LocalInterest(hasLeaves: true);
        var router = new SubjectRouter(interest);
        using var route = new FakeRoute(router);
        route.Route.Remote = FakeRoute.Info("other") with { TakesOrigins = true, EndsInterestByOrigin = true };
        var hub = Leaf.Of(router, "centre", isHub: true);
        interest.Join(route.Route);
        hub.Subscriptions.Set(router, "early"u8, "q"u8, weight: 2);
        Assert.Empty(route.TakeLines());

        interest.Carry(hub, [route.Route]);
        hub.Subscriptions.Set(router, "late"u8, queueGroup: [], weight: 0);
        Assert.Equal(["LS+ centre $G early q 2", "LS+ centre $G late"], route.TakeLines());

        interest.Carry(hub, []);
        Assert.Equal(["LS- centre $G early q", "LS- centre $G late"], route.TakeLines());
    }

    /// <summary>A leaf connection that writes nothing.</summary>
    private sealed class Leaf(PacedTransport line, OutboundQueue outbound, SubjectRouter router, ConnectionStatistics statistics)
        : LeafPeer(new ConnectionId(1), line, outbound, router, statistics)
    {
        public static Leaf Of(SubjectRouter router, string cluster, bool isHub = false, bool isIsolated = false, bool givesWay = false)
        {
            var time = new FakeTimeProvider();
            var line = new PacedTransport(new FakeTransport(), bytesPerSecond: 1, time);
            var outbound = new OutboundQueue(line, new WriteDeadline(time, TimeSpan.MaxValue, static () => { }), 1 << 20, time);
            return new Leaf(line, outbound, router, new ConnectionStatistics(Moment.Now(time)))
            {
                Subjects = new LeafRules(new SubjectPermissions(), new UserPermissions(), new PeerFence([], []), hasDialed: isHub),
                MaxPendingBytes = 1 << 20,
                Origin = Encoding.ASCII.GetBytes(cluster),
                IsHub = isHub,
                IsIsolated = isIsolated,
                GivesWay = givesWay,
            };
        }
    }
}
