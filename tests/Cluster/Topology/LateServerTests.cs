using System.Net.Sockets;
using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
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
        await ConnectDeviceAsync(mqttPort);
        await using var connection = await ServerCluster.ConnectAsync(cluster["a"]);
        Assert.Contains("\"seq\":1", (await connection.RequestAsync("trips.a", "first"u8)).Text, StringComparison.Ordinal);
        string[] streams = ["$FORWARD", "$MQTT_log", "$MQTT_rmsgs", "$MQTT_sessions"];
        Assert.All(await Task.WhenAll(streams.Select(stream => CountReplicasAsync(connection, stream))), static replicas => Assert.Equal(2, replicas));

        await cluster["c"].StartAsync();
        await cluster["c"].Process.WaitForPageAsync("/jsz", page => page.GetProperty("streams").GetInt32() >= streams.Length);
        Assert.All(await Task.WhenAll(streams.Select(stream => CountReplicasAsync(connection, stream))), static replicas => Assert.Equal(3, replicas));
    }

    private static async Task<int> CountReplicasAsync(NatsConnection connection, string stream)
    {
        using var info = await StreamApi.AskAsync(connection, "STREAM.INFO." + stream, request: null);
        return info.RootElement.GetProperty("config").GetProperty("num_replicas").GetInt32();
    }

    /// <summary>Connects a device of MQTT 3.1.1, for which the server makes its streams.</summary>
    private static async Task ConnectDeviceAsync(int port)
    {
        using var device = new TcpClient();
        await device.ConnectAsync("127.0.0.1", port, TestContext.Current.CancellationToken);
        byte[] connect = [0x10, 13, 0, 4, .. "MQTT"u8, 4, 2, 0, 60, 0, 1, (byte)'d'];
        await device.GetStream().WriteAsync(connect, TestContext.Current.CancellationToken);
        var answer = new byte[4];
        await device.GetStream().ReadExactlyAsync(answer, TestContext.Current.CancellationToken);
        Assert.Equal([0x20, 2, 0, 0], answer);
    }
}
