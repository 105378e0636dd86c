using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Settings;
using Bayou.Grains.Gateways;
using Bayou.Grains.Interfaces;
using Bayou.Hosting.Clustering;
using Bayou.Hosting.Ports;
using Bayou.Links;
using Bayou.Records.Network;
using Bayou.Silo.Gateways;
using Bayou.TestKit;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Silo;

public sealed class PortAuthenticatorTests : IAsyncDisposable
{
    private const int Places = 8;

    private static readonly byte[] Greeting = [.. "BYLK and twenty more bytes"u8];
    private static readonly byte[] Welcome = [1];

    private readonly PeerPort _port = new(new IPEndPoint(IPAddress.Loopback, 0), SystemNetwork.Instance, TimeProvider.System, NullLogger.Instance);
    private readonly List<Socket> _sockets = [];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(PortUse.Link)]
    [InlineData(PortUse.Silo)]
    [InlineData(PortUse.Gateway)]
    public async Task OwnPort_OfAClusterWithALogin_TakesOnlyCallersWithItsTicket(PortUse use)
    {
        var authenticator = Keep(use, user: "servers");
        Assert.False(await IsTakenAsync(Greeting));
        Assert.False(await IsTakenAsync(PortPreamble.Encode(use, Guid.Empty)));
        Assert.False(await IsTakenAsync(PortPreamble.Encode(use == PortUse.Link ? PortUse.Silo : PortUse.Link, authenticator.IssueTicket("id"))));
        Assert.True(await IsTakenAsync(PortPreamble.Encode(use, authenticator.IssueTicket("id"))));
    }

    [Fact]
    public async Task RenewedTickets_ShutOutTheOldOnes_AndEndOnlyTheCallsOfServersThatGetNoNewOne()
    {
        var time = new FakeTimeProvider();
        var authenticator = NewPortAuthenticator(user: "servers", time);
        var taken = new ConcurrentQueue<Socket>();
        _port.Start(caller => authenticator.Admit(PortUse.Link, caller, call =>
        {
            taken.Enqueue(((SystemSocket)call).Socket);
            ((SystemSocket)call).Socket.Send(Welcome);
        }));
        byte[] Preamble(string server) => PortPreamble.Encode(PortUse.Link, authenticator.IssueTicket(server));
        var (honestTicket, retiredTicket) = (Preamble("honest"), Preamble("retired"));
        var honest = await CallAsync(honestTicket);
        Assert.True(await IsGreetedAsync(honest));
        var retired = await CallAsync(retiredTicket);
        Assert.True(await IsGreetedAsync(retired));

        authenticator.RenewTickets();
        Assert.False(await IsTakenAsync(retiredTicket));
        Assert.False(await IsTakenAsync(honestTicket));
        Assert.True(await IsTakenAsync(Preamble("honest")));

        time.Advance(TimeSpan.FromSeconds(5));
        Assert.False(await IsGreetedAsync(retired));
        taken.First().Send(Welcome);
        Assert.True(await IsGreetedAsync(honest));

        authenticator.RenewTickets();
        time.Advance(TimeSpan.FromSeconds(5));
        Assert.False(await IsGreetedAsync(honest));
    }

    /// <summary>A server chooses its own id. The hashes of the second pair by SHA-256 begin with the same four bytes.</summary>
    [Theory]
    [InlineData("honest", "retired")]
    [InlineData("N136461", "N142283")]
    public async Task RenewedTickets_EndTheCallsToServersThatGetNoNewOne(string honestId, string retiredId)
    {
        var time = new FakeTimeProvider();
        var authenticator = NewPortAuthenticator(user: null, time);
        _port.Start(caller => _ = HoldAsync(caller));
        using var honest = await OpenAsync(honestId);
        using var retired = await OpenAsync(retiredId);

        authenticator.RenewTickets();
        authenticator.IssueTicket(honestId);
        time.Advance(TimeSpan.FromSeconds(5));
        await honest.SendAllAsync(Welcome);
        await Assert.ThrowsAnyAsync<Exception>(async () => await retired.SendAllAsync(Welcome));

        Task<ISocket> OpenAsync(string server) =>
            authenticator.Watch(server, new LinkAddress(_port.Endpoint)).ConnectAsync(SystemNetwork.Instance, PortUse.Link, Cancellation);
    }

    /// <summary>Links and Orleans call again as soon as a connection has ended, at the address that they have.</summary>
    [Fact]
    public async Task ServerThatGotNoNewTicket_IsCalledAgainOnlyAfterItsLogin()
    {
        var time = new FakeTimeProvider();
        var authenticator = NewPortAuthenticator(user: null, time);
        _port.Start(caller => _ = HoldAsync(caller));
        var address = authenticator.Watch("late", new LinkAddress(_port.Endpoint));
        using var before = await OpenAsync();
        authenticator.RenewTickets();
        using var meanwhile = await OpenAsync();

        time.Advance(TimeSpan.FromSeconds(5));
        await Assert.ThrowsAsync<IOException>(OpenAsync);
        await Assert.ThrowsAnyAsync<Exception>(async () => await meanwhile.SendAllAsync(Welcome));

        authenticator.IssueTicket("late");
        using var after = await OpenAsync();
        await after.SendAllAsync(Welcome);

        Task<ISocket> OpenAsync() => address.ConnectAsync(SystemNetwork.Instance, PortUse.Link, Cancellation);
    }

    [Theory]
    [InlineData("retired")]
    [InlineData("honest")]
    public async Task RenewedTickets_EndTheCallsOfAGatewayToServersWithoutARoute(string retiredId)
    {
        var (time, streaming, addresses) = (new FakeTimeProvider(), new StreamingOptions(), new SiloAddresses());
        await using var links = new LinkedChannels(new LinkOptions { ClusterId = streaming.ClusterId, Name = "g" }, time, NullLogger<LinkedChannels>.Instance);
        IRouteInfoExtension gateway = new SiloFinder(
            streaming, links, addresses, NewPortAuthenticator(user: null, time), new SiloKeys(NullLogger<SiloKeys>.Instance));
        _port.Start(caller => _ = HoldAsync(caller));
        var peer = new RoutePeer("honest", "honest", _port.Endpoint.Address) { Proof = "secret" };
        Assert.True(gateway.IssuesTickets);
        Assert.Null(Meet(peer with { Proof = "" }));
        using var honest = await OpenAsync(peer);
        using var retired = await OpenAsync(peer with { ServerId = retiredId, Proof = null });

        gateway.RenewTickets();
        Assert.Null(gateway.IssueTicket(peer.Holder));
        time.Advance(TimeSpan.FromSeconds(5));
        await honest.SendAllAsync(Welcome);
        await Assert.ThrowsAnyAsync<Exception>(async () => await retired.SendAllAsync(Welcome));

        Task<ISocket> OpenAsync(RoutePeer server) => Meet(server)!.ConnectAsync(SystemNetwork.Instance, PortUse.Gateway, Cancellation);

        LinkAddress? Meet(RoutePeer server)
        {
            gateway.OnPeer(server, JsonSerializer.SerializeToElement(new Dictionary<string, object>
            {
                [PeerDescription.ClusterKey] = streaming.ClusterId,
                [PeerDescription.NodeKey] = server.ServerId,
                [PeerDescription.GatewayPortKey] = _port.Endpoint.Port,
            }));
            return addresses.Find(server.ServerId);
        }
    }

    [Fact]
    public async Task OwnPort_OfAClusterWithoutALogin_TakesAnybody()
    {
        Keep(PortUse.Link, user: null);
        Assert.True(await IsTakenAsync(Greeting));
    }

    [Theory]
    [InlineData(PortUse.Link, true, true)]
    [InlineData(PortUse.Silo, true, false)]
    [InlineData(PortUse.Silo, false, true)]
    public async Task OlderServer_OpensThePortsThatItCalls_WhileItIsLoggedIn(PortUse use, bool isGateway, bool isOpen)
    {
        var authenticator = Keep(use, user: "servers");
        authenticator.Excuse("id", "old", isGateway);
        Assert.Equal(isOpen, await IsTakenAsync(Greeting));
        authenticator.Forget("id");
        Assert.False(await IsTakenAsync(Greeting));
    }

    [Theory]
    [InlineData("""{"node":"a","link":7}""", "2.10.27", true)]
    [InlineData("""{"node":"a","shares":0}""", "2.14.5", false)]
    [InlineData("""{"role":"gateway"}""", "2.9.10", true)]
    [InlineData("""{"role":"gateway"}""", "2.10.27", true)]
    [InlineData("""{"role":"gateway"}""", "2.14.5", false)]
    [InlineData("""{"role":"gateway","locks":0}""", "2.14.5", false)]
    [InlineData("{}", "2.10.27", false)]
    public void OlderServers_AreToldByTheirDescriptions(string description, string version, bool lacksTickets)
    {
        var peer = new RoutePeer("id", "name", Address: null) { NatsVersion = Version.Parse(version) };
        Assert.Equal(lacksTickets, PeerDescription.LacksTickets(peer, JsonElement.Parse(description)));
    }

    /// <summary>The clock stands still, so no caller is closed for being late.</summary>
    [Theory]
    [InlineData("")]
    [InlineData("B")]
    public async Task SilentCallers_OfTheRoutePort_DisplaceEachOther_AndNoServer(string said)
    {
        var authenticator = NewPortAuthenticator(user: "servers");
        _port.Start(caller => authenticator.Sort(caller, Greet, (_, socket) => Greet(socket)));
        for (var i = 0; i < 3 * Places; i++)
        {
            await CallAsync(System.Text.Encoding.ASCII.GetBytes(said));
        }

        Assert.False(await IsGreetedAsync(_sockets[0]));
        Assert.True(await IsTakenAsync([.. "CONNECT {}\r\n"u8]));
        Assert.True(await IsTakenAsync(PortPreamble.Encode(PortUse.Link, authenticator.IssueTicket("id"))));
    }

    public async ValueTask DisposeAsync()
    {
        await _port.DisposeAsync();
        _sockets.ForEach(static socket => socket.Dispose());
    }

    private static PortAuthenticator NewPortAuthenticator(string? user, TimeProvider? time = null) => new(
        new ReloadableSettings(new GatewayOptions { MaxSockets = Places, Cluster = new ClusterOptions { User = user } }, TimeProvider.System),
        time ?? new FakeTimeProvider(), NullLogger<PortAuthenticator>.Instance);

    private static async Task HoldAsync(ISocket caller)
    {
        await using var stream = caller.OpenStream(ownsSocket: true);
        await stream.CopyToAsync(Stream.Null, Cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Reads what has come first, since closing a socket with unread bytes could discard the answer.</summary>
    private static void Greet(ISocket taken)
    {
        using (var caller = ((SystemSocket)taken).Socket)
        {
            if (caller.Available > 0)
            {
                caller.Receive(new byte[caller.Available]);
            }

            caller.Send(Welcome);
        }
    }

    private static async Task<bool> IsGreetedAsync(Socket socket)
    {
        try
        {
            return await socket.ReceiveAsync(new byte[1], Cancellation).AsTask().WaitAsync(Timeouts.Long, Cancellation) > 0;
        }
        catch (SocketException exception) when (exception.SocketErrorCode == SocketError.ConnectionReset)
        {
            return false;
        }
    }

    private PortAuthenticator Keep(PortUse use, string? user)
    {
        var authenticator = NewPortAuthenticator(user);
        _port.Start(caller => authenticator.Admit(use, caller, Greet));
        return authenticator;
    }

    private async Task<bool> IsTakenAsync(byte[] first) => await IsGreetedAsync(await CallAsync(first));

    private async Task<Socket> CallAsync(byte[] first)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        _sockets.Add(socket);
        await socket.ConnectAsync(_port.Endpoint, Cancellation);
        await socket.SendAsync(first, Cancellation);
        return socket;
    }
}
