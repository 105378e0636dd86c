using System.Buffers;
using System.Globalization;
using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;
using Bayou.Records.Encryption;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary><c>jetstream</c>, a switch or a block, and <c>store_dir</c> beside it.</summary>
internal static class JetStreamSchema
{
    private const string SizeUnits = "KMGT";

    private static readonly SearchValues<char> NotInDomains = SearchValues.Create(" \t\r\n\f.*>");

    private static readonly string[] TuningOfNatsServer =
    [
        "max_outstanding_catchup", "max_buffered_size", "max_buffered_msgs", "request_queue_limit", "info_queue_limit", "meta_compact", "meta_compact_size",
        "meta_compact_sync", "max_concurrent_io", "extension_hint",
    ];

    private static readonly OptionSchema<BatchLimits> Batch = new(
        Option.Int32<BatchLimits>("max_msgs", (b, value) => value == 0 ? b : b with { MaxMessages = value }).Within(0, int.MaxValue)
            .Means("Messages of an atomic batch.", "1000"),
        Option.Int32<BatchLimits>("max_bytes", (b, value) => b with { MaxBytes = value }).Within(1, 128 << 20)
            .Means("Bytes of an atomic batch, which is one entry of its stream's log, and of the waiting messages of a fast one.", "64MB"),
        Option.Integer<BatchLimits>("max_bytes_total", (b, value) => b with { MaxTotalBytes = value }).Within(0, long.MaxValue)
            .Means("The same for all open batches at one server; 0 is eight times `max_bytes`, but above 256MB at most a quarter of the memory.", "0"),
        Option.Int32<BatchLimits>("max_inflight_per_stream", (b, value) => b with { MaxOpenPerStream = value }).Within(0, int.MaxValue)
            .Means("Open batches of a stream at one server; 0 is 50 atomic and 1,000 fast ones.", "0"),
        Option.Int32<BatchLimits>("max_inflight_total", (b, value) => b with { MaxOpen = value }).Within(0, int.MaxValue)
            .Means("Open batches at one server; 0 is 1,000 atomic and 50,000 fast ones.", "0"),
        Option.Duration<BatchLimits>("timeout", (b, value) => value > TimeSpan.Zero ? b with { Timeout = value } : b)
            .Means("Time without a message after which a batch is abandoned.", "10s"));

    private static readonly OptionSchema<JetStreamLimits> Limits = new(
        Option.Int32<JetStreamLimits>("max_ack_pending", (l, value) => l with { MaxAckPending = Math.Max(0, value) })
            .Means("Largest `max_ack_pending` of a consumer; 0 is no limit.", "0"),
        Option.Int32<JetStreamLimits>("max_request_batch", (l, value) => l with { MaxRequestBatch = Math.Max(0, value) })
            .Means("Largest batch of a pull request; 0 is no limit.", "0"),
        Option.Duration<JetStreamLimits>("duplicate_window", (l, value) => l with { DuplicateWindow = value })
            .Means("Longest `duplicate_window` of a stream; 0 is no limit.", "0s"),
        Option.Int32<JetStreamLimits>("default_max_consumers", (l, value) => l with { DefaultMaxConsumers = Math.Max(0, value) })
            .Means("Consumers of a stream where neither the stream nor its account has `max_consumers`; 0 and -1 are no limit.", "-1"),
        Option.NotYet<JetStreamLimits>("max_ha_assets", OptionType.Integer),
        Option.Block<JetStreamLimits>("batch", Batch, (l, entry, reader) => l with { Batch = reader.ReadBlock(Batch, entry, "batch", l.Batch) })
            .Means("Limits for [batches](../programs/batches.md)."));

