using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;
using Bayou.Hosting.Logging;
using Bayou.Records;
using static Bayou.Hosting.Configuration.Schema.OptionType;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>
/// nats-server's options. Where a number of 0 means "the default" there, it does here; where -1 means "any port" or
/// "no limit", it does here.
/// </summary>
internal static class NatsSchema
{
    private const long NoLimit = -1;

    private static readonly TimeSpan ShortestLameDuck = TimeSpan.FromSeconds(30);

    private static readonly GatewayOptions Default = new();

    /// <summary>The whole table, with the given keys inside <c>cluster</c> and <c>tls</c>.</summary>
    public static OptionSchema<ServerOptions> Create(OptionSchema<ServerOptions> cluster, OptionSchema<ServerOptions> tls) => new(
        [.. Listening, .. Limits, .. Logging, AuthorizationSchema.Authorization, AccountSchema.Accounts, MappingSchema.Mappings, .. OperatorSchema.Options,
            .. Later, TlsSchema.Block(tls),
            Option.Block("cluster", cluster)
                .Means("Join other servers, Bayou or nats-server, for core NATS. With `jetstream` or `streaming.cluster` they replicate what they store."),
            WebSocketSchema.Block,
            MqttSchema.Block,
        ]);

    private static ConfigOption<ServerOptions>[] Listening =>
    [
        Option.Checked<ServerOptions>("listen", Address, SetListen)
            .Means("Address for clients: `host:port`, or a port."),
        Option.Checked<ServerOptions>("host", OptionType.String, (o, value, entry, reader) => SetHost(o, (string)value, entry, reader)).Or("net")
            .Means("Address for clients. `0.0.0.0` and `::` stand for every IPv4 and IPv6 address of the machine.", "0.0.0.0"),
        Gateway<int>("port", Option.Int32, (g, value) => g with { Port = ClientPort(value) }).Within(-1, 65535)
            .Means("Port for clients; -1 picks a free one.", "4222"),
        Gateway<string>("server_name", Option.String, (g, value) => g with { ServerName = value.Length == 0 ? null : value })
            .Means("Name that clients, monitoring pages and a JetStream cluster know the server by. Default: the id of the server."),
        Option.Checked<ServerOptions>("server_tags", OptionType.Any, (o, _, entry, reader) => o with
        {
            Gateway = o.Gateway with { Tags = [.. reader.ReadStrings(entry, mayBeEmpty: true).Select(static tag => tag.Trim().ToLowerInvariant()).Distinct()] },
        })
            .Means("Tags that the `placement` of a stream can ask for. Changed tags move no stream until that is updated.").Reloads("Gateway.Tags"),
        Gateway<string>("client_advertise", Option.String, (g, value) => g with { ClientAdvertise = value.Length == 0 ? null : value })
            .Means("`host:port` that clients are told to connect to, instead of the address of the server.").Reloads("Gateway.ClientAdvertise"),
        Option.Checked<ServerOptions>("http", Address, SetMonitoring)
            .Means("Address of the monitoring pages: `host:port`, or a port."),
        Gateway<int>("http_port", Option.Int32, (g, value) => g with { MonitoringPort = MonitoringPort(value) }).Or("monitor_port").Within(-1, 65535)
            .Means("Port of the monitoring pages; -1 picks a free one, 0 turns them off.", "0"),
        Option.Checked<ServerOptions>("https", Address, SetSecureMonitoring)
            .Means("Address of the monitoring pages over TLS: `host:port`, or a port."),
        Option.Int32<ServerOptions>("https_port", (o, value) => o with { SecureMonitoringPort = MonitoringPort(value) }).Within(-1, 65535)
            .Means("Port of the monitoring pages over TLS, with the certificate of `tls`, instead of `http_port`; -1 picks a free one, 0 turns them off.", "0"),
        Gateway<string>("no_auth_user", Option.String, (g, value) => g with { NoAuthUser = value.Length == 0 ? null : value })
            .Means("Name of the user in `authorization.users` or `accounts` that a client without credentials becomes.").Reloads("Gateway.NoAuthUser"),
        Gateway<string>("system_account", Option.String, (g, value) => g with { SystemAccount = value.Length == 0 ? Default.SystemAccount : value })
            .Or("system")
            .Means("Account for administrators: they get monitoring pages over NATS, and events about clients.",
                AccountNames.System),
        Option.Boolean<ServerOptions>("no_system_account", (o, value) => o with { HasNoSystemAccount = value }).Or("no_system", "no_sys_acc")
            .Means("Refuse to start where `accounts` has users in `$SYS`: nobody is to be an administrator over NATS.", "false"),
        Option.String<ServerOptions>("pidfile", (o, value) => o with { PidFile = value.Length == 0 ? null : value }).Or("pid_file")
            .Means("File that receives the process id.").Reloads("PidFile", "pid_file"),
        Option.String<ServerOptions>("ports_file_dir", (o, value) => o with { PortsFileDirectory = value.Length == 0 ? null : value })
            .Means("Directory that receives a file `PROGRAM_ID.ports` with all addresses of the server, for programs that start it on free ports.")
            .Reloads("PortsFileDirectory"),
        Gateway<bool>("allow_non_tls", Option.Boolean, (g, value) => g with { AllowNonTls = value })
            .Means("Where there is `tls`, accept clients without it as well.", "false"),
        Gateway<bool>("no_header_support", Option.Boolean, (g, value) => g with { NoHeaderSupport = value })
            .Means("Accept no headers from clients, and send them none.", "false"),
    ];

