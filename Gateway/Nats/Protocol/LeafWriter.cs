using System.Globalization;
using System.Text;
using static Bayou.Gateway.Protocol.LineWriter;

namespace Bayou.Gateway.Protocol;

/// <summary>
/// Writes what the server sends to a leaf or hub, and over a route on behalf of a leaf. Messages go into spans that the caller has measured:
/// <code>
/// LMSG subject [reply | + reply queues | '|' queues] total\r\n payload \r\n
/// HMSG subject [reply | + reply queues | '|' queues] headers total\r\n headers payload \r\n
/// LMSG origin account subject [reply | + reply queues | '|' queues] headers total\r\n headers payload \r\n
/// </code>
/// The last form is for routes, and has the size of the headers even if it is 0.
/// </summary>
internal static class LeafWriter
{
    /// <summary>Bytes that <see cref="WriteMessage"/> writes.</summary>
    public static int MeasureMessage(
        ReadOnlySpan<byte> origin, ReadOnlySpan<byte> account, in PublishedMessage message, ReadOnlySpan<byte> queueGroups,
        ReadOnlySpan<byte> plainSizeDigits, bool withHeaders)
    {
        var length = RouteWriter.MeasureMessage(account, message, queueGroups, plainSizeDigits, withHeaders);
        return origin.IsEmpty ? length - account.Length - 1 : length + origin.Length + 1 + (withHeaders ? 0 : "0 "u8.Length);
    }

    /// <summary>Writes a message for a route if there is an <paramref name="origin"/>, else for a leaf connection. Returns the bytes written.</summary>
    public static int WriteMessage(
        Span<byte> destination, ReadOnlySpan<byte> origin, ReadOnlySpan<byte> account, in PublishedMessage message, ReadOnlySpan<byte> queueGroups,
        ReadOnlySpan<byte> plainSizeDigits, bool withHeaders)
    {
        var position = Append(destination, 0, withHeaders && origin.IsEmpty ? "HMSG "u8 : "LMSG "u8);
        if (!origin.IsEmpty)
        {
            position = AppendWord(destination, AppendWord(destination, position, origin), account);
        }

        position = RouteWriter.AppendTarget(destination, position, message, queueGroups);
        if (!origin.IsEmpty && !withHeaders)
        {
            position = Append(destination, position, "0 "u8);
        }

        return RouteWriter.AppendBody(destination, position, message, plainSizeDigits, withHeaders);
    }

    /// <summary>The line that begins, changes or (with a weight of 0) ends interest. <paramref name="queueGroup"/> is empty for plain interest.</summary>
    public static byte[] InterestLine(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, int weight)
    {
        var verb = weight > 0 ? "LS+ "u8 : "LS- "u8;
        if (queueGroup.IsEmpty)
        {
            return [.. verb, .. subject, .. "\r\n"u8];
        }

        var end = Encoding.ASCII.GetBytes(weight > 0 ? string.Create(CultureInfo.InvariantCulture, $" {weight}\r\n") : "\r\n");
        return [.. verb, .. subject, (byte)' ', .. queueGroup, .. end];
    }
}
