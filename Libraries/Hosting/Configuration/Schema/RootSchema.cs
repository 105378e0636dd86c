using System.Net;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>Options at the top of a configuration: nats-server's options, <c>streaming { }</c> and <c>bayou { }</c>.</summary>
internal static class RootSchema
{
    /// <summary>The name of the block that holds the streaming side.</summary>
    public const string Streaming = "streaming";

    private static readonly OptionSchema<TakeoverOptions> Takeover = new(
        Option.Boolean<TakeoverOptions>("skip_damaged", (t, value) => t with { SkipsDamaged = value })
            .Means("Take over what can be read of damaged files, which are refused otherwise.", "false").Reloads("Takeover.SkipsDamaged"),
        Option.Checked<TakeoverOptions>("without", OptionType.Strings, (t, value, _, _) => t with { Without = (string[])value })
            .Means("Names or ids of lost servers that the takeover of a cluster does not wait for.").Reloads("Takeover.Without"),
        Option.Checked<TakeoverOptions>("elsewhere", OptionType.Strings, (t, value, _, _) => t with { Elsewhere = (string[])value })
            .Means("Names or ids of servers in other regions, where no stream shows that.").Reloads("Takeover.Elsewhere"));

    private static readonly OptionSchema<DashboardViewer> Viewer = new(
        Option.String<DashboardViewer>("user", (viewer, value) => viewer with { User = value }).Means("Name of the login."),
        Option.String<DashboardViewer>("password", (viewer, value) => viewer with { Password = value })
            .Means("Its password, plain or as a bcrypt hash.").Secret("Gateway.DashboardViewer.Password"));

