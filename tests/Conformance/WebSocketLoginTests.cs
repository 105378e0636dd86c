using System.Net.WebSockets;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Xunit;
using static Bayou.Conformance.WebSockets;

namespace Bayou.Conformance;

/// <summary>Logins through a WebSocket, beside nats-server.</summary>
public sealed class WebSocketLoginTests
{
    private static readonly string[] Credentials =
        ["", ",\"user\":\"a\",\"pass\":\"b\"", ",\"user\":\"c\",\"pass\":\"d\"", ",\"auth_token\":\"t\""];

    private static readonly GatewayUser[] Users = [new() { Name = "a", Password = "b" }, new() { Name = "c", Password = "d" }];

    public static TheoryData<GatewayOptions> Logins =>
    [
        new GatewayOptions { User = "a", Password = "b", WebSocket = Plain with { User = "c", Password = "d" } },
        new GatewayOptions { WebSocket = Plain with { AuthToken = "t" } },
        new GatewayOptions { Users = Users, WebSocket = Plain with { NoAuthUser = "c" } },
    ];

    /// <summary>Clients of both kinds give the same credentials.</summary>
    [Theory]
    [MemberData(nameof(Logins), DisableDiscoveryEnumeration = true)]
    public async Task LoginOfTheBlock_HoldsInsteadOfTheOther(GatewayOptions options)
    {
        var (gateway, oracle) = (await PlayAsync(ServerKind.Gateway, options), await PlayAsync(ServerKind.Oracle, options));
        Assert.Equal(oracle, gateway);
        Assert.Contains("page: PONG\r\n", gateway);
        Assert.Contains("page: -ERR 'Authorization Violation'\r\n", gateway);
    }

    [Fact]
    public async Task TokenOfACookie_LetsIn_AndWithoutItTheClientHearsWhy()
    {
        await using var server = await GatewayServer.StartAsync(
            new GatewayOptions { AuthToken = "secret", WebSocket = Plain with { TokenCookie = "nats" } });
        var url = new Uri($"ws://127.0.0.1:{PortOf(server)}");
        using var known = await OpenAsync(url, static options => options.SetRequestHeader("Cookie", "other=1; nats=secret"));
        await SendAsync(known, Connect + "PING\r\n");
        Assert.EndsWith("\r\nPONG\r\n", await ReadAsync(known, "PONG\r\n"), StringComparison.Ordinal);

        using var stranger = await OpenAsync(url);
        await SendAsync(stranger, Connect + "PING\r\n");
        Assert.EndsWith("-ERR 'Authorization Violation'\r\n", await ReadAsync(stranger, "Violation'\r\n"), StringComparison.Ordinal);
        Assert.Equal("", await ReadAsync(stranger, "PONG"));
        Assert.Equal(WebSocketCloseStatus.PolicyViolation, stranger.CloseStatus);
    }

    [Fact]
    public async Task User_MayBeKeptToOneKindOfConnection()
    {
        await using var server = await GatewayServer.StartAsync(new GatewayOptions
        {
            WebSocket = Plain,
            Users = [new GatewayUser { Name = "page", MayConnectPlainly = false }, new GatewayUser { Name = "service", MayUseWebSocket = false }],
        });
        foreach (var (user, isPage) in new[] { ("page", true), ("service", false) })
        {
            var login = $"CONNECT {{\"verbose\":false,\"user\":\"{user}\"}}\r\nPING\r\n";
            using var page = await OpenAsync(new Uri($"ws://127.0.0.1:{PortOf(server)}"));
            await SendAsync(page, login);
            Assert.EndsWith(isPage ? "PONG\r\n" : "-ERR 'Authorization Violation'\r\n", await ReadAsync(page, "PONG\r\n"), StringComparison.Ordinal);
            using var service = await server.ConnectAsync();
            await service.SendAsync(login);
            Assert.Equal(isPage ? "-ERR 'Authorization Violation'\r\n" : "PONG\r\n", await service.ReadUntilAsync("\r\n"));
        }
    }

    [Theory]
    [InlineData(ServerKind.Gateway)]
    [InlineData(ServerKind.Oracle)]
    public async Task JwtOfACookie_IsAcceptedOnlyAsABearerToken(ServerKind kind)
    {
        using var trusted = new TestOperator();
        using var user = new TestUserKey();
        var (server, port) = await StartAsync(
            kind,
            new GatewayOptions
            {
                Operator = new OperatorOptions { Operators = [trusted.Jwt], HasResolver = true, Accounts = [trusted.SignAccount()] },
                WebSocket = Plain with { JwtCookie = "nats" },
            },
            trusted.Configuration);
        await using var running = server;
        var bearer = trusted.SignUser(user, new { bearer_token = true });
        foreach (var (jwt, answer) in new[] { (bearer, "PONG\r\n"), (trusted.SignUser(user), "-ERR 'Authorization Violation'\r\n") })
        {
            using var page = await OpenAsync(new Uri($"ws://127.0.0.1:{port}"), options => options.SetRequestHeader("Cookie", $"nats={jwt}"));
            Assert.Equal(answer, await LogInAsync(page, ""));
        }
    }

    [Fact]
    public async Task ClientThatSaysNothing_IsAskedInTheTimeOfTheBlock()
    {
        await using var server = await GatewayServer.StartAsync(
            new GatewayOptions { WebSocket = Plain with { PingInterval = TimeSpan.FromMilliseconds(20) } });
        using var page = await OpenAsync(new Uri($"ws://127.0.0.1:{PortOf(server)}"));
        Assert.EndsWith("PING\r\n-ERR 'Stale Connection'\r\n", await ReadAsync(page, "Connection'\r\n"), StringComparison.Ordinal);
    }

    private static async Task<List<string>> PlayAsync(ServerKind kind, GatewayOptions options)
    {
        var (server, port) = await StartAsync(kind, options);
        await using var running = server;
        var heard = new List<string>();
        foreach (var credentials in Credentials)
        {
            using var page = await OpenAsync(new Uri($"ws://127.0.0.1:{port}"));
            heard.Add("page: " + await LogInAsync(page, credentials));
            using var service = await server.ConnectAsync();
            await service.SendAsync($"CONNECT {{\"verbose\":false{credentials}}}\r\nPING\r\n");
            heard.Add("service: " + await service.ReadUntilAsync("\r\n"));
        }

        return heard;
    }

    /// <summary>Logs in and reads the answer, aside from the question whether the client is there.</summary>
    private static async Task<string> LogInAsync(ClientWebSocket client, string credentials)
    {
        await ReadAsync(client, "\r\n");
        await SendAsync(client, $"CONNECT {{\"verbose\":false{credentials}}}\r\nPING\r\n");
        return ReloadingServer.Heard(await ReadAsync(client, "PONG\r\n"));
    }
}
