using System.Net;
using System.Net.Sockets;
using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Google.Protobuf;
using Xunit;

namespace Bayou.ClusterTests.Topology;

/// <summary>Clusters whose servers do not all come at once, or not with their data.</summary>
public sealed class LateServerTests
{
    [Fact]
    public async Task Streams_of_MQTT_and_the_outbox_get_a_replica_on_a_server_that_joins_later()
    {
        using var directory = new TemporaryDirectory();
        var (mqttPort, hubPort) = (FreePort.Find(), FreePort.Find());
        await using var cluster = ServerCluster.PrepareThree(directory.Path, node => node with
        {
            Folder = node.Name,
            HasNatsFile = true,
            MoreCluster = "name: leaf",
            More = $$"""
                mqtt { listen: "127.0.0.1:{{(node.Name == "a" ? mqttPort : FreePort.Find())}}" }
                leafnodes { remotes: [ { url: "nats-leaf://127.0.0.1:{{hubPort}}", forward { subjects: "trips.>" } } ] }
                """,
        });
        await Task.WhenAll(cluster["a"].StartAsync(), cluster["b"].StartAsync());
        await Eventually.HoldsAsync(() => TryConnectDeviceAsync(mqttPort));
        await using var connection = await ServerCluster.ConnectAsync(cluster["a"]);
        await Eventually.HoldsAsync(() => TryStoreAsync(connection, "trips.a"));
        string[] streams = ["$FORWARD", "$MQTT_log", "$MQTT_rmsgs", "$MQTT_sessions"];
        await Task.WhenAll(streams.Select(stream => Eventually.HoldsAsync(async () => await CountReplicasAsync(connection, stream) == 2)));

        await cluster["c"].StartAsync();
        await cluster["c"].Process.WaitForPageAsync("/jsz", page => page.GetProperty("streams").GetInt32() >= streams.Length);
        await Task.WhenAll(streams.Select(stream => Eventually.HoldsAsync(async () => await CountReplicasAsync(connection, stream) == 3)));
    }

