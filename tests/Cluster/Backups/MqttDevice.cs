using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Bayou.ClusterTests.Backups;

/// <summary>A client of MQTT 3.1.1 with a lasting session, for short messages of QoS 1 on one topic.</summary>
internal sealed class MqttDevice(Action<string> received) : IDisposable
{
    private const byte Connect = 0x10;
    private const byte ConnAck = 0x20;
    private const byte Publish = 0x30;
    private const byte PubAck = 0x40;
    private const byte Subscribe = 0x82;
    private const byte SubAck = 0x90;

    private readonly TcpClient _client = new() { NoDelay = true };

    public string Topic { get; set; } = "readings";

    /// <summary>Returns whether the server has the session.</summary>
    public async Task<bool> ConnectAsync(int port, string id, CancellationToken cancellation)
    {
        await _client.ConnectAsync(IPAddress.Loopback, port, cancellation);
        await SendAsync(Connect, [.. Text("MQTT"), 4, 0, 0, 0, .. Text(id)], cancellation);
        var answer = await ReadUntilAsync(ConnAck, cancellation);
        return answer[1] == 0 ? answer[0] == 1 : throw new IOException($"The device is refused with code {answer[1]}.");
    }

    public async Task SubscribeAsync(CancellationToken cancellation)
    {
        await SendAsync(Subscribe, [0, 1, .. Text(Topic), 1], cancellation);
        await ReadUntilAsync(SubAck, cancellation);
    }

    /// <summary>Completes with the acknowledgement.</summary>
    public async Task PublishAsync(string payload, CancellationToken cancellation)
    {
        await SendAsync(Publish | 2, [.. Text(Topic), 0, 1, .. Encoding.UTF8.GetBytes(payload)], cancellation);
        await ReadUntilAsync(PubAck, cancellation);
    }

    /// <summary>Waits for the next message.</summary>
    public Task ReceiveAsync(CancellationToken cancellation) => ReadUntilAsync(Publish, cancellation);

    public void Dispose() => _client.Dispose();

    private static byte[] Text(string text) => [0, (byte)text.Length, .. Encoding.ASCII.GetBytes(text)];

    private async Task SendAsync(byte kind, byte[] body, CancellationToken cancellation) =>
        await _client.GetStream().WriteAsync((byte[])[kind, (byte)body.Length, .. body], cancellation);

    /// <summary>Reads up to a packet of one kind, and acknowledges the messages on the way.</summary>
    private async Task<byte[]> ReadUntilAsync(byte kind, CancellationToken cancellation)
    {
        var head = new byte[2];
        while (true)
        {
            await _client.GetStream().ReadExactlyAsync(head, cancellation);
            var body = new byte[head[1]];
            await _client.GetStream().ReadExactlyAsync(body, cancellation);
            if ((head[0] & 0xF0) == Publish)
            {
                var idAt = 2 + Topic.Length;
                received(Encoding.UTF8.GetString(body.AsSpan(idAt + 2)));
                await SendAsync(PubAck, body[idAt..(idAt + 2)], cancellation);
            }

            if ((head[0] & 0xF0) == kind)
            {
                return body;
            }
        }
    }
}
