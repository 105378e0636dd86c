using System.Globalization;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Mqtt.Stores;

/// <summary>Says since when a message has waited for room, if it is retained or expires: it is older than its sequence.</summary>
internal static class HeldHeader
{
    public const string Start = "Nmqtt-Held:";

    private static readonly byte[] Name = MqttHeaders.NameOf(Start);

    public static string Line(DateTimeOffset time) => string.Create(CultureInfo.InvariantCulture, $"{Start} {time.UtcTicks}\r\n");

    /// <summary>The headers of a message for the log, where the time matters only for its expiry.</summary>
    public static ReadOnlySpan<byte> AddIfExpiring(ReadOnlySpan<byte> headers, DateTimeOffset time) =>
        MqttHeaders.ReadNumber(headers, MqttHeaders.Expiry) is null ? headers : HeaderBlock.Rewrite(headers, Line(time), Start);

    /// <summary>The time in ticks; null for a message that has not waited.</summary>
    public static long? Read(ReadOnlySpan<byte> headers) =>
        long.TryParse(HeaderBlock.Find(headers, Name), CultureInfo.InvariantCulture, out var ticks) ? ticks : null;
}
