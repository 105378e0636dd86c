using System.Buffers.Text;
using System.Net;
using System.Text.Json;
using Bayou.Gateway;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Bayou.TestKit;
using Microsoft.Extensions.DependencyInjection;
using NATS.NKeys;
using Xunit;

namespace Bayou.Conformance.Clients;

/// <summary>Logins about which a service decides (auth callout). It is written with packages from npm alone, as for nats-server from 2.10 on.</summary>
public sealed class CalloutTests(NodePrograms programs) : IDisposable
{
    /// <summary>The service takes seconds to answer on a busy machine.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly TestOperator _operator = new();
    private readonly TestUserKey _curve = new(PrefixByte.Curve);
    private readonly TestUserKey _tenant = new(PrefixByte.Account);
    private readonly TestUserKey _stranger = new(PrefixByte.Account);
    private readonly TestUserKey _signer = new(PrefixByte.Account);
    private readonly TestUserKey _service = new();

    /// <summary>Accounts for a service that signs with the key of the operator's account.</summary>
    private GatewayOptions Configured => new()
    {
        Accounts = [new AccountOptions { Name = "AUTH" }, new AccountOptions { Name = "SHOP" }],
        Users = [new GatewayUser { Name = "auth", Password = "p", Account = "AUTH" }],
        Callout = new CalloutOptions { Issuer = _operator.Account.Public, Account = "AUTH", AuthUsers = ["auth"], EncryptionKey = _curve.Public },
        WebSocket = WebSockets.Plain,
        AuthTimeout = Patience,
    };

    [Fact]
    public async Task Service_LetsClientsIntoConfiguredAccounts()
    {
        var log = new RecordingLog();
        await using var server = await GatewayServer.StartAsync(Configured, log);
        await programs.RunAsync(
            "callouts.mjs", "decides_about_configured_accounts", server.Port,
            ("BAYOU_ISSUER", _operator.Account.Seed), ("BAYOU_CURVE", _curve.Seed), ("BAYOU_WEBSOCKET", $"{WebSockets.PortOf(server)}"));
        await log.WaitForErrorAsync("Auth callout in account AUTH: auth callout service returned an error: \"wrong password\"");
        await log.WaitForErrorAsync("Auth callout in account AUTH: No valid account \"NOWHERE\"");
        using var http = new HttpClient();
        var page = await http.GetStringAsync(new Uri($"http://127.0.0.1:{server.MonitoringPort}/connz?auth=1&state=closed&acc=SHOP"));
        Assert.Equal(
            ["ann", "guest", "bob"],
            JsonElement.Parse(page).GetProperty("connections").EnumerateArray().Select(static client => client.GetProperty("authorized_user").GetString()));
    }

    [Fact]
    public async Task Service_LetsLeavesIntoAccountsWithTheirPermissions()
    {
        var port = FreePort.Find();
        var url = new LeafUrl("nats-leaf", new RouteUrl("127.0.0.1", port) { User = "harbour", Password = "harbour" });
        await using var hub = await GatewayServer.StartAsync(Configured with
        {
            Leaves = new() { IsUsed = true, Host = IPAddress.Loopback, Port = port },
        });
        await using var leaf = await GatewayServer.StartAsync(new GatewayOptions { Leaves = new() { IsUsed = true, Remotes = [new() { Urls = [url] }] } });

        await programs.RunAsync(
            "callouts.mjs", "decides_about_a_leaf", hub.Port,
            ("BAYOU_ISSUER", _operator.Account.Seed), ("BAYOU_CURVE", _curve.Seed), ("BAYOU_LEAF", $"{leaf.Port}"));
    }

    [Fact]
    public async Task Service_LetsClientsIntoAccountsOfAnOperator()
    {
        var template = new { pub = new { allow = new[] { "$SYS.REQ.USER.INFO", "{{name()}}.>" } } };
        var authorization = new { auth_users = new[] { _service.Public }, allowed_accounts = new[] { _tenant.Public } };
        var options = new GatewayOptions
        {
            AuthTimeout = Patience,
            Operator = new OperatorOptions
            {
                Operators = [_operator.Jwt],
                HasResolver = true,
                Accounts =
                [
                    _operator.SignAccount(new { authorization }),
                    _operator.SignAccount(new { signing_keys = new[] { new { kind = "user_scope", key = _signer.Public, template } } }, _tenant),
                    _operator.SignAccount(account: _stranger),
                ],
            },
        };
        await using var server = await GatewayServer.StartAsync(options);
        await programs.RunAsync(
            "callouts.mjs", "decides_about_accounts_of_an_operator", server.Port,
            ("BAYOU_ISSUER", _operator.Account.Seed), ("BAYOU_SIGNER", _signer.Seed), ("BAYOU_TENANT", _tenant.Public), ("BAYOU_STRANGER", _stranger.Seed),
            ("BAYOU_SERVICE", _operator.CreateCredentials(_service)), ("BAYOU_GUEST", _operator.CreateCredentials()));
    }

