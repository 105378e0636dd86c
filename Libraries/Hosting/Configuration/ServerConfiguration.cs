using System.Reflection;
using System.Text;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration.CommandLine;
using Bayou.Hosting.Configuration.Schema;
using Bayou.Hosting.Stores;
using Microsoft.Extensions.Configuration;

namespace Bayou.Hosting.Configuration;

/// <summary>
/// Loads the whole configuration. Later layers win: defaults, the configuration file, appsettings.json, environment variables, the command line. All layers are
/// read and checked before any error is reported.
/// </summary>
internal static class ServerConfiguration
{
    private const int BadConfiguration = 1;
    private const int BadCommandLine = 2;

    /// <summary>The variable in which NATS Streaming looks for the key that it encrypts with.</summary>
    public const string KeyVariable = "NATS_STREAMING_ENCRYPTION_KEY";

    /// <summary>The variable that holds the connection string of PostgreSQL, so that its password need not stand in a file.</summary>
    public const string PostgresVariable = "BAYOU_POSTGRES";

    /// <summary>The version that <c>-v</c> prints.</summary>
    public static string Version { get; } =
        typeof(ServerConfiguration).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion.Split('+')[0] ?? "0.0.0";

    /// <summary>Loads with this process's environment and files.</summary>
    public static LoadResult Load(string[] args) => Load(args, ConfigurationEnvironment.OfProcess());

    /// <summary>Loads with the given environment and files; nothing is printed, and the process goes on.</summary>
    public static LoadResult Load(IReadOnlyList<string> args, ConfigurationEnvironment environment)
    {
        var arguments = CommandLineArguments.Read(args);
        if (arguments.Errors.Count > 0)
        {
            return new LoadResult { ExitCode = BadCommandLine, ErrorOutput = Explain(args, arguments.Errors) };
        }

        if (arguments.IsOn(FlagTable.Help))
        {
            return new LoadResult { Output = HelpText.Usage };
        }

        if (arguments.IsOn(FlagTable.HelpTls))
        {
            return new LoadResult { Output = HelpText.Tls };
        }

        if (arguments.IsOn(FlagTable.Version))
        {
            return new LoadResult { Output = $"bayou: v{Version}\n" };
        }

        if (arguments.ValueOf(FlagTable.Signal) is { } signal)
        {
            return new LoadResult { Signal = signal };
        }

        return LoadLayers(arguments, environment);
    }

    /// <summary>Each mistake gets one line, which ends with the nearest name or with the way to the usage.</summary>
    private static string Explain(IReadOnlyList<string> args, IReadOnlyList<string> errors)
    {
        if (args[0] is ['-', ..])
        {
            // The nats command takes its options before the command too.
            var late = args.FirstOrDefault(word => HelpText.Commands.Any(command => command.Name == word)
                && errors.Contains(GoFlagSyntax.Unrecognized(word), StringComparer.Ordinal));
            return late is not null ? $"the command comes first: write \"bayou {late}\", and then its options\n"
                : errors[0].EndsWith('?') ? errors[0] + "\n"
                : $"{string.Join('\n', errors)}; \"bayou --help\" lists the flags\n";
        }

        var names = HelpText.Commands.Select(static command => command.Name).ToList();
        var meant = args[0] == "status" ? "cluster status"
            : Language.Spelling.Nearest(args[0], names) ?? names.Find(name => args[0].StartsWith(name, StringComparison.Ordinal));
        var hint = meant is null ? "; \"bayou help\" lists the commands" : Language.Spelling.Hint(meant);
        return $"unknown command \"{args[0]}\"{hint}\n";
    }