    private static ConfigOption<ServerOptions>[] Limits =>
    [
        Gateway<int>("max_control_line", Option.Int32, (g, value) => g with { MaxControlLineBytes = OrDefault(value, Default.MaxControlLineBytes) })
            .Within(0, int.MaxValue)
            .Means("Longest protocol line of a client, in bytes.", "4096").Reloads("Gateway.MaxControlLineBytes"),
        Gateway<int>("max_payload", Option.Int32, (g, value) => g with { MaxPayloadBytes = OrDefault(value, Default.MaxPayloadBytes) })
            .Within(NoLimit, int.MaxValue)
            .Means("Largest message with its headers, at most `max_pending`; -1 stands for `max_pending`.", "1MiB").Reloads("Gateway.MaxPayloadBytes"),
        Gateway<long>("max_pending", Option.Integer, (g, value) => g with { MaxPendingBytes = value == 0 ? Default.MaxPendingBytes : value })
            .Within(0, long.MaxValue)
            .Means("Bytes that may wait for one client before it is closed as a slow consumer. From three quarters on, publishers are held back.", "64MiB")
            .Reloads("Gateway.MaxPendingBytes"),
        Gateway<int>("max_connections", Option.Int32, (g, value) => g with { MaxConnections = OrDefault(value, Default.MaxConnections) }).Or("max_conn")
            .Means("Clients at a time; a negative number refuses all. A low limit on open files (`ulimit -n`) lowers it.", "65536")
            .Reloads("Gateway.MaxConnections"),
        Gateway<int>("max_subscriptions", Option.Int32, (g, value) => g with { MaxSubscriptions = Math.Max(value, 0) }).Or("max_subs")
            .Means("Subscriptions of one connection; 0 is no limit.", "0").Reloads("Gateway.MaxSubscriptions"),
        Gateway<int>("max_sub_tokens", Option.Int32, (g, value) => g with { MaxSubscriptionTokens = value }).Or("max_subscription_tokens")
            .Within(1, byte.MaxValue)
            .Means("Tokens in the subject of a subscription. Default: no limit.").Reloads("Gateway.MaxSubscriptionTokens"),
        Gateway<int>("max_closed_clients", Option.Int32, (g, value) => g with { MaxClosedClients = OrDefault(value, Default.MaxClosedClients) })
            .Within(0, int.MaxValue)
            .Means("Closed connections that `/connz` remembers.", "10000"),
        Gateway<TimeSpan>("ping_interval", Option.Duration, (g, value) => g with { PingInterval = OrDefault(value, Default.PingInterval) })
            .Means("Time between PINGs to a silent client. Other servers get one every 30 seconds at the latest.", "2m").Reloads("Gateway.PingInterval"),
        Gateway<int>("ping_max", Option.Int32, (g, value) => g with { MaxPingsOut = OrDefault(value, Default.MaxPingsOut) }).Within(0, int.MaxValue)
            .Means("PINGs that a client may leave unanswered before it is closed.", "2").Reloads("Gateway.MaxPingsOut"),
        Option.Checked<ServerOptions>("lame_duck_duration", OptionType.Duration, SetLameDuckDuration)
            .Means("Time over which lame duck mode closes the clients, at least 30 seconds.", "2m").Reloads("Gateway.LameDuckDuration"),
        Option.Checked<ServerOptions>("lame_duck_grace_period", OptionType.Duration, SetLameDuckGracePeriod)
            .Means("Time before lame duck mode closes the first client; part of `lame_duck_duration`.", "10s").Reloads("Gateway.LameDuckGracePeriod"),
        Gateway<TimeSpan>("write_deadline", Option.Duration, (g, value) => g with { WriteDeadline = OrDefault(value, Default.WriteDeadline) })
            .Means("Time that one write to a client may take before it is closed as a slow consumer.", "10s").Reloads("Gateway.WriteDeadline"),
    ];