    [Fact]
    public async Task WithoutAnAnswer_ClientsAreRefused_AndTheServiceIsNotNeededForItsOwnUsers()
    {
        await using var server = await GatewayServer.StartAsync(Configured with { AuthTimeout = TimeSpan.FromMilliseconds(200) });
        using var client = await server.ConnectAsync();
        await client.SendAsync("CONNECT {\"verbose\":false,\"user\":\"ann\",\"pass\":\"ann\"}\r\nPING\r\n");
        Assert.Equal("-ERR 'Authorization Violation'\r\n", await client.ReadToEndAsync());
        using var service = await server.ConnectAsync();
        Assert.Equal("", await service.RoundTripAsync("CONNECT {\"verbose\":false,\"user\":\"auth\",\"pass\":\"p\"}\r\n"));
    }

    [Fact]
    public async Task Reload_ClosesClientsThatTheAnswerDoesNotLetInAnyMore()
    {
        await using var server = await GatewayServer.StartAsync(Configured with { Callout = Configured.Callout! with { EncryptionKey = null } });
        using var service = await server.ConnectAsync();
        await service.RoundTripAsync("CONNECT {\"verbose\":false,\"user\":\"auth\",\"pass\":\"p\"}\r\nSUB $SYS.REQ.USER.AUTH 1\r\n");
        using var client = await server.ConnectAsync();
        var login = client.RoundTripAsync("CONNECT {\"verbose\":false,\"user\":\"ann\"}\r\n");
        await LetInAsync(service);
        Assert.Equal("", await login);

        var reload = server.Services.GetRequiredService<GatewayReload>();
        var options = server.Services.GetRequiredService<CurrentSettings>().Options;
        reload.Apply(reload.Prepare(options with { Users = [.. options.Users, new GatewayUser { Name = "new", Password = "n" }] }));
        Assert.Equal("", ReloadingServer.Heard(await client.RoundTripAsync()));
        reload.Apply(reload.Prepare(options with { Accounts = [.. options.Accounts.Where(static account => account.Name != "SHOP")] }));
        Assert.Equal("", ReloadingServer.Heard(await client.ReadToEndAsync()));
        Assert.Equal("", ReloadingServer.Heard(await service.RoundTripAsync()));
    }

    [Fact]
    public async Task Service_LetsLeavesIn()
    {
        await using var server = await GatewayServer.StartAsync(Configured with
        {
            Callout = Configured.Callout! with { EncryptionKey = null },
            Leaves = new LeafOptions { IsUsed = true, Host = IPAddress.Loopback, Port = 0 },
        });
        using var service = await server.ConnectAsync();
        await service.RoundTripAsync("CONNECT {\"verbose\":false,\"user\":\"auth\",\"pass\":\"p\"}\r\nSUB $SYS.REQ.USER.AUTH 1\r\n");
        using var leaf = await RawClient.ConnectAsync(server.Services.GetRequiredService<GatewayEndpoints>().Leaves!.Port);

        var login = leaf.RoundTripAsync("CONNECT {\"name\":\"harbour\",\"user\":\"ann\"}\r\n");
        await LetInAsync(service);

        Assert.Contains("\"remote_account\":\"SHOP\"", await login, StringComparison.Ordinal);
    }

    public void Dispose()
    {
        _operator.Dispose();
        foreach (var key in new[] { _curve, _tenant, _stranger, _signer, _service })
        {
            key.Dispose();
        }
    }

    /// <summary>Answers a question: the client belongs to the shop.</summary>
    private async Task LetInAsync(RawClient service)
    {
        await service.ReadUntilAsync("MSG $SYS.REQ.USER.AUTH 1 ");
        var replyTo = await service.ReadUntilAsync(" ");
        await service.ReadUntilAsync("\r\n");
        var request = JsonElement.Parse(Base64Url.DecodeFromChars((await service.ReadUntilAsync("\r\n")).Split('.')[1])).GetProperty("nats");
        var (user, id) = (request.GetProperty("user_nkey").GetString()!, request.GetProperty("server_id").GetProperty("id").GetString()!);
        var jwt = TestOperator.Sign(_operator.Account, user, new { type = "user", version = 2 }, audience: "SHOP");
        var response = TestOperator.Sign(_operator.Account, user, new { type = "authorization_response", version = 2, jwt }, audience: id);
        await service.SendAsync($"PUB {replyTo}{response.Length}\r\n{response}\r\n");
    }
}