    private static LoadResult LoadLayers(CommandLineArguments arguments, ConfigurationEnvironment environment)
    {
        var report = new ConfigReport();
        var natsPath = NonEmpty(arguments.ValueOf(FlagTable.Config));
        var streamingPath = NonEmpty(arguments.ValueOf(FlagTable.StreamingConfig));
        var files = ConfigFiles.Read(natsPath, streamingPath, environment.ReadContext, report);
        var namesakes = streamingPath is null ? files.FindNamesakes() : [];
        var trial = new ConfigReport();
        var isOfNatsAlone = namesakes.Count > 0 && !HasReleasedStore(ReadLayers(trial, isOfNatsAlone: false), trial, environment);
        foreach (var entry in namesakes)
        {
            report.AddWarning(entry.Location, isOfNatsAlone
                ? $"{entry.Key} counts only as a variable. To have the streaming setting of that name too, write it into a streaming block"
                : $"{entry.Key} is a variable, and also counts as a streaming setting, since an earlier release may have made the store with it");
        }

        var options = ReadLayers(report, isOfNatsAlone);
        foreach (var flag in arguments.WithoutSetting)
        {
            report.AddWithoutEffect(new Language.SourceLocation("command line"), flag);
        }

        var (directory, formerDirectory) = FindDirectories(options, report);
        options = SettleKey(Settle(options, directory), environment, report);
        if (environment.Variables.GetValueOrDefault(PostgresVariable) is { Length: > 0 } postgres)
        {
            options = options with { Postgres = postgres, Sql = options.Sql with { Source = postgres } };
        }

        var validator = new OptionsValidator(report, environment.Databases);
        validator.Validate(options);
        foreach (var problem in arguments.IsOn(FlagTable.Test) ? OperatorRules.CheckSignatures(options.Gateway.Operator) : [])
        {
            report.AddError(report.LocationOf("resolver_preload"), problem);
        }

        if (environment.StartClock is { } clock && options.Gateway.Operator.IsUsed && OperatorRules.CheckTime(options.Gateway.Operator, clock) is { } expired)
        {
            report.AddError(report.LocationOf("operator"), expired);
        }

        CheckOddities(options, files, arguments.IsOn(FlagTable.Test) ? report.AddError : report.AddWarning, report);
        options = ClusterByRoutes(options, report);
        options = WithoutUnservedMqtt(options, report);
        options = WithTimeForModems(options, report);
        options = WithoutUnusedDirectory(options, report);
        validator.ValidatePorts(options);
        RefuseUnprotected(options, report);
        if (report.Errors.Count > 0)
        {
            return Refused([.. report.Errors.Select(static error => error.ToString())]);
        }

        if (options.Streaming.Store == StoreKind.Sql && environment.Databases is { } databases)
        {
            options = options with { Sql = options.Sql with { Location = databases.Describe(options.Sql.Source) } };
        }

        var hasFiles = options is { Role: ServerRole.Server, Streaming.Store: StoreKind.File };
        var loaded = new LoadResult
        {
            Options = options,
            Warnings = Warnings(report),
            Configuration = OpenTelemetrySettings.Of(options.Telemetry, environment),
            FormerDirectory = hasFiles && formerDirectory is not null && environment.HasDirectory(formerDirectory) ? formerDirectory : null,
            NamesDirectory = NamesDirectory(report),

            // A server with an uplink serves nothing but streaming clients, and a key is stored at the start.
            MayDeferStore = AsksForNoStore(options, report) && options is { Gateway.Uplink.IsUsed: false, Streaming.EncryptionKey: "" },
        };
        try
        {
            return arguments.IsOn(FlagTable.Test) ? TestPassed(options, environment.TestStore(loaded)) : loaded;
        }
        catch (IOException exception)
        {
            return Refused([exception.Message]);
        }

        ServerOptions ReadLayers(ConfigReport findings, bool isOfNatsAlone)
        {
            var reader = new SchemaReader(findings, environment);
            var named = new ServerOptions { ConfigFile = natsPath ?? streamingPath, StreamingConfigFile = streamingPath ?? natsPath };
            return reader.Read(RootSchema.Root, arguments.Settings, HostLayers.Apply(files.Apply(named, reader, isOfNatsAlone), reader, environment));
        }
    }

