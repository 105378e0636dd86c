using System.Diagnostics;
using Bayou.TestKit;
using NATS.Client.Core;
using Xunit;
using RawConnection = Bayou.TestKit.Nats.NatsConnection;

namespace Bayou.NatsNet;

/// <summary>Limits of users on a server that calls a connection stale after less than a second.</summary>
[Trait("Stage", "long")]
public sealed class UserLimitTests(UserLimitTests.Impatient server) : IClassFixture<UserLimitTests.Impatient>
{
    private const int Rate = 200;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("nats")]
    [InlineData("ws")]
    [InlineData("leaf")]
    public async Task Flood_arrives_whole_and_in_order_at_its_rate_while_another_user_goes_on(string way)
    {
        var (hub, subject) = (await server.GetAsync(), UniqueName.Next("flood"));
        await using var reader = new NatsConnection(new NatsOpts { Url = $"nats://free:free@127.0.0.1:{hub.Port}" });
        await using var messages = await reader.SubscribeCoreAsync<int>(subject, cancellationToken: Token);
        await reader.PingAsync(Token);
        await using var leaf = new Branch(server.LeafPort);
        if (way == "leaf")
        {
            await (await leaf.GetAsync()).WaitForPageAsync("leafz?subs=1", page => page.GetRawText().Contains(subject, StringComparison.Ordinal));
        }

        await using var flood = new NatsConnection(new NatsOpts
        {
            Url = way == "leaf" ? $"nats://127.0.0.1:{(await leaf.GetAsync()).Port}"
                : $"{way}://{way}:{way}@127.0.0.1:{(way == "ws" ? server.WebSocketPort : hub.Port)}",
        });
        var watch = Stopwatch.StartNew();
        for (var i = 0; i < 5 * Rate; i++)
        {
            await flood.PublishAsync(subject, i, cancellationToken: Token);
        }

        for (var i = 0; i < 5 * Rate; i++)
        {
            Assert.Equal(i, (await messages.Msgs.ReadAsync(Token).AsTask().WaitAsync(Timeouts.Long, Token)).Data);
            Assert.InRange(i, 0, Rate * (1.02 + watch.Elapsed.TotalSeconds));
            await reader.PingAsync(Token);
        }

        Assert.DoesNotContain("Stale", (await hub.GetPageAsync("connz?state=closed")).GetRawText() + hub.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Connection_too_many_is_refused_and_pages_say_why()
    {
        var hub = await server.GetAsync();
        await using var first = await RawConnection.ConnectAsync(hub.Port, user: "single");
        await using var second = new NatsConnection(new NatsOpts { Url = $"ws://single:single@127.0.0.1:{server.WebSocketPort}" });
        var refusal = await Assert.ThrowsAnyAsync<NatsException>(async () => await second.ConnectAsync());
        Assert.Contains("maximum connections exceeded", refusal.ToString(), StringComparison.Ordinal);
        await hub.WaitForLogAsync("User \"single\", Account \"$G\": the user has its max_connections of 1 already");

        var limits = (await hub.GetPageAsync("connz?user=single")).GetProperty("connections")[0].GetProperty("user_limits");
        Assert.Equal((1, 1), (limits.GetProperty("connections").GetInt32(), limits.GetProperty("max_connections").GetInt32()));
        using var http = new HttpClient();
        Assert.Contains("user_max_connections", await http.GetStringAsync(new Uri(hub.Monitoring, "/metrics"), Token), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Reload_sets_a_limit_for_an_open_connection_and_lifts_it_from_a_waiting_message()
    {
        var hub = await server.GetAsync();
        await using var client = await RawConnection.ConnectAsync(hub.Port, user: "changing");
        await ReloadAsync(hub, "max_bytes_per_second: -1", "max_bytes_per_second: 11");
        client.Publish("large", new byte[100_000]);
        var answer = client.RoundTripAsync();
        using var http = new HttpClient();
        while (!(await http.GetStringAsync(new Uri(hub.Monitoring, "/metrics"), Token)).Contains("user_max_bytes_per_second", StringComparison.Ordinal))
        {
            Assert.False(answer.IsCompleted);
        }

        Assert.False(answer.IsCompleted);
        await ReloadAsync(hub, "max_bytes_per_second: 11", "max_bytes_per_second: -1");
        await answer;
        var report = (await hub.GetPageAsync("connz?user=changing")).GetProperty("connections")[0];
        Assert.Equal((true, false), (report.TryGetProperty("slowed", out _), report.TryGetProperty("user_limits", out _)));
    }

    private static async Task ReloadAsync(ServerProcess hub, string before, string after)
    {
        var file = hub.Launch.Flags[1];
        await File.WriteAllTextAsync(file, (await File.ReadAllTextAsync(file, Token)).Replace(before, after, StringComparison.Ordinal), Token);
        var reloaded = hub.WaitForNewLogAsync("Reloaded server configuration");
        hub.Reload();
        await reloaded;
    }

    public sealed class Impatient : RunningServer
    {
        public int LeafPort { get; } = FreePort.Find();

        public int WebSocketPort { get; } = FreePort.Find();

        protected override string Configuration => $$"""
            ping_interval: "400ms"
            websocket { listen: "127.0.0.1:{{WebSocketPort}}", no_tls: true }
            leafnodes {
              listen: "127.0.0.1:{{LeafPort}}"
              authorization { users: [ { user: branch, password: branch, limits { max_messages_per_second: {{Rate}} } } ] }
            }
            authorization {
              users: [
                { user: free, password: free }
                { user: nats, password: nats, limits { max_messages_per_second: {{Rate}} } }
                { user: ws, password: ws, limits { max_messages_per_second: {{Rate}} } }
                { user: single, password: single, limits { max_connections: 1 } }
                { user: changing, password: changing, limits { max_bytes_per_second: -1 } }
              ]
            }
            """;
    }

    private sealed class Branch(int port) : RunningServer
    {
        protected override string Configuration => $$"""leafnodes { remotes: [ { url: "nats://branch:branch@127.0.0.1:{{port}}" } ] }""";
    }
}
