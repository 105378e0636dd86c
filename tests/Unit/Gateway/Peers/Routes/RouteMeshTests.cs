using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Peers.Routes;

public sealed class RouteMeshTests
{
    private static readonly ClusterOptions Switching = new() { Name = "east", User = "u", Password = "p", OtherPassword = "" };

    private readonly LocalInterest _interest = new();
    private readonly SubjectRouter _router;
    private readonly ClientUrls _urls = new(static () => ["10.0.0.5:4222"]) { WebSockets = new(static () => ["10.0.0.5:443"]) };
    private readonly RecordingExtension _extension = new();
    private readonly FakeTimeProvider _time = new();
    private readonly Turn _turn = new();
    private readonly List<string> _heardOf = [];

    public RouteMeshTests() => _router = new SubjectRouter(_interest);

    [Theory]
    [InlineData("""{"server_id":"A","bayou":{"node":"A"}}""")]
    [InlineData("""{"server_id":"A","headers":true}""")]
    [InlineData("""{"server_id":"A","server_name":null,"version":null,"host":null,"headers":true}""")]
    [InlineData("{}")]
    public void InfoThatLacksTexts_IsTakenWithEmptyOnes(string json)
    {
        using var peer = new FakeRoute(_router);
        Assert.Equal(ProtocolError.None, RouteInfo.TryRead(System.Text.Encoding.UTF8.GetBytes(json), out var info));

        Assert.Equal(ProtocolError.None, NewMesh().OnInfo(peer.Route, info));

        Assert.Equal(("", "", ""), (info.ServerName, info.Version, info.Host));
    }

    [Theory]
    [InlineData("127.0.0.1", "127.0.0.1", 6222, true)]
    [InlineData("0.0.0.0", "localhost", 6222, true)]
    [InlineData("127.0.0.1", "127.0.0.2", 6222, false)]
    [InlineData("0.0.0.0", "127.0.0.1", 6223, false)]
    public void OwnRoute_IsKnownBeforeItIsDialed(string listening, string host, int port, bool isOwn)
    {
        var mesh = NewMesh(new ClusterOptions { Host = System.Net.IPAddress.Parse(listening), Port = 6222, Routes = [new RouteUrl(host, port)] });
        Assert.Equal(isOwn, mesh.Survey().NamesItself);
    }

    [Theory]
    [InlineData("p", 1)]
    [InlineData("guessed", 0)]
    public void Invitation_IsHeededFromThoseWhoKnowThePassword(string password, int dialed)
    {
        var other = NewMesh(new ClusterOptions { Name = "east", User = "u", Password = password });
        var mesh = NewMesh(new ClusterOptions { Name = "east", User = "u", Password = "p" });

        mesh.OnInvited(other.Invite(System.Net.IPAddress.Loopback));

        Assert.Equal(dialed, _heardOf.Count);
    }

    [Theory]
    [InlineData(null, "")]
    [InlineData("p", "u")]
    public void InvitationWhileThePasswordIsSwitchedOn_GetsItOnlyIfSignedWithIt(string? password, string login)
    {
        var other = NewMesh(new ClusterOptions { Name = "east", User = "u", Password = password });

        NewMesh(Switching).OnInvited(other.Invite(System.Net.IPAddress.Loopback));

        Assert.Equal([$"127.0.0.1:6222 {login}"], _heardOf);
    }