    private static ConfigOption<ServerOptions>[] Logging =>
    [
        Log<bool>("debug", Option.Boolean, (l, value) => l with { Debug = value })
            .Means("Log debugging output.", "false").Reloads("Logging.Debug"),
        Option.Boolean<ServerOptions>("trace", SetTrace)
            .Means("Log every protocol operation of every client.", "false").Reloads("Gateway.Trace").Reloads("Logging.Trace"),
        Option.Boolean<ServerOptions>("trace_verbose", SetTrace)
            .Means("The same as `trace`. The system account, which nats-server adds here, is not traced.", "false").Reloads("Gateway.Trace"),
        Gateway<int>("max_traced_msg_len", Option.Int32, (g, value) => g with { MaxTracedMessageBytes = Math.Max(value, 0) })
            .Means("Bytes of a payload that `trace` shows; 0 is all of them.", "0").Reloads("Gateway.MaxTracedMessageBytes"),
        Gateway<bool>("trace_headers", Option.Boolean, (g, value) => g with { TracesHeadersOnly = value })
            .Means("Leave payloads out of `trace`, and show the headers of messages alone.", "false").Reloads("Gateway.TracesHeadersOnly"),
        Log<bool>("logtime", Option.Boolean, (l, value) => l with { LogTime = value })
            .Means("Begin log lines with the time.", "true").Reloads("Logging.LogTime"),
        Log<bool>("logtime_utc", Option.Boolean, (l, value) => l with { LogTimeUtc = value })
            .Means("Log times in UTC instead of local time.", "false").Reloads("Logging.LogTimeUtc"),
        Option.Checked<ServerOptions>("log_format", OptionType.String, SetLogFormat)
            .Means("`json` writes [one object a line](../operate/process.md#the-log-as-json).", "text").Reloads("Logging.IsJson", "log_format json"),
        Log<string>("logfile", Option.String, (l, value) => l with { LogFile = value.Length == 0 ? null : value }).Or("log_file")
            .Means("File that the log is appended to. Default: standard error.").Reloads("Logging.LogFile", "log_file"),
        Log<long>("logfile_size_limit", Option.Integer, (l, value) => l with { LogFileSizeLimit = value }).Or("log_size_limit").Within(0, long.MaxValue)
            .Means("Size at which the log file is renamed and a new one begins; 0 is never.", "0").Reloads("Logging.LogFileSizeLimit"),
        Log<int>("logfile_max_num", Option.Int32, (l, value) => l with { LogFileMaxNumber = value }).Or("log_max_num").Within(0, int.MaxValue)
            .Means("Log files to keep, the current one included; 0 keeps all.", "0").Reloads("Logging.LogFileMaxNumber"),
        Log<bool>("syslog", Option.Boolean, (l, value) => l with { Syslog = value })
            .Means("Log to the syslog of this machine, unless there is a `logfile`.", "false").Reloads("Logging.Syslog"),
        Option.Checked<ServerOptions>("remote_syslog", OptionType.String, SetRemoteSyslog)
            .Means("Log to another syslog: `udp://host:514`, `tcp://host:514` or `unix:///path`.").Reloads("Logging.RemoteSyslog"),
    ];

    private static ConfigOption<ServerOptions>[] Later =>
    [
        NotYet("prof_port", OptionType.Integer),
        NotYet("prof_block_rate", OptionType.Integer),
        NotYet("http_base_path", OptionType.String),
        SuperClusterSchema.Block,
        LeafSchema.Block,
        .. JetStreamSchema.Options,
        NotYet("write_timeout", OptionType.String),
        NotYet("disable_sublist_cache", OptionType.Boolean).Or("no_sublist_cache"),
        NotYet("server_metadata", OptionType.Block),
        LeafSchema.DefaultDomains,
        NotYet("connect_error_reports", OptionType.Integer),
        NotYet("reconnect_error_reports", OptionType.Integer),
        NotYet("no_fast_producer_stall", OptionType.Boolean),
        .. OcspSchema.Options,
        Gateway<bool>("proxy_protocol", Option.Boolean, (g, value) => g with { UsesProxyProtocol = value })
            .Means("Each client's connection begins with a PROXY header, version 1 or 2, whose address counts as the client's.", "false"),
        ProxySchema.Proxies,
    ];

