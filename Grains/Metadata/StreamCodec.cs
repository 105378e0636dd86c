using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata.Log;
using Google.Protobuf;
using SubjectMapping = Bayou.Grains.Interfaces.Streams.SubjectMapping;

namespace Bayou.Grains.Metadata;

/// <summary>Converts stream settings to and from their form in the metadata.</summary>
internal static class StreamCodec
{
    public static StreamRecord ToRecord(StreamSettings stream) => new()
    {
        Name = stream.Name,
        Subjects = { stream.Subjects },
        MaxMessages = stream.MaxMessages,
        MaxBytes = stream.MaxBytes,
        MaxAge = stream.MaxAge.Ticks,
        MaxMessagesPerSubject = stream.MaxMessagesPerSubject,
        MaxMessageBytes = stream.MaxMessageBytes,
        MaxConsumers = stream.MaxConsumers,
        DiscardsNew = stream.DiscardsNew,
        DiscardsNewPerSubject = stream.DiscardsNewPerSubject,
        Retention = (uint)stream.Retention,
        DuplicateWindow = stream.DuplicateWindow.Ticks,
        FirstSequence = stream.FirstSequence,
        IsSealed = stream.IsSealed,
        AllowsRollup = stream.AllowsRollup,
        Created = stream.Created,
        Config = ByteString.CopyFrom(stream.Config),
        Version = stream.Version,
        Channel = StreamChannels.IsStream(stream.Channel) ? string.Empty : stream.Channel,
        Transform = ToRecord(stream.Transform),
        Republish = ToRecord(stream.Republish?.Mapping),
        RepublishesHeadersOnly = stream.Republish is { HasHeadersOnly: true },
        Mirror = stream.Mirror is { } mirror ? ToRecord(mirror) : null,
        Sources = { stream.Sources.Select(ToRecord) },
        AllowsTtl = stream.AllowsTtl,
        MarkerTtl = stream.MarkerTtl.Ticks,
        AllowsSchedules = stream.AllowsSchedules,
        IsCounter = stream.IsCounter,
        IsPromoted = stream.IsPromoted,
        IsCompressed = stream.IsCompressed,
        Tags = { stream.Tags ?? [] },
    };

    public static StreamSettings ToSettings(StreamRecord record, string channel, int replicas) => new()
    {
        Name = record.Name,
        Channel = channel,
        Subjects = [.. record.Subjects],
        MaxMessages = record.MaxMessages,
        MaxBytes = record.MaxBytes,
        MaxAge = TimeSpan.FromTicks(record.MaxAge),
        MaxMessagesPerSubject = record.MaxMessagesPerSubject,
        MaxMessageBytes = record.MaxMessageBytes,
        MaxConsumers = record.MaxConsumers,
        DiscardsNew = record.DiscardsNew,
        DiscardsNewPerSubject = record.DiscardsNewPerSubject,
        Retention = (StreamRetention)record.Retention,
        DuplicateWindow = TimeSpan.FromTicks(record.DuplicateWindow),
        Replicas = replicas,
        FirstSequence = record.FirstSequence,
        IsSealed = record.IsSealed,
        AllowsRollup = record.AllowsRollup,
        Created = record.Created,
        Config = record.Config.ToByteArray(),
        Version = record.Version,
        Transform = ToMapping(record.Transform),
        Republish = ToMapping(record.Republish) is { } republish ? new StreamRepublish(republish, record.RepublishesHeadersOnly) : null,
        Mirror = record.Mirror is { } mirror ? ToOrigin(mirror) : null,
        Sources = [.. record.Sources.Select(ToOrigin)],
        AllowsTtl = record.AllowsTtl,
        MarkerTtl = TimeSpan.FromTicks(record.MarkerTtl),
        AllowsSchedules = record.AllowsSchedules,
        IsCounter = record.IsCounter,
        IsPromoted = record.IsPromoted,
        IsCompressed = record.IsCompressed,
        Tags = record.Tags.Count > 0 ? [.. record.Tags] : null,
    };

    private static OriginRecord ToRecord(StreamSource origin) => new()
    {
        Name = origin.Name,
        Mappings = { origin.Mappings.Select(ToRecord) },
        StartSequence = origin.StartSequence,
        StartTime = origin.StartTime,
        Consumer = origin.Consumer,
    };

    private static StreamSource ToOrigin(OriginRecord record) => new()
    {
        Name = record.Name,
        Mappings = [.. record.Mappings.Select(static mapping => ToMapping(mapping)!)],
        StartSequence = record.StartSequence,
        StartTime = record.StartTime,
        Consumer = record.Consumer,
    };

    private static Metadata.Log.SubjectMapping? ToRecord(SubjectMapping? mapping) =>
        mapping is null ? null : new() { Source = mapping.Source, Destination = mapping.Destination };

    private static SubjectMapping? ToMapping(Metadata.Log.SubjectMapping? record) => record is null ? null : new(record.Source, record.Destination);
}
