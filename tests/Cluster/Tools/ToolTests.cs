using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ClusterTests.Tools;

/// <summary>A cluster with the files of nats-server, as the <c>nats</c> command and the exporter for Prometheus see and steer it.</summary>
public sealed class ToolTests
{
    private const string Accounts =
        """
        accounts {
          APP { jetstream: enabled, users: [ { user: app, password: app } ] }
          SYS { users: [ { user: sys, password: sys } ] }
        }
        system_account: SYS

        """;

    /// <summary>Fields of nats-server that Bayou lacks, as patterns for the request and the field, with the reason.</summary>
    private static readonly (string Pattern, string Reason)[] Missing =
    [
        (@"\.(EXPVARZ|IPQUEUESZ|RAFTZ) ", "internals of nats-server; the request gets an error"),
        (@"\.snapshot\b|disk_io_wait_stats|js_raft_delete_range|stalled_clients", "internals of nats-server"),
        ("config_digest", "passwords could be guessed from it"),
        (@"cluster\.(system|traffic)_account|routes\[\]\.account", "replication and routes belong to no account"),
        (@"(sent|received)\.(gateways|leafs|routes)", "the traffic of accounts is that of their clients"),
        (@"APP\.INFO data\.imports|subscriptions_list\[\]\.qgroup", "nats-server lists imports and subscriptions of its own"),
        (@"replicas\[\]\.lag|client\.rtt|\.last_active", "left out while there is none"),
    ];

    [Fact]
    [Trait("Stage", "long")]
    public async Task Cluster_answers_as_nats_server_and_is_steered_by_its_requests()
    {
        await NodePackages.EnsureAsync();
        using var directory = new TemporaryDirectory();
        await using var cluster = await ServerCluster.StartAsync(directory.Path, static node => node with
        {
            HasNatsFile = true,
            MoreCluster = "name: here",
            More = Accounts + $"server_tags: [ {(node.Name == "c" ? "hdd" : "SSD")} ]",
        });
        await using var app = await NatsConnection.ConnectAsync(cluster["a"].Endpoint.Port, user: "app");
        await using var system = await NatsConnection.ConnectAsync(cluster["a"].Endpoint.Port, user: "sys");

        await CompareFieldsAsync(cluster["a"].Process);
        await PlaceAndMoveAsync(cluster, app, system);
        await TellConsumersApartAsync(cluster["c"].Process, app);
        await RemoveServerAsync(cluster, app, system);
        await LoseMajorityAsync(cluster);
    }

    private static async Task CompareFieldsAsync(ServerProcess server)
    {
        var folder = Path.Combine(Sources.Folder, "Tools");
        var ours = FieldsOf(await Programs.RunAsync(
            ["node", Path.Combine(folder, "fields.mjs"), NodePackages.Folder, $"{server.Port}", $"{server.Launch.MonitoringPort}"]));
        var theirs = FieldsOf(await File.ReadAllTextAsync(Path.Combine(folder, "fields.txt"), TestContext.Current.CancellationToken));
        Assert.True(theirs.Count > 1000, $"{theirs.Count} fields");
        Assert.Equal("", string.Join('\n', theirs.Except(ours).Where(static field =>
            !Array.Exists(Missing, known => Regex.IsMatch(field, known.Pattern, RegexOptions.ExplicitCapture, Timeouts.Long)))));

        static List<string> FieldsOf(string text) =>
            [.. text.Split('\n').Select(static line => line.Split(' ')).SelectMany(static words => words.Skip(1).Select(field => $"{words[0]} {field}"))];
    }

    private static async Task PlaceAndMoveAsync(ServerCluster cluster, NatsConnection app, NatsConnection system)
    {
        foreach (var (tag, cause) in ((string, string)[])[("ssd", "not matched ['ssd']"), ("!hdd", "excluded ['hdd']")])
        {
            var refusal = await RefusalOfAsync(app, "STREAM.CREATE.S", Placed(replicas: 3, tag));
            Assert.Equal(10005, refusal.GetProperty("err_code").GetInt32());
            Assert.Equal($"no suitable peers for placement, tags {cause}", refusal.GetProperty("description").GetString());
        }

        await app.AskJetStreamAsync("STREAM.CREATE.S", Placed(replicas: 1, "ssd"));
        await app.RequestAsync("S", "kept"u8);
        var first = await SettleAsync(app, static leader => leader is "a" or "b");
        var second = first == "a" ? "b" : "a";
        Assert.Equal(10040, await ErrorOfAsync(app, "STREAM.PEER.REMOVE.S", """{"peer":"c"}"""));
        await app.AskJetStreamAsync("STREAM.PEER.REMOVE.S", $$"""{"peer":"{{first}}"}""");
        await SettleAsync(app, leader => leader == second);
        await system.AskJetStreamAsync("ACCOUNT.STREAM.MOVE.APP.S", $$"""{"server":"{{second}}"}""");
        await SettleAsync(app, leader => leader == first);
        await system.AskJetStreamAsync("SERVER.EVACUATE", $$"""{"peer":"{{first}}"}""");
        await SettleAsync(app, leader => leader == second);

        await app.AskJetStreamAsync("STREAM.UPDATE.S", Placed(replicas: 1, "!ssd"));
        await SettleAsync(app, static leader => leader == "c");
        Assert.Equal(10075, await ErrorOfAsync(app, "STREAM.PEER.REMOVE.S", """{"peer":"c"}"""));
        foreach (var node in cluster.Nodes)
        {
            await node.Process.WaitForPageAsync("jsz", page => page.GetProperty("messages").GetInt32() == (node.Name == "c" ? 1 : 0));
        }

        Assert.Equal(HttpStatusCode.OK, await HealthOfAsync(cluster["c"], "?account=APP&stream=S"));
        Assert.Equal(HttpStatusCode.NotFound, await HealthOfAsync(cluster["c"], "?account=APP&stream=S&consumer=none"));
        Assert.Equal(HttpStatusCode.NotFound, await HealthOfAsync(cluster["a"], "?account=APP&stream=S"));
        Assert.Equal(HttpStatusCode.BadRequest, await HealthOfAsync(cluster["a"], "?stream=S"));
    }