    private static ServerOptions SetListen(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var address = (ListenAddress)value;
        options = options with { Gateway = options.Gateway with { Port = ClientPort(address.Port) } };
        return address.Host is null ? options : SetHost(options, address.Host, entry, reader);
    }

    private static ServerOptions SetHost(ServerOptions options, string host, ConfigEntry entry, SchemaReader reader) =>
        reader.ResolveHost(entry, host) is { } address ? options with { Gateway = options.Gateway with { Host = address } } : options;

    private static ServerOptions SetMonitoring(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var address = (ListenAddress)value;
        var host = string.IsNullOrEmpty(address.Host) ? null : reader.ResolveHost(entry, address.Host);
        return options with { Gateway = options.Gateway with { MonitoringPort = MonitoringPort(address.Port), MonitoringHost = host } };
    }

    private static ServerOptions SetSecureMonitoring(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var address = (ListenAddress)value;
        var host = string.IsNullOrEmpty(address.Host) ? null : reader.ResolveHost(entry, address.Host);
        return options with { SecureMonitoringPort = MonitoringPort(address.Port), SecureMonitoringHost = host };
    }

    private static ServerOptions SetLameDuckDuration(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var duration = (TimeSpan)value;
        if (duration < ShortestLameDuck)
        {
            reader.Refuse(entry, $"at least \"{GoDuration.Format(ShortestLameDuck)}\"");
        }

        return options with { Gateway = options.Gateway with { LameDuckDuration = duration } };
    }

    private static ServerOptions SetLameDuckGracePeriod(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var period = (TimeSpan)value;
        if (period < TimeSpan.Zero)
        {
            reader.Refuse(entry, "at least \"0s\"");
        }

        return options with { Gateway = options.Gateway with { LameDuckGracePeriod = period } };
    }

    private static ServerOptions SetTrace(ServerOptions options, bool value) => options with
    {
        Gateway = options.Gateway with { Trace = value },
        Logging = options.Logging with { Trace = value },
    };

    private static int ClientPort(int port) => port switch { 0 => Default.Port, -1 => 0, _ => port };

    private static int? MonitoringPort(int port) => port switch { 0 => null, -1 => 0, _ => port };

    private static int OrDefault(int value, int byDefault) => value == 0 ? byDefault : value;

    private static TimeSpan OrDefault(TimeSpan value, TimeSpan byDefault) => value == TimeSpan.Zero ? byDefault : value;

    private static ConfigOption<ServerOptions> Gateway<TValue>(
        string name,
        Func<string, Func<ServerOptions, TValue, ServerOptions>, ConfigOption<ServerOptions>> make,
        Func<GatewayOptions, TValue, GatewayOptions> set) =>
        make(name, (o, value) => o with { Gateway = set(o.Gateway, value) });

    private static ServerOptions SetRemoteSyslog(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var address = (string)value;
        if (address.Length > 0 && SyslogAddress.Parse(address) is null)
        {
            reader.Refuse(entry, "an address such as \"udp://host:514\"");
        }

        return options with { Logging = options.Logging with { RemoteSyslog = address.Length == 0 ? null : address } };
    }

    private static ServerOptions SetLogFormat(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var format = ((string)value).ToUpperInvariant();
        if (format is not ("TEXT" or "JSON"))
        {
            reader.Refuse(entry, "text or json");
        }

        return options with { Logging = options.Logging with { IsJson = format == "JSON" } };
    }

    private static ConfigOption<ServerOptions> Log<TValue>(
        string name,
        Func<string, Func<ServerOptions, TValue, ServerOptions>, ConfigOption<ServerOptions>> make,
        Func<LoggingOptions, TValue, LoggingOptions> set) =>
        make(name, (o, value) => o with { Logging = set(o.Logging, value) });

    private static ConfigOption<ServerOptions> NotYet(string name, OptionType type = Any) => Option.NotYet<ServerOptions>(name, type);
}