    /// <summary>Whether these options may lead to the store of a release up to 0.4.0, which has obeyed variables as streaming settings.</summary>
    private static bool HasReleasedStore(ServerOptions options, ConfigReport report, ConfigurationEnvironment environment)
    {
        var (directory, former) = FindDirectories(options, report);
        return report.Errors.Count == 0 && (options.Streaming.Store == StoreKind.Sql || IsReleased(directory) || (former is not null && IsReleased(former)));

        bool IsReleased(string store) => environment.HasFile(Path.Combine(store, StagedStore.IdentityFiles + "a"))
            && !environment.HasFile(Path.Combine(store, CreationNote.Name)) && !environment.HasFile(Path.Combine(store, RestoreNote.Name));
    }

    private static LoadResult Refused(List<string> errors) =>
        new() { ExitCode = BadConfiguration, Errors = errors, ErrorOutput = string.Concat(errors.Select(static error => $"bayou: {error}\n")) };

    /// <summary>Treats an empty text as not given, as Go does for a start script's <c>-c "$FILE"</c> with the variable unset.</summary>
    private static string? NonEmpty(string? text) => string.IsNullOrEmpty(text) ? null : text;

    /// <summary>
    /// Derives the options that depend on others. An unlimited payload is bounded by the pending bytes of one client. A server with an uplink has no clients of
    /// its own; as with NATS Streaming, its <c>authorization</c> is its default login at the uplink.
    /// </summary>
    private static ServerOptions Settle(ServerOptions options, string directory) => options with
    {
        Gateway = WithMonitoring(options.Gateway.Uplink.IsUsed ? WithoutClients(options.Gateway) : options.Gateway, options) with
        {
            MaxPayloadBytes = options.Gateway.MaxPayloadBytes >= 0
                ? options.Gateway.MaxPayloadBytes
                : (int)Math.Min(options.Gateway.MaxPendingBytes, int.MaxValue),
            Uplink = options.Gateway.Uplink is { IsUsed: true, User: "", Token: "" } uplink
                ? uplink with { User = options.Gateway.User ?? "", Password = options.Gateway.Password ?? "", Token = options.Gateway.AuthToken ?? "" }
                : options.Gateway.Uplink,
            Cluster = FindCluster(options),
        },
        Streaming = options.Streaming with { Directory = directory },
        Peers = options.Peers is { } peers ? WithoutItself(peers) : null,
    };

    /// <summary>Turns MQTT off where it has no streams for its sessions. Such a file has always started, so it is not refused.</summary>
    private static ServerOptions WithoutUnservedMqtt(ServerOptions options, ConfigReport report)
    {
        var gateway = options.Gateway;
        if (gateway is { Mqtt.Domain: { } domain, JetStream.IsEnabled: true })
        {
            if (domain != gateway.JetStream.Domain)
            {
                report.AddWarning(report.LocationOf("mqtt.js_domain"), "js_domain has no effect with jetstream: sessions are kept in this server's own");
            }

            return options with { Gateway = gateway with { Mqtt = gateway.Mqtt with { Domain = null } } };
        }

        var warning = gateway switch
        {
            { Mqtt.Port: null } or { JetStream.IsEnabled: true } => null,
            { Mqtt.Domain: null } => "mqtt has no effect without jetstream, in whose streams sessions and messages are kept",
            { MqttSite: null } => "mqtt has no effect: js_domain needs server_name, or in a cluster its name, to name the streams at the hub",
            _ => JetStreamSchema.IsDomain(gateway.Mqtt.Domain) ? null : "mqtt has no effect: js_domain must be a name without spaces, '.', '*' and '>'",
        };
        if (warning is null)
        {
            return options;
        }

        report.AddWarning(report.LocationOf("mqtt"), warning);
        return options with { Gateway = options.Gateway with { Mqtt = new() } };
    }

    /// <summary>Gives the WebSocket port the times of MQTT's own, unless they are set. A client says only after both handshakes that it speaks MQTT.</summary>
    private static ServerOptions WithTimeForModems(ServerOptions options, ConfigReport report)
    {
        if (options.Gateway is not { Mqtt.Port: not null, WebSocket: { Port: not null } webSocket })
        {
            return options;
        }

        var tls = webSocket.Tls is { } own ? own with { Timeout = Choose("websocket.tls.timeout", own.Timeout) } : null;
        webSocket = webSocket with { Tls = tls, HandshakeTimeout = Choose("websocket.handshake_timeout", webSocket.HandshakeTimeout) };
        return options with { Gateway = options.Gateway with { WebSocket = webSocket } };

        TimeSpan Choose(string key, TimeSpan value) =>
            report.LocationOf(key) == Language.SourceLocation.None ? TimeSpan.FromSeconds(TlsSchema.MqttTimeoutSeconds) : value;
    }

