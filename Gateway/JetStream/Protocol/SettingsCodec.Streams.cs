using Bayou.Grains.Interfaces.Streams;
using Riok.Mapperly.Abstractions;

namespace Bayou.Gateway.JetStream.Protocol;

internal static partial class SettingsCodec
{
    [MapProperty(nameof(StreamConfig.DiscardNewPerSubject), nameof(StreamSettings.DiscardsNewPerSubject))]
    [MapProperty(nameof(StreamConfig.Sealed), nameof(StreamSettings.IsSealed))]
    [MapProperty(nameof(StreamConfig.AllowRollup), nameof(StreamSettings.AllowsRollup))]
    [MapProperty(nameof(StreamConfig.AllowTtl), nameof(StreamSettings.AllowsTtl))]
    [MapProperty(nameof(StreamConfig.AllowSchedules), nameof(StreamSettings.AllowsSchedules))]
    [MapProperty(nameof(StreamConfig.MaxMessages), nameof(StreamSettings.MaxMessages), Use = nameof(MaximumOf))]
    [MapProperty(nameof(StreamConfig.MaxBytes), nameof(StreamSettings.MaxBytes), Use = nameof(MaximumOf))]
    [MapProperty(nameof(StreamConfig.MaxMessagesPerSubject), nameof(StreamSettings.MaxMessagesPerSubject), Use = nameof(MaximumOf))]
    [MapProperty(nameof(StreamConfig.MaxMessageBytes), nameof(StreamSettings.MaxMessageBytes), Use = nameof(SizeOf))]
    [MapProperty(nameof(StreamConfig.MaxConsumers), nameof(StreamSettings.MaxConsumers), Use = nameof(CountOf))]
    [MapProperty(nameof(StreamConfig.Discard), nameof(StreamSettings.DiscardsNew), Use = nameof(DiscardsNew))]
    [MapProperty(nameof(StreamConfig.Compression), nameof(StreamSettings.IsCompressed), Use = nameof(IsCompressed))]
    [MapProperty(nameof(StreamConfig.Republish), nameof(StreamSettings.Republish), Use = nameof(RepublishOf))]
    [MapProperty(nameof(StreamConfig.SubjectTransform), nameof(StreamSettings.Transform), Use = nameof(TransformOf))]
    [MapProperty(nameof(StreamConfig.Mirror), nameof(StreamSettings.Mirror), Use = nameof(MirrorOf))]
    [MapProperty(nameof(StreamConfig.Sources), nameof(StreamSettings.Sources), Use = nameof(SourcesOf))]
    [MapProperty(nameof(StreamConfig.Placement), nameof(StreamSettings.Tags), Use = nameof(TagsOf))]
    [MapPropertyFromSource(nameof(StreamSettings.Config), Use = nameof(StreamJson))]
    [MapperIgnoreTarget(nameof(StreamSettings.IsCapturing))]
    [MapperIgnoreTarget(nameof(StreamSettings.Version))]
    [MapperIgnoreTarget(nameof(StreamSettings.IsPromoted))]
    [MapperIgnoreTarget(nameof(StreamSettings.Move))]
    [MapperIgnoreTarget(nameof(StreamSettings.Generation))]
    [MapperIgnoreTarget(nameof(StreamSettings.Fork))]
    [MapperIgnoreTarget(nameof(StreamSettings.Group))]
    [MapperIgnoreTarget(nameof(StreamSettings.IsArriving))]
    [MapperIgnoreTarget(nameof(StreamSettings.MovedTo))]
    public static partial StreamSettings ToSettings(StreamConfig config, string channel, long created);

    private static long MaximumOf(long limit) => Math.Max(0, limit);

    private static int SizeOf(int limit) => Math.Max(0, limit);

    private static bool DiscardsNew(DiscardPolicy policy) => policy == DiscardPolicy.New;

    private static bool IsCompressed(Compression compression) => compression == Compression.S2;

    private static StreamRepublish? RepublishOf(RepublishConfig? republish) =>
        republish is { Destination.Length: > 0 } ? new(new SubjectMapping(republish.Source, republish.Destination), republish.HeadersOnly) : null;

    private static SubjectMapping? TransformOf(TransformConfig? transform) =>
        transform is { Destination.Length: > 0 } ? new(transform.Source, transform.Destination) : null;

    private static StreamSource? MirrorOf(SourceConfig? mirror) => mirror?.ToSource();

    private static StreamSource[] SourcesOf(IReadOnlyList<SourceConfig>? sources) => [.. (sources ?? []).Select(static source => source.ToSource())];

    private static string[]? TagsOf(Placement? placement) => placement?.Tags?.ToArray();

    private static byte[] StreamJson(StreamConfig config) => ApiJson.Write(config);
}
