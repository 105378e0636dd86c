using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata.Log;
using Google.Protobuf.Collections;
using Riok.Mapperly.Abstractions;
using MappingRecord = Bayou.Grains.Metadata.Log.SubjectMapping;
using SubjectMapping = Bayou.Grains.Interfaces.Streams.SubjectMapping;

namespace Bayou.Grains.Metadata;

/// <summary>
/// Converts stream settings to and from their form in the metadata. Fields are copied by name, and one without a counterpart fails the build. The channel's
/// own record has the number of replicas, and a stream that has a record always captures.
/// </summary>
[Mapper, UseStaticMapper(typeof(StoredFields))]
internal static partial class StreamCodec
{
    [MapProperty(nameof(StreamSettings.Channel), nameof(StreamRecord.Channel), Use = nameof(StoredChannel))]
    [MapProperty(nameof(StreamSettings.Republish), nameof(StreamRecord.Republish), Use = nameof(RepublishedMapping))]
    [MapProperty(nameof(StreamSettings.Republish), nameof(StreamRecord.RepublishesHeadersOnly), Use = nameof(HasHeadersOnly))]
    [MapperIgnoreSource(nameof(StreamSettings.Replicas))]
    [MapperIgnoreSource(nameof(StreamSettings.IsCapturing))]
    [MapperIgnoreSource(nameof(StreamSettings.Phase))]
    [MapperIgnoreSource(nameof(StreamSettings.Origins))]
    [MapperIgnoreSource(nameof(StreamSettings.Group))]
    public static partial StreamRecord ToRecord(StreamSettings stream);

    [MapPropertyFromSource(nameof(StreamSettings.Republish), Use = nameof(RepublishOf))]
    [MapProperty(nameof(StreamRecord.Tags), nameof(StreamSettings.Tags), Use = nameof(TagsOf))]
    [MapperIgnoreTarget(nameof(StreamSettings.IsCapturing))]
    [MapperIgnoreTarget(nameof(StreamSettings.Group))]
    public static partial StreamSettings ToSettings(StreamRecord record, string channel, int replicas);

    [MapperIgnoreSource(nameof(StreamSource.Key))]
    [MapperIgnoreSource(nameof(StreamSource.Filters))]
    [MapperIgnoreSource(nameof(StreamSource.IsLocal))]
    [MapperIgnoreSource(nameof(StreamSource.FullName))]
    private static partial OriginRecord ToRecord(StreamSource source);

    private static partial StreamSource ToSource(OriginRecord record);

    private static partial MoveRecord ToRecord(StreamMove move);

    private static partial StreamMove ToMove(MoveRecord record);

    private static partial MappingRecord ToRecord(SubjectMapping mapping);

    private static partial SubjectMapping ToMapping(MappingRecord record);

    [UserMapping(Default = false)]
    private static string StoredChannel(string channel) => StreamChannels.IsStream(channel) ? string.Empty : channel;

    [UserMapping(Default = false)]
    private static MappingRecord? RepublishedMapping(StreamRepublish? republish) => republish is null ? null : ToRecord(republish.Mapping);

    [UserMapping(Default = false)]
    private static bool HasHeadersOnly(StreamRepublish? republish) => republish is { HasHeadersOnly: true };

    [UserMapping(Default = false)]
    private static StreamRepublish? RepublishOf(StreamRecord record) =>
        record.Republish is { } mapping ? new StreamRepublish(ToMapping(mapping), record.RepublishesHeadersOnly) : null;

    [UserMapping(Default = false)]
    private static string[]? TagsOf(RepeatedField<string> tags) => tags.Count > 0 ? [.. tags] : null;
}
