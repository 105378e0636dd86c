using System.Text.Json;
using Bayou.Gateway.Settings;
using Xunit;

namespace Bayou.Conformance;

/// <summary>Messages for users of the system account: those of nats-server, in the same form.</summary>
public sealed class SystemAccountTests
{
    private static readonly GatewayOptions Options = new()
    {
        Accounts = [new AccountOptions { Name = "$SYS" }, new AccountOptions { Name = "EAST" }],
        Users =
        [
            new GatewayUser { Name = "admin", Password = "p", Account = "$SYS" },
            new GatewayUser
            {
                Name = "ann", Password = "p", Account = "EAST", Permissions = new UserPermissions { Publish = new SubjectPermissions { Deny = ["x"] } },
            },
        ],
    };

    [Fact]
    public async Task Answers_HaveEveryFieldOfTheOracle()
    {
        await using var oracle = await TestServer.StartAsync(ServerKind.Oracle, Options);
        await using var gateway = await TestServer.StartAsync(ServerKind.Gateway, Options);
        using var theirs = await LogInAsync(oracle, "admin");
        using var ours = await LogInAsync(gateway, "admin");
        using var client = await LogInAsync(oracle, "ann");
        using var same = await LogInAsync(gateway, "ann");
        string[] requests =
        [
            "SERVER.PING", "SERVER.PING.STATSZ", "SERVER.PING.VARZ", "SERVER.PING.CONNZ {\"subscriptions\":true,\"auth\":true}", "SERVER.PING.SUBSZ",
            "SERVER.PING.ROUTEZ", "SERVER.PING.ACCOUNTZ", "SERVER.PING.HEALTHZ", "SERVER.PING.JSZ", "ACCOUNT.EAST.CONNZ", "ACCOUNT.EAST.STATZ",
            "ACCOUNT.PING.STATZ", "ACCOUNT.EAST.CONNS", "ACCOUNT.EAST.SUBSZ", "ACCOUNT.EAST.LEAFZ",
        ];
        foreach (var request in requests)
        {
            JsonShape.AssertHasAllOf(await AskAsync(theirs, "$SYS.REQ." + request), await AskAsync(ours, "$SYS.REQ." + request), request);
        }

        var info = await AskAsync(ours, "$SYS.REQ.ACCOUNT.EAST.INFO");
        Assert.Equal("EAST", info.GetProperty("data").GetProperty("account_name").GetString());

        const string Nonsense = "$SYS.REQ.SERVER.PING.CONNZ {\"sort\":\"nonsense\"}";
        JsonShape.AssertHasAllOf((await AskAsync(theirs, Nonsense)).GetProperty("error"), (await AskAsync(ours, Nonsense)).GetProperty("error"), "error");

        // The request is for another server, and other accounts may not send it.
        const string Other = "{\"server_name\":\"other\"}";
        Assert.Equal("", await ours.RoundTripAsync($"PUB $SYS.REQ.SERVER.PING answer {Other.Length}\r\n{Other}\r\n"));
        var refusal = await same.RoundTripAsync("PUB $SYS.REQ.SERVER.PING answer 0\r\n\r\n");
        Assert.StartsWith("HMSG answer 1 16 16\r\nNATS/1.0 503", RawClient.WithBareStatuses(ReloadingServer.Heard(refusal)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Clients_AreAnnounced_WhenTheyComeAndGo()
    {
        await using var oracle = await TestServer.StartAsync(ServerKind.Oracle, Options);
        await using var gateway = await TestServer.StartAsync(ServerKind.Gateway, Options);
        Assert.Equal(await HearAsync(oracle), await HearAsync(gateway));
    }

    [Fact]
    public async Task RefusedLoginOfATenant_IsNotShownInTheGlobalAccount()
    {
        var options = Options with { Users = [.. Options.Users, new GatewayUser { Name = "bob", Password = "p" }] };
        await using var gateway = await TestServer.StartAsync(ServerKind.Gateway, options);
        using var admin = await LogInAsync(gateway, "admin");
        using var bob = await LogInAsync(gateway, "bob");
        await admin.RoundTripAsync("SUB $SYS.SERVER.*.CLIENT.AUTH.ERR 2\r\n");
        using (var ann = await gateway.ConnectAsync())
        {
            await ann.SendAsync("CONNECT {\"user\":\"ann\",\"pass\":\"wrong\"}\r\n");
            await ann.ReadToEndAsync();
        }

        await ReadAsync(admin);
        const string Closed = "$SYS.REQ.SERVER.PING.CONNZ {\"state\":1,\"auth\":true}";
        Assert.Contains("\"ann\"", (await AskAsync(admin, Closed)).GetRawText(), StringComparison.Ordinal);
        Assert.DoesNotContain("\"ann\"", (await AskAsync(bob, Closed)).GetRawText(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Client_LearnsWhoItIs()
    {
        await using var gateway = await TestServer.StartAsync(ServerKind.Gateway, Options);
        using var ann = await LogInAsync(gateway, "ann");
        var data = (await AskAsync(ann, "$SYS.REQ.USER.INFO")).GetProperty("data");
        Assert.Equal(
            """{"user":"ann","account":"EAST","permissions":{"publish":{"deny":["x"]},"subscribe":{}},"account_name":"EAST"}""",
            JsonSerializer.Serialize(data));
    }

    /// <summary>Requests that nats-server has since 2.10.</summary>
    [Fact]
    public async Task Client_IsAskedToLeave_AndKicked()
    {
        await using var gateway = await TestServer.StartAsync(ServerKind.Gateway, Options);
        using var admin = await LogInAsync(gateway, "admin");
        using var old = await LogInAsync(gateway, "ann");
        using var ann = await gateway.ConnectAsync();
        await ann.RoundTripAsync("CONNECT {\"verbose\":false,\"protocol\":1,\"user\":\"ann\",\"pass\":\"p\"}\r\n");
        var server = $"$SYS.REQ.SERVER.{JsonElement.Parse(ann.Info[5..]).GetProperty("server_id")}.";

        Assert.False((await AskAsync(admin, $"{server}LDM {{\"cid\":{IdOf(ann)}}}")).TryGetProperty("error", out _));
        Assert.Contains("\"ldm\":true", await ann.RoundTripAsync(), StringComparison.Ordinal);
        Assert.Contains("does not support", ErrorOf(await AskAsync(admin, $"{server}LDM {{\"cid\":{IdOf(old)}}}")), StringComparison.Ordinal);

        Assert.False((await AskAsync(admin, $"{server}KICK {{\"cid\":{IdOf(ann)}}}")).TryGetProperty("error", out _));
        Assert.Equal("", ReloadingServer.Heard(await ann.ReadToEndAsync()));
        Assert.Equal("no such client or leafnode id", ErrorOf(await AskAsync(admin, $"{server}KICK {{\"cid\":{IdOf(ann)}}}")));

        static string IdOf(RawClient client) => JsonElement.Parse(client.Info[5..]).GetProperty("client_id").ToString();
        static string ErrorOf(JsonElement answer) => answer.GetProperty("error").GetProperty("description").GetString()!;
    }

    [Fact]
    public async Task Configuration_IsReloadedOnRequest()
    {
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, "accounts { $SYS { users: [ { user: admin, password: p } ] } }");
        using var admin = await server.LogInAsync("\"user\":\"admin\",\"pass\":\"p\"");
        await admin.RoundTripAsync("SUB answer 1\r\n");
        Assert.False((await AskAsync(admin, $"$SYS.REQ.SERVER.{await server.VarzAsync("server_id")}.RELOAD")).TryGetProperty("error", out _));
        await server.Process.WaitForLogAsync("Reloaded server configuration");
    }

    /// <summary>Messages of the system account while a client connects and leaves, and another one is refused.</summary>
    private static async Task<List<string>> HearAsync(TestServer server)
    {
        using var admin = await LogInAsync(server, "admin");
        await admin.RoundTripAsync("SUB $SYS.ACCOUNT.EAST.CONNECT 2\r\nSUB $SYS.ACCOUNT.EAST.DISCONNECT 3\r\nSUB $SYS.SERVER.*.CLIENT.AUTH.ERR 4\r\n");
        var events = new List<string>();
        using (var ann = await LogInAsync(server, "ann"))
        {
            events.Add(Summarize(await ReadAsync(admin)));
            await ann.LeaveAsync();
            events.Add(Summarize(await ReadAsync(admin)));
        }

        using var stranger = await server.ConnectAsync();
        await stranger.SendAsync("CONNECT {\"user\":\"eve\",\"pass\":\"p\"}\r\n");
        await stranger.ReadToEndAsync();
        events.Add(Summarize(await ReadAsync(admin)));
        return events;
    }

    private static string Summarize(JsonElement told)
    {
        var client = told.GetProperty("client");
        var reason = told.TryGetProperty("reason", out var text) ? text.GetString() : null;
        return $"{told.GetProperty("type")}: {client.GetProperty("user")} of {client.GetProperty("acc")} at {client.GetProperty("host")}, {reason}";
    }

    private static async Task<JsonElement> AskAsync(RawClient client, string request)
    {
        var parts = request.Split(' ', 2);
        var body = parts.ElementAtOrDefault(1) ?? "";
        await client.SendAsync($"PUB {parts[0]} answer {body.Length}\r\n{body}\r\n");
        return await ReadAsync(client);
    }

    /// <summary>Reads the next message, and skips the PINGs of the server.</summary>
    private static async Task<JsonElement> ReadAsync(RawClient client)
    {
        var line = await client.ReadUntilAsync("\r\n");
        while (!line.StartsWith("MSG ", StringComparison.Ordinal))
        {
            line = await client.ReadUntilAsync("\r\n");
        }

        return JsonElement.Parse(await client.ReadUntilAsync("\r\n"));
    }

    private static async Task<RawClient> LogInAsync(TestServer server, string user)
    {
        var client = await server.ConnectAsync();
        await client.RoundTripAsync(
            $"CONNECT {{\"verbose\":false,\"pedantic\":false,\"headers\":true,\"no_responders\":true,\"user\":\"{user}\",\"pass\":\"p\"}}\r\nSUB answer 1\r\n");
        return client;
    }
}
