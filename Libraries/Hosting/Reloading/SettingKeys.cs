using System.Text.Json;
using Bayou.Hosting.Configuration.Schema;

namespace Bayou.Hosting.Reloading;

/// <summary>Finds the key of the configuration file that sets a property, for the refusal of a reload.</summary>
internal static class SettingKeys
{
    /// <summary>The properties that take a restart and are not named after a key of their block, as <c>NoTls</c> is after <c>no_tls</c>.</summary>
    private static readonly Dictionary<string, string> Others = new(StringComparer.Ordinal)
    {
        ["ClusterPort"] = "cluster.port",
        ["CompactionRate"] = "bayou.compaction_rate",
        ["CompressesStreams"] = "bayou.compress_streams",
        ["Gateway"] = "",
        ["Gateway.Callout"] = "authorization.auth_callout",
        ["Gateway.Dashboard"] = "bayou.dashboard",
        ["Gateway.DashboardTls"] = "bayou.dashboard_tls",
        ["Gateway.DashboardViewer"] = "bayou.dashboard_viewer",
        ["Gateway.DefaultDomains"] = "default_js_domain",
        ["Gateway.IsMonitoringEncrypted"] = "https_port",
        ["Gateway.IsProxyRequired"] = "authorization.proxy_required",
        ["Gateway.JetStream"] = "jetstream",
        ["Gateway.JetStream.ConsumerPolicies"] = "bayou.consumers",
        ["Gateway.JetStream.EncryptionCipher"] = "jetstream.cipher",
        ["Gateway.JetStream.HasLongAckSubjects"] = "feature_flags",
        ["Gateway.JetStream.IsStrict"] = "jetstream.strict",
        ["Gateway.JetStream.Limits.Batch.MaxMessages"] = "jetstream.limits.batch.max_msgs",
        ["Gateway.JetStream.Limits.Batch.MaxOpen"] = "jetstream.limits.batch.max_inflight_total",
        ["Gateway.JetStream.Limits.Batch.MaxOpenPerStream"] = "jetstream.limits.batch.max_inflight_per_stream",
        ["Gateway.JetStream.Limits.Batch.MaxTotalBytes"] = "jetstream.limits.batch.max_bytes_total",
        ["Gateway.JetStream.PreviousKey"] = "jetstream.prev_encryption_key",
        ["Gateway.JetStream.StoreDirectory"] = "jetstream.store_dir",
        ["Gateway.JetStream.SyncsAlways"] = "jetstream.sync_interval",
        ["Gateway.Leaves"] = "leafnodes",
        ["Gateway.Leaves.Account"] = "leafnodes.authorization.account",
        ["Gateway.Leaves.IsIsolated"] = "leafnodes.isolate_leafnode_interest",
        ["Gateway.Leaves.IsProxyRequired"] = "leafnodes.authorization.proxy_required",
        ["Gateway.Leaves.ReconnectInterval"] = "leafnodes.reconnect",
        ["Gateway.MaxSilentCallers"] = "bayou.max_silent_callers",
        ["Gateway.MonitoringHost"] = "http",
        ["Gateway.MonitoringPort"] = "http_port",
        ["Gateway.Mqtt.AuthTimeout"] = "mqtt.authorization.timeout",
        ["Gateway.Mqtt.AuthToken"] = "mqtt.authorization.token",
        ["Gateway.Mqtt.Domain"] = "mqtt.js_domain",
        ["Gateway.Mqtt.DowngradesQos2"] = "mqtt.downgrade_qos2_subscribe",
        ["Gateway.Mqtt.Password"] = "mqtt.authorization.password",
        ["Gateway.Mqtt.RejectsQos2"] = "mqtt.reject_qos2_publish",
        ["Gateway.Mqtt.User"] = "mqtt.authorization.user",
        ["Gateway.Operator.Directory"] = "resolver.dir",
        ["Gateway.Operator.HasResolver"] = "resolver",
        ["Gateway.Operator.IsCache"] = "resolver.type",
        ["Gateway.Operator.TrustedKeys"] = "trusted_keys",
        ["Gateway.SuperCluster"] = "gateway",
        ["Gateway.SuperCluster.BacksOff"] = "gateway.connect_backoff",
        ["Gateway.Uplink"] = "streaming",
        ["Gateway.Uplink.CaFile"] = "streaming.tls.client_ca",
        ["Gateway.Uplink.CertificateFile"] = "streaming.tls.client_cert",
        ["Gateway.Uplink.CredentialsFile"] = "streaming.credentials",
        ["Gateway.Uplink.IsTlsRequired"] = "streaming.secure",
        ["Gateway.Uplink.KeyFile"] = "streaming.tls.client_key",
        ["Gateway.Uplink.KeySeedFile"] = "streaming.nkey_seed_file",
        ["Gateway.Uplink.ServerName"] = "streaming.tls.server_name",
        ["Gateway.Uplink.SkipVerify"] = "streaming.tls.skip_verify",
        ["Gateway.Uplink.Urls"] = "streaming.nats_server_url",
        ["Gateway.Uplink.User"] = "streaming.username",
        ["Gateway.UsesProxyProtocol"] = "proxy_protocol",
        ["Gateway.WebSocket"] = "websocket",
        ["Gateway.WebSocket.AuthTimeout"] = "websocket.authorization.timeout",
        ["Gateway.WebSocket.AuthToken"] = "websocket.authorization.token",
        ["Gateway.WebSocket.Password"] = "websocket.authorization.password",
        ["Gateway.WebSocket.PasswordCookie"] = "websocket.pass_cookie",
        ["Gateway.WebSocket.User"] = "websocket.authorization.user",
        ["GatewayPort"] = "bayou.gateway_port",
        ["HasNoSystemAccount"] = "no_system_account",
        ["Logging.StreamingDebug"] = "streaming.sd",
        ["Logging.StreamingTrace"] = "streaming.sv",
        ["Logging.SyslogName"] = "streaming.syslog_name",
        ["PeerPort"] = "bayou.peer_port",
        ["Peers"] = "streaming.cluster",
        ["Postgres"] = "bayou.postgres",
        ["Replicas"] = "bayou.replicas",
        ["Role"] = "bayou.role",
        ["ScrubInterval"] = "bayou.scrub_interval",
        ["SecureMonitoringHost"] = "https",
        ["SecureMonitoringPort"] = "https_port",
        ["ServesStreaming"] = "streaming",
        ["SiloPort"] = "bayou.silo_port",
        ["Sql"] = "streaming.sql",
        ["Sql.MaxConnections"] = "streaming.sql.max_open_conns",
        ["Streaming.Calls"] = "bayou.calls",
        ["Streaming.ChannelLimits"] = "streaming.store_limits.channels",
        ["Streaming.ChannelPolicies"] = "bayou.channels",
        ["Streaming.Debug"] = "streaming.sd",
        ["Streaming.Directory"] = "streaming.dir",
        ["Streaming.DuplicateClients"] = "bayou.duplicate_clients",
        ["Streaming.FaultToleranceGroup"] = "streaming.ft_group",
        ["Streaming.HeartbeatFailCount"] = "streaming.hb_fail_count",
        ["Streaming.HeartbeatInterval"] = "streaming.hb_interval",
        ["Streaming.HeartbeatTimeout"] = "streaming.hb_timeout",
        ["Streaming.IsPartitioned"] = "streaming.partitioning",
        ["Streaming.Limits"] = "streaming.store_limits",
        ["Streaming.Limits.MaxMessages"] = "streaming.store_limits.max_msgs",
        ["Streaming.Limits.MaxSubscriptions"] = "streaming.store_limits.max_subs",
        ["Streaming.MajorityTimeout"] = "bayou.majority_timeout",
        ["Streaming.MaxChannels"] = "streaming.store_limits.max_channels",
        ["Streaming.Mirror"] = "bayou.mirror",
        ["Streaming.Mirror.CopiesStreams"] = "bayou.mirror.jetstream",
        ["Streaming.PreviousKey"] = "streaming.prev_encryption_key",
        ["Streaming.RequestTimeout"] = "bayou.request_timeout",
        ["Streaming.SenderSubjects"] = "bayou.sender_subjects",
        ["Streaming.StartBufferBytes"] = "bayou.start_buffer",
        ["Streaming.Trace"] = "streaming.sv",
        ["Streaming.WildcardSubscriptions"] = "bayou.wildcard_subscriptions",
        ["Takeover"] = "bayou.takeover",
        ["Telemetry"] = "bayou.telemetry",
        ["UsesPostgres"] = "bayou.metadata",
        ["WriteOnceBytes"] = "bayou.write_once",
    };

    /// <summary>The key for a dotted path of properties. It is not the property's own where only the enclosing block has a key.</summary>
    public static (string Key, bool IsOwn) Find(string path)
    {
        var (walked, key, isOwn) = ("", "", true);
        foreach (var property in path.Split('.'))
        {
            walked = Join(walked, property);
            var own = Others.GetValueOrDefault(walked)
                ?? (FindBlock(key)?.FindName(JsonNamingPolicy.SnakeCaseLower.ConvertName(property)) is { } option ? Join(key, option.Name) : null);
            (key, isOwn) = (own ?? key, own is not null);
        }

        return (key, isOwn);
    }

    private static IOptionNames? FindBlock(string key) => key.Split('.', StringSplitOptions.RemoveEmptyEntries)
        .Aggregate((IOptionNames?)RootSchema.Root, static (block, name) => block?.FindName(name)?.Children);

    private static string Join(string outer, string name) => outer.Length == 0 ? name : $"{outer}.{name}";
}
