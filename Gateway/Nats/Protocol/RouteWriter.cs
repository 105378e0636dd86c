using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using static Bayou.Gateway.Protocol.LineWriter;

namespace Bayou.Gateway.Protocol;

/// <summary>
/// Writes what the server sends over a route. Messages go into spans that the caller has measured:
/// <code>
/// RMSG account subject [reply | + reply queues | '|' queues] total\r\n payload \r\n
/// HMSG account subject [reply | + reply queues | '|' queues] headers total\r\n headers payload \r\n
/// </code>
/// A stream's message carries its stored subject after the reply subject, separated by <c>@</c>.
/// </summary>
internal static class RouteWriter
{
    /// <summary>Bytes that <see cref="WriteMessage"/> writes.</summary>
    public static int MeasureMessage(
        ReadOnlySpan<byte> account, in PublishedMessage message, ReadOnlySpan<byte> queueGroups, ReadOnlySpan<byte> plainSizeDigits, bool withHeaders)
    {
        var length = "RMSG "u8.Length + account.Length + 1 + message.Subject.Length + 1 + message.Payload.Length + 2 + 2;
        if (!message.ReplyTo.IsEmpty)
        {
            length += message.ReplyTo.Length + 1 + (message.StoredSubject.IsEmpty ? 0 : 1 + message.StoredSubject.Length);
        }

        if (!queueGroups.IsEmpty)
        {
            length += 2 + queueGroups.Length + 1;
        }

        return withHeaders
            ? length + message.HeaderSizeDigits.Length + 1 + message.TotalSizeDigits.Length + message.Headers.Length
            : length + plainSizeDigits.Length;
    }

    /// <summary>Writes a message of an account. <paramref name="queueGroups"/> are names with single blanks between them.</summary>
    /// <returns>The bytes written.</returns>
    public static int WriteMessage(
        Span<byte> destination,
        ReadOnlySpan<byte> account,
        in PublishedMessage message,
        ReadOnlySpan<byte> queueGroups,
        ReadOnlySpan<byte> plainSizeDigits,
        bool withHeaders)
    {
        var position = Append(destination, 0, withHeaders ? "HMSG "u8 : "RMSG "u8);
        position = AppendWord(destination, position, account);
        position = AppendTarget(destination, position, message, queueGroups);
        return AppendBody(destination, position, message, plainSizeDigits, withHeaders);
    }

    /// <summary>Appends the subject, the reply subject and the queue groups.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int AppendTarget(Span<byte> destination, int position, in PublishedMessage message, ReadOnlySpan<byte> queueGroups)
    {
        position = AppendWord(destination, position, message.Subject);
        if (!queueGroups.IsEmpty)
        {
            position = Append(destination, position, message.ReplyTo.IsEmpty ? "| "u8 : "+ "u8);
        }

        if (!message.ReplyTo.IsEmpty)
        {
            if (!message.StoredSubject.IsEmpty)
            {
                position = Append(destination, position, message.ReplyTo);
                position = Append(destination, position, "@"u8);
            }

            position = AppendWord(destination, position, message.StoredSubject.IsEmpty ? message.ReplyTo : message.StoredSubject);
        }

        return queueGroups.IsEmpty ? position : AppendWord(destination, position, queueGroups);
    }

    /// <summary>Appends the sizes, which end the line, then headers and payload.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int AppendBody(Span<byte> destination, int position, in PublishedMessage message, ReadOnlySpan<byte> plainSizeDigits, bool withHeaders)
    {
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

    /// <summary>The line that begins, changes or (with a weight of 0) ends interest in a subject.</summary>
    /// <param name="account">The subject's account.</param>
    /// <param name="subject">The subject or pattern.</param>
    /// <param name="queueGroup">The queue group; empty for plain interest.</param>
    /// <param name="weight">Members of the queue group, or plain subscriptions, that this server has.</param>
    public static byte[] InterestLine(ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, int weight)
    {
        var verb = weight > 0 ? "RS+ "u8 : "RS- "u8;
        if (queueGroup.IsEmpty)
        {
            return [.. verb, .. account, (byte)' ', .. subject, .. "\r\n"u8];
        }

        var end = weight > 0 ? Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $" {weight}\r\n")) : "\r\n"u8.ToArray();
        return [.. verb, .. account, (byte)' ', .. subject, (byte)' ', .. queueGroup, .. end];
    }

    /// <summary>The same for the leaf cluster <paramref name="origin"/> behind this server.</summary>
    public static byte[] InterestLine(
        ReadOnlySpan<byte> origin, ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, int weight) =>
        LeafWriter.InterestLine([.. origin, (byte)' ', .. account, (byte)' ', .. subject], queueGroup, weight);
}
