using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;

namespace Bayou.Conformance;

/// <summary>A socket for bytes. Text is Latin-1, so that every byte survives.</summary>
public sealed partial class RawClient : IDisposable
{
    public const string Quiet = "CONNECT {\"verbose\":false,\"pedantic\":false,\"headers\":true,\"no_responders\":true}\r\n";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private readonly Socket _socket;
    private readonly StringBuilder _received = new();
    private readonly byte[] _buffer = new byte[64 * 1024];

    private RawClient(Socket socket) => _socket = socket;

    /// <summary>The INFO line.</summary>
    public string Info { get; private set; } = "";

    public static async Task<RawClient> ConnectAsync(int port)
    {
        var client = await DialAsync(port);
        client.Info = await client.ReadUntilAsync("\r\n");
        return client;
    }

    /// <summary>Connects to a port that sends no INFO.</summary>
    public static async Task<RawClient> DialAsync(int port)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(IPAddress.Loopback, port);
        return new RawClient(socket);
    }

    /// <summary>Waits for a server that dials.</summary>
    public static async Task<RawClient> AcceptAsync(TcpListener listener) => new(await listener.AcceptSocketAsync().WaitAsync(Timeout));

    public Task SendAsync(string text) => SendAsync(Encoding.Latin1.GetBytes(text));

    public async Task SendAsync(ReadOnlyMemory<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            bytes = bytes[await _socket.SendAsync(bytes)..];
        }
    }

    /// <summary>Sends one byte at a time, until the server closes.</summary>
    public async Task TrickleAsync(string text)
    {
        try
        {
            foreach (var one in Encoding.Latin1.GetBytes(text))
            {
                await _socket.SendAsync(new[] { one });
            }
        }
        catch (SocketException)
        {
            // The server closed the connection on the way, which the answer shows.
        }
    }

    /// <summary>Everything up to and including a mark.</summary>
    public async Task<string> ReadUntilAsync(string mark)
    {
        var searched = 0;
        while (true)
        {
            var index = _received.ToString(searched, _received.Length - searched).IndexOf(mark, StringComparison.Ordinal);
            if (index >= 0)
            {
                return Take(searched + index + mark.Length);
            }

            searched = Math.Max(0, _received.Length - mark.Length);
            if (!await ReceiveAsync())
            {
                throw new EndOfStreamException($"Closed before {mark.Trim()}: {_received}");
            }
        }
    }

    /// <summary>Everything up to the end of the connection.</summary>
    public async Task<string> ReadToEndAsync()
    {
        while (await ReceiveAsync())
        {
        }

        return Take(_received.Length);
    }

    /// <summary>Sends PING and reads the answers before its PONG. The server has then processed everything sent before.</summary>
    public async Task<string> RoundTripAsync(string text = "")
    {
        await SendAsync(text + "PING\r\n");
        var answer = await ReadUntilAsync("PONG\r\n");
        return answer[..^"PONG\r\n".Length];
    }

    /// <summary>Takes the subjects out of the no-responders statuses, for a comparison with a nats-server that may be too old to name them.</summary>
    public static string WithBareStatuses(string received) => NamedStatus().Replace(received, " 16 16\r\nNATS/1.0 503\r\n");

    /// <summary>Leaves in an orderly way, so that the server keeps nothing of this connection.</summary>
    public async Task LeaveAsync()
    {
        _socket.Shutdown(SocketShutdown.Send);
        await ReadToEndAsync();
    }

    public void Dispose() => _socket.Dispose();

    [GeneratedRegex(@" \d+ \d+\r\nNATS/1\.0 503\r\nNats-Subject: [^\n]*\n", RegexOptions.None, 1000)]
    private static partial Regex NamedStatus();

    private string Take(int length)
    {
        var taken = _received.ToString(0, length);
        _received.Remove(0, length);
        return taken;
    }

    private async Task<bool> ReceiveAsync()
    {
        using var timeout = new CancellationTokenSource(Timeout);
        int count;
        try
        {
            count = await _socket.ReceiveAsync(_buffer, SocketFlags.None, timeout.Token);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionReset)
        {
            count = 0;
        }
        catch (OperationCanceledException e)
        {
            throw new TimeoutException($"Nothing more came after: {_received}", e);
        }

        _received.Append(Encoding.Latin1.GetString(_buffer, 0, count));
        return count > 0;
    }
}
