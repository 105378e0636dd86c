using System.Buffers.Text;
using System.Text;
using Bayou.Records;

namespace Bayou.Grains.Shared.Headers;

/// <summary>The header <c>Nats-TTL</c>: how long a message lives, counted from the time at which it was stored.</summary>
public static class MessageTtl
{
    /// <summary>The life of a message that outlives even its stream's <c>max_age</c>.</summary>
    public static readonly TimeSpan Never = TimeSpan.MaxValue;

    public static ReadOnlySpan<byte> Header => "Nats-TTL"u8;

    /// <summary>Parses <c>never</c>, whole seconds, or a duration, which is rounded down to seconds. Null for anything else, and below one second.</summary>
    public static TimeSpan? Parse(ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty)
        {
            return null;
        }

        if (Ascii.EqualsIgnoreCase(value, "never"u8))
        {
            return Never;
        }

        var seconds = Utf8Parser.TryParse(value, out long number, out var length) && (length == value.Length || value[length..] is [(byte)'s']) ? number
            : GoDuration.TryParse(Encoding.UTF8.GetString(value), out var duration) ? duration.Ticks / TimeSpan.TicksPerSecond
            : 0;
        return seconds > 0 ? TimeSpan.FromSeconds(Math.Min(seconds, uint.MaxValue)) : null;
    }

    /// <summary>The life of a message with these headers; null if it has none of its own.</summary>
    public static TimeSpan? Of(ReadOnlySpan<byte> headers) => Parse(HeaderBlock.Find(headers, Header));

    /// <summary>When a message that was stored at <paramref name="timestamp"/> expires; null if it has no life of its own, or lives for ever.</summary>
    public static long? EndOf(ReadOnlySpan<byte> headers, long timestamp) => Of(headers) is { } life && life != Never ? UnixTime.Add(timestamp, life) : null;
}
