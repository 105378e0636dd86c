using System.Net;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance.Routes;

/// <summary>The cluster block of a server that is reloaded, beside a peer that speaks raw bytes.</summary>
[Trait("Stage", "extended")]
public sealed class RouteReloadTests
{
    private readonly int _port = FreePort.Find();

    [Fact]
    public async Task Route_IsDialedWhenItIsAdded_AndClosedWhenItIsRemoved()
    {
        await using var other = await TestServer.StartAsync(ServerKind.Gateway, new() { Cluster = new() { Name = "c", Host = IPAddress.Loopback } });
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, Cluster());
        await server.ReloadAsync(Cluster($"routes: [ 'nats://127.0.0.1:{other.ClusterPort}' ]"));
        await ExpectRoutesAsync(server, 1);
        await server.ReloadAsync(Cluster());
        await ExpectRoutesAsync(server, 0);
    }

    [Fact]
    public async Task NewLogin_ClosesTheRoutesThatLackIt()
    {
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, Cluster("authorization { user: u, password: old }"));
        using var old = await JoinAsync("old");
        await server.ReloadAsync(Cluster("authorization { user: u, password: old }, no_advertise: true"));
        await old.RoundTripAsync();
        await server.ReloadAsync(Cluster("authorization { user: u, password: new }"));
        Assert.Contains("-ERR 'Authorization Violation'", await old.ReadToEndAsync(), StringComparison.Ordinal);
        using var next = await JoinAsync("new");
    }

    [Fact]
    public async Task NewPermissionsAndName_HoldForTheRoutesThatAreMadeAgain()
    {
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, Cluster("permissions { import: a }"));
        using var client = await server.LogInAsync("");
        await client.RoundTripAsync("SUB a 1\r\nSUB b 2\r\n");
        using var before = await JoinAsync("");
        await server.ReloadAsync(Cluster("permissions { import: b }", name: "d"));
        await before.ReadToEndAsync();
        using var peer = await RawClient.ConnectAsync(_port);
        var interest = await peer.RoundTripAsync(Greeting("", "d"));
        Assert.Contains("RS+ $G b", interest, StringComparison.Ordinal);
        Assert.DoesNotContain("RS+ $G a", interest, StringComparison.Ordinal);
    }

    private static string Greeting(string password, string cluster) =>
        $"CONNECT {{\"name\":\"peer\",\"cluster\":\"{cluster}\",\"user\":\"u\",\"pass\":\"{password}\"}}\r\n"
        + $"INFO {{\"server_id\":\"peer\",\"server_name\":\"peer\",\"host\":\"127.0.0.1\",\"port\":1,\"cluster\":\"{cluster}\"}}\r\n";

    /// <summary>Only a page tells how many routes there are.</summary>
    private static async Task ExpectRoutesAsync(ReloadingServer server, int count)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while ((await server.PageAsync("routez")).GetProperty("num_routes").GetInt32() != count)
        {
            await Task.Delay(20, timeout.Token);
        }
    }

    private string Cluster(string more = "", string name = "c") => $"cluster {{\n name: {name}\n listen: '127.0.0.1:{_port}'\n {more}\n}}";

    private async Task<RawClient> JoinAsync(string password)
    {
        var peer = await RawClient.ConnectAsync(_port);
        await peer.RoundTripAsync(Greeting(password, "c"));
        return peer;
    }
}
