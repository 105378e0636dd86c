using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance;

/// <summary>Clients behind a load balancer with the PROXY protocol, and behind a trusted proxy.</summary>
[Trait("Stage", "extended")]
public sealed class ProxyTests
{
    private const string Violation = "-ERR 'Authorization Violation'\r\n";

    [Fact]
    public async Task Client_HasTheAddressThatItsProxyNames()
    {
        await using var server = await GatewayServer.StartAsync(new() { UsesProxyProtocol = true });
        using var first = await RawClient.DialAsync(server.Port);
        await first.TrickleAsync("PROXY TCP6 2001:db8::7 ::1 5001 4222\r\n");
        Assert.Contains("\"client_ip\":\"2001:db8::7\"", await first.RoundTripAsync(RawClient.Quiet), StringComparison.Ordinal);

        using var second = await RawClient.DialAsync(server.Port);
        byte[] block = [.. "\r\n\r\n\0\r\nQUIT\n"u8, 0x21, 0x11, 0, 12, 192, 0, 2, 9, 127, 0, 0, 1, 0x13, 0x8a, 0x10, 0x7e];
        await second.RoundTripAsync(Encoding.Latin1.GetString(block) + RawClient.Quiet);

        using var http = new HttpClient();
        var page = JsonElement.Parse(await http.GetStringAsync($"http://127.0.0.1:{server.MonitoringPort}/connz", TestContext.Current.CancellationToken));
        Assert.Equal(
            ["2001:db8::7 5001", "192.0.2.9 5002"],
            page.GetProperty("connections").EnumerateArray().Select(static client => $"{client.GetProperty("ip")} {client.GetProperty("port")}"));
    }

    [Theory]
    [InlineData("CONNECT {}\r\nPING\r\n")]
    [InlineData("PROXY TCP4 no.address 127.0.0.1 1 2\r\n")]
    public async Task ConnectionWithoutAHeader_IsClosed(string sent)
    {
        await using var server = await GatewayServer.StartAsync(new() { UsesProxyProtocol = true });
        using var client = await RawClient.DialAsync(server.Port);
        await client.SendAsync(sent);
        Assert.Equal("", await client.ReadToEndAsync());
    }

    [Fact]
    public async Task UserWhoNeedsAProxy_ComesThroughATrustedOneOnly()
    {
        using var trusted = new TestUserKey();
        using var other = new TestUserKey();
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, Trusting(trusted));
        Assert.Equal(
            ["PONG\r\n", Violation, Violation, "PONG\r\n", Violation],
            await Task.WhenAll(TryAsync("far", trusted), TryAsync("far", null), TryAsync("far", other), TryAsync("near", null), TryAsync("near", other)));
        await server.ReloadAsync(Trusting(other));
        Assert.Equal([Violation, "PONG\r\n"], await Task.WhenAll(TryAsync("far", trusted), TryAsync("far", other)));

        static string Trusting(TestUserKey proxy) => $$"""
            proxies { trusted: [ { key: {{proxy.Public}} } ] }
            authorization { users: [ { user: far, password: p, proxy_required: true }, { user: near, password: p } ] }
            """;

        async Task<string> TryAsync(string user, TestUserKey? proxy)
        {
            using var client = await server.ConnectAsync();
            var signature = proxy?.Sign(JsonElement.Parse(client.Info["INFO ".Length..]).GetProperty("nonce").GetString()!);
            await client.SendAsync($"CONNECT {JsonSerializer.Serialize(new { verbose = false, user, pass = "p", proxy_sig = signature ?? "" })}\r\nPING\r\n");
            return await client.ReadUntilAsync("\r\n");
        }
    }
}
