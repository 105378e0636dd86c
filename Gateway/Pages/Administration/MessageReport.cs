using System.ComponentModel.DataAnnotations;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>A message as <c>/bayou/messages</c> shows it: the payload as text or, if it is binary, as base64.</summary>
internal sealed record MessageReport
{
    public required ulong Sequence { get; init; }

    /// <summary>When the message was stored.</summary>
    [DataType(DataType.DateTime)]
    public required string Time { get; init; }

    /// <summary>The subject of a stream's message.</summary>
    public string? Subject { get; init; }

    /// <summary>The lines of its headers, such as <c>Nats-Msg-Id: 17</c>.</summary>
    public IReadOnlyList<string>? Headers { get; init; }

    /// <summary>The reply field of NATS Streaming, in which a dead letter names its origin.</summary>
    public string? Reply { get; init; }

    /// <summary>Bytes of the whole payload.</summary>
    public required int Size { get; init; }

    public string? Text { get; init; }

    public string? Base64 { get; init; }

    /// <summary>Whether the payload is truncated.</summary>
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
            Subject = message.Subject,
            Headers = Encoding.UTF8.GetString(message.Headers.Span).Split("\r\n", StringSplitOptions.RemoveEmptyEntries) is [_, _, ..] all ? all[1..] : null,
            Reply = message.ReplyTo,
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

    public string? Stream { get; init; }

    /// <summary>Sequence of the oldest message in the channel; the last sequence plus one if the channel is empty.</summary>
    public required ulong FirstSeq { get; init; }

    public required ulong LastSeq { get; init; }

    /// <summary>Messages on this page.</summary>
    public required int Count { get; init; }

    /// <inheritdoc cref="MessagePage.Next"/>
    public ulong? Next { get; init; }

    /// <summary>Oldest first.</summary>
    public required IReadOnlyList<MessageReport> Messages { get; init; }
}

/// <summary>Decides whether a payload is shown as text or as bytes.</summary>
public static class TextPayload
{
    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>Decodes a payload as text; false if it is not UTF-8, or has control characters that are unusual in text.</summary>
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
            // Not UTF-8, so the payload is binary.
        }

        text = null;
        return false;
    }

    /// <summary>Whether a character is a control character other than BEL to CR and ESC, which colours log lines.</summary>
    private static bool IsBinary(char character) => character is < '\a' or (> '\r' and < ' ' and not '\e') or '\x7f';
}
