using System.Text.Json;
using Bayou.Gateway.Settings;
using Xunit;
using static Bayou.Conformance.ReloadingServer;

namespace Bayou.Conformance;

/// <summary>Accounts: their users, their limits, and the reload of both.</summary>
public sealed class AccountTests
{
    private static readonly GatewayUser Ann = new() { Name = "ann", Password = "p", Account = "EAST" };
    private static readonly GatewayUser Bob = new() { Name = "bob", Password = "p", Account = "WEST" };
    private static readonly GatewayUser Eve = new()
    {
        Name = "eve", Password = "p", Account = "EAST", Permissions = new UserPermissions { Publish = new SubjectPermissions { Allow = ["e.>"] } },
    };

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task Clients_SeeTheirOwnAccount(ServerKind kind)
    {
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions
        {
            Accounts = [new AccountOptions { Name = "EAST" }, new AccountOptions { Name = "WEST" }], Users = [Ann, Bob, Eve], NoAuthUser = "bob",
        });
        using var ann = await LogInAsync(server, "ann");
        using var eve = await LogInAsync(server, "eve");
        using var bob = await LogInAsync(server, "bob");
        using var guest = await LogInAsync(server, null);
        foreach (var client in new[] { ann, eve, bob, guest })
        {
            await client.RoundTripAsync("SUB > 1\r\n");
        }

        Assert.Equal("-ERR 'Permissions Violation for Publish to \"a\"'\r\n", await eve.RoundTripAsync("PUB a 1\r\nx\r\n"));
        await eve.RoundTripAsync("PUB e.a 1\r\n1\r\n");
        await guest.RoundTripAsync("PUB w 1\r\n2\r\n");
        Assert.Equal("MSG e.a 1 1\r\n1\r\n", await ann.RoundTripAsync());
        Assert.Equal("MSG w 1 1\r\n2\r\n", await bob.RoundTripAsync());

