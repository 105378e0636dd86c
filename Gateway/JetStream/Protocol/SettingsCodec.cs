using System.Runtime.CompilerServices;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Riok.Mapperly.Abstractions;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>
/// Converts between JetStream's configurations and the settings of channels and consumers. A setting that nothing fills fails the build. A field of a
/// configuration needs no setting, since the whole JSON is kept for the gateway.
/// </summary>
[Mapper(RequiredMappingStrategy = RequiredMappingStrategy.Target, AutoUserMappings = false)]
internal static partial class SettingsCodec
{
    /// <summary>The number that identifies this protocol in a consumer's settings.</summary>
    public const int Protocol = 1;

    /// <summary>
    /// Cache of parsed configurations, keyed by their JSON bytes for as long as those are in use. Every get of a message by its key needs a configuration.
    /// </summary>
    private static readonly ConditionalWeakTable<byte[], object?> Known = [];

    /// <summary>Whether a stream's configuration was stored by a version that dropped the fields of nats-server 2.11 and later.</summary>
    public static bool LacksFeatures(StreamSettings stream) => stream.Config.AsSpan().IndexOf("\"allow_msg_ttl\":"u8) < 0;

    /// <summary>A stream's configuration. A channel made by NATS Streaming clients has none, so one is derived from its limits.</summary>
    public static StreamConfig ConfigOf(StreamSettings stream) => Read<StreamConfig>(stream.Config) ?? new StreamConfig
    {
        Name = stream.Name,
        Subjects = stream.Subjects,
        MaxMessages = LimitOf(stream.MaxMessages),
        MaxBytes = LimitOf(stream.MaxBytes),
        MaxAge = stream.MaxAge,
        MaxMessagesPerSubject = -1,
        MaxMessageBytes = -1,
        MaxConsumers = stream.MaxConsumers == 0 ? -1 : stream.MaxConsumers,
        Replicas = stream.Replicas,
        AllowDirect = true,
        DenyDelete = true,
        DenyPurge = true,
        Metadata = new Dictionary<string, string>(StringComparer.Ordinal) { [ChannelMetadataKeys.Channel] = ChannelKey.Parse(stream.Channel).Name },
    };

    public static ConsumerConfig ConfigOf(ConsumerSettings consumer) => Read<ConsumerConfig>(consumer.Config) ?? new();

    /// <summary>Parses a stored configuration; null if there is none.</summary>
    private static T? Read<T>(byte[] json)
        where T : class, new() =>
        json.Length == 0 ? null : (T?)Known.GetValue(json, static bytes => ApiJson.TryRead<T>(bytes, out var config) ? config : null);

    /// <summary>Converts a limit to an int; 0 for no limit. Larger limits are clamped, since no real count exceeds an int.</summary>
    private static int CountOf(long limit) => (int)Math.Clamp(limit, 0, int.MaxValue);

    private static long LimitOf(long limit) => limit == 0 ? -1 : limit;
}
