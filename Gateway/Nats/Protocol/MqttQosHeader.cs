using System.Text;

namespace Bayou.Gateway.Protocol;

/// <summary>The header with the QoS of an MQTT message. With 1 or 2, it makes MQTT sessions take the message from their account's log.</summary>
public static class MqttQosHeader
{
    /// <summary>The beginning of its line.</summary>
    public const string Start = "Nmqtt-Pub:";

    private static readonly byte[] Line = Encoding.ASCII.GetBytes("\r\n" + Start);

    public static ReadOnlySpan<byte> Name => Line.AsSpan(2..^1);

    public static bool IsIn(ReadOnlySpan<byte> headers) => headers.IndexOf(Line) >= 0;
}
