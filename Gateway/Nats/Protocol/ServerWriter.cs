using System.Runtime.CompilerServices;
using static Bayou.Gateway.Protocol.LineWriter;

namespace Bayou.Gateway.Protocol;

/// <summary>
/// Writes what the server sends to a client into spans that the caller has measured:
/// <code>
/// MSG subject sid [reply] total\r\n payload \r\n
/// HMSG subject sid [reply] headers total\r\n headers payload \r\n
/// </code>
/// </summary>
public static class ServerWriter
{
    public static ReadOnlySpan<byte> Ok => "+OK\r\n"u8;

    public static ReadOnlySpan<byte> Ping => "PING\r\n"u8;

    public static ReadOnlySpan<byte> Pong => "PONG\r\n"u8;

    /// <summary>The status of a request without responders. Clients get it as <see cref="NoRespondersOn"/>.</summary>
    public static ReadOnlySpan<byte> NoResponders => "NATS/1.0 503\r\n\r\n"u8;

    /// <summary>Header block that tells a requester that its request to a subject has no responders.</summary>
    public static byte[] NoRespondersOn(ReadOnlySpan<byte> subject) => [.. "NATS/1.0 503\r\nNats-Subject: "u8, .. subject, .. "\r\n\r\n"u8];

    /// <summary>Bytes that <see cref="WriteMessage"/> writes.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int MeasureMessage(in PublishedMessage message, ReadOnlySpan<byte> sid, ReadOnlySpan<byte> plainSizeDigits, bool withHeaders)
    {
        var length = message.ShownSubject.Length + sid.Length + message.Payload.Length + "MSG "u8.Length + 2 + 2 + 2;
        if (!message.ReplyTo.IsEmpty)
        {
            length += message.ReplyTo.Length + 1;
        }

        return withHeaders
            ? length + 1 + message.HeaderSizeDigits.Length + 1 + message.TotalSizeDigits.Length + message.Headers.Length
            : length + plainSizeDigits.Length;
    }

    /// <summary>Writes a message. <paramref name="plainSizeDigits"/> is the length of the payload alone.</summary>
    /// <returns>The bytes written.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int WriteMessage(
        Span<byte> destination, in PublishedMessage message, ReadOnlySpan<byte> sid, ReadOnlySpan<byte> plainSizeDigits, bool withHeaders)
    {
        var position = withHeaders ? Append(destination, 0, "HMSG "u8) : Append(destination, 0, "MSG "u8);
        position = AppendWord(destination, position, message.ShownSubject);
        position = AppendWord(destination, position, sid);
        if (!message.ReplyTo.IsEmpty)
        {
            position = AppendWord(destination, position, message.ReplyTo);
        }

        if (withHeaders)
        {
            position = AppendWord(destination, position, message.HeaderSizeDigits);
            position = AppendLine(destination, position, message.TotalSizeDigits);
            position = Append(destination, position, message.Headers);
        }
        else
        {
            position = AppendLine(destination, position, plainSizeDigits);
        }

        return AppendLine(destination, position, message.Payload);
    }
}
