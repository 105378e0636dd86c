using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Streams;

/// <summary>
/// The header <c>Nats-Stream-Source: ORDERS 7 orders.* &gt;</c> names a message's source stream and its sequence there. A stream thus learns its position in
/// each source from its own messages.
/// </summary>
internal static class SourceHeader
{
    private static ReadOnlySpan<byte> Name => "Nats-Stream-Source:"u8;

    /// <summary>Reads the source header from a message's headers; <paramref name="key"/> is the key of the <see cref="StreamOrigin"/>.</summary>
    public static bool TryRead(ReadOnlySpan<byte> headers, out string key, out ulong sequence)
    {
        (key, sequence) = (string.Empty, 0);
        var start = headers.IndexOf(Name);
        if (start < 0)
        {
            return false;
        }

        var line = headers[(start + Name.Length)..];
        var parts = Encoding.UTF8.GetString(line[..Math.Max(0, line.IndexOf("\r\n"u8))]).Trim().Split(' ');
        if (parts.Length < 4 || !ulong.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out sequence))
        {
            return false;
        }

        key = $"{parts[0]} {parts[2]} {parts[3]}";
        return true;
    }

    /// <summary>
    /// Copies headers and adds the source header. Drops an earlier source header and the <c>Nats-Expected-</c> headers, meant for the other stream.
    /// </summary>
    public static byte[] Write(ReadOnlySpan<byte> headers, StreamOrigin origin, ulong sequence)
    {
        var written = new ArrayBufferWriter<byte>(headers.Length + 64);
        written.Write("NATS/1.0\r\n"u8);
        headers = headers[(headers.IndexOf("\r\n"u8) is >= 0 and var first ? first + 2 : 0)..];
        while (headers.IndexOf("\r\n"u8) is > 0 and var length)
        {
            var line = headers[..(length + 2)];
            headers = headers[line.Length..];
            if (!line.StartsWith(Name) && !line.StartsWith("Nats-Expected-"u8))
            {
                written.Write(line);
            }
        }

        var key = origin.Key.AsSpan();
        written.Write(Name);
        written.Write(Encoding.UTF8.GetBytes($" {key[..origin.Name.Length]} "));
        Utf8Formatter.TryFormat(sequence, written.GetSpan(20), out var digits);
        written.Advance(digits);
        written.Write(Encoding.UTF8.GetBytes($"{key[origin.Name.Length..]}\r\n\r\n"));
        return written.WrittenSpan.ToArray();
    }
}