    private static async Task TellConsumersApartAsync(ServerProcess server, NatsConnection app)
    {
        foreach (var name in (string[])["one", "two"])
        {
            await app.AskJetStreamAsync($"CONSUMER.CREATE.S.{name}", $$$"""{"stream_name":"S","config":{"durable_name":"{{{name}}}"}}""");
        }

        var stream = (await server.GetPageAsync("jsz?acc=APP&consumers=1&raft=1")).GetProperty("account_details")[0].GetProperty("stream_detail")[0];
        var groups = stream.GetProperty("consumer_raft_groups").EnumerateArray().Select(static group => group.GetProperty("raft_group").GetString());
        Assert.Equal(2, groups.Distinct(StringComparer.Ordinal).Count());
    }

    private static async Task RemoveServerAsync(ServerCluster cluster, NatsConnection app, NatsConnection system)
    {
        const string Request = """{"peer":"c"}""";
        Assert.True((await app.RequestAsync("$JS.API.SERVER.REMOVE", Encoding.UTF8.GetBytes(Request))).IsNoResponders);
        Assert.Equal(10041, await ErrorOfAsync(system, "SERVER.REMOVE", Request));

        await app.AskJetStreamAsync("STREAM.UPDATE.S", Placed(replicas: 1, "!none"));
        await system.AskJetStreamAsync("SERVER.REMOVE", Request);
        await cluster["c"].ExitAsync();
        await SettleAsync(app, static leader => leader is "a" or "b");
        Assert.Equal("kept"u8.ToArray(), (await StreamApi.ReadLastAsync(app, "S", "S"))!.Value.Payload);
    }

    private static async Task LoseMajorityAsync(ServerCluster cluster)
    {
        await cluster["b"].KillAsync();
        await cluster["a"].Process.WaitForLogAsync("Cluster has no majority");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await HealthOfAsync(cluster["a"], "?js-meta-only=true"));
        Assert.Equal(HttpStatusCode.OK, await HealthOfAsync(cluster["a"], "?js-enabled-only=true"));
        Assert.Equal(HttpStatusCode.OK, await HealthOfAsync(cluster["a"], "?js-server-only=true"));
        Assert.Equal("here", (await cluster["a"].Process.GetPageAsync("jsz?consumers=1")).GetProperty("meta_cluster").GetProperty("name").GetString());
    }

    private static string Placed(int replicas, string tag) =>
        $$$"""{"name":"S","num_replicas":{{{replicas}}},"placement":{"cluster":"here","tags":["{{{tag}}}"]}}""";

    private static async Task<int> ErrorOfAsync(NatsConnection connection, string request, string body) =>
        (await RefusalOfAsync(connection, request, body)).GetProperty("err_code").GetInt32();

    private static async Task<JsonElement> RefusalOfAsync(NatsConnection connection, string request, string body) =>
        JsonElement.Parse((await connection.RequestAsync("$JS.API." + request, Encoding.UTF8.GetBytes(body))).Payload).GetProperty("error");

    /// <summary>Waits until the stream has a wanted leader and no other replica, and returns that leader.</summary>
    private static async Task<string> SettleAsync(NatsConnection app, Predicate<string> isWanted)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (true)
        {
            using var info = await StreamApi.AskAsync(app, "STREAM.INFO.S", request: null);
            var group = info.RootElement.GetProperty("cluster");
            if (!group.TryGetProperty("replicas", out _) && group.TryGetProperty("leader", out var leader) && isWanted(leader.GetString()!))
            {
                return leader.GetString()!;
            }

            await Task.Delay(100, timeout.Token);
        }
    }

    private static async Task<HttpStatusCode> HealthOfAsync(ClusterNode node, string query)
    {
        using var client = new HttpClient();
        using var answer = await client.GetAsync(new Uri(node.Process.Monitoring, "healthz" + query), TestContext.Current.CancellationToken);
        return answer.StatusCode;
    }
}