    /// <summary>Whether the server has the default directory only because nothing else was said, and no part that is sure to store something.</summary>
    private static bool AsksForNoStore(ServerOptions options, ConfigReport report)
    {
        // In a file without a streaming block the streaming keys stand at the top.
        string[] keys = ["streaming.dir", "dir", "streaming.store", "store"];
        return options is { Role: ServerRole.Server, Peers: null, Gateway.JetStream.IsEnabled: false }
            && options.Streaming is { Store: StoreKind.File, FaultToleranceGroup: "", IsPartitioned: false, Mirror: null }
            && options.Streaming.Directory == new StreamingOptions().Directory
            && Array.TrueForAll(keys, key => report.LocationOf(key) == Language.SourceLocation.None);
    }

    /// <summary>A server for core NATS alone stores no messages, so it needs no directory. One that the configuration names is used all the same.</summary>
    private static ServerOptions WithoutUnusedDirectory(ServerOptions options, ConfigReport report) =>
        !options.ServesStreaming && AsksForNoStore(options, report)
            ? options with { Streaming = options.Streaming with { Store = StoreKind.Memory } }
            : options;

    /// <summary>Lets the routes form one JetStream cluster, unless the streaming side is clustered, partitioned or in a fault tolerance group.</summary>
    private static ServerOptions ClusterByRoutes(ServerOptions options, ConfigReport report)
    {
        if (options is not { Peers: null, Role: ServerRole.Server, Gateway: { JetStream.IsEnabled: true, Cluster: { } cluster } }
            || options.Streaming is { IsPartitioned: true } or { FaultToleranceGroup.Length: > 0 })
        {
            return options;
        }

        if (options.Streaming.Store != StoreKind.File)
        {
            report.AddWarning(report.LocationOf("streaming.store"), "JetStream is not shared with the servers on the routes: that needs store FILE");
            return options;
        }

        var name = options.Gateway.ServerName ?? "";
        if (Encoding.UTF8.GetByteCount(name) > byte.MaxValue)
        {
            report.AddError(report.LocationOf("server_name"), $"server_name must have at most {byte.MaxValue} bytes in a JetStream cluster");
        }

        if (cluster.Tls is { CaFile: "", PinnedKeys.Count: 0 } && options.PeerPort + options.SiloPort + options.GatewayPort > 0)
        {
            report.AddWarning(report.LocationOf("cluster.tls"),
                "cluster.tls has no ca_file, so any certificate that the system trusts is let in on peer_port, silo_port and gateway_port");
        }

        return options with { Peers = new PeerOptions { ByRoutes = true, NodeId = name } };
    }

    /// <summary>
    /// Removes this server from its peers, since a list shared by all servers names it too. A list that names only this server means a cluster of one.
    /// </summary>
    private static PeerOptions WithoutItself(PeerOptions peers)
    {
        string[] others = [.. peers.Peers.Where(peer => peer != peers.NodeId)];
        return peers with { Peers = others, Bootstrap = peers.Bootstrap || (peers.Peers.Count > 0 && others.Length == 0) };
    }

    /// <summary>Chooses the one monitoring port. It uses TLS if there are certificates and a secure port, and no plain port is set.</summary>
    private static GatewayOptions WithMonitoring(GatewayOptions gateway, ServerOptions options) =>
        gateway is { MonitoringPort: null, Tls: not null } && options.SecureMonitoringPort is { } port
            ? gateway with { MonitoringPort = port, MonitoringHost = options.SecureMonitoringHost, IsMonitoringEncrypted = true }
            : gateway;

