using System.Buffers.Binary;
using System.Text;

namespace Bayou.Workloads.Clients;

/// <summary>The client's side of one WebSocket connection. Its frames are cut at random, without regard to the protocol inside.</summary>
public sealed class WebSocketFrames(Random random)
{
    private const byte Binary = 2;
    private const byte Final = 0x80;
    private const byte Masked = 0x80;
    private const int TwoByteLength = 126;

    private byte[] _unparsed = [];

    /// <summary>Status of the answer to the handshake; 0 until that has come.</summary>
    public int Status { get; private set; }

    /// <summary>The request that opens a connection, with further header lines.</summary>
    public static byte[] Handshake(string host, string headers) => Encoding.ASCII.GetBytes(
        $"GET / HTTP/1.1\r\nHost: {host}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
        + $"Sec-WebSocket-Key: {Convert.ToBase64String(new byte[16])}\r\n{headers}\r\n");

    /// <summary>Puts bytes into frames, once the handshake is over.</summary>
    public ReadOnlyMemory<byte> Wrap(ReadOnlyMemory<byte> bytes)
    {
        if (Status == 0)
        {
            return bytes;
        }

        var (frames, mask) = (new List<byte>(), new byte[4]);
        while (!bytes.IsEmpty)
        {
            var length = Math.Min(bytes.Length, random.Size(10, ushort.MaxValue));
            random.NextBytes(mask);
            frames.Add(Final | Binary);
            frames.AddRange(length < TwoByteLength ? [(byte)(Masked | length)] : [Masked | TwoByteLength, (byte)(length >> 8), (byte)length]);
            frames.AddRange(mask);
            frames.AddRange(bytes[..length].ToArray().Select((one, index) => (byte)(one ^ mask[index % mask.Length])));
            bytes = bytes[length..];
        }

        return frames.ToArray();
    }

    /// <summary>Takes the answer to the handshake and all whole frames, and hands their content to a parser. Returns their length.</summary>
    public int Unwrap(ReadOnlySpan<byte> bytes, FrameParser parse)
    {
        var taken = 0;
        if (Status == 0)
        {
            if (bytes.IndexOf("\r\n\r\n"u8) is not (>= 0 and var end))
            {
                return 0;
            }

            (Status, taken) = (int.Parse(bytes.Slice("HTTP/1.1 ".Length, 3), provider: null), end + 4);
        }

        while (Status == 101 && Measure(bytes[taken..]) is var (head, length) && bytes.Length >= taken + head + length)
        {
            // The other kinds are for control, and the end of the connection follows a close.
            if ((bytes[taken] & 0x0F) <= Binary)
            {
                _unparsed = [.. _unparsed, .. bytes.Slice(taken + head, length)];
                _unparsed = _unparsed[parse(_unparsed)..];
            }

            taken += head + length;
        }

        return taken;
    }

    private static (int Head, int Length)? Measure(ReadOnlySpan<byte> frame) => frame switch
    {
        [_, < TwoByteLength and var length, ..] => (2, length),
        [_, TwoByteLength, _, _, ..] => (4, BinaryPrimitives.ReadUInt16BigEndian(frame[2..])),
        { Length: >= 10 } => (10, (int)BinaryPrimitives.ReadInt64BigEndian(frame[2..])),
        _ => null,
    };
}
