using System.Text;
using Bayou.Gateway.Protocol;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Routing;

/// <summary>
/// Logs what goes in and out of one connection, in nats-server's format. A connection has a trace only if tracing was asked for, so that other connections do
/// not pay for it.
/// </summary>
internal sealed partial class ProtocolTrace(ILogger logger, Connection connection, int maxPayloadBytes, bool showsHeadersOnly = false)
{
    /// <summary>End of the headers, which the log leaves out as it does for a payload.</summary>
    private const string EndOfHeaders = "\r\n\r\n";

    /// <summary>Logs a received operation, without its payload. Secrets are redacted.</summary>
    public void OnReceived(ReadOnlySpan<byte> verb, ReadOnlySpan<byte> arguments)
    {
        var name = Text(verb).ToUpperInvariant();
        if (name is "INFO" or "-ERR")
        {
            return;
        }

        var text = Text(arguments);
        if (name == "CONNECT")
        {
            text = LoggedText.OfConnect(text);
        }

        LogReceived(logger, connection, arguments.IsEmpty ? name : $"{name} {text}");
    }

    /// <summary>Logs a received payload, preceded by its headers. JWTs are redacted.</summary>
    public void OnPayload(ReadOnlySpan<byte> headers, ReadOnlySpan<byte> payload)
    {
        if (showsHeadersOnly)
        {
            if (headers.Length <= EndOfHeaders.Length)
            {
                return;
            }

            headers = headers[..^EndOfHeaders.Length];
            payload = [];
        }

        byte[] bytes = [.. headers, .. payload];
        if (bytes.AsSpan().IndexOf(".eyJ"u8) >= 0)
        {
            // Latin-1 keeps all other bytes as they are.
            bytes = Encoding.Latin1.GetBytes(LoggedText.WithoutTokens(Encoding.Latin1.GetString(bytes)));
        }

        var isCut = maxPayloadBytes > 0 && bytes.Length > maxPayloadBytes;
        var quoted = GoQuote.Quote(isCut ? bytes.AsSpan(0, maxPayloadBytes) : bytes);
        LogPayload(logger, connection, isCut ? $"{quoted[..Math.Min(maxPayloadBytes + 1, quoted.Length - 1)]}...\"" : quoted);
    }

    /// <summary>Logs a sent control line, except INFO and the no-responders status. Secrets are redacted.</summary>
    public void OnSent(ReadOnlySpan<byte> line)
    {
        if (line.StartsWith("INFO "u8) || line.StartsWith("HMSG "u8))
        {
            return;
        }

        var text = Text(line).TrimEnd();
        if (text.StartsWith("-ERR '", StringComparison.Ordinal))
        {
            text = $"-ERR {text["-ERR '".Length..^1]}";
        }
        else if (text.StartsWith("CONNECT ", StringComparison.Ordinal))
        {
            // The INFO of a route follows in the same bytes.
            text = LoggedText.OfConnect(text.Split('\r')[0]);
        }

        LogSent(logger, connection, text.TrimStart('+'));
    }

    /// <summary>Logs a delivered message, without its payload.</summary>
    public void OnDelivered(in PublishedMessage message, ReadOnlySpan<byte> sid, ReadOnlySpan<byte> plainSizeDigits, bool withHeaders)
    {
        var line = new StringBuilder(withHeaders ? "HMSG " : "MSG ").Append(Text(message.Subject)).Append(' ').Append(Text(sid)).Append(' ');
        if (!message.ReplyTo.IsEmpty)
        {
            line.Append(Text(message.ReplyTo)).Append(' ');
        }

        if (withHeaders)
        {
            line.Append(Text(message.HeaderSizeDigits)).Append(' ').Append(Text(message.TotalSizeDigits));
        }
        else
        {
            line.Append(Text(plainSizeDigits));
        }

        LogSent(logger, connection, line.ToString());
    }

    /// <summary>Logs a message sent to another server, without its payload.</summary>
    public void OnRelayed(
        ReadOnlySpan<byte> account, in PublishedMessage message, ReadOnlySpan<byte> queueGroups, ReadOnlySpan<byte> plainSizeDigits, bool withHeaders)
    {
        var line = connection.Kind == ConnectionKind.Leaf
            ? $"{(withHeaders ? "HMSG" : "LMSG")} {Text(message.Subject)}"
            : $"{(withHeaders ? "HMSG" : "RMSG")} {Text(account)} {Text(message.Subject)}";
        if (!queueGroups.IsEmpty)
        {
            line += message.ReplyTo.IsEmpty ? " |" : " +";
        }

        if (!message.ReplyTo.IsEmpty)
        {
            line += $" {Text(message.ReplyTo)}";
        }

        if (!queueGroups.IsEmpty)
        {
            line += $" {Text(queueGroups)}";
        }

        LogSent(logger, connection, withHeaders
            ? $"{line} {Text(message.HeaderSizeDigits)} {Text(message.TotalSizeDigits)}"
            : $"{line} {Text(plainSizeDigits)}");
    }

    /// <summary>Logs the end of a subscription, whatever the reason.</summary>
    public void OnSubscriptionEnded(ReadOnlySpan<byte> sid) => LogEnded(logger, connection, Text(sid));

    private static string Text(ReadOnlySpan<byte> bytes) => Encoding.UTF8.GetString(bytes);

    [LoggerMessage(1101, LogLevel.Trace, "{Connection} - <<- [{Operation}]")]
    private static partial void LogReceived(ILogger logger, Connection connection, string operation);

    [LoggerMessage(1102, LogLevel.Trace, "{Connection} - <<- MSG_PAYLOAD: [{Payload}]")]
    private static partial void LogPayload(ILogger logger, Connection connection, string payload);

    [LoggerMessage(1103, LogLevel.Trace, "{Connection} - ->> [{Operation}]")]
    private static partial void LogSent(ILogger logger, Connection connection, string operation);

    [LoggerMessage(1104, LogLevel.Trace, "{Connection} - <-> [DELSUB {Sid}]")]
    private static partial void LogEnded(ILogger logger, Connection connection, string sid);
}
