using System.Security.Cryptography;
using System.Text.Json;
using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ClusterTests.Administration;

/// <summary>Servers that lose their disks, or are lost for good, with streams of one, two and three replicas.</summary>
[Trait("Stage", "extended")]
public sealed class RepairTests
{
    private const int Unavailable = 10008;
    private const int BigMessages = 64;

    [Fact]
    public async Task Cluster_outlives_an_empty_disk_and_then_a_lost_server()
    {
        using var directory = new TemporaryDirectory();
        await using var cluster = await ServerCluster.StartAsync(
            directory.Path, static node => node with { Folder = node.Name, HasNatsFile = true, More = $"server_tags: [ {node.Name} ]" });
        var (a, b, c) = (cluster["a"], cluster["b"], cluster["c"]);
        await using var connection = await ServerCluster.ConnectAsync(a);
        await CreateAsync(connection, "ON_B", replicas: 1, "b", storage: "memory");
        await CreateAsync(connection, "ON_C", replicas: 1, "c");
        await CreateAsync(connection, "TWO", replicas: 2, "!c");
        await CreateAsync(connection, "UNWANTED", replicas: 1, "b");
        await StreamApi.CreateAsync(connection, "BIG", replicas: 3);
        for (var i = 0; i < BigMessages; i++)
        {
            await connection.RequestAsync("BIG", RandomNumberGenerator.GetBytes(512 << 10), Timeouts.Long);
        }

        await b.KillAsync();
        await AssertAbsentAsync(connection);
        Assert.Contains("UNWANTED does not answer", await a.Process.AdministerAsync("stream delete UNWANTED"), StringComparison.Ordinal);

        // As soon as the new server is healthy, the cluster must be able to lose another one.
        Directory.Delete(b.DataDirectory, recursive: true);
        await b.BeginAgainAsync();
        await b.ReadyAsync();
        await b.Process.WaitUntilHealthyAsync();
        await c.KillAsync();
        Assert.Contains("No copy of stream ON_B is left", b.Log, StringComparison.Ordinal);
        Assert.Equal((BigMessages, 1, 0), (await CountAsync(connection, "BIG"), await CountAsync(connection, "TWO"), await CountAsync(connection, "ON_B")));

        Assert.Contains("c has the only copy of stream ON_C.", await a.Process.AdministerAsync("cluster remove c"), StringComparison.Ordinal);
        Assert.Equal(0, await CountAsync(connection, "ON_C"));
        Assert.Equal(["BIG", "ON_B", "ON_C", "TWO"], NamesIn((await connection.AskJetStreamAsync("STREAM.NAMES")).GetProperty("streams")));

        c.Begin();
        Assert.True(await c.ExitAsync() == 0, c.Log);
        Assert.Equal(1, JsonElement.Parse((await connection.RequestAsync("ON_C", [], Timeouts.Long)).Payload).GetProperty("seq").GetInt32());
    }

    /// <summary>A request that takes longer than two seconds is sent again, so only a server that never answers in time fails this.</summary>
    private static async Task AssertAbsentAsync(NatsConnection connection)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        foreach (var request in (string[])["STREAM.INFO.ON_B", "CONSUMER.LIST.TWO"])
        {
            JsonDocument? answer;
            while ((answer = await StreamApi.TryAskAsync(connection, request, request: null)) is null)
            {
                await Task.Delay(100, timeout.Token);
            }

            using (answer)
            {
                Assert.Equal(Unavailable, StreamApi.ErrorOf(answer));
            }
        }

        // The stream with three replicas is listed once it has a new leader.
        Assert.Equal(BigMessages, await CountAsync(connection, "BIG"));
        using var list = await StreamApi.AskAsync(connection, "STREAM.LIST", request: null);
        Assert.Equal(["ON_B", "TWO", "UNWANTED"], NamesIn(list.RootElement.GetProperty("missing")));
        Assert.Equal((5, 2), (list.RootElement.GetProperty("total").GetInt32(), list.RootElement.GetProperty("streams").GetArrayLength()));
    }

    /// <summary>Creates a stream with one message.</summary>
    private static async Task CreateAsync(NatsConnection connection, string name, int replicas, string tag, string storage = "file")
    {
        var stream = new { name, storage, num_replicas = replicas, placement = new { tags = new[] { tag } } };
        using var _ = await StreamApi.AskAsync(connection, "STREAM.CREATE." + name, stream);
        await connection.RequestAsync(name, "first"u8.ToArray(), Timeouts.Long);
    }

    private static async Task<int> CountAsync(NatsConnection connection, string stream)
    {
        using var info = await StreamApi.AskAsync(connection, "STREAM.INFO." + stream, request: null);
        return info.RootElement.GetProperty("state").GetProperty("messages").GetInt32();
    }

    private static IEnumerable<string?> NamesIn(JsonElement names) => names.EnumerateArray().Select(static name => name.GetString());
}
