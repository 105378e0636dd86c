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
