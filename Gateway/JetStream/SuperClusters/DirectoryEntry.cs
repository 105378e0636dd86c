using System.Text.Json.Serialization;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.SuperClusters;

/// <summary>A stream as the clusters of a super-cluster know it: where it is, and as much of its configuration as concerns other streams.</summary>
public sealed record DirectoryEntry
{
    /// <summary>The stream's name with its account.</summary>
    public required string Key { get; init; }

    /// <summary>The cluster that has the stream.</summary>
    public required string Home { get; init; }

    /// <summary>Creation time in Unix nanoseconds.</summary>
    public long Created { get; init; }

    /// <inheritdoc cref="StreamSettings.Generation"/>
    public int Generation { get; init; }

    /// <inheritdoc cref="StreamSettings.Fork"/>
    public int Fork { get; init; }

    public IReadOnlyList<string> Subjects { get; init => field = value ?? []; } = [];

    /// <summary>The name of the stream of the same account that this one mirrors; null for none.</summary>
    public string? Mirror { get; init; }

    /// <summary>The streams of the same account that it takes messages from.</summary>
    public IReadOnlyList<ListedSource>? Sources { get; init; }

    public int Replicas { get; init; }

    public bool IsInMemory { get; init; }

    /// <summary>The bytes that it reserves; 0 for no limit.</summary>
    public long MaxBytes { get; init; }

    public int MaxMessageBytes { get; init; }

    public bool NoAck { get; init; }

    /// <summary>Whether acks remove its messages.</summary>
    public bool RemovesAcknowledged { get; init; }

    public bool AllowDirect { get; init; }

    public bool MirrorDirect { get; init; }

    [JsonIgnore]
    public string Account => ChannelKey.Parse(Key).Account;

    [JsonIgnore]
    public string Name => ChannelKey.Parse(Key).Name;

    /// <summary>Whether each cluster has a stream of this name for itself: those of MQTT's sessions, and the outboxes of leaves.</summary>
    internal static bool IsRegional(string key) => ServerStreams.IsOfMqtt(key) || ForwardOptions.IsOutbox(ChannelKey.Parse(key).Name);

    /// <summary>The entry that a cluster writes for one of its streams; null for none.</summary>
    internal static DirectoryEntry? Of(StreamSettings stream, string cluster)
    {
        if (!stream.IsCapturing || stream.Phase == StreamPhase.Arriving || IsRegional(stream.Name))
        {
            return null;
        }

        var (config, isSignedOver) = (SettingsCodec.ConfigOf(stream), stream.Phase == StreamPhase.Left);
        ListedSource[] sources =
            [.. (config.Sources ?? []).Where(static one => one.External is null).Select(static one => new ListedSource(one.Name, one.FilterSubject))];
        return new DirectoryEntry
        {
            Key = stream.Name,
            Home = isSignedOver ? stream.MovedTo : cluster,
            Created = stream.Created,
            Generation = stream.Generation + (isSignedOver ? 1 : 0),
            Fork = stream.Fork,
            Subjects = stream.Subjects,
            Mirror = stream.Mirror is { IsLocal: true } mirror ? mirror.Name : null,
            Sources = sources.Length > 0 ? sources : null,
            Replicas = config.Replicas,
            IsInMemory = config.Storage == StorageType.Memory,
            MaxBytes = Math.Max(0, config.MaxBytes),
            MaxMessageBytes = Math.Max(0, config.MaxMessageBytes),
            NoAck = config.NoAck,
            RemovesAcknowledged = config.Retention != RetentionPolicy.Limits,
            AllowDirect = config.AllowDirect,
            MirrorDirect = config.MirrorDirect,
        };
    }

    /// <summary>Whether this is what an entry of the same stream has become, and not a rival that a forced cancel has parted from it.</summary>
    internal bool Succeeds(DirectoryEntry entry) => Generation > entry.Generation && (Fork == entry.Fork || entry.Generation < Fork);

    /// <summary>As much of the configuration as the rules for other streams look at.</summary>
    internal StreamConfig ToConfig() => new()
    {
        Name = Name,
        Subjects = Subjects,
        Mirror = Mirror is null ? null : new SourceConfig { Name = Mirror },
        Sources = Sources?.Select(static source => new SourceConfig { Name = source.Name, FilterSubject = source.Filter }).ToList(),
        Replicas = Replicas,
        Storage = IsInMemory ? StorageType.Memory : StorageType.File,
        MaxBytes = MaxBytes,
        MaxMessageBytes = MaxMessageBytes,
        AllowDirect = AllowDirect,
    };
}

/// <summary>A source of a listed stream, with its filter if it has a single one.</summary>
public sealed record ListedSource(string Name, string? Filter);

/// <summary>Two streams of different clusters that have one name, or subjects in common. They were made while the clusters could not ask each other.</summary>
public sealed record DirectoryConflict(DirectoryEntry Older, DirectoryEntry Younger)
{
    public bool IsOfName => Older.Key == Younger.Key;

    public override string ToString() => IsOfName
        ? $"clusters {Older.Home} and {Younger.Home} both have a stream {Older.Key}"
        : $"stream {Older.Key} in cluster {Older.Home} and stream {Younger.Key} in cluster {Younger.Home} have subjects in common";
}