    private static readonly OptionSchema<ServerOptions> Bayou = new(
        Option.Boolean<ServerOptions>("allow_unprotected", (o, value) => o with { AllowUnprotected = value })
            .Means("Start although the configuration has a setting that Bayou refuses. The setting has no effect.", "false").Reloads("AllowUnprotected"),
        Option.Block<ServerOptions>("channels", ChannelPolicySchema.Channel, ChannelPolicySchema.ReadChannels)
            .Means("[Delivery by channel](../programs/delivery.md), by name or pattern (`orders.*`, `orders.>`), a block each. The "
                + "narrowest entry that matches holds as a whole."),
        Option.Block<ServerOptions>("consumers", ConsumerPolicySchema.Consumer, ConsumerPolicySchema.ReadConsumers)
            .Means("[Order and dead letters](../programs/order-by-key.md#by-policy) of durable JetStream consumers, by `\"STREAM.consumer\"`, where either "
                + "may be `*`, a block each. The narrowest entry that matches holds."),
        Option.Checked<ServerOptions>("dashboard", OptionType.Address, SetDashboard)
            .Means("Address of the [dashboard](../operate/dashboard.md): a port on this machine, or `host:port`."),
        TlsSchema.Dashboard,
        Option.Block<ServerOptions>("dashboard_viewer", Viewer, (o, entry, reader) =>
                o with { Gateway = o.Gateway with { DashboardViewer = reader.ReadBlock(Viewer, entry, "dashboard_viewer", new DashboardViewer()) } })
            .Means("A login for the dashboard that [may only look](../operate/dashboard.md#from-other-machines)."),
        Option.Duration<ServerOptions>("max_backup_age", (o, value) => o with { Gateway = o.Gateway with { MaxBackupAge = value } })
            .Means("Age from which the last backup [needs attention](../operate/dashboard.md#what-all-well-means), and so does the lack of one; 0 is "
                + "never. Without it: two hours, once there has been a backup.")
            .Reloads("Gateway.MaxBackupAge"),
        Option.Checked<ServerOptions>("duplicate_clients", OptionType.String, SetDuplicateClients)
            .Means("For a client whose id is taken: `ask` refuses it if the other client answers, as NATS Streaming does; `replace` closes the "
                + "other client.", "ask"),
        Option.Int32<ServerOptions>("replicas", (o, value) => o with { Replicas = value }).Within(1, 5)
            .Means("Replicas of each channel, as far as there are servers: 1, 3 or 5.", "3"),
        Option.Int32<ServerOptions>("peer_port", (o, value) => o with { PeerPort = value }).Within(0, 65535)
            .Means("Port for the replicas on other servers; 0 is the port of the routes.", "0"),
        Option.Int32<ServerOptions>("gateway_port", (o, value) => o with { GatewayPort = value }).Within(0, 65535)
            .Means("Port for [gateways](../operate/gateways.md); 0 is the port of the routes.", "0"),
        Option.Checked<ServerOptions>("sender_subjects", OptionType.Strings, SetSenderSubjects)
            .Means("Subjects and channels, with wildcards, whose messages are stored with [their sender](../programs/senders.md) in every account."),
        Option.Int32<ServerOptions>("silo_port", (o, value) => o with { SiloPort = value }).Within(0, 65535)
            .Means("Port for the Orleans silos of other servers; 0 is the port of the routes.", "0"),
        Option.Int32<ServerOptions>("max_silent_callers", (o, value) => o with { Gateway = o.Gateway with { MaxSilentCallers = value } })
            .Within(0, int.MaxValue)
            .Means(
                "[Callers that say nothing](../operate/network.md#callers-that-say-nothing) which may wait on one port; 0 is 1,024, or fewer "
                + "under a low limit on open files.",
                "0"),
        Option.Checked<ServerOptions>("role", OptionType.String, SetRole)
            .Means("`gateway` makes this process a [gateway](../operate/gateways.md), which serves clients and stores nothing.", "server"),
        Option.Boolean<ServerOptions>("remote_admin", (o, value) => o with { Gateway = o.Gateway with { AllowRemoteAdministration = value } })
            .Means("Let [administrators](http.md#administrators) change the cluster from other machines.", "false")
            .Reloads("Gateway.AllowRemoteAdministration", "remote_admin"),
        Option.Duration<ServerOptions>("request_timeout", (o, value) => o with { Streaming = o.Streaming with { RequestTimeout = value } })
            .Means("Time that a client request may wait for the cluster.", "10s"),
        Option.Block<ServerOptions>("calls", CallsSchema.Keys, CallsSchema.Read)
            .Means("Times of [calls between servers](../internals/calls.md) and of their retries, each from 1ms to 600s."),
        Option.Duration<ServerOptions>("majority_timeout", (o, value) => o with { Streaming = o.Streaming with { MajorityTimeout = value } })
            .Means("Time without a majority of the cluster after which streaming requests are refused.", "2s"),
        Option.Integer<ServerOptions>("start_buffer", (o, value) => o with { Streaming = o.Streaming with { StartBufferBytes = value } })
            .Within(0, long.MaxValue)
            .Means("Bytes that streaming clients may send before the server is ready, or to streams that are being handed over; more is refused.", "64MiB"),
        Option.Duration<ServerOptions>("scrub_interval", (o, value) => o with { ScrubInterval = value })
            .Means("Time in which all data on disk are read and checked once, at 8 MiB/s at most; 0 turns it off.", "168h"),
        Option.Integer<ServerOptions>("compaction_rate", (o, value) => o with { CompactionRate = value })
            .Within(1 << 20, long.MaxValue)
            .Means("Bytes a second that compacting and indexing segments may read and write.", "64MiB"),
        Option.Integer<ServerOptions>("write_once", (o, value) => o with { WriteOnceBytes = value })
            .Within(0, long.MaxValue)
            .Means(
                "Bytes of one channel in one sync from which they [bypass the journal](../../Engine/Storage/README.md#bursts), for the price of a second sync. "
                    + "From format level 3 on. 0 turns it off, for disks with slow syncs.",
                "128KiB"),
        Option.Boolean<ServerOptions>("compress_streams", (o, value) => o with { CompressesStreams = value })
            .Means(
                "Compress bursts of messages without `compression: s2` too, from [format level 3](../operate/upgrades.md#format-levels) on. "
                    + "Not in streams that delete single messages: work queues, interest, limits per subject, rollups, TTLs. The leader's setting counts.",
                "true"),
        Option.Block<ServerOptions>("mirror", MirrorSchema.Keys, MirrorSchema.Read)
            .Means("Copy the [channels](../migrate/live-copy.md) or [streams](../migrate/live-streams.md) of a running server."),
        Option.Block<ServerOptions>("takeover", Takeover, (o, entry, reader) => o with { Takeover = reader.ReadBlock(Takeover, entry, "takeover", o.Takeover) })
            .Means("How the first start [takes over the files of nats-server](../migrate/nats-server.md)."),
        Option.Block("telemetry", TelemetrySchema.Keys)
            .Means("Export of [metrics, logs and traces](../operate/monitoring.md). The environment variables of OpenTelemetry override it."),
        Option.Boolean<ServerOptions>(
            "wildcard_subscriptions", (o, value) => o with { Streaming = o.Streaming with { WildcardSubscriptions = value } })
            .Means("Let streaming clients subscribe to [many channels at once](../programs/wildcards.md).", "false"),
        Option.String<ServerOptions>("postgres", (o, value) => o with { Postgres = value })
            .Means("Connection string of PostgreSQL for `metadata`. `BAYOU_POSTGRES` in the environment overrides it.").Secret("Postgres"),
        Option.Checked<ServerOptions>("metadata", OptionType.String, SetMetadata)
            .Means("`postgres` keeps cluster membership and client sessions [in PostgreSQL](../operate/postgresql.md#metadata-in-postgresql).", "embedded"));

