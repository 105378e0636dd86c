using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Metadata;

/// <summary>
/// Maps between channel names and stream names, which name the same thing. A stream created by JetStream clients has a channel key that no NATS Streaming
/// client can name; a NATS Streaming channel has a stream name derived from its own.
/// </summary>
internal static class StreamChannels
{
    /// <summary>Whether the channel with this key was created as a stream.</summary>
    public static bool IsStream(string channel) => ChannelKey.Parse(channel).Name is [ChannelName.StreamMark, ..];

    public static string ChannelOf(string stream)
    {
        var key = ChannelKey.Parse(stream);
        return key.Beside(ChannelName.StreamMark + key.Name).ToString();
    }

    /// <summary>The stream's name for a channel that was created as a stream.</summary>
    public static string StreamOf(string channel) => new ChannelName(channel).Shown;

    /// <summary>The name of a channel's stream if it was created as one; else null.</summary>
    public static string? FindStream(string? channel) => channel is not null && IsStream(channel) ? StreamOf(channel) : null;

    /// <summary>The channel of a stream, which may be one that clients of NATS Streaming know.</summary>
    public static string ChannelOf(StreamSettings stream) => stream.Channel.Length > 0 ? stream.Channel : ChannelOf(stream.Name);

    /// <summary>The stream name of a NATS Streaming channel: characters that JetStream forbids in names become underscores.</summary>
    public static string Of(string channel)
    {
        var key = ChannelKey.Parse(channel);
        return key.Beside(string.Create(key.Name.Length, key.Name, static (name, channel) =>
        {
            for (var i = 0; i < name.Length; i++)
            {
                name[i] = channel[i] is '.' or ' ' or '\\' || char.IsControl(channel[i]) ? '_' : channel[i];
            }
        })).ToString();
    }

    /// <summary>
    /// Describes a NATS Streaming channel as a stream. Core NATS messages on its name are not stored, since programs may use one name for both.
    /// Its creation time is 0, the protocol's "not known". Channels never kept one, and the mirrors of a channel recognise it by that value.
    /// </summary>
    public static StreamSettings Of(string channel, ChannelLimits limits, int replicas, ulong version) => new()
    {
        Name = Of(channel),
        Channel = channel,
        Subjects = [MessageSubjects.DefaultOf(channel)],
        IsCapturing = false,
        MaxMessages = limits.MaxMessages,
        MaxBytes = limits.MaxBytes,
        MaxAge = limits.MaxAge,
        MaxConsumers = limits.MaxSubscriptions,
        Replicas = replicas,
        Version = version,
    };
}
