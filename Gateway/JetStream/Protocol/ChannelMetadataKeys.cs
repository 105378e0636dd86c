using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>Metadata keys of streams and consumers that concern a channel shared with NATS Streaming clients.</summary>
internal static class ChannelMetadataKeys
{
    /// <summary>Set on a new stream: NATS Streaming clients can use it as a channel named after its subject.</summary>
    public const string Stan = "bayou.stan";

    /// <summary>Shown on the stream of a NATS Streaming channel: the channel's name.</summary>
    public const string Channel = "bayou.channel";

    /// <summary>Set on a NATS Streaming channel: core NATS messages on its name are stored, and JetStream clients may change the stream.</summary>
    public const string Capture = "bayou.capture";

    /// <summary>Set on a new consumer: it starts at the position of the named durable.</summary>
    public const string TakesOver = "bayou.takes_over";

    /// <summary>Shown on a stream while it follows the server that this one is to replace.</summary>
    public const string Copying = "bayou.copying";

    /// <summary>Set on a stream: the messages of all protocols are stored with a <see cref="SenderHeader"/>.</summary>
    public const string Sender = "bayou.sender";

    public static bool NamesSenders(StreamConfig config) => IsOn(config, Sender);

    public static bool Captures(StreamConfig config) => IsOn(config, Capture);

    /// <summary>The channel's name for NATS Streaming clients; empty if the stream is not shared with them.</summary>
    public static string ChannelOf(StreamConfig config) => IsOn(config, Stan) ? config.Subjects[0] : string.Empty;

    /// <summary>Whether NATS Streaming clients can use a stream. The channel of any other stream has a name that is invalid for them.</summary>
    public static bool HasChannel(StreamSettings stream) => ChannelKey.Parse(stream.Channel).Name is not ['*', ..];

    /// <summary>Why a new stream cannot be shared as its metadata ask; null if it can.</summary>
    public static string? Check(StreamConfig config) =>
        IsOn(config, Stan) && (config.Subjects is not [var subject] || !IsChannelName(subject)) ? $"{Stan} needs one subject without wildcards" : null;

    /// <summary>Whether a client may name a channel so. A slash would reach into another account, and a star to the channel of another stream.</summary>
    public static bool IsChannelName(string name) =>
        name is not ("" or ChannelPattern.All) && !name.Contains('*', StringComparison.Ordinal) && !name.EndsWith(".>", StringComparison.Ordinal)
        && ChannelKey.IsName(name);

    private static bool IsOn(StreamConfig config, string wish) => config.Metadata?.GetValueOrDefault(wish) is "on" or "true";
}