    /// <summary>
    /// Chooses the one directory for streams and channels: the streaming directory if one is set, else JetStream's <c>store_dir</c>. Also returns the
    /// <see cref="LoadResult.FormerDirectory"/>.
    /// </summary>
    private static (string Directory, string? Former) FindDirectories(ServerOptions options, ConfigReport report)
    {
        var (directory, usual) = (options.Streaming.Directory, new StreamingOptions().Directory);
        if (options.Gateway.JetStream.StoreDirectory is not { } storeDirectory || directory != usual || storeDirectory == usual)
        {
            return (directory, null);
        }

        return NamesDirectory(report) ? (usual, storeDirectory) : (storeDirectory, usual);
    }

    /// <summary>In a file without a streaming block the streaming keys stand at the top.</summary>
    private static bool NamesDirectory(ConfigReport report) =>
        report.LocationOf("streaming.dir") != Language.SourceLocation.None || report.LocationOf("dir") != Language.SourceLocation.None;

    /// <summary>Finds what nats-server refuses, or would serve more safely. Released servers start with it, so a start only warns.</summary>
    private static void CheckOddities(ServerOptions options, ConfigFiles files, Action<Language.SourceLocation, string> complain, ConfigReport report)
    {
        if (files.AreEmpty)
        {
            complain(Language.SourceLocation.None, $"{options.ConfigFile} has no settings");
        }

        if (options.Gateway.ServerName is { } name && name.Any(char.IsWhiteSpace))
        {
            complain(report.LocationOf("server_name"), "server_name must not contain spaces or line breaks");
        }

        if (options is { Role: ServerRole.Server, Streaming.Store: StoreKind.Memory, Gateway.JetStream: { IsEnabled: true, StoreDirectory: { } unused } })
        {
            complain(Language.SourceLocation.None, $"the store is MEMORY, so streams are not kept in {unused}, and end with the server: use the store FILE");
        }

        // nats-server asks for a login here. Doing so would shut out all clients of a file that earlier releases serve, since it has no user for them.
        if (options.Gateway is { IsLoginRequired: true, IsOpen: true } && report.LocationOf("authorization") is { Source.Length: > 0 } block)
        {
            complain(block, "authorization has no user or token, and everybody can connect: add one, or remove the block to leave the server open");
        }
    }

    /// <summary>Drops the options for clients, for a server that no client logs in to. Its credentials may be empty strings, which count as not set.</summary>
    private static GatewayOptions WithoutClients(GatewayOptions gateway) => gateway with
    {
        Leaves = new(),
        SuperCluster = new(),
        Tls = null,
        WebSocket = new(),
        Mqtt = new(),
        User = NonEmpty(gateway.User),
        Password = NonEmpty(gateway.Password),
        AuthToken = NonEmpty(gateway.AuthToken),
    };

    /// <summary>
    /// The cluster options; null without a cluster port. A server with an uplink needs routes only to its peers, so it may take any free port, which it
    /// announces over the uplink.
    /// </summary>
    private static ClusterOptions? FindCluster(ServerOptions options) => options switch
    {
        { Gateway.Uplink.IsUsed: true, Peers: null } => null,
        { ClusterPort: { } port, Cluster.Name: null, Gateway: { Uplink.IsUsed: false, SuperCluster: { IsUsed: true, Name: var name } } } =>
            options.Cluster with { Port = port, Name = name },
        { ClusterPort: { } port } => options.Cluster with { Port = port },
        { Gateway.Uplink.IsUsed: true } => options.Cluster with { Name = options.Cluster.Name ?? options.Streaming.ClusterId },
        _ => null,
    };