    private static readonly OptionSchema<ServerOptions> Blocks = new(
        Option.Block<ServerOptions>(Streaming, StreamingSchema.Root, ReadStreaming)
            .Means("Channels, which NATS Streaming clients use. Names and defaults are those of NATS Streaming, except for `store`. "
                + "`false` in place of the block serves no such clients."),
        Option.Block("bayou", Bayou)
            .Means("Settings that nats-server and NATS Streaming do not have."));

    /// <summary>The usual top level, with the streaming settings in their own block.</summary>
    public static readonly OptionSchema<ServerOptions> Root = NatsSchema.Create(ClusterSchema.Keys, TlsSchema.Clients).With(Blocks);

    /// <summary>
    /// The top of a file without a <c>streaming</c> block that serves both sides: streaming settings stand beside
    /// nats-server's. <c>cluster</c> and <c>tls</c>, which both sides know, take the keys of both.
    /// </summary>
    public static readonly OptionSchema<ServerOptions> Shared =
        NatsSchema.Create(ClusterSchema.Keys.With(StreamingSchema.Cluster), TlsSchema.Clients.With(UplinkSchema.Tls))
            .With(Blocks)
            .With(StreamingSchema.Root);

    /// <summary>A streaming configuration file without a <c>streaming</c> block.</summary>
    public static readonly OptionSchema<ServerOptions> StreamingOnly = StreamingSchema.Root;

    private static ServerOptions SetSenderSubjects(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var subjects = (string[])value;
        if (!Array.TrueForAll(subjects, static subject => ChannelPattern.IsValid(subject) && !subject.Any(char.IsWhiteSpace)))
        {
            reader.Refuse(entry, "a list of subjects such as \"orders.>\"");
        }

        return options with { Streaming = options.Streaming with { SenderSubjects = subjects } };
    }

    /// <summary>Sets the dashboard's address. A port alone means loopback, since the pages are not for everybody.</summary>
    private static ServerOptions SetDashboard(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var address = (ListenAddress)value;
        var host = string.IsNullOrEmpty(address.Host) ? IPAddress.Loopback : reader.ResolveHost(entry, address.Host);
        return host is null ? options : options with
        {
            Gateway = options.Gateway with { Dashboard = address.Port == 0 ? null : new IPEndPoint(host, Math.Max(address.Port, 0)) },
        };
    }

    private static ServerOptions SetDuplicateClients(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        DuplicateClients? choice = ((string)value).ToLowerInvariant() switch
        {
            "ask" => DuplicateClients.Ask,
            "replace" => DuplicateClients.Replace,
            _ => null,
        };
        if (choice is null)
        {
            reader.Refuse(entry, "ask or replace");
        }

        return options with { Streaming = options.Streaming with { DuplicateClients = choice ?? default } };
    }

    private static ServerOptions SetMetadata(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var isPostgres = string.Equals((string)value, "postgres", StringComparison.OrdinalIgnoreCase);
        if (!isPostgres && !string.Equals((string)value, "embedded", StringComparison.OrdinalIgnoreCase))
        {
            reader.Refuse(entry, "embedded or postgres");
        }

        return options with { UsesPostgres = isPostgres };
    }

    private static ServerOptions SetRole(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        if (!Enum.TryParse<ServerRole>((string)value, ignoreCase: true, out var role) || !Enum.IsDefined(role))
        {
            reader.Refuse(entry, "server or gateway");
        }

        return options with { Role = role };
    }

    private static ServerOptions ReadStreaming(ServerOptions options, ConfigEntry entry, SchemaReader reader)
    {
        if (OptionValue.Typed(entry.Value) is ConfigBoolean value)
        {
            return options with { ServesStreaming = value.IsTrue };
        }

        var ignoredBefore = reader.IgnoresUnknown;
        reader.IgnoresUnknown = true;
        options = reader.ReadBlock(StreamingSchema.Root, entry, Streaming, options);
        reader.IgnoresUnknown = ignoredBefore;
        return options;
    }
}
