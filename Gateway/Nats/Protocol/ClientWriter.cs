using System.Globalization;
using System.Text;
using static Bayou.Gateway.Protocol.LineWriter;

namespace Bayou.Gateway.Protocol;

/// <summary>
/// Writes the operations that this server sends as a client. Messages go into spans that the caller has measured:
/// <code>
/// PUB subject [reply] total\r\n payload \r\n
/// </code>
/// </summary>
internal static class ClientWriter
{
    /// <summary>Bytes that <see cref="WriteMessage"/> writes.</summary>
    public static int MeasureMessage(in PublishedMessage message) =>
        "PUB "u8.Length + message.Subject.Length + 1 + (message.ReplyTo.IsEmpty ? 0 : message.ReplyTo.Length + 1)
        + message.TotalSizeDigits.Length + 2 + message.Payload.Length + 2;

    /// <summary>Writes a message, which has no headers.</summary>
    /// <returns>The bytes written.</returns>
    public static int WriteMessage(Span<byte> destination, in PublishedMessage message)
    {
        var position = Append(destination, 0, "PUB "u8);
        position = AppendWord(destination, position, message.Subject);
        if (!message.ReplyTo.IsEmpty)
        {
            position = AppendWord(destination, position, message.ReplyTo);
        }

        position = AppendLine(destination, position, message.TotalSizeDigits);
        return AppendLine(destination, position, message.Payload);
    }

    public static byte[] Subscribe(ReadOnlySpan<byte> subject, int sid) => [.. "SUB "u8, .. subject, .. Number(sid)];

    public static byte[] Unsubscribe(int sid) => [.. "UNSUB"u8, .. Number(sid)];

    private static byte[] Number(int sid) => Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $" {sid}\r\n"));
}