    /// <summary>
    /// Chooses the one encryption key for streams and channels. If encryption is on, the key in the environment wins, since process lists do not show it.
    /// </summary>
    private static ServerOptions SettleKey(ServerOptions options, ConfigurationEnvironment environment, ConfigReport report)
    {
        var streaming = options.Streaming;
        if (streaming.EncryptionKey.Length == 0 && options.Gateway.JetStream is { IsEnabled: true, EncryptionKey.Length: > 0 } jetStream)
        {
            streaming = streaming with
            {
                EncryptionKey = jetStream.EncryptionKey,
                EncryptionCipher = jetStream.EncryptionCipher ?? streaming.EncryptionCipher,
            };
        }

        if ((streaming.Encrypt || streaming.EncryptionKey.Length > 0) && environment.Variables.GetValueOrDefault(KeyVariable) is { Length: > 0 } key)
        {
            if (streaming.EncryptionKey.Length > 0 && !string.Equals(streaming.EncryptionKey, key, StringComparison.Ordinal))
            {
                report.AddWarning(
                    Language.SourceLocation.None, $"the configured encryption key is not used, because {KeyVariable} in the environment has another");
            }

            streaming = streaming with { EncryptionKey = key };
        }

        var previous = streaming.PreviousKey.Length > 0 ? streaming.PreviousKey : options.Gateway.JetStream.PreviousKey;
        return options with { Streaming = streaming with { PreviousKey = previous } };
    }

    /// <summary>
    /// Refuses unsupported settings that ask for protection, unless <c>allow_unprotected</c> is set. With a mere warning the server would be open while its
    /// operator believes it closed.
    /// </summary>
    private static void RefuseUnprotected(ServerOptions options, ConfigReport report)
    {
        foreach (var (setting, instead) in report.Unprotected)
        {
            if (options.AllowUnprotected)
            {
                report.AddWithoutEffect(setting.Location, setting.Message);
            }
            else
            {
                report.AddError(setting.Location,
                    $"{setting.Message} is not supported, and the server would run without this protection: {instead}; to start it anyway, set bayou "
                        + $"{{ allow_unprotected: true }}");
            }
        }
    }

    private static List<string> Warnings(ConfigReport report)
    {
        var warnings = report.Warnings.Select(warning => warning.ToString()).ToList();
        if (report.WithoutEffect.Count > 0)
        {
            var settings = report.WithoutEffect.Select(setting => $"{setting.Message} ({setting.Location})");
            warnings.Add($"settings without effect: {string.Join(", ", settings)}");
        }

        return warnings;
    }

    private static LoadResult TestPassed(ServerOptions options, IReadOnlyList<string> warnings)
    {
        var files = new[] { options.ConfigFile, options.StreamingConfigFile }.OfType<string>().Distinct(StringComparer.Ordinal).ToList();
        return new LoadResult
        {
            Warnings = warnings,
            Output = files.Count == 0 ? "bayou: configuration is valid\n" : string.Concat(files.Select(file => $"bayou: configuration file {file} is valid\n")),
            ErrorOutput = string.Concat(warnings.Select(warning => $"bayou: warning: {warning}\n")),
        };
    }
}

/// <summary>
/// Result of loading the configuration: options to start with, a signal to send, or a text to print and the code to exit with (0 after help, version and a
/// passed test; 1 for a bad configuration; 2 for a bad command line).
/// </summary>
internal sealed record LoadResult
{
    /// <summary>The options to start with; null where the process is to end.</summary>
    public ServerOptions? Options { get; init; }

    /// <summary>Another directory that exists, and in which a released server with this configuration may have kept its store; null for none.</summary>
    public string? FormerDirectory { get; init; }

    /// <summary>Whether <c>-dir</c> or its key is given, if only with the default.</summary>
    public bool NamesDirectory { get; init; }

    /// <summary>Whether a new data directory is made only for the first session or channel.</summary>
    public bool MayDeferStore { get; init; }

    /// <summary>The signal to send to another process (<c>-signal</c>); null where this process is to do something itself.</summary>
    public string? Signal { get; init; }

    /// <summary>Errors of the configuration, each with its place.</summary>
    public IReadOnlyList<string> Errors { get; init; } = [];

    /// <summary>Warnings to log at start.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>Configuration of the host for OpenTelemetry.</summary>
    public IConfiguration Configuration { get; init; } = new ConfigurationBuilder().Build();

    /// <summary>Exit code of the process where <see cref="Options"/> is null.</summary>
    public int ExitCode { get; init; }

    /// <summary>Text for standard output.</summary>
    public string Output { get; init; } = "";

    /// <summary>Text for standard error.</summary>
    public string ErrorOutput { get; init; } = "";
}