    [Fact]
    public async Task Server_with_an_empty_directory_waits_until_it_has_its_own_again_or_the_operator_gives_that_up()
    {
        const string Waiting = "the one that b had before has the only copy of stream ON_B";
        using var directory = new TemporaryDirectory();
        await using var cluster = await ServerCluster.StartAsync(
            directory.Path, static node => node with { Folder = node.Name, HasNatsFile = true, More = $"server_tags: [ {node.Name} ]" });
        var (a, b) = (cluster["a"], cluster["b"]);
        await using var connection = await ServerCluster.ConnectAsync(a);
        await StreamApi.CreateAsync(connection, "ALL", replicas: 3);
        using var created = await StreamApi.AskAsync(
            connection, "STREAM.CREATE.ON_B", new { name = "ON_B", max_msgs = 1, placement = new { tags = (string[])["b"] } });
        await Eventually.HoldsAsync(() => TryStoreAsync(connection, "ON_B"));

        await b.KillAsync();
        Directory.Move(b.DataDirectory, directory.File("unmounted"));
        b.Begin();
        await Task.WhenAll(b.Process.WaitForLogAsync(Waiting), b.Process.WaitForLogAsync("Server is ready"));
        await AssertUnhealthyAsync(b);
        await AssertAcksCountAsync(connection, b);

        await b.KillAsync();
        Directory.Delete(b.DataDirectory, recursive: true);
        Directory.Move(directory.File("unmounted"), b.DataDirectory);
        await b.StartAsync();
        await b.Process.WaitForLogAsync("This server has 2 streams with 1 messages");
        Assert.Equal(1, await CountMessagesAsync(connection, "ON_B"));

        await b.KillAsync();
        Directory.Delete(b.DataDirectory, recursive: true);
        b.Begin();
        await b.Process.WaitForLogAsync(Waiting);
        await a.Process.AdministerAsync("cluster remove b");
        await b.ReadyAsync();
        await b.Process.WaitUntilHealthyAsync();

        // The new server has a vote and its copy, so the cluster can lose another one.
        await cluster["c"].KillAsync();
        using var changed = await StreamApi.AskAsync(connection, "STREAM.DELETE.ON_B", request: null);
        Assert.Equal(0, await CountMessagesAsync(connection, "ALL"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("jetstream: on")]
    public async Task Member_of_a_streaming_cluster_is_unhealthy_without_its_peers_except_for_a_plain_probe_of_Kubernetes(string jetStream)
    {
        using var directory = new TemporaryDirectory();
        await using var cluster = ServerCluster.PrepareThree(directory.Path, node => node with { Folder = node.Name, More = jetStream });
        var alone = cluster["a"];
        alone.Begin();
        await alone.Process.WaitForLogAsync("Server is ready");
        await AssertUnhealthyAsync(alone);
        await alone.Process.GetPageAsync("healthz?js-enabled-only=true");

        using var kubernetes = new HttpClient { DefaultRequestHeaders = { { "User-Agent", "kube-probe/1.31" } } };
        await kubernetes.GetStringAsync(new Uri(alone.Process.Monitoring, "healthz"), TestContext.Current.CancellationToken);
    }

    /// <summary>Each receiver may have one message open, so its second shows that the ack through the waiting server has counted.</summary>
    private static async Task AssertAcksCountAsync(NatsConnection joined, ClusterNode waiting)
    {
        await using var connection = await ServerCluster.ConnectAsync(waiting);
        var pushed = connection.Subscribe("pushed");
        using var stream = await StreamApi.AskAsync(
            joined, "STREAM.CREATE.ON_A", new { name = "ON_A", placement = new { tags = (string[])["a"] } });
        var config = new { deliver_subject = "pushed", ack_policy = "explicit", max_ack_pending = 1, ack_wait = TimeSpan.FromHours(1).Ticks * 100 };
        using var consumer = await StreamApi.AskAsync(joined, "CONSUMER.CREATE.ON_A", new { stream_name = "ON_A", config });
        await joined.RequestAsync("ON_A", "1"u8.ToArray());
        await joined.RequestAsync("ON_A", "2"u8.ToArray());
        Assert.False((await connection.RequestAsync((await pushed.NextAsync()).ReplyTo, "+ACK"u8.ToArray())).IsNoResponders);
        Assert.Equal("2", (await pushed.NextAsync()).Text);
        using var deleted = await StreamApi.AskAsync(joined, "STREAM.DELETE.ON_A", request: null);

        var client = await StanClient.ConnectAsync(joined);
        var subscription = await client.SubscribeAsync("orders", static request => (request.MaxInFlight, request.AckWaitInSecs) = (1, 3600));
        await client.PublishAsync("orders", 1, 2);
        connection.Publish(subscription.AckInbox, new Ack { Subject = "orders", Sequence = (await subscription.NextAsync()).Sequence }.ToByteArray());
        Assert.Equal(2UL, (await subscription.NextAsync()).Sequence);
    }

    private static async Task AssertUnhealthyAsync(ClusterNode node) => Assert.Equal(
        HttpStatusCode.ServiceUnavailable, (await Assert.ThrowsAsync<HttpRequestException>(() => node.Process.GetPageAsync("healthz"))).StatusCode);

    private static async Task<int> CountMessagesAsync(NatsConnection connection, string stream)
    {
        using var info = await StreamApi.AskAsync(connection, "STREAM.INFO." + stream, request: null);
        return info.RootElement.GetProperty("state").GetProperty("messages").GetInt32();
    }

    private static async Task<int> CountReplicasAsync(NatsConnection connection, string stream)
    {
        using var info = await StreamApi.AskAsync(connection, "STREAM.INFO." + stream, request: null);
        return info.RootElement.TryGetProperty("config", out var config) ? config.GetProperty("num_replicas").GetInt32() : 0;
    }

    /// <summary>A publish in doubt gets no answer, so its message may be stored though this is false.</summary>
    private static async Task<bool> TryStoreAsync(NatsConnection connection, string subject)
    {
        try
        {
            var answer = await connection.RequestAsync(subject, "kept"u8, TimeSpan.FromSeconds(3));
            return !answer.IsNoResponders && !answer.Text.Contains("\"error\"", StringComparison.Ordinal);
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    /// <summary>Connects a device of MQTT 3.1.1, for which the server makes its streams. It is refused while that fails.</summary>
    private static async Task<bool> TryConnectDeviceAsync(int port)
    {
        using var device = new TcpClient();
        await device.ConnectAsync("127.0.0.1", port, TestContext.Current.CancellationToken);
        byte[] connect = [0x10, 13, 0, 4, .. "MQTT"u8, 4, 2, 0, 60, 0, 1, (byte)'d'];
        await device.GetStream().WriteAsync(connect, TestContext.Current.CancellationToken);
        var answer = new byte[4];
        var count = await device.GetStream().ReadAtLeastAsync(answer, answer.Length, throwOnEndOfStream: false, TestContext.Current.CancellationToken);
        return count == answer.Length && answer is [0x20, 2, 0, 0];
    }
}
