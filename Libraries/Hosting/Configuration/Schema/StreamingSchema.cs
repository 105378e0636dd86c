using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration.Language;
using Bayou.Records.Encryption;
using static Bayou.Hosting.Configuration.Schema.OptionType;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>The options of NATS Streaming, as they stand in <c>streaming { }</c>.</summary>
internal static class StreamingSchema
{
    /// <summary>The keys of <c>cluster { }</c>.</summary>
    public static readonly OptionSchema<ServerOptions> Cluster = new(
        Option.Boolean<ServerOptions>("clustered", (o, value) => value ? SetPeers(o, static peers => peers) : o)
            .Means("Make the server part of a streaming cluster, as the block alone does.", "false"),
        Option.String<ServerOptions>("node_id", (o, value) => SetPeers(o, peers => peers with { NodeId = value }))
            .Means("Name of the server in its cluster; it belongs to the data directory. Default: an id in that directory."),
        Option.Boolean<ServerOptions>("bootstrap", (o, value) => SetPeers(o, peers => peers with { Bootstrap = value }))
            .Means("Form a cluster alone, for other servers to join. Excludes `peers`.", "false"),
        Option.Checked<ServerOptions>("peers", Strings, (o, value, _, _) => SetPeers(o, peers => peers with { Peers = (IReadOnlyList<string>)value }))
            .Means("Names of the servers that form the cluster when all of them are up. Without `peers` and `bootstrap` a server joins the cluster "
                + "that its routes lead to."),
        NotYet("log_path", OptionType.String),
        NotYet("log_cache_size", OptionType.Integer),
        NotYet("log_snapshots", OptionType.Integer),
        NotYet("trailing_logs", OptionType.Integer),
        AlwaysOn("sync")
            .Means("No effect: every entry is synced.", "true"),
        NotYet("raft_logging", OptionType.Boolean),
        NotYet("raft_heartbeat_timeout", OptionType.Duration),
        NotYet("raft_election_timeout", OptionType.Duration),
        NotYet("raft_lease_timeout", OptionType.Duration),
        NotYet("raft_commit_timeout", OptionType.Duration),
        NotYet("proceed_on_restore_failure", OptionType.Boolean),
        NotYet("allow_add_remove_node", OptionType.Boolean),
        NotYet("bolt_free_list_sync", OptionType.Boolean),
        NotYet("bolt_free_list_map", OptionType.Boolean),
        NotYet("nodes_connections", OptionType.Boolean));

    private static readonly OptionSchema<ServerOptions> File = new(
        NotYet("compact", OptionType.Boolean).Or("compact_enabled"),
        NotYet("compact_frag", OptionType.Integer).Or("compact_fragmentation"),
        NotYet("compact_interval", OptionType.Integer),
        NotYet("compact_min_size", OptionType.Integer),
        NotYet("buffer_size", OptionType.Integer),
        AlwaysOn("crc").Or("do_crc")
            .Means("No effect: every record has a checksum.", "true"),
        NotYet("crc_poly", OptionType.Integer),
        AlwaysOn("sync").Or("do_sync", "sync_on_flush")
            .Means("No effect: every message is synced before it is acknowledged.", "true"),
        NotYet("slice_max_msgs", OptionType.Integer).Or("slice_max_count", "slice_msgs", "slice_count"),
        NotYet("slice_max_bytes", OptionType.Integer).Or("slice_max_size", "slice_bytes", "slice_size"),
        NotYet("slice_max_age", OptionType.Duration).Or("slice_age", "slice_max_time", "slice_time_limit"),
        Option.Checked<ServerOptions>("slice_archive_script", OptionType.String, RefuseScript).Or("slice_archive", "slice_script")
            .Means("Not run; use [`bayou backup`](../operate/backups.md)."),
        NotYet("fds_limit", OptionType.Integer).Or("file_descriptors_limit"),
        NotYet("parallel_recovery", OptionType.Integer),
        NotYet("read_buffer_size", OptionType.Integer).Or("file_read_buffer_size"),
        NotYet("auto_sync", OptionType.Duration).Or("file_auto_sync"),
        NotYet("record_size_limit", OptionType.Integer));

