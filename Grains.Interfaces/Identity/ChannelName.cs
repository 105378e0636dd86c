namespace Bayou.Grains.Interfaces.Identity;

/// <summary>Name of a channel: a literal subject under which messages are kept.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ChannelName")]
public readonly record struct ChannelName([property: Id(0)] string Value)
{
    /// <summary>Prefix of a stream's name in the name of its channel. No NATS Streaming channel contains it, since it is a wildcard there.</summary>
    public const char StreamMark = '*';

    /// <summary>The name that users know: that of the stream, for a channel that was created as one.</summary>
    public string Shown => ChannelKey.Parse(Value) is { Name: [StreamMark, .. var stream] } key ? key.Beside(stream).ToString() : Value;

    /// <summary>The channel in a sentence, as its users know it: "stream ORDERS" or "channel orders".</summary>
    public string Described => Shown is var shown && shown == Value ? $"channel {shown}" : $"stream {shown}";

    public override string ToString() => Value;
}