    private static readonly OptionSchema<JetStreamOptions> Block = new(
    [
        Option.Boolean<JetStreamOptions>("enabled", (j, value) => j with { IsEnabled = value }).Or("enable")
            .Means("`false` turns JetStream off although the block is there.", "true"),
        Option.String<JetStreamOptions>("store_dir", SetDirectory).Or("storedir", "store")
            .Means("Directory of the store, unless `streaming.dir` names one. See [which directory is used](../operate/configure.md#the-data-directory)."),
        Option.Checked<JetStreamOptions>("max_mem", OptionType.Any, (j, value, entry, reader) => j with { MaxMemoryBytes = ReadSize(value, entry, reader) })
            .Or("max_mem_store", "max_memory_store")
            .Means("The same as `max_file` for streams with memory storage, which are on disk too.")
            .Reloads("Gateway.JetStream.MaxMemoryBytes", "JetStream max_mem_store"),
        Option.Checked<JetStreamOptions>("max_file", OptionType.Any, (j, value, entry, reader) => j with { MaxFileBytes = ReadSize(value, entry, reader) })
            .Or("max_file_store")
            .Means("Bytes of the streams of all accounts. A publish beyond it is refused, and so is a stream whose `max_bytes` do not fit. "
                + "A cluster does not add up the `max_bytes` of its streams. Default: no limit.")
            .Reloads("Gateway.JetStream.MaxFileBytes", "JetStream max_file_store"),
        Option.Checked<JetStreamOptions>("domain", OptionType.String, SetDomain)
            .Means("Second name of the API: `$JS.<domain>.API`."),
        Option.String<JetStreamOptions>("unique_tag", (j, value) => j with { UniqueTag = value.Trim().ToLowerInvariant() })
            .Means("How the `server_tags` begin that name [zones](../operate/zones.md), such as `az:`. No two replicas of a new stream share one."),
        Option.Boolean<JetStreamOptions>("strict", (j, value) => j with { IsStrict = value })
            .Means("Refuse a request if an unknown field of it has a value. `false` ignores such fields.", "true"),
        Option.Block<JetStreamOptions>("limits", Limits, (j, entry, reader) => j with { Limits = reader.ReadBlock(Limits, entry, "limits", j.Limits) })
            .Means("Limits for the settings of streams and consumers."),
        Option.Checked<JetStreamOptions>("sync_interval", OptionType.Any, (j, value, _, _) => j with
        {
            SyncsAlways = value is ConfigString { Text: var text } && text.Equals("always", StringComparison.OrdinalIgnoreCase),
        }).Or("sync")
            .Means("`always` also syncs [streams that ask for speed](../programs/speed.md) before they acknowledge. A duration has no effect."),
        Option.String<JetStreamOptions>("encryption_key", (j, value) => j with { EncryptionKey = value }).Or("key", "ek")
            .Means("The same as `streaming.encryption_key`, for a configuration without that.").Secret("Gateway.JetStream.EncryptionKey"),
        Option.Checked<JetStreamOptions>("cipher", OptionType.String, SetCipher)
            .Means("Cipher for that key: `AES` or `ChaCha`. Default: that of `streaming.encryption_cipher`."),
        Option.Refused<JetStreamOptions>("tpm", "set an encryption_key", OptionType.Block),
        Option.String<JetStreamOptions>("prev_encryption_key", (j, value) => j with { PreviousKey = value }).Or("prev_key", "prev_ek")
            .Means("The key before a [change of keys](../operate/change-key.md). It also opens files of nats-server that are taken over.")
            .Secret("Gateway.JetStream.PreviousKey"),
        .. TuningOfNatsServer.Select(static name => Option.NotYet<JetStreamOptions>(name)),
    ]);