    [Theory]
    [InlineData(null, true, "")]
    [InlineData("p", false, "")]
    [InlineData("p", true, "u")]
    public void IntroducedServer_GetsThePasswordOnlyByOneThatGivesItAndAsksForIt(string? password, bool asks, string login)
    {
        var mesh = NewMesh(Switching);
        var introducer = Call(mesh, "A", password, asks);

        mesh.OnInfo(introducer.Route, FakeRoute.Info("B") with { AuthRequired = true, Ip = "nats-route://own:choice@10.0.0.2:6222/" });

        Assert.Equal([$"10.0.0.2:6222 {login}"], _heardOf);
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData("p", true)]
    public void Caller_IsPassedOnAsAskingForThePasswordOnlyIfItGaveIt(string? password, bool asks)
    {
        var mesh = NewMesh(Switching);
        var other = Call(mesh, "A", "p");
        other.TakeLines();

        Call(mesh, "B", password);

        Assert.Equal(asks, Assert.Single(other.TakeLines()).Contains("\"auth_required\":true", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("old")]
    [InlineData("")]
    public void LastRoundOfAChangeOfPassword_TellsANewTicketToThoseWithTheNewPasswordOnly(string former)
    {
        var mesh = NewMesh(Switching with { Password = "p", OtherPassword = former });
        var (honest, retired, slow) = (Call(mesh, "A", "p"), Call(mesh, "B", former), new FakeRoute(_router));
        slow.Route.Login = retired.Route.Login;
        mesh.Follow(mesh.Options with { ConnectRetries = 1 });
        Assert.Null(_extension.Ticket);

        mesh.Follow(mesh.Options with { OtherPassword = null });

        Assert.Contains(honest.TakeLines(), static line => line.Contains("renewed", StringComparison.Ordinal));
        Assert.DoesNotContain(retired.TakeLines(), static line => line.Contains("renewed", StringComparison.Ordinal));
        Assert.Equal(ProtocolError.Rejected, mesh.OnInfo(slow.Route, FakeRoute.Info("C")));
    }

    [Theory]
    [InlineData("old", false, false)]
    [InlineData("old", true, false)]
    [InlineData("p", false, true)]
    [InlineData("of the other server", true, true)]
    public void LastRoundOfAChangeOfPassword_EndsTheRoutesThatWereDialedWithTheOldOne(string password, bool isConfigured, bool stays)
    {
        var mesh = NewMesh(Switching with { OtherPassword = "old" });
        using var dialed = new FakeRoute(_router, isSolicited: true, isConfigured, password: password);
        using var slow = new FakeRoute(_router, isSolicited: true, isConfigured, password: password);
        Assert.Equal(ProtocolError.None, mesh.OnInfo(dialed.Route, FakeRoute.Info("A")));
        mesh.Greet(slow.Route);

        mesh.Follow(mesh.Options with { OtherPassword = null });

        Assert.Equal(stays, dialed.TakeLines().Any(static line => line.Contains("renewed", StringComparison.Ordinal)));
        Assert.Equal(stays ? null : ClosedReason.RouteRemoved, dialed.Route.ClosedReason);
        Assert.Equal(stays ? ProtocolError.None : ProtocolError.Rejected, mesh.OnInfo(slow.Route, FakeRoute.Info("B")));
    }

    /// <summary>This server logs that it takes the caller's cluster name after it has checked the login, and before it registers the route.</summary>
    [Fact]
    public void LastRoundOfAChangeOfPassword_ShutsOutARouteThatIsJustBeingRegistered()
    {
        var log = new LogHook();
        var mesh = NewMesh(Switching with { Name = null, OtherPassword = "old" }, log);
        using var retired = new FakeRoute(_router);
        retired.Route.Login = new RouteConnect { User = "u", Password = "old" };
        log.Next = () => mesh.Follow(mesh.Options with { OtherPassword = null });

        Assert.Equal(ProtocolError.Rejected, mesh.OnInfo(retired.Route, FakeRoute.Info("A")));
        Assert.Equal("renewed", _extension.Ticket);
        Assert.Empty(mesh.Routes);
    }

    /// <summary>Calls outlast a renewal if their holder is issued a new ticket.</summary>
    [Theory]
    [InlineData(null)]
    [InlineData("guessed")]
    public void CallerWithTheOldPassword_AndTheIdOfAnotherServer_DoesNotHoldItsTickets(string? proof)
    {
        _extension.IssuesTickets = true;
        var mesh = NewMesh(Switching with { OtherPassword = "old" });
        var (stranger, honest) = (LogIn("old", proof), LogIn("old", "secret"));
        mesh.Follow(mesh.Options with { OtherPassword = null });

        Assert.Equal(honest, LogIn("p", "secret"));
        Assert.NotEqual(honest, stranger);

        string LogIn(string password, string? told)
        {
            _extension.Holders.Clear();
            using var caller = new FakeRoute(_router);
            caller.Route.Login = new RouteConnect { User = "u", Password = password };
            mesh.OnInfo(caller.Route, told is null ? FakeRoute.Info("A") : Proving("A", ""));
            if (told is not null)
            {
                mesh.OnInfo(caller.Route, Proving("A", told));
            }

            mesh.OnClosed(caller.Route);
            return Assert.Single(_extension.Holders);
        }
    }

    [Fact]
    public void Proof_IsToldAfterTheLogin_AndStaysTheSameForOneServerOnly()
    {
        _extension.IssuesTickets = true;
        var mesh = NewMesh(Switching with { OtherPassword = "old" });
        Assert.Equal("", ProofIn(System.Text.Encoding.UTF8.GetString(mesh.Greet(new FakeRoute(_router).Route))));
        var first = ToldTo("A");
        mesh.Follow(mesh.Options with { OtherPassword = null });

        Assert.Equal(first, ToldTo("A"));
        Assert.NotEqual(first, ToldTo("B"));

        string? ToldTo(string id)
        {
            using var caller = new FakeRoute(_router);
            caller.Route.Login = new RouteConnect { User = "u", Password = "p" };
            mesh.OnInfo(caller.Route, Proving(id, ""));
            mesh.OnClosed(caller.Route);
            return ProofIn(Assert.Single(caller.TakeLines()));
        }

        static string? ProofIn(string line) => JsonElement.Parse(line["INFO ".Length..]).GetProperty("bayou").GetProperty("proof").GetString();
    }

    [Fact]
    public void ProofThatComesAfterTheLastRound_GetsNoTicketForTheOldPassword()
    {
        _extension.IssuesTickets = true;
        var mesh = NewMesh(Switching with { OtherPassword = "old" });
        using var retired = new FakeRoute(_router);
        retired.Route.Login = new RouteConnect { User = "u", Password = "old" };
        mesh.OnInfo(retired.Route, Proving("A", ""));
        mesh.Follow(mesh.Options with { OtherPassword = null });

        mesh.OnInfo(retired.Route, Proving("A", "late"));

        Assert.Empty(_extension.Holders);
    }

    [Fact]
    public void NatsServer_IsToldNoSecret()
    {
        _extension.IssuesTickets = true;
        _extension.RenewTickets();
        var mesh = NewMesh();
        using var foreign = new FakeRoute(_router);
        mesh.OnInfo(foreign.Route, FakeRoute.Info("A", isBayou: false));

        mesh.Announce();

        var line = Assert.Single(foreign.TakeLines());
        Assert.DoesNotContain(_extension.Ticket!, line, StringComparison.Ordinal);
        Assert.Contains("\"proof\":\"\"", line, StringComparison.Ordinal);
    }

    [Fact]
    public void FirstPassword_PassesOnNoSecretOfAnotherServer()
    {
        var mesh = NewMesh();
        var (honest, stranger) = (Meet(mesh, "A"), Meet(mesh, "B"));
        mesh.OnInfo(honest.Route, FakeRoute.Info("A") with { Bayou = JsonElement.Parse("""{"node":"A","ticket":"secret"}""") });

        mesh.Follow(Switching);

        var introduction = Assert.Single(stranger.TakeLines(), static line => line.Contains("\"server_id\":\"A\"", StringComparison.Ordinal));
        Assert.DoesNotContain("secret", introduction, StringComparison.Ordinal);
    }

    [Fact]
    public void FirstRoundsOfAChangeOfPassword_KeepTheTicket()
    {
        var mesh = NewMesh(Switching with { Password = "old", OtherPassword = null });
        mesh.Follow(mesh.Options with { OtherPassword = "new" });
        mesh.Follow(mesh.Options with { Password = "new", OtherPassword = "old" });
        Assert.Null(_extension.Ticket);
    }

    [Fact]
    public void SecondConnectionThatThisServerDialed_IsDroppedAtOnce()
    {
        var mesh = NewMesh();
        var info = FakeRoute.Info("N1") with { Bayou = JsonSerializer.Deserialize<JsonElement>("""{"node":"one"}""") };
        Assert.Equal(ProtocolError.None, mesh.OnInfo(new FakeRoute(_router, isSolicited: true).Route, info));

        Assert.NotEqual(ProtocolError.Undecided, mesh.OnInfo(new FakeRoute(_router, isSolicited: true).Route, info));
    }

    [Fact]
    public void Greeting_SaysWhoThisServerIs()
    {
        var mesh = NewMesh(new ClusterOptions { Name = "east", User = "u", Password = "p" });
        var greeting = System.Text.Encoding.UTF8.GetString(mesh.Greet(new FakeRoute(_router).Route));
        Assert.StartsWith("INFO {", greeting, StringComparison.Ordinal);
        Assert.EndsWith(" \r\n", greeting, StringComparison.Ordinal);
        var info = JsonSerializer.Deserialize<JsonElement>(greeting["INFO ".Length..]);
        Assert.Equal("me", info.GetProperty("server_name").GetString());
        Assert.Equal("east", info.GetProperty("cluster").GetString());
        Assert.Equal(6222, info.GetProperty("port").GetInt32());
        Assert.Equal("10.0.0.5:4222", info.GetProperty("connect_urls")[0].GetString());
        Assert.Equal("10.0.0.5:443", info.GetProperty("ws_connect_urls")[0].GetString());
        Assert.Equal("five", info.GetProperty("bayou").GetProperty("node").GetString());
        Assert.Equal(ServerIdentity.BayouVersion, info.GetProperty("bayou").GetProperty("version").GetString());
        Assert.True(info.GetProperty("auth_required").GetBoolean());
        Assert.True(info.GetProperty("lnoc").GetBoolean() && info.GetProperty("lnocu").GetBoolean());
        Assert.True(info.GetProperty("bayou_channel_rights").GetBoolean());
    }

    [Fact]
    public void ServerThatDials_LogsInFirst()
    {
        var mesh = NewMesh();
        var greeting = System.Text.Encoding.UTF8.GetString(mesh.Greet(new FakeRoute(_router, isSolicited: true).Route));
        Assert.Matches("^CONNECT \\{.*\"cluster\":\"east\".*\\}\r\nINFO \\{", greeting);
    }

    [Fact]
    public void NewServer_IsIntroducedToTheOthersAndTheirClients()
    {
        var mesh = NewMesh();
        var first = Meet(mesh, "N1", "10.0.0.1:4222");
        Assert.Empty(first.TakeLines());
        var second = Meet(mesh, "N2", "10.0.0.2:4222");
        var line = Assert.Single(first.TakeLines());
        var info = JsonSerializer.Deserialize<JsonElement>(line["INFO ".Length..]);
        Assert.Equal("N2", info.GetProperty("server_id").GetString());
        Assert.Equal("nats-route://10.0.0.1:6222/", info.GetProperty("ip").GetString());
        Assert.Empty(second.TakeLines());
        Assert.Equal(["10.0.0.5:4222", "10.0.0.1:4222", "10.0.0.2:4222"], _urls.All);

        mesh.OnClosed(first.Route);
        Assert.Equal(["10.0.0.5:4222", "10.0.0.2:4222"], _urls.All);
        Assert.Equal("N2", Assert.Single(mesh.Routes).Remote!.ServerId);
    }

    [Fact]
    public void ServerThatWasHeardOf_IsDialedOnceNeeded()
    {
        var mesh = NewMesh(new ClusterOptions { Name = "east", User = "u", Password = "p", Routes = [new RouteUrl("10.0.0.1", 7000)] });
        var route = Call(mesh, "N1", "p");
        Call(mesh, "N2", "p");
        RouteInfo HeardOf(string id) => FakeRoute.Info(id) with { Ip = "nats-route://10.0.0.9:6222/" };

        mesh.OnInfo(route.Route, HeardOf("N2"));
        mesh.OnInfo(route.Route, HeardOf(ServerId(mesh)));
        mesh.OnInfo(route.Route, HeardOf("N3") with { Port = 7000 });
        Assert.Empty(_heardOf);
        mesh.OnInfo(route.Route, HeardOf("N3"));
        mesh.OnInfo(route.Route, HeardOf("N4") with { AuthRequired = true });
        mesh.OnInfo(route.Route, HeardOf("N4") with { Ip = "%" });
        Assert.Equal(["10.0.0.9:6222 ", "10.0.0.9:6222 u"], _heardOf);
    }

    [Fact]
    public void ServerOfAnotherCluster_IsToldSoAndClosed()
    {
        var mesh = NewMesh();
        var route = new FakeRoute(_router);
        Assert.Equal(ProtocolError.Rejected, mesh.OnConnect(route.Route, new RouteConnect { Name = "N1", Cluster = "west" }));
        Assert.Equal(["-ERR 'Rejecting connection, cluster name \"west\" does not match \"east\"'"], route.TakeLines());
        Assert.Equal(ClosedReason.ClusterNameConflict, route.Route.ClosedReason);
        Assert.Empty(mesh.Routes);
    }

    [Fact]
    public void ClientOnTheWrongPort_IsToldSoAndClosed()
    {
        var route = new FakeRoute(_router);
        Assert.Equal(ProtocolError.Rejected, NewMesh().OnConnect(route.Route, new RouteConnect { Language = "go" }));
        Assert.Equal(["-ERR 'attempted to connect to route port'"], route.TakeLines());
        Assert.Equal(ClosedReason.WrongPort, route.Route.ClosedReason);
    }

    [Fact]
    public void NameThatIsTakenOver_EndsTheRoutesThatWereMadeUnderTheOldOne()
    {
        var mesh = NewMesh(new ClusterOptions());
        var made = mesh.ClusterName;
        var old = new FakeRoute(_router);
        Assert.Equal(ProtocolError.None, mesh.OnInfo(old.Route, FakeRoute.Info("N1", cluster: made, isDynamic: true)));
        var configured = new FakeRoute(_router);
        Assert.Equal(ProtocolError.None, mesh.OnInfo(configured.Route, FakeRoute.Info("N2", cluster: "east")));
        Assert.Equal(("east", false), (mesh.ClusterName, mesh.IsClusterNameDynamic));
        Assert.Equal(ClosedReason.ClusterNameConflict, old.Route.ClosedReason);
        Assert.False(configured.Route.IsClosed);
    }

    [Fact]
    public async Task LossOfARoute_WakesThoseWhoWaitForIt()
    {
        var mesh = NewMesh();
        var route = Meet(mesh, "N1");
        var lost = mesh.WhenLostAsync("N1");
        Assert.False(lost.IsCompleted);
        Assert.True(mesh.WhenLostAsync("N2").IsCompleted);
        mesh.OnClosed(route.Route);
        await lost;
    }

    [Fact]
    public void Extension_HearsOfItsLikesAlone()
    {
        var mesh = NewMesh();
        var route = Meet(mesh, "N1");
        var foreign = new FakeRoute(_router);
        mesh.OnInfo(foreign.Route, FakeRoute.Info("N2", isBayou: false));
        mesh.OnInfo(route.Route, FakeRoute.Info("N1") with { Bayou = JsonSerializer.Deserialize<JsonElement>("""{"node":"again"}""") });
        mesh.OnClosed(foreign.Route);
        mesh.OnClosed(route.Route);
        Assert.Equal(["N1: N1", "N1: again", "N1 lost"], _extension.Calls);
    }

    [Fact]
    public void RouteThatIsReplaced_IsNoLossOfThePeer()
    {
        var mesh = NewMesh();
        var accepted = new FakeRoute(_router);
        var dialed = new FakeRoute(_router, isSolicited: true);
        var greater = ServerId(mesh) + "Z";
        mesh.OnInfo(accepted.Route, FakeRoute.Info(greater, urls: "u:1"));
        mesh.OnInfo(dialed.Route, FakeRoute.Info(greater, urls: "u:1"));
        mesh.OnClosed(accepted.Route);
        Assert.DoesNotContain(_extension.Calls, static call => call.EndsWith("lost", StringComparison.Ordinal));
        Assert.Equal(["10.0.0.5:4222", "u:1"], _urls.All);
    }

    /// <summary>The other server learns a moment later that it has a new route, and has sent messages over the old one meanwhile.</summary>
    [Fact]
    public void RouteThatIsReplaced_IsReadForAWhile()
    {
        var mesh = NewMesh();
        var accepted = new FakeRoute(_router);
        var dialed = new FakeRoute(_router, isSolicited: true);
        var greater = ServerId(mesh) + "Z";
        mesh.OnInfo(accepted.Route, FakeRoute.Info(greater));
        accepted.Want("a");
        mesh.OnInfo(dialed.Route, FakeRoute.Info(greater));
        Assert.True(dialed.Route.IsRegistered);
        Assert.True(accepted.Route.IsInUse);
        Assert.False(accepted.Route.IsClosed);
        accepted.TakeLines();
        dialed.TakeLines();

        var publisher = _router.CreatePublisher();
        publisher.Publish("a"u8, default, "1"u8);
        dialed.Want("a");
        publisher.Publish("a"u8, default, "2"u8);
        publisher.Flush();
        Assert.Empty(accepted.TakeLines());
        Assert.Equal(["RMSG $G a 1", "1", "RMSG $G a 1", "2"], dialed.TakeLines());

        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.True(SpinWait.SpinUntil(() => accepted.Route.IsClosed, TimeSpan.FromSeconds(60)));
        Assert.Equal(ClosedReason.DuplicateRoute, accepted.Route.ClosedReason);
    }

    /// <summary>The other server tells the old connection of no more changes, so a member that has left would go on getting its share.</summary>
    [Fact]
    public async Task ReplacedConnection_LosesItsInterest_WhenTheNewOneHasBroughtIts()
    {
        var mesh = NewMesh();
        using var accepted = new FakeRoute(_router);
        using var dialed = new FakeRoute(_router, isSolicited: true);
        var greater = ServerId(mesh) + "Z";
        mesh.OnInfo(accepted.Route, FakeRoute.Info(greater));
        accepted.Want("jobs", "workers", weight: 1);
        mesh.OnInfo(dialed.Route, FakeRoute.Info(greater));
        Assert.Contains("PING", dialed.TakeLines());
        Assert.Equal(1, accepted.Route.Subscriptions.Count);

        dialed.Route.RoundTrips.OnPong();
        accepted.Want("late", "workers", weight: 1);

        await Eventually.HoldsAsync(() =>
        {
            accepted.Route.RoundTrips.OnPong();
            return Task.FromResult(accepted.Route.Subscriptions.Count == 0);
        });
        Assert.False(accepted.Route.IsClosed);
    }

    /// <summary>The other server may have noticed first that the old connection is dead.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task SecondConnection_TakesThePlaceOfOneThatIsSilent(bool isBayou)
    {
        var mesh = NewMesh();
        var first = new FakeRoute(_router);
        mesh.OnInfo(first.Route, FakeRoute.Info("N1", isBayou));
        var second = new FakeRoute(_router);
        Assert.Equal(ProtocolError.Undecided, mesh.OnInfo(second.Route, FakeRoute.Info("N1", isBayou)));
        var challenge = mesh.ChallengeAsync(second.Route.Rival!);
        Assert.Equal("PING", first.TakeLines()[^1]);
        _time.Advance(TimeSpan.FromSeconds(2));
        await challenge;
        Assert.Equal(ClosedReason.StaleConnection, first.Route.ClosedReason);
        Assert.Equal(ProtocolError.None, mesh.OnInfo(second.Route, FakeRoute.Info("N1", isBayou)));
        Assert.Same(second.Route, Assert.Single(mesh.Routes));
    }

    [Fact]
    public async Task SecondConnection_IsOneTooManyWhereTheFirstAnswers()
    {
        var mesh = NewMesh();
        var first = Meet(mesh, "N1");
        var second = new FakeRoute(_router);
        Assert.Equal(ProtocolError.Undecided, mesh.OnInfo(second.Route, FakeRoute.Info("N1")));
        var challenge = mesh.ChallengeAsync(second.Route.Rival!);
        first.Route.RoundTrips.OnPong();
        await challenge;
        Assert.Equal(ProtocolError.Rejected, mesh.OnInfo(second.Route, FakeRoute.Info("N1")));
        Assert.Equal(ClosedReason.DuplicateRoute, second.Route.ClosedReason);
        Assert.Same(first.Route, Assert.Single(mesh.Routes));
    }

    /// <summary>Newer NATS servers try a connection for their system account alone.</summary>
    [Fact]
    public void ConnectionForOneAccount_ReplacesNoRoute()
    {
        var mesh = NewMesh();
        var route = new FakeRoute(_router);
        Assert.Equal(ProtocolError.Rejected, mesh.OnInfo(route.Route, FakeRoute.Info("N1", isBayou: false) with { Account = "$SYS" }));
        Assert.Empty(mesh.Routes);
    }

    [Fact]
    public void Announcement_TellsEveryServerAgain()
    {
        var mesh = NewMesh();
        var route = Meet(mesh, "N1");
        _extension.Node = "six";
        mesh.Announce();
        Assert.Contains("\"node\":\"six\"", Assert.Single(route.TakeLines()), StringComparison.Ordinal);
    }

    [Fact]
    public void LameDuck_TakesItsClientsAddressesBack()
    {
        var mesh = NewMesh();
        var route = Meet(mesh, "N1", "10.0.0.1:4222");
        mesh.OnInfo(route.Route, FakeRoute.Info("N1", urls: "10.0.0.1:4222") with { IsLameDuck = true });
        Assert.Equal(["10.0.0.5:4222"], _urls.All);
        mesh.OnClosed(route.Route);
        Assert.Equal(["10.0.0.5:4222"], _urls.All);

        var other = Meet(mesh, "N2");
        mesh.EnterLameDuck();
        Assert.Contains("\"ldm\":true", Assert.Single(other.TakeLines()), StringComparison.Ordinal);
    }

    [Fact]
    public void Browsers_HearOfWebSocketsAlone()
    {
        var mesh = NewMesh();
        var route = new FakeRoute(_router);
        var info = FakeRoute.Info("N1", urls: "10.0.0.1:4222") with { WebSocketUrls = ["10.0.0.1:443"] };
        mesh.OnInfo(route.Route, info);
        Assert.Equal(["10.0.0.5:443", "10.0.0.1:443"], _urls.WebSockets!.All);
        mesh.OnInfo(route.Route, info with { WebSocketUrls = ["10.0.0.1:8443"] });
        Assert.Equal(["10.0.0.5:443", "10.0.0.1:8443"], _urls.WebSockets.All);
        mesh.OnClosed(route.Route);
        Assert.Equal(["10.0.0.5:443"], _urls.WebSockets.All);
    }

    [Fact]
    public void ServerThatAdvertisesNothing_KeepsWhatItHearsToItself()
    {
        var mesh = NewMesh(new ClusterOptions { Name = "east", NoAdvertise = true });
        var route = new FakeRoute(_router);
        Assert.DoesNotContain("connect_urls", System.Text.Encoding.UTF8.GetString(mesh.Greet(route.Route)), StringComparison.Ordinal);
        mesh.OnInfo(route.Route, FakeRoute.Info("N1", urls: "10.0.0.1:4222"));
        Assert.Equal(["10.0.0.5:4222"], _urls.All);
    }

    [Fact]
    public void ForeignServers_AreServedWhileAskedTo()
    {
        var mesh = NewMesh();
        var foreign = new FakeRoute(_router);
        mesh.OnInfo(foreign.Route, FakeRoute.Info("N2", isBayou: false));
        var own = Meet(mesh, "N1");
        mesh.ServesForeignServers = true;
        Assert.True(foreign.Route.IsServed);
        Assert.False(own.Route.IsServed);
        mesh.ServesForeignServers = false;
        Assert.False(foreign.Route.IsServed);
    }

    /// <summary>Each server answers its own clients, but for those of another cluster id.</summary>
    [Theory]
    [InlineData("mine", false)]
    [InlineData("other", true)]
    public void BayouServerOfAnotherClusterId_IsForeign(string id, bool isForeign)
    {
        var mesh = NewMesh();
        mesh.ServesForeignServers = true;
        Assert.Equal(isForeign, MeetStreaming(mesh, "N1", id).Route.IsServed);
    }

    /// <summary>The server is still subscribed when it continues, and has received messages that its successor has answered.</summary>
    [Fact]
    public void ServerThatMayHaveASuccessor_AsksBeforeItTakesWhatClientsOfForeignServersPublish()
    {
        var mesh = NewMesh();
        mesh.ServesForeignServers = true;
        _router.Subscribe("all"u8, new Silent(), scope: InterestScope.Cluster);
        _router.Subscribe("one"u8, new Silent());
        var route = new FakeRoute(_router);
        mesh.OnInfo(route.Route, FakeRoute.Info("N2", isBayou: false));
        Assert.False(mesh.MustConfirmTurn(route.Route, "one"u8, out _));

        _turn.IsSure = false;
        Assert.True(mesh.MustConfirmTurn(route.Route, "one"u8, out _));
        Assert.False(mesh.MustConfirmTurn(route.Route, "all"u8, out _));
        Assert.True(route.Route.IsServed);
        _turn.IsOurs = false;
        Assert.False(mesh.MustConfirmTurn(route.Route, "one"u8, out _));
        Assert.False(route.Route.IsServed);
    }

    private FakeRoute MeetStreaming(RouteMesh mesh, string id, string streamingId)
    {
        var route = new FakeRoute(_router);
        var description = $$"""{"node":"{{id}}","cluster":"{{streamingId}}"}""";
        mesh.OnInfo(route.Route, FakeRoute.Info(id) with { Bayou = JsonSerializer.Deserialize<JsonElement>(description) });
        return route;
    }

    private static RouteInfo Proving(string id, string proof) =>
        FakeRoute.Info(id) with { Bayou = JsonElement.Parse($$"""{"node":"{{id}}","proof":"{{proof}}"}""") };

    private static string ServerId(RouteMesh mesh)
    {
        var greeting = System.Text.Encoding.UTF8.GetString(mesh.Greet(new FakeRoute(new SubjectRouter()).Route));
        return JsonSerializer.Deserialize<JsonElement>(greeting["INFO ".Length..]).GetProperty("server_id").GetString()!;
    }

    private FakeRoute Call(RouteMesh mesh, string id, string? password, bool asks = true)
    {
        var route = new FakeRoute(_router);
        route.Route.Login = new RouteConnect { User = password is null ? null : "u", Password = password };
        Assert.Equal(ProtocolError.None, mesh.OnInfo(route.Route, FakeRoute.Info(id) with { AuthRequired = asks }));
        return route;
    }

    private FakeRoute Meet(RouteMesh mesh, string id, params string[] urls)
    {
        var route = new FakeRoute(_router);
        Assert.Equal(ProtocolError.None, mesh.OnInfo(route.Route, FakeRoute.Info(id, urls: urls)));
        return route;
    }

    private RouteMesh NewMesh(ClusterOptions? cluster = null, ILogger<RouteMesh>? log = null)
    {
        cluster ??= new ClusterOptions { Name = "east" };
        var options = new GatewayOptions { Cluster = cluster, ServerName = "me" };
        var mesh = new RouteMesh(
            new ReloadableSettings(options, TimeProvider.System),
            cluster,
            new ServerIdentity("me", Moment.Now(_time)),
            new AdvertisedAddresses(new ReloadableSettings(options, TimeProvider.System), static () => 4222, static () => 6222),
            _interest,
            _urls,
            _extension,
            _time,
            log ?? NullLogger<RouteMesh>.Instance,
            "mine",
            _turn);
        mesh.ServerHeardOf += url => _heardOf.Add($"{url.Address} {url.User}");
        return mesh;
    }

    private sealed class LogHook : ILogger<RouteMesh>
    {
        /// <summary>Runs once, at the next line.</summary>
        public Action? Next { get; set; }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            (var next, Next) = (Next, null);
            next?.Invoke();
        }
    }

    private sealed class Turn : IResponderLease
    {
        public bool IsOurs { get; set; } = true;

        public bool IsSure { get; set; } = true;

        public void PassOn() => throw new NotSupportedException("Whoever has routes reaches the clients.");

        public Task ConfirmAsync() => Task.CompletedTask;
    }

    private sealed class Silent : IInternalSubscriber
    {
        public void OnMessage(in PublishedMessage message) => throw new NotSupportedException("Nothing is published here.");

        public void OnReadCompleted(IPublisher publisher) => throw new NotSupportedException("Nothing is read here.");
    }

    private sealed class RecordingExtension : IRouteInfoExtension
    {
        public string Node { get; set; } = "five";

        public List<string> Calls { get; } = [];

        public string? Ticket { get; private set; }

        public bool IssuesTickets { get; set; }

        public List<string> Holders { get; } = [];

        public string? IssueTicket(string holder)
        {
            Holders.Add(holder);
            return Ticket;
        }

        public void RenewTickets() => Ticket = "renewed";

        public JsonObject Describe() => new() { ["node"] = Node };

        public void OnPeer(RoutePeer peer, JsonElement description) => Calls.Add($"{peer.ServerId}: {description.GetProperty("node").GetString()}");

        public void OnPeerLost(RoutePeer peer) => Calls.Add($"{peer.ServerId} lost");
    }
}
