using System.Net;
using System.Net.Sockets;
using Bayou.ProcessTests.Takeover;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Tracing;

/// <summary>A device whose message of QoS 1 waits for a sync. It has no keep alive, and a will on the topic <c>w</c>.</summary>
[Trait("Stage", "extended")]
public sealed class MqttSyncTests
{
    private static readonly byte[] Connect = [0x10, 19, 0, 4, .. "MQTT"u8, 4, 6, 0, 0, 0, 1, (byte)'d', 0, 1, (byte)'w', 0, 1, (byte)'x'];
    private static readonly byte[] Subscribe = [0x82, 6, 0, 9, 0, 1, (byte)'s', 1];
    private static readonly byte[] ConnAck = [0x20, 2, 0, 0];

    private readonly int _port = FreePort.Find();

    private string Settings => $"mqtt {{ listen: \"127.0.0.1:{_port}\" }}, bayou {{ calls {{ step_timeout: \"1m\" }} }}";

    [Fact]
    public async Task Device_that_sends_nothing_more_gets_no_ack_and_is_sent_away()
    {
        using var site = new Site(more: Settings);
        await using var server = await site.StartBayouAsync();
        await using var device = await ConnectAndPublishAsync();

        using var tracer = await Strace.HoldSyncsAsync(server.ProcessId);
        try
        {
            await SendAsync(device, Publish(2));
            await server.WaitForLogAsync("MQTT connection ends");
        }
        finally
        {
            tracer.Kill();
        }

        await Assert.ThrowsAsync<EndOfStreamException>(() => ExpectAsync(device, [0x40, 2, 0, 2]));
    }

    [Fact]
    public async Task Goodbye_that_arrives_behind_other_packets_during_a_takeover_cancels_the_will()
    {
        using var site = new Site(more: Settings);
        await using var server = await site.StartBayouAsync();
        await using var device = await ConnectAndPublishAsync();
        await using var watcher = await NatsConnection.ConnectAsync(site.Port);
        var heard = watcher.Subscribe("*");
        await watcher.RoundTripAsync();
        await using var next = await OpenAsync();

        using var tracer = await Strace.HoldSyncsAsync(server.ProcessId);
        try
        {
            await SendAsync(device, Publish(2));
            Assert.Equal("t", (await heard.NextAsync()).Subject);

            // Nothing shows that a takeover has begun. The test holds in any order, and these requests make the hard one likely.
            foreach (var (stream, packet) in ((Stream, byte[])[])[(next, Connect), (device, [.. Subscribe, 0xE0, 0])])
            {
                await SendAsync(stream, packet);
                for (var i = 0; i < 50; i++)
                {
                    await watcher.RoundTripAsync();
                }
            }
        }
        finally
        {
            tracer.Kill();
        }

        await ExpectAsync(next, ConnAck);
        await SendAsync(next, Publish(3));
        Assert.Equal("t", (await heard.NextAsync()).Subject);
    }

    private static byte[] Publish(byte id) => [0x32, 5, 0, 1, (byte)'t', 0, id];

    private static async Task SendAsync(Stream device, byte[] packet) => await device.WriteAsync(packet, TestContext.Current.CancellationToken);

    private static async Task ExpectAsync(Stream device, byte[] expected)
    {
        using var deadline = new CancellationTokenSource(Timeouts.Long);
        var packet = new byte[expected.Length];
        await device.ReadExactlyAsync(packet, deadline.Token);
        Assert.Equal(expected, packet);
    }

    private async Task<Stream> OpenAsync()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(IPAddress.Loopback, _port, TestContext.Current.CancellationToken);
        return new NetworkStream(socket, ownsSocket: true);
    }

    private async Task<Stream> ConnectAndPublishAsync()
    {
        var device = await OpenAsync();
        await SendAsync(device, [.. Connect, .. Publish(1)]);
        await ExpectAsync(device, [.. ConnAck, 0x40, 2, 0, 1]);
        return device;
    }
}
