using System.Diagnostics.CodeAnalysis;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>A message as <c>/bayou/messages</c> shows it. It has a text or, if it is none, bytes.</summary>
internal sealed record MessageReport
{
    public required ulong Sequence { get; init; }

    /// <summary>When it was stored.</summary>
    public required string Time { get; init; }

    /// <summary>Bytes of the whole payload.</summary>
    public required int Size { get; init; }

    public string? Text { get; init; }

    public string? Base64 { get; init; }

    /// <summary>This is only the beginning.</summary>
    public bool? Cut { get; init; }

    /// <summary>Whether the message was encrypted with a key that the server does not have.</summary>
    public bool? Unreadable { get; init; }

    public static MessageReport Of(ShownMessage message)
    {
        var payload = message.Payload.GetValueOrDefault();
        var isText = TextPayload.TryRead(payload.Span, out var text);
        return new MessageReport
        {
            Sequence = message.Sequence,
            Time = GoFormat.Time(message.Time),
            Size = message.Size,
            Text = message.Payload is null ? null : text,
            Base64 = isText ? null : Convert.ToBase64String(payload.Span),
            Cut = message.Payload is not null && payload.Length < message.Size ? true : null,
            Unreadable = message.Payload is null ? true : null,
        };
    }
}

/// <summary>The content of <c>/bayou/messages</c>.</summary>
internal sealed record MessagesReport : Report
{
    public required string Channel { get; init; }

    /// <summary>Sequence of the oldest message in the channel; one more than the newest where it holds none.</summary>
    public required ulong FirstSeq { get; init; }

    public required ulong LastSeq { get; init; }

    /// <summary>Messages on this page.</summary>
    public required int Count { get; init; }

    /// <summary>Oldest first.</summary>
    public required IReadOnlyList<MessageReport> Messages { get; init; }
}

/// <summary>Tells payloads that are text from those that people are better shown as bytes.</summary>
public static class TextPayload
{
    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>False if it is no UTF-8, or has control characters that texts do not have.</summary>
    public static bool TryRead(ReadOnlySpan<byte> payload, [NotNullWhen(true)] out string? text)
    {
        try
        {
            text = Strict.GetString(payload);
            if (!text.Any(IsBinary))
            {
                return true;
            }
        }
        catch (DecoderFallbackException)
        {
            // No text.
        }

        text = null;
        return false;
    }

    /// <summary>All but BEL to CR, and ESC, which colours the lines of logs.</summary>
    private static bool IsBinary(char character) => character is < '\a' or (> '\r' and < ' ' and not '\e') or '\x7f';
}
