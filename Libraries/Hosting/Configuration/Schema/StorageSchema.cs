using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary><c>accounts { name { jetstream } }</c>: a switch, or a block of limits for what the account stores.</summary>
internal static class StorageSchema
{
    private static readonly OptionSchema<StorageLimits> Limits = new(
        Option.Integer<StorageLimits>("max_file", (l, value) => l with { MaxFileBytes = LimitOf(value) }).Or("max_store", "max_disk", "store", "disk")
            .Means("Bytes of its messages, channels included, with each replica counted. Default, and -1: no limit."),
        Option.Integer<StorageLimits>("max_mem", (l, value) => l with { MaxMemoryBytes = LimitOf(value) }).Or("max_memory", "mem", "memory")
            .Means("The same for streams with memory storage. Default, and -1: they count for `max_file`, since they are on disk too."),
        Option.Int32<StorageLimits>("max_streams", (l, value) => l with { MaxStreams = CountOf(value) }).Or("streams")
            .Means("Streams and channels. Default, 0 and -1: no limit."),
        Option.Int32<StorageLimits>("max_consumers", (l, value) => l with { MaxConsumers = CountOf(value) }).Or("consumers")
            .Means("Consumers or subscriptions of each of them. Default, 0 and -1: no limit."),
        Option.Boolean<StorageLimits>("max_bytes_required", (l, value) => l with { NeedsMaxBytes = value }).Or("max_stream_bytes", "max_bytes")
            .Means("Refuse streams without `max_bytes`.", "false"),
        Option.Integer<StorageLimits>("disk_max_stream_bytes", (l, value) => l with { MaxFileStreamBytes = value > 0 ? value : null })
            .Or("store_max_stream_bytes")
            .Means("Largest `max_bytes` of a stream. Default, 0 and -1: no limit."),
        Option.Integer<StorageLimits>("mem_max_stream_bytes", (l, value) => l with { MaxMemoryStreamBytes = value > 0 ? value : null })
            .Or("memory_max_stream_bytes")
            .Means("The same for streams with memory storage."),
        Option.Int32<StorageLimits>("max_ack_pending", (l, value) => l with { MaxAckPending = CountOf(value) })
            .Means("Largest `max_ack_pending` of a consumer. Default, 0 and -1: that of the server."),
        Option.NotYet<StorageLimits>("cluster_traffic", OptionType.String));

    public static IOptionNames Keys => Limits;

    /// <summary>Reads an account's storage limits; null if the account has no JetStream.</summary>
    public static IReadOnlyList<StorageLimits>? Read(ConfigEntry entry, SchemaReader reader)
    {
        switch (OptionValue.Typed(entry.Value))
        {
            case ConfigMap:
                return [reader.ReadBlock(Limits, entry, "jetstream", new StorageLimits())];
            case ConfigBoolean { IsTrue: var isOn }:
                return isOn ? [new StorageLimits()] : null;
            case ConfigString { Text: var text } when text.ToLowerInvariant() is "enabled" or "enable":
                return [new StorageLimits()];
            case ConfigString { Text: var text } when text.ToLowerInvariant() is "disabled" or "disable":
                return null;
            default:
                reader.AddError(entry, $"{entry.Key} must be enabled, disabled, or a block with limits");
                return null;
        }
    }

    private static long? LimitOf(long value) => value < 0 ? null : value;

    private static int? CountOf(int value) => value > 0 ? value : null;
}