    private static readonly OptionSchema<ServerOptions> Sql = new(
        Option.String<ServerOptions>("driver", (o, value) => o with { Sql = o.Sql with { Driver = value } })
            .Means("`postgres`."),
        Option.String<ServerOptions>("source", (o, value) => o with { Sql = o.Sql with { Source = value } })
            .Means("Connection string, as NATS Streaming or Npgsql take it. `BAYOU_POSTGRES` in the environment overrides it.").Secret("Sql.Source"),
        NotYet("no_caching", OptionType.Boolean),
        Option.Int32<ServerOptions>("max_open_conns", (o, value) => o with { Sql = o.Sql with { MaxConnections = Math.Max(value, 0) } }).Or("max_conns")
            .Means("Connections to the database; 0 is no limit.", "0"),
        NotYet("bulk_insert_limit", OptionType.Integer));

    public static readonly OptionSchema<ServerOptions> Root = new(
        Set<string>("cluster_id", Option.String, (s, value) => s with { ClusterId = value }).Or("id", "cid")
            .Means("Cluster id that streaming clients connect to.", "test-cluster"),
        Set<string>("discover_prefix", Option.String, (s, value) => s with { DiscoverPrefix = value })
            .Means("Prefix of the subject on which clients find the server.", "_STAN.discover"),
        Option.Checked<ServerOptions>("store", OptionType.String, SetStore).Or("st", "store_type", "storetype")
            .Means("`FILE`, `MEMORY`, or `SQL` for [PostgreSQL](../operate/postgresql.md#channels-in-postgresql).", "FILE"),
        Set<string>("dir", Option.String, (s, value) => s with { Directory = value }).Or("datastore")
            .Means("Directory of the file store.", "bayou-data"),
        Option.Boolean<ServerOptions>("sd", SetDebug).Or("stan_debug")
            .Means("Log debugging output of the streaming side.", "false"),
        Option.Boolean<ServerOptions>("sv", SetTrace).Or("stan_trace")
            .Means("Log every publish, delivery and acknowledgement of the streaming side.", "false"),
        UplinkSchema.Url,
        UplinkSchema.User,
        UplinkSchema.Password,
        UplinkSchema.Token,
        UplinkSchema.Credentials,
        UplinkSchema.KeySeedFile,
        UplinkSchema.Secure,
        Option.Block("tls", UplinkSchema.Tls)
            .Means("TLS of the connection to `nats_server_url`; any key turns it on."),
        Option.Block("store_limits", StoreLimitsSchema.Root).Or("limits", "storelimits")
            .Means("Limits of channels. A full channel removes its oldest messages, which the log says the first time. Lower limits also hold for "
                + "stored messages, from the next start on."),
        Option.Block("file", File).Or("file_options")
            .Means("Settings of the file store of NATS Streaming."),
        Option.Block("sql", Sql).Or("sql_options")
            .Means("Database of the store `SQL`."),
        Set<TimeSpan>("hb_interval", Option.Duration, (s, value) => s with { HeartbeatInterval = value }).Or("hbi", "server_to_client_hb_interval")
            .Means("Time between heartbeats to a client.", "30s"),
        Set<TimeSpan>("hb_timeout", Option.Duration, (s, value) => s with { HeartbeatTimeout = value }).Or("hbt", "server_to_client_hb_timeout")
            .Means("Time to answer a heartbeat.", "10s"),
        Set<int>("hb_fail_count", Option.Int32, (s, value) => s with { HeartbeatFailCount = value }).Or("hbf", "server_to_client_hb_fail_count")
            .Within(0, int.MaxValue)
            .Means("Heartbeats in a row that may fail; one more closes the client.", "10"),
        Set<string>("ft_group", Option.String, (s, value) => s with { FaultToleranceGroup = value }).Or("ft_group_name")
            .Means("Group of servers that share a data directory or a database: one serves, the others [stand by](../operate/standby.md)."),
        Set<bool>("partitioning", Option.Boolean, (s, value) => s with { IsPartitioned = value })
            .Means("Serve only the channels that `store_limits.channels` names. See [partitioning](../operate/partitioning.md).", "false"),
        Option.Block<ServerOptions>("cluster", Cluster, ReadCluster)
            .Means("Replicate channels between several servers. The block makes the server part of a cluster, even if it is empty."),
        Set<bool>("encrypt", Option.Boolean, (s, value) => s with { Encrypt = value })
            .Means("[Encrypt](../operate/encryption.md) stored messages. An `encryption_key` does so by itself.", "false"),
        Option.Checked<ServerOptions>("encryption_cipher", OptionType.String, SetCipher)
            .Means("`AES` (AES-256-GCM) or `CHACHA` (ChaCha20-Poly1305). Default: `AES` where the processor has it. Both are read."),
        Set<string>("encryption_key", Option.String, (s, value) => s with { EncryptionKey = value })
            .Means("Key for stored messages. `NATS_STREAMING_ENCRYPTION_KEY` in the environment overrides it.").Secret("Streaming.EncryptionKey"),
        Set<string>("prev_encryption_key", Option.String, (s, value) => s with { PreviousKey = value }).Or("prev_key")
            .Means("The key before a [change of keys](../operate/change-key.md).").Secret("Streaming.PreviousKey"),
        Option.String<ServerOptions>("syslog_name", (o, value) => o with { Logging = o.Logging with { SyslogName = value } })
            .Means("Name of the program in syslog lines.", "bayou"),
        Set<bool>("replace_durable", Option.Boolean, (s, value) => s with { ReplaceDurable = value })
            .Or("replace_durables", "replace_duplicate_durable", "replace_duplicate_durables")
            .Means("Let a new subscription replace an active durable of the same name instead of refusing it.", "false"));

