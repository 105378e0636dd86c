using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Metadata;

/// <summary>
/// Channels and streams are one thing with two names. A stream that JetStream's clients create has a channel whose key no client of NATS Streaming can name; a
/// channel of theirs has a stream's name that follows from its own.
/// </summary>
internal static class StreamChannels
{
    /// <summary>Stands before the name of a stream. No channel of NATS Streaming has it in its name, since it is a wildcard there.</summary>
    private const char StreamMark = '*';

    /// <summary>Whether the channel of a key came into being as a stream.</summary>
    public static bool IsStream(string channel) => ChannelKey.Parse(channel).Name is [StreamMark, ..];

    public static string ChannelOf(string stream)
    {
        var key = ChannelKey.Parse(stream);
        return key.Beside(StreamMark + key.Name).ToString();
    }

    /// <summary>The stream for which the channel of a key came into being.</summary>
    public static string StreamOf(string channel)
    {
        var key = ChannelKey.Parse(channel);
        return key.Beside(key.Name[1..]).ToString();
    }

    /// <summary>The channel of a stream, which may be one that clients of NATS Streaming know.</summary>
    public static string ChannelOf(StreamSettings stream) => stream.Channel.Length > 0 ? stream.Channel : ChannelOf(stream.Name);

    /// <summary>The name of a stream that is a channel of NATS Streaming: what JetStream allows in no name is a line there.</summary>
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
    /// A channel of NATS Streaming as a stream: what core NATS publishes on its name is not stored, since programs may use one name for both.
    /// </summary>
    public static StreamSettings Of(string channel, ChannelLimits limits, int replicas, ulong version) => new()
    {
        Name = Of(channel),
        Channel = channel,
        Subjects = [ChannelKey.Parse(channel).Name],
        IsCapturing = false,
        MaxMessages = limits.MaxMessages,
        MaxBytes = limits.MaxBytes,
        MaxAge = limits.MaxAge,
        MaxConsumers = limits.MaxSubscriptions,
        Replicas = replicas,
        Version = version,
    };
}