    /// <summary>The options <c>jetstream</c> and <c>store_dir</c>, as nats-server takes them.</summary>
    public static IReadOnlyList<ConfigOption<ServerOptions>> Options { get; } =
    [
        new ConfigOption<ServerOptions>
        {
            Name = "jetstream", Type = OptionType.Any, Children = Block,
            Apply = (o, entry, reader) => With(o, j => ReadJetStream(j, entry, reader)),
        }
            .Means("Serve JetStream clients: `true`, `enabled`, or a block. See [JetStream](../programs/jetstream.md). "
                + "A [reload](../operate/reload.md) can turn it on and off.", "false"),
        Option.String<ServerOptions>("store_dir", (o, value) => With(o, j => SetDirectory(j, value))).Or("storedir")
            .Means("The same as `jetstream.store_dir`."),
        Option.Checked<ServerOptions>("feature_flags", OptionType.Block, (o, _, entry, _) => With(o, j => ReadFlags(j, entry)))
            .Means("`js_ack_fc_v2: true` puts domain and account into the subjects of acks, and `false` keeps them out on a server with "
                + "[leaves](../operate/leaves.md#subjects-of-acks). Other flags have no effect."),
    ];

    /// <summary>Reads the switch or the block. A block enables JetStream unless it says otherwise.</summary>
    private static JetStreamOptions ReadJetStream(JetStreamOptions options, ConfigEntry entry, SchemaReader reader)
    {
        switch (OptionValue.Typed(entry.Value))
        {
            case ConfigMap:
                return reader.ReadBlock(Block, entry, "jetstream", options with { IsEnabled = true });
            case ConfigBoolean value:
                return options with { IsEnabled = value.IsTrue };
            case ConfigString { Text: var text } when text.ToLowerInvariant() is "enabled" or "enable" or "disabled" or "disable":
                return options with { IsEnabled = text.StartsWith("e", StringComparison.OrdinalIgnoreCase) };
            default:
                reader.Refuse(entry, "true, false, enabled, disabled or a block");
                return options;
        }
    }

    private static JetStreamOptions ReadFlags(JetStreamOptions options, ConfigEntry entry) => options with
    {
        HasLongAckSubjects = OptionValue.Typed(entry.Value) is ConfigMap flags
            ? flags.Entries.Where(static flag => flag.Key == "js_ack_fc_v2").Select(static flag => (OptionValue.Typed(flag.Value) as ConfigBoolean)?.IsTrue)
                .LastOrDefault()
            : null,
    };

    public static bool IsDomain(string name) => !name.AsSpan().ContainsAny(NotInDomains);

    private static JetStreamOptions SetDirectory(JetStreamOptions options, string value) => options with { StoreDirectory = value.Length == 0 ? null : value };

    private static JetStreamOptions SetDomain(JetStreamOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var domain = (string)value;
        if (!IsDomain(domain))
        {
            reader.Refuse(entry, "a name without spaces, '.', '*' and '>'");
        }

        return options with { Domain = domain.Length == 0 ? null : domain };
    }

    private static JetStreamOptions SetCipher(JetStreamOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        CipherKind? cipher = ((string)value).ToLowerInvariant() switch
        {
            "aes" or "aesgcm" => CipherKind.Aes,
            "chacha" or "chachapoly" => CipherKind.ChaCha,
            _ => null,
        };
        if (cipher is null)
        {
            reader.AddError(entry, $"{entry.Key} must be aes or chachapoly, not \"{value}\"");
        }

        return options with { EncryptionCipher = cipher };
    }

    /// <summary>Reads a number of bytes, or a quoted number with K, M, G or T (powers of 1024). A negative number gives null: no limit.</summary>
    private static long? ReadSize(object value, ConfigEntry entry, SchemaReader reader)
    {
        var size = value is ConfigValue typed ? OptionValue.Typed(typed) : null;
        if (size is ConfigInteger { Number: var bytes })
        {
            return bytes < 0 ? null : bytes;
        }

        if (size is ConfigString { Text: [.. var digits, var unit] } && SizeUnits.IndexOf(unit, StringComparison.Ordinal) is >= 0 and var power
            && long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number <= long.MaxValue >> (10 * (power + 1)))
        {
            return number << (10 * (power + 1));
        }

        reader.Refuse(entry, "a size such as 1073741824 or \"1G\"");
        return null;
    }

    private static ServerOptions With(ServerOptions options, Func<JetStreamOptions, JetStreamOptions> set) =>
        options with { Gateway = options.Gateway with { JetStream = set(options.Gateway.JetStream) } };
}