    private static ServerOptions SetStore(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        switch (((string)value).ToUpperInvariant())
        {
            case "FILE":
                return options with { Streaming = options.Streaming with { Store = StoreKind.File } };
            case "MEMORY":
                return options with { Streaming = options.Streaming with { Store = StoreKind.Memory } };
            case "SQL":
                return options with { Streaming = options.Streaming with { Store = StoreKind.Sql } };
            default:
                reader.Refuse(entry, "FILE, MEMORY or SQL");
                return options;
        }
    }

    /// <summary>Warns that the archive script is not run. NATS Streaming passed it the files of expired messages, of one server only.</summary>
    private static ServerOptions RefuseScript(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        if (value is not "")
        {
            reader.Report.AddWarning(
                entry.Location, $"{entry.Key} has no effect: use \"bayou backup\" to save messages to a file");
        }

        return options;
    }

    private static ServerOptions SetCipher(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        CipherKind? cipher = ((string)value).ToUpperInvariant() switch
        {
            "" => options.Streaming.EncryptionCipher,
            "AES" => CipherKind.Aes,
            "CHACHA" => CipherKind.ChaCha,
            _ => null,
        };
        if (cipher is { } known)
        {
            return options with { Streaming = options.Streaming with { EncryptionCipher = known } };
        }

        reader.Refuse(entry, "AES or CHACHA");
        return options;
    }

    /// <summary>Reads the cluster block. Even an empty block makes the server part of a cluster.</summary>
    private static ServerOptions ReadCluster(ServerOptions options, ConfigEntry entry, SchemaReader reader) =>
        reader.ReadBlock(Cluster, entry, "cluster", SetPeers(options, static peers => peers));

    private static ServerOptions SetPeers(ServerOptions options, Func<PeerOptions, PeerOptions> set) =>
        options with { Peers = set(options.Peers ?? new PeerOptions()) };

    private static ServerOptions SetDebug(ServerOptions options, bool value) => options with
    {
        Streaming = options.Streaming with { Debug = value },
        Logging = options.Logging with { StreamingDebug = value },
    };

    private static ServerOptions SetTrace(ServerOptions options, bool value) => options with
    {
        Streaming = options.Streaming with { Trace = value },
        Logging = options.Logging with { StreamingTrace = value },
    };

    /// <summary>A switch for something that this server always does.</summary>
    private static ConfigOption<ServerOptions> AlwaysOn(string name) => Option.Checked<ServerOptions>(name, OptionType.Boolean, (o, value, entry, reader) =>
    {
        if (value is false)
        {
            reader.Report.AddWarning(entry.Location, $"{entry.Key}: false has no effect: every record has a checksum and is synced before it is acknowledged");
        }

        return o;
    });

    private static ConfigOption<ServerOptions> Set<TValue>(
        string name,
        Func<string, Func<ServerOptions, TValue, ServerOptions>, ConfigOption<ServerOptions>> make,
        Func<StreamingOptions, TValue, StreamingOptions> set) =>
        make(name, (o, value) => o with { Streaming = set(o.Streaming, value) });

    private static ConfigOption<ServerOptions> NotYet(string name, OptionType type = Any) => Option.NotYet<ServerOptions>(name, type);

}
