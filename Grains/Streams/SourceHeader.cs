using System.Globalization;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Grains.Streams;

/// <summary>
/// The header <c>Nats-Stream-Source: ORDERS 7 orders.* &gt; orders.eu</c> names a message's source stream, and its sequence and subject there. A stream thus
/// learns its position in each source from its own messages.
/// </summary>
internal static class SourceHeader
{
    private static ReadOnlySpan<byte> Name => "Nats-Stream-Source"u8;

    /// <summary>
    /// Reads the source header from a message's headers. <paramref name="key"/> is the key of the <see cref="StreamSource"/> or, in the short form of
    /// nats-server 2.9, its name.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> headers, out string key, out ulong sequence)
    {
        (key, sequence) = (string.Empty, 0);
        if (HeaderBlock.FindText(headers, Name)?.Split(' ') is not ({ Length: 2 or >= 4 } and var parts)
            || !ulong.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out sequence))
        {
            return false;
        }

        key = parts.Length == 2 ? parts[0] : $"{parts[0]} {parts[2]} {parts[3]}";
        return !CopyMarks.IsMark(key);
    }

    /// <summary>The name of a message's source stream and, where the header has it, the message's subject there.</summary>
    public static (string Stream, string Subject) ReadPlace(ReadOnlySpan<byte> headers) =>
        (HeaderBlock.FindText(headers, Name) ?? "").Split(' ') is var parts && parts.Length > 4 ? (parts[0], parts[4]) : (parts[0], "");

    /// <summary>
    /// Copies headers and adds the source header. Drops an earlier source header, and the expectations and batch headers that were meant for the other stream.
    /// </summary>
    public static byte[] Write(ReadOnlySpan<byte> headers, StreamSource origin, ulong sequence, string subject)
    {
        var name = origin.FullName;
        var line = HeaderBlock.Line(
            "Nats-Stream-Source", string.Create(CultureInfo.InvariantCulture, $"{name} {sequence}{origin.Key.AsSpan(name.Length)} {subject}"));
        return HeaderBlock.Rewrite(headers, line, "Nats-Stream-Source:", "Nats-Expected-", "Nats-Batch-");
    }
}
