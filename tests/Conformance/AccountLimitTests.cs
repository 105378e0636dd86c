using System.Diagnostics;
using System.Text.Json;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance;

/// <summary>Limits of what tenants take of a server, beside nats-server where it has such limits.</summary>
[Trait("Stage", "extended")]
public sealed class AccountLimitTests
{
    private const string Accounts =
        """
        accounts {
          SMALL {
            users: [ { user: small, password: p } ]
            jetstream { max_file: 100000, max_mem: 0, max_streams: 2, max_consumers: 1, max_ack_pending: 7, disk_max_stream_bytes: 90000 }
          }
          STRICT { users: [ { user: strict, password: p } ], jetstream { max_bytes_required: true } }
          BARE { users: [ { user: bare, password: p } ] }
        }
        """;

    [Fact]
    public async Task Storage_IsRefusedAsByTheOracle()
    {
        Assert.Equal(await PlayAsync(ServerKind.Oracle), await PlayAsync(ServerKind.Gateway));
    }

    /// <summary>The publisher pauses, and its next message must not be the one that makes the server look at the account again.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task FullAccount_StoresTheFirstMessageAfterItHasGotRoom(bool isByReload)
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, OneAccount(directory, "jetstream { max_file: 100000 }"));
        using var client = await LogInAsync(server.Port, "one");
        var large = new string('x', 60_000);
        await AskAsync(client, "$JS.API.STREAM.CREATE.A", """{"name":"A"}""");
        Assert.Equal("A", await AskAsync(client, "A", large));
        Assert.StartsWith("A: 10002", await AskAsync(client, "A", large), StringComparison.Ordinal);
        await Task.Delay(TimeSpan.FromSeconds(2.5), TestContext.Current.CancellationToken);

        await (isByReload ? server.ReloadAsync(OneAccount(directory, "jetstream { max_file: 1MB }")) : AskAsync(client, "$JS.API.STREAM.PURGE.A"));
        await Task.Delay(TimeSpan.FromSeconds(3), TestContext.Current.CancellationToken);

        Assert.Equal("A", await AskAsync(client, "A", large));
    }

    [Fact]
    public async Task AccountThatHasLostJetStream_StoresNothing_AndKeepsItsStreams()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ReloadingServer.StartAsync(ServerKind.Gateway, OneAccount(directory, "jetstream: on"));
        using var client = await LogInAsync(server.Port, "one");
        await AskAsync(client, "$JS.API.STREAM.CREATE.A", """{"name":"A"}""");
        Assert.Equal("A", await AskAsync(client, "A", "first"));

        await server.ReloadAsync(OneAccount(directory, ""));
        Assert.StartsWith("A: 10039", await AskAsync(client, "A", "refused"), StringComparison.Ordinal);

        await server.ReloadAsync(OneAccount(directory, "jetstream: on"));
        Assert.Equal("A", await AskAsync(client, "A", "second"));
        Assert.DoesNotContain(':', await AskAsync(client, "$JS.API.STREAM.MSG.GET.A", """{"seq":1}"""));
        Assert.Contains("10037", await AskAsync(client, "$JS.API.STREAM.MSG.GET.A", """{"seq":3}"""), StringComparison.Ordinal);
    }

    /// <summary>nats-server has no such limit.</summary>
    [Fact]
    public async Task FastPublisher_IsReadMoreSlowly_AndOthersAreNot()
    {
        await using var server = await TestServer.StartAsync(ServerKind.Gateway, new GatewayOptions
        {
            Accounts =
            [
                new AccountOptions { Name = "SLOW", Limits = new AccountLimits { MaxMessagesPerSecond = 100 } }, new AccountOptions { Name = "FAST" },
            ],
            Users = [new GatewayUser { Name = "slow", Password = "p", Account = "SLOW" }, new GatewayUser { Name = "fast", Password = "p", Account = "FAST" }],
        });
        using var slow = await LogInAsync(server.Port, "slow");
        using var fast = await LogInAsync(server.Port, "fast");
        var flood = string.Concat(Enumerable.Repeat("PUB a 1\r\nx\r\n", 200));

        // One second's worth may come at once, the next second's is paid for before the server reads on.
        await slow.RoundTripAsync(flood);
        var held = Stopwatch.StartNew();
        var answer = slow.RoundTripAsync();
        await fast.RoundTripAsync(flood);
        Assert.False(answer.IsCompleted);
        await answer;
        Assert.InRange(held.Elapsed, TimeSpan.FromSeconds(0.5), Timeouts.Long);
    }

    private static string OneAccount(TemporaryDirectory directory, string storage) =>
        $"jetstream {{ store_dir: \"{directory.Path}\" }}\naccounts {{ ONE {{ users: [ {{ user: one, password: p }} ]\n{storage}\n}} }}\n";

    private static async Task<List<string>> PlayAsync(ServerKind kind)
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ReloadingServer.StartAsync(kind, $"jetstream {{ store_dir: \"{directory.Path}\" }}\n{Accounts}");
        using var small = await LogInAsync(server.Port, "small");
        using var strict = await LogInAsync(server.Port, "strict");
        using var bare = await LogInAsync(server.Port, "bare");
        return
        [
            await AskAsync(bare, "$JS.API.INFO"),
            await AskAsync(bare, "$JS.API.STREAM.CREATE.A", """{"name":"A"}"""),
            await AskAsync(small, "$JS.API.INFO"),
            await AskAsync(small, "$JS.API.STREAM.CREATE.A", """{"name":"A","max_bytes":95000}"""),
            await AskAsync(small, "$JS.API.STREAM.CREATE.A", """{"name":"A","max_bytes":50000}"""),
            await AskAsync(small, "$JS.API.STREAM.CREATE.B", """{"name":"B","max_bytes":60000}"""),
            await AskAsync(small, "$JS.API.STREAM.CREATE.B", """{"name":"B","storage":"memory"}"""),
            await AskAsync(small, "$JS.API.STREAM.CREATE.B", """{"name":"B"}"""),
            await AskAsync(small, "$JS.API.STREAM.CREATE.C", """{"name":"C"}"""),
            await AskAsync(small, "$JS.API.CONSUMER.DURABLE.CREATE.B.one", """{"stream_name":"B","config":{"durable_name":"one","ack_policy":"explicit"}}"""),
            await AskAsync(small, "$JS.API.CONSUMER.DURABLE.CREATE.B.two", """{"stream_name":"B","config":{"durable_name":"two","ack_policy":"explicit"}}"""),
            await AskAsync(small, "B", new string('x', 60_000)),
            await AskAsync(small, "B", new string('x', 60_000)),
            await AskAsync(strict, "$JS.API.STREAM.CREATE.A", """{"name":"A"}"""),
            await AskAsync(strict, "$JS.API.STREAM.CREATE.A", """{"name":"A","max_bytes":50000}"""),
        ];
    }

    /// <summary>The error, or the limits that an answer shows, or that there is nothing wrong.</summary>
    private static async Task<string> AskAsync(RawClient client, string subject, string body = "")
    {
        await client.SendAsync($"PUB {subject} answer {body.Length}\r\n{body}\r\n");
        await client.ReadUntilAsync("MSG answer 1 ");
        await client.ReadUntilAsync("\r\n");
        var answer = JsonElement.Parse(await client.ReadUntilAsync("\r\n"));
        return answer.TryGetProperty("error", out var error) ? $"{subject}: {error.GetProperty("err_code")} {error.GetProperty("description")}"
            : answer.TryGetProperty("limits", out var limits) ? string.Join(", ", limits.EnumerateObject().Select(static one => one.ToString()).Order())
            : answer.TryGetProperty("config", out var config) && config.TryGetProperty("max_ack_pending", out var most) ? $"{subject}: {most}"
            : subject;
    }

    private static async Task<RawClient> LogInAsync(int port, string user)
    {
        var client = await RawClient.ConnectAsync(port);
        await client.RoundTripAsync($"CONNECT {{\"verbose\":false,\"pedantic\":false,\"user\":\"{user}\",\"pass\":\"p\"}}\r\nSUB answer 1\r\n");
        return client;
    }
}
