using Bayou.Gateway.Logins;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Hosting.Clustering;
using Bayou.Unit.Gateway.Peers.Routes;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Silo;

public sealed class ForeignClientsTests : IDisposable
{
    private const string Discover = "_STAN.discover.mine";

    private readonly FakeTimeProvider _time = new();
    private readonly SubjectRouter _router;
    private readonly RouteMesh _mesh;
    private readonly FakeRoute _nats;
    private readonly FakeLogger<ForeignClients> _log = new();
    private readonly ForeignClients _clients;

    public ForeignClientsTests()
    {
        var interest = new LocalInterest();
        _router = new SubjectRouter(interest);
        _nats = new FakeRoute(_router);
        var cluster = new ClusterOptions { Name = "east" };
        var options = new GatewayOptions { Cluster = cluster };
        _mesh = new RouteMesh(
            new ReloadableSettings(options, TimeProvider.System),
            cluster,
            new ServerIdentity("me", Moment.Now(_time)),
            new AdvertisedAddresses(new ReloadableSettings(options, TimeProvider.System), static () => 4222, static () => 6222),
            interest,
            new ClientUrls(static () => []),
            extension: null,
            _time,
            NullLogger<RouteMesh>.Instance,
            "mine");
        var streaming = new StreamingOptions { ClusterId = "mine" };
        _clients = new ForeignClients(_mesh, streaming, new StoreOrder(streaming, Guid.Empty, _time.GetUtcNow()), _time, _log);
    }

    [Fact]
    public void ForeignServer_IsServedAfterAMomentWithoutAnotherStreamingServer()
    {
        // A long time alone proves nothing about a server that appears now.
        LookAfter(ForeignClients.Moment);
        Assert.False(_mesh.ServesForeignServers);
        Meet();
        LookAfter(TimeSpan.Zero);
        Assert.False(_mesh.ServesForeignServers);
        _nats.Want("_STAN.>");
        LookAfter(ForeignClients.Moment);
        Assert.True(_mesh.ServesForeignServers);
    }

    /// <summary>A client sends its request once, and waits for as long as no server answers.</summary>
    [Fact]
    public void ForeignServerWithoutStreaming_IsServedAsSoonAsItHasIntroducedItsClients()
    {
        Meet();
        LookAfter(TimeSpan.Zero);
        LookAfter(ForeignClients.Introduction);
        Assert.True(_mesh.ServesForeignServers);
    }

    [Fact]
    public void ClientsThatHaveAStreamingServer_StayWithIt()
    {
        Meet();
        _nats.Want(Discover);
        LookAfter(ForeignClients.Moment);
        LookAfter(ForeignClients.Moment);
        Assert.False(_mesh.ServesForeignServers);
        Assert.Single(_log.Collector.GetSnapshot(), static line => line.Level == LogLevel.Warning);

        _nats.EndInterest(Discover);
        LookAfter(ForeignClients.Moment / 2);
        Assert.False(_mesh.ServesForeignServers);
        LookAfter(ForeignClients.Moment);
        Assert.True(_mesh.ServesForeignServers);
    }

    /// <summary>Its clients would otherwise move to whichever server subscribes.</summary>
    [Fact]
    public void ServerThatAnswers_GoesOnWhenAnotherOneComes()
    {
        Meet();
        LookAfter(TimeSpan.Zero);
        LookAfter(ForeignClients.Moment);
        _nats.Want(Discover);
        LookAfter(ForeignClients.Moment);
        Assert.True(_mesh.ServesForeignServers);

        _mesh.OnClosed(_nats.Route);
        LookAfter(TimeSpan.Zero);
        Assert.False(_mesh.ServesForeignServers);
    }

    public void Dispose()
    {
        _clients.Dispose();
        _nats.Dispose();
    }

    private void Meet() => _mesh.OnInfo(_nats.Route, FakeRoute.Info("N1", isBayou: false));

    private void LookAfter(TimeSpan time)
    {
        _time.Advance(time);
        _clients.Look();
    }
}
