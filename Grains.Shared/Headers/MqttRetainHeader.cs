namespace Bayou.Grains.Shared.Headers;

/// <summary>The header of a message that MQTT also keeps as the retained value of its topic.</summary>
public static class MqttRetainHeader
{
    /// <summary>The beginning of its line.</summary>
    public const string Start = "Nmqtt-Retain:";

    public static ReadOnlySpan<byte> Name => "Nmqtt-Retain"u8;

    public static bool IsSet(ReadOnlySpan<byte> headers) => HeaderBlock.Find(headers, Name) is [(byte)'1'];
}
