using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Unit.Gateway.Peers.Routes;
using Xunit;

namespace Bayou.Unit.Gateway.Routing;

public sealed class InterestTableTests
{
    private static readonly InterestSource Clients = new(InterestScope.Cluster);
    private static readonly InterestSource OwnServices = new(InterestScope.ThisServer);

    private readonly InterestTable _table = new();

    /// <summary>Made again for each use, since equal bytes must find the same entry.</summary>
    private static Interest Orders => new("orders"u8.ToArray(), "workers"u8.ToArray());

    [Fact]
    public void Peer_HearsOnlyOfTheSourcesThatItsMessagesReach()
    {
        var router = new SubjectRouter();
        using var one = new FakeRoute(router);
        using var other = new FakeRoute(router);
        _table.Change(Orders, Clients, delta: 1);
        _table.Change(Orders, OwnServices, delta: 10);
        _table.Change(Orders, new InterestSource(InterestScope.Cluster, one.Route), delta: 100);
        other.Route.IsServed = true;

        Assert.Equal(1, _table.WeightFor(one.Route, Orders));
        Assert.Equal(11, _table.WeightFor(other.Route, Orders));
    }

    [Fact]
    public void Entry_GoesWithItsLastSource()
    {
        _table.Change(Orders, Clients, delta: 2);
        _table.Change(Orders, OwnServices, delta: 1);
        _table.Change(Orders, Clients, delta: -2);
        Assert.Equal((0, 1), (_table.CountOf(Orders, Clients), _table.CountOf(Orders, OwnServices)));
        Assert.Throws<InvalidOperationException>(() => _table.Change(Orders, Clients, delta: -1));

        _table.Change(Orders, OwnServices, delta: -1);
        Assert.True(_table.IsEmpty);
    }

    [Fact]
    public void InterestOfARoute_IsNotAnnouncedToAnother()
    {
        var interest = new LocalInterest();
        var router = new SubjectRouter(interest);
        using var one = new FakeRoute(router);
        using var other = new FakeRoute(router);
        interest.Join(one.Route);
        interest.Join(other.Route);
        one.Want("orders", "workers", weight: 3);
        one.EndInterest("orders", "workers");

        Assert.Empty(one.TakeLines().Concat(other.TakeLines()));
    }

    /// <summary>A kind without a row in the table throws.</summary>
    [Fact]
    public void OnlyMessagesOfTheUplink_StayOnTheServer() =>
        Assert.Equal([ConnectionKind.Uplink], Enum.GetValues<ConnectionKind>().Where(static kind => !Forwarding.LeavesServer(kind)));
}
