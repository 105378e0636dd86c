using System.Text.Json;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance.Routes;

/// <summary><c>latency</c> of a service whose responder is connected to another server than the requester.</summary>
public sealed class RemoteLatencyTests
{
    /// <summary>The same for nats-server.</summary>
    private const string Configuration =
        """
        accounts {
          A { users: [ { user: a, password: p } ], exports: [ { service: svc, latency: { sampling: 100%, subject: slow } } ] }
          B { users: [ { user: b, password: p } ], imports: [ { service: { account: A, subject: svc } } ] }
        }
        """;

    private static readonly GatewayOptions Options = new()
    {
        Accounts =
        [
            new AccountOptions { Name = "A", Exports = [new ExportOptions { Subject = "svc", IsService = true, Latency = new LatencyOptions("slow", 100) }] },
            new AccountOptions { Name = "B", Imports = [new ImportOptions { Account = "A", Subject = "svc", IsService = true }] },
        ],
        Users = [new GatewayUser { Name = "a", Password = "p", Account = "A" }, new GatewayUser { Name = "b", Password = "p", Account = "B" }],
    };

    [Theory]
    [InlineData(ServerKind.Gateway, ServerKind.Gateway)]
    [InlineData(ServerKind.Gateway, ServerKind.Oracle)]
    [InlineData(ServerKind.Oracle, ServerKind.Gateway)]
    public async Task Responder_IsNamedByItsServer(ServerKind requesters, ServerKind responders)
    {
        await using var here = await StartAsync(requesters, "here");
        await using var there = await StartAsync(responders, "there", new RouteUrl("127.0.0.1", here.ClusterPort));
        using var listener = await LogInAsync(here, "a");
        using var client = await LogInAsync(here, "b");
        using var service = await LogInAsync(there, "a");
        await listener.RoundTripAsync("SUB slow 1\r\n");
        await service.RoundTripAsync("SUB svc 2\r\nSUB ready 3\r\n");
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (!(await service.RoundTripAsync()).Contains("MSG ready", StringComparison.Ordinal))
        {
            timeout.Token.ThrowIfCancellationRequested();
            await listener.RoundTripAsync("PUB ready 0\r\n\r\n");
        }

        await client.RoundTripAsync("SUB answer 1\r\nPUB svc answer 0\r\n\r\n");
        await service.ReadUntilAsync("MSG svc 2 ");
        var replyTo = (await service.ReadUntilAsync("\r\n")).Split(' ')[0];
        await service.SendAsync($"PUB {replyTo} 2\r\nok\r\n");
        await client.ReadUntilAsync("MSG answer 1 2\r\nok");
        await listener.ReadUntilAsync("MSG slow 1 ");
        await listener.ReadUntilAsync("\r\n");
        var latency = JsonElement.Parse(await listener.ReadUntilAsync("\r\n"));
        Assert.Equal(200, latency.GetProperty("status").GetInt32());
        Assert.Equal("B", latency.GetProperty("requestor").GetProperty("acc").GetString());
        var responder = latency.GetProperty("responder");
        Assert.Equal(("a", "there"), (responder.GetProperty("user").GetString(), responder.GetProperty("server").GetString()));
    }

    private static async Task<TestServer> StartAsync(ServerKind kind, string name, params RouteUrl[] routes)
    {
        var cluster = new ClusterOptions { Name = "east", Routes = routes };
        if (kind == ServerKind.Gateway)
        {
            return await GatewayServer.StartAsync(Options with { Cluster = cluster, ServerName = name });
        }

        Assert.SkipUnless(OracleServer.IsInstalled, "nats-server is not installed.");
        return await OracleServer.StartAsync(new GatewayOptions { Cluster = cluster, ServerName = name }, Configuration);
    }

    private static async Task<RawClient> LogInAsync(TestServer server, string user)
    {
        var client = await server.ConnectAsync();
        Assert.Equal("", await client.RoundTripAsync($"CONNECT {{\"verbose\":false,\"pedantic\":false,\"user\":\"{user}\",\"pass\":\"p\"}}\r\n"));
        return client;
    }
}
