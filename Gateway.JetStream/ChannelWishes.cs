using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream;

/// <summary>Wishes in the metadata of streams and consumers for a channel that clients of NATS Streaming use, too.</summary>
internal static class ChannelWishes
{
    /// <summary>Given with a new stream: clients of NATS Streaming find it under its subject.</summary>
    public const string Stan = "bayou.stan";

    /// <summary>Shown for a channel of theirs: its name.</summary>
    public const string Channel = "bayou.channel";

    /// <summary>Given to a channel of theirs: what core NATS publishes on its name is stored, and JetStream's clients may change it.</summary>
    public const string Capture = "bayou.capture";

    /// <summary>Given with a new consumer: it begins where this durable stands.</summary>
    public const string TakesOver = "bayou.takes_over";

    public static bool Captures(StreamConfig config) => IsOn(config, Capture);

    /// <summary>The name of the channel for clients of NATS Streaming; empty where they are not to find it.</summary>
    public static string ChannelOf(StreamConfig config) => IsOn(config, Stan) ? config.Subjects[0] : string.Empty;

    /// <summary>Whether clients of NATS Streaming can use a stream: the channel of any other has a name that is no subject for them.</summary>
    public static bool HasChannel(StreamSettings stream) => ChannelKey.Parse(stream.Channel).Name is not ['*', ..];

    /// <summary>Why a new stream cannot be as its metadata want it; null if it can.</summary>
    public static string? Check(StreamConfig config) =>
        IsOn(config, Stan) && (config.Subjects is not [var subject] || subject.Contains('*', StringComparison.Ordinal) || subject == ChannelPattern.All
            || subject.EndsWith(".>", StringComparison.Ordinal) || !ChannelKey.IsName(subject))
            ? $"{Stan} needs one subject without wildcards"
            : null;

    private static bool IsOn(StreamConfig config, string wish) => config.Metadata?.GetValueOrDefault(wish) is "on" or "true";
}
