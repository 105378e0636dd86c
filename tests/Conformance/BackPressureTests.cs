using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Conformance;

/// <summary>Publishers that are faster than their subscriber are held back; what the server keeps for it does not grow with what they send.</summary>
public sealed class BackPressureTests
{
    private const int Publishers = 4;
    private const int BatchesEach = 4000;
    private const int MessagesPerBatch = 100;
    private const int PayloadBytes = 1000;

    /// <summary>
    /// Heap for the server: a few times what may be pending for a subscriber, and a quarter of what is published. A server that needs more ends.
    /// </summary>
    private static readonly long HeapBytes = 6 * new GatewayOptions().MaxPendingBytes;

    [Fact]
    [Trait("Stage", "long")]
    public async Task FanIn_LosesNothingAndNeedsNoMemoryForWhatIsSentMeanwhile()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch
        {
            Directory = directory.File("data"),
            Flags = ["-st", "memory"],
            Wrapper = ["env", $"DOTNET_GCHeapHardLimit={HeapBytes:x}"],
        });
        await RunAsync(server);
        Assert.True(server.IsRunning);
    }

    /// <summary>Has all publishers send at once, to a subscriber that receives every byte.</summary>
    private static async Task RunAsync(ServerProcess server)
    {
        using var subscriber = await ConnectAsync(server.Port);
        await subscriber.SendAsync(Encoding.ASCII.GetBytes(RawClient.Quiet + "SUB a 1\r\nPING\r\n"));
        var message = string.Create(CultureInfo.InvariantCulture, $"MSG a 1 {PayloadBytes}\r\n{new string('x', PayloadBytes)}\r\n");
        var expected = (long)Publishers * BatchesEach * MessagesPerBatch * message.Length;
        await SkipGreetingAsync(subscriber);
        var receiving = ReceiveAsync(subscriber, expected);
        await Task.WhenAll(Enumerable.Range(0, Publishers).Select(_ => PublishAsync(server.Port)));
        await receiving.WaitAsync(Timeouts.Long);
    }

    private static async Task PublishAsync(int port)
    {
        using var publisher = await ConnectAsync(port);
        var message = string.Create(CultureInfo.InvariantCulture, $"PUB a {PayloadBytes}\r\n{new string('x', PayloadBytes)}\r\n");
        var batch = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat(message, MessagesPerBatch)));
        await publisher.SendAsync(Encoding.ASCII.GetBytes(RawClient.Quiet));
        for (var i = 0; i < BatchesEach; i++)
        {
            for (ReadOnlyMemory<byte> rest = batch; !rest.IsEmpty;)
            {
                rest = rest[await publisher.SendAsync(rest)..];
            }
        }

        // Once this end is closed and the other has followed, everything was taken.
        publisher.Shutdown(SocketShutdown.Send);
        var ignored = new byte[4096];
        while (await publisher.ReceiveAsync(ignored) > 0)
        {
        }
    }

    /// <summary>Reads to the end of PONG: from here on no published message is missed.</summary>
    private static async Task SkipGreetingAsync(Socket subscriber)
    {
        var one = new byte[1];
        var head = new StringBuilder();
        while (!head.ToString().EndsWith("PONG\r\n", StringComparison.Ordinal))
        {
            Assert.Equal(1, await subscriber.ReceiveAsync(one));
            head.Append((char)one[0]);
        }
    }

    /// <summary>Reads until so many bytes of messages have come.</summary>
    private static async Task ReceiveAsync(Socket subscriber, long messageBytes)
    {
        var buffer = new byte[64 * 1024];
        for (long received = 0; received < messageBytes;)
        {
            var count = await subscriber.ReceiveAsync(buffer);
            Assert.True(count > 0, "The subscriber was closed.");
            received += count;
        }
    }

    private static async Task<Socket> ConnectAsync(int port)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(IPAddress.Loopback, port);
        return socket;
    }
}