        var accounts = (await GetAsync(server, "accountz")).GetProperty("accounts").EnumerateArray().Select(static name => name.GetString());
        Assert.Equal(["$G", "$SYS", "EAST", "WEST"], accounts.Order(StringComparer.Ordinal));
        Assert.Equal(2, (await GetAsync(server, "accountz?acc=WEST")).GetProperty("account_detail").GetProperty("client_connections").GetInt32());
        var figures = (await GetAsync(server, "accstatz")).GetProperty("account_statz").EnumerateArray()
            .Select(static one => $"{one.GetProperty("acc")} {one.GetProperty("conns")} {one.GetProperty("sent").GetProperty("msgs")}");
        Assert.Equal(["EAST 2 2", "WEST 2 2"], figures.Order(StringComparer.Ordinal));
        var connections = (await GetAsync(server, "connz?acc=EAST&auth=1")).GetProperty("connections").EnumerateArray()
            .Select(static one => $"{one.GetProperty("account")} {one.GetProperty("authorized_user")}");
        Assert.Equal(["EAST ann", "EAST eve"], connections.Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task ClientThatSendsNoConnect_IsTheUserForGuests(ServerKind kind)
    {
        await using var server = await TestServer.StartAsync(
            kind, new GatewayOptions { Accounts = [new AccountOptions { Name = "EAST" }], Users = [Ann, Eve], NoAuthUser = "eve" });
        using var ann = await LogInAsync(server, "ann");
        await ann.RoundTripAsync("SUB > 1\r\n");
        using var guest = await server.ConnectAsync();

        var answer = await guest.RoundTripAsync("PUB a 1\r\nx\r\nPUB e.a 1\r\n1\r\n");

        Assert.Contains("Permissions Violation for Publish to \"a\"", answer, StringComparison.Ordinal);
        Assert.Equal("MSG e.a 1 1\r\n1\r\n", await ann.RoundTripAsync());
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task Limits_AreThoseOfTheAccount(ServerKind kind)
    {
        var limits = new AccountLimits { MaxConnections = 1, MaxSubscriptions = 1, MaxPayloadBytes = 5 };
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions
        {
            Accounts = [new AccountOptions { Name = "EAST", Limits = limits }, new AccountOptions { Name = "WEST" }], Users = [Ann, Bob],
        });
        using var ann = await server.ConnectAsync();
        await ann.SendAsync(Connect("ann", protocol: 1) + "PING\r\n");
        Assert.Contains("\"max_payload\":5,", await ann.ReadUntilAsync("} \r\n"), StringComparison.Ordinal);
        using var bob = await LogInAsync(server, "bob");
        using var second = await server.ConnectAsync();
        await second.SendAsync(Connect("ann"));
        Assert.Equal("-ERR 'maximum account active connections exceeded'\r\n", await second.ReadToEndAsync());
        Assert.Equal("-ERR 'maximum subscriptions exceeded'\r\n", await ann.RoundTripAsync("SUB a 1\r\nSUB b 2\r\n"));
        Assert.Equal("", await bob.RoundTripAsync("SUB a 1\r\nSUB b 2\r\nPUB x 6\r\n123456\r\n"));
        await ann.SendAsync("PUB x 6\r\n123456\r\n");
        Assert.Equal("-ERR 'Maximum Payload Violation'\r\n", await ann.ReadToEndAsync());
    }

    /// <summary>Configurations often name a system account only to look at the server with its tools: all other clients need no user.</summary>
    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task SystemAccountAlone_LeavesTheServerOpen(ServerKind kind)
    {
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions
        {
            Accounts = [new AccountOptions { Name = "$SYS" }], Users = [Ann with { Account = "$SYS" }],
        });
        using var guest = await LogInAsync(server, null);
        using var ann = await LogInAsync(server, "ann");
        await guest.RoundTripAsync("SUB a 1\r\n");
        await ann.RoundTripAsync("PUB a 1\r\nx\r\n");
        Assert.Equal("", await guest.RoundTripAsync());
        using var stranger = await server.ConnectAsync();
        await stranger.SendAsync(Connect("bob"));
        Assert.Equal("-ERR 'Authorization Violation'\r\n", await stranger.ReadToEndAsync());
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task Reload_ClosesWhoIsInAnotherAccountNow_AndChangesWhatOthersImport(ServerKind kind)
    {
        const string Before =
            """
            accounts {
              EAST { users: [ { user: ann, password: a }, { user: eve, password: e } ], exports: [ { stream: a }, { stream: b } ] }
              WEST { users: [ { user: bob, password: b } ], imports: [ { stream: { account: EAST, subject: a } } ] }
            }
            """;
        const string After =
            """
            accounts {
              EAST { users: [ { user: ann, password: a } ], exports: [ { stream: a }, { stream: b } ] }
              WEST { users: [ { user: bob, password: b }, { user: eve, password: e } ], imports: [ { stream: { account: EAST, subject: b } } ] }
            }
            """;
        await using var server = await ReloadingServer.StartAsync(kind, Before);
        using var ann = await server.LogInAsync("\"user\":\"ann\",\"pass\":\"a\"");
        using var eve = await server.LogInAsync("\"user\":\"eve\",\"pass\":\"e\"");
        using var bob = await server.LogInAsync("\"user\":\"bob\",\"pass\":\"b\"");
        await bob.RoundTripAsync("SUB * 1\r\n");
        await ann.RoundTripAsync("PUB a 1\r\n1\r\nPUB b 1\r\n2\r\n");
        Assert.Equal("MSG a 1 1\r\n1\r\n", Heard(await bob.RoundTripAsync()));
        await server.ReloadAsync(After);
        Assert.Equal("", Heard(await eve.ReadToEndAsync()));
        await ann.RoundTripAsync("PUB a 1\r\n1\r\nPUB b 1\r\n2\r\n");
        Assert.Equal("MSG b 1 1\r\n2\r\n", Heard(await bob.RoundTripAsync()));
    }

    /// <summary>nats-server keeps the subscriptions of the first account until 2.12.8.</summary>
    [Fact]
    public async Task ClientThatLogsInToAnotherAccount_HearsNothingMoreOfTheFirst()
    {
        await using var server = await TestServer.StartAsync(ServerKind.Gateway, new GatewayOptions
        {
            Accounts = [new AccountOptions { Name = "EAST" }, new AccountOptions { Name = "WEST" }], Users = [Ann, Bob],
        });
        using var client = await LogInAsync(server, "ann");
        using var ann = await LogInAsync(server, "ann");
        await client.RoundTripAsync("SUB a 1\r\n" + Connect("bob"));
        await ann.RoundTripAsync("PUB a 1\r\nx\r\n");
        Assert.Equal("", await client.RoundTripAsync());
    }

    private static string Connect(string? user, int protocol = 0) =>
        $"CONNECT {{\"verbose\":false,\"pedantic\":false,\"protocol\":{protocol}{(user is null ? "" : $",\"user\":\"{user}\",\"pass\":\"p\"")}}}\r\n";

    private static async Task<RawClient> LogInAsync(TestServer server, string? user)
    {
        var client = await server.ConnectAsync();
        Assert.Equal("", await client.RoundTripAsync(Connect(user)));
        return client;
    }

    private static async Task<JsonElement> GetAsync(TestServer server, string page)
    {
        using var http = new HttpClient();
        return JsonElement.Parse(await http.GetStringAsync($"http://127.0.0.1:{server.MonitoringPort}/{page}"));
    }
}
