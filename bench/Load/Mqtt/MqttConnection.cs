using System.Net.Sockets;
using System.Text;
using Bayou.Load.Nats;
using Bayou.Load.Protocol;

namespace Bayou.Load.Mqtt;

/// <summary>One connection of MQTT 3.1.1 on a blocking socket, for one thread.</summary>
public sealed class MqttConnection : IDisposable
{
    public const byte ConnAck = 0x20;
    public const byte PubAck = 0x40;

    private readonly Socket _socket;
    private byte[] _input;
    private int _start;
    private int _end;

    /// <summary>Connects and sends CONNECT. The caller expects the CONNACK, so that many connections can wait at once.</summary>
    public MqttConnection(ServerUrl server, string clientId, bool isClean, TimeSpan silence, int readBuffer = 64 << 10)
    {
        _input = new byte[readBuffer];
        _socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, ReceiveTimeout = (int)silence.TotalMilliseconds };
        try
        {
            _socket.Connect(server.Host, server.Port);
        }
        catch (SocketException exception)
        {
            _socket.Dispose();
            throw new LoadException($"Cannot connect to {server}: {exception.Message}", exception);
        }

        byte[] login = server.User is null ? [] : [.. Text(server.User), .. Text(server.Password ?? server.User)];
        Send(Packet(0x10, [.. Text("MQTT"), 4, (byte)((isClean ? 2 : 0) | (login.Length > 0 ? 0xC0 : 0)), 0, 0, .. Text(clientId), .. login]));
    }

    /// <summary>A PUBLISH. Its packet id, if it has one, is in the two bytes before the payload.</summary>
    public static byte[] Publish(string topic, int qos, byte[] payload) =>
        Packet((byte)(0x30 | (qos << 1)), [.. Text(topic), .. qos > 0 ? [0, 1] : (byte[])[], .. payload]);

    public static byte[] Subscribe(string filter, int qos) => Packet(0x82, [0, 1, .. Text(filter), (byte)qos]);

    public void Send(ReadOnlySpan<byte> packets)
    {
        try
        {
            while (!packets.IsEmpty)
            {
                packets = packets[_socket.Send(packets)..];
            }
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            throw new LoadException($"The connection was lost while sending: {exception.Message}", exception);
        }
    }

    /// <summary>Waits for the next packet, which must be of this kind, and must not be a refusal.</summary>
    public ReadOnlySpan<byte> Expect(byte kind)
    {
        byte first;
        ReadOnlySpan<byte> body;
        while (!TryReceive(out first, out body))
        {
            Fill();
        }

        return (first & 0xF0) != kind || (kind == ConnAck && body[1] != 0) || (kind == 0x90 && body[2] > 2)
            ? throw new LoadException($"Expected a packet {kind:X2} from the server, got {first:X2} {Convert.ToHexString(body)}.")
            : body;
    }

    /// <summary>Takes a packet that has already arrived; false when the next one needs a read from the socket.</summary>
    public bool TryReceive(out byte first, out ReadOnlySpan<byte> body)
    {
        var (at, length) = (_start + 1, 0);
        for (var shift = 0; at < _end; shift += 7)
        {
            length |= (_input[at] & 0x7F) << shift;
            if (_input[at++] < 0x80)
            {
                var isWhole = at + length <= _end;
                first = _input[_start];
                body = isWhole ? _input.AsSpan(at, length) : default;
                _start = isWhole ? at + length : _start;
                return isWhole;
            }
        }

        first = 0;
        body = default;
        return false;
    }

    /// <summary>Reads from the socket once, waiting for at least one byte.</summary>
    public void Fill()
    {
        _input.AsSpan(_start.._end).CopyTo(_input);
        (_start, _end) = (0, _end - _start);
        if (_end == _input.Length)
        {
            Array.Resize(ref _input, 2 * _end);
        }

        try
        {
            _end += _socket.Receive(_input.AsSpan(_end)) is > 0 and var count ? count : throw new LoadException("The server closed the connection.");
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            throw new LoadException($"The server was silent or lost while packets were due: {exception.Message}", exception);
        }
    }

    public void Dispose() => _socket.Dispose();

    private static byte[] Text(string text)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        return [(byte)(bytes.Length >> 8), (byte)bytes.Length, .. bytes];
    }

    private static byte[] Packet(byte first, byte[] body)
    {
        var length = new byte[Varint.Size((ulong)body.Length)];
        Varint.Write(length, (ulong)body.Length);
        return [first, .. length, .. body];
    }
}
