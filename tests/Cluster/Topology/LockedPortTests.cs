using System.Net;
using System.Net.Sockets;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ClusterTests.Topology;

/// <summary>Servers with a login for their routes, and ports of their own for links and Orleans.</summary>
[Trait("Stage", "extended")]
public sealed class LockedPortTests
{
    private const string Password = "between-servers";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public static NodeSettings WithLockedPorts(NodeSettings node) => WithPorts(node, FreePort.Find(), FreePort.Find(), FreePort.Find());

    [Fact]
    public async Task Servers_work_together_while_strangers_get_no_answer_and_the_trace_has_no_password()
    {
        using var directory = new TemporaryDirectory();
        int[] ports = [FreePort.Find(), FreePort.Find(), FreePort.Find()];
        await using var cluster = await ServerCluster.StartAsync(
            directory.Path, node => (node.Name == "a" ? WithPorts(node, ports[0], ports[1], ports[2]) : WithLockedPorts(node)) with { Flags = ["-DV"] });
        foreach (var node in cluster.Nodes)
        {
            await using var nats = await ServerCluster.ConnectAsync(node);
            await (await StanClient.ConnectAsync(nats)).PublishAsync("orders", "one coffee");
        }

        // A gateway's greeting on a link. Orleans would answer any caller with its own.
        byte[] greeting = [.. "BYLK"u8, 2, 3, (byte)StanClient.Cluster.Length, .. System.Text.Encoding.ASCII.GetBytes(StanClient.Cluster), 1, (byte)'z'];
        foreach (var port in ports)
        {
            Assert.Equal(0, await AnswerAsync(port, greeting));
        }

        Assert.Contains("->> [CONNECT", cluster.Logs, StringComparison.Ordinal);
        Assert.DoesNotContain(Password, cluster.Logs, StringComparison.Ordinal);
    }

    private static NodeSettings WithPorts(NodeSettings node, int peer, int silo, int gateway) =>
        node with { RoutePassword = Password, More = $"bayou {{ peer_port: {peer}, silo_port: {silo}, gateway_port: {gateway} }}" };

    /// <summary>How many bytes come first in answer; 0 if the connection is closed.</summary>
    private static async Task<int> AnswerAsync(int port, byte[] said)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, port, Cancellation);
        await socket.SendAsync(said, Cancellation);
        try
        {
            return await socket.ReceiveAsync(new byte[1], Cancellation).AsTask().WaitAsync(Timeouts.Long, Cancellation);
        }
        catch (SocketException exception) when (exception.SocketErrorCode == SocketError.ConnectionReset)
        {
            return 0;
        }
    }
}
