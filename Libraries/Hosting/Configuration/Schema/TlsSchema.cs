using System.Globalization;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;
using Bayou.Records;
using static Bayou.Hosting.Configuration.Schema.OptionType;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary><c>tls { }</c> blocks, for clients and for other servers.</summary>
internal static class TlsSchema
{
    private const string KnownUrls = "verify_cert_and_check_known_urls";

    /// <summary>The time for the handshake of an MQTT client, which is that for its CONNECT. A cellular modem takes several seconds.</summary>
    public const int MqttTimeoutSeconds = 30;

    /// <summary>Changes the TLS options of one kind of connection, starting from the defaults if there are none yet.</summary>
    private delegate ServerOptions Change(ServerOptions options, Func<TlsOptions, TlsOptions> change);

    private static readonly Dictionary<string, StoreLocation> StoreLocations = new(StringComparer.OrdinalIgnoreCase)
    {
        ["WindowsCurrentUser"] = StoreLocation.CurrentUser, ["WindowsLocalMachine"] = StoreLocation.LocalMachine,
    };

    private static readonly Dictionary<string, X509FindType> StoreNames = new(StringComparer.OrdinalIgnoreCase)
    {
        ["Subject"] = X509FindType.FindBySubjectName, ["Issuer"] = X509FindType.FindByIssuerName, ["Thumbprint"] = X509FindType.FindByThumbprint,
    };

    private static readonly OptionSchema<CertificateFiles> PairKeys = new(
        Option.File<CertificateFiles>("cert_file", (pair, value) => pair with { CertificateFile = value })
            .Means("PEM file with the certificate, followed by the intermediate ones."),
        Option.File<CertificateFiles>("key_file", (pair, value) => pair with { KeyFile = value })
            .Means("PEM file with its private key, without a password."));

    /// <summary>The keys for connections of clients.</summary>
    public static readonly OptionSchema<ServerOptions> Clients = MakeKeys(
        ChangeClients,
        MakeMapping(ChangeClients),
        ForServersAlone,
        Option.Checked<ServerOptions>("handshake_first", Any, static (options, _, entry, reader) => SetHandshakeFirst(options, entry, reader))
            .Or("first", "immediate")
            .Means("Send INFO after the handshake: `true`, or `auto` and a duration for clients that begin the handshake within 50ms or that time; "
                + "others get INFO then.", "false").Reloads("HandshakeFirst"));

    /// <summary>The keys for connections that this server dials as a leaf.</summary>
    public static readonly OptionSchema<ServerOptions> Remotes = new(Clients.Options.Select(static option => option.Name != "insecure" ? option
        : Option.Boolean<ServerOptions>("insecure", static (options, value) => ChangeClients(options, tls => tls with { SkipVerify = value }))
            .Means("Accept any certificate of the other side. For trials only.", "false")));

    /// <summary>The keys for the connections between clusters.</summary>
    public static readonly OptionSchema<ServerOptions> Clusters = MakeKeys(
        ChangeClients,
        Option.Boolean<ServerOptions>("verify_and_map", static (options, value) => ChangeClients(options, tls => tls with { MapUsers = value }))
            .Means("Accept only servers whose certificate names the user of `gateway.authorization`.", "false").Reloads("MapUsers"),
        Option.Boolean<ServerOptions>(KnownUrls, static (options, value) => ChangeClients(options, tls => tls with { ChecksKnownUrls = value }))
            .Means("Accept only servers whose certificate is for a host in `gateway.gateways`.", "false").Reloads("ChecksKnownUrls"),
        WithoutHandshakeFirst);

    /// <summary>The wait for <c>handshake_first: auto</c>, as in nats-server.</summary>
    private static readonly TimeSpan ShortTimeout = TimeSpan.FromMilliseconds(50);

    private static readonly OptionSchema<ServerOptions> RouteKeys = MakeKeys(
        ChangeRoutes,
        Option.Boolean<ServerOptions>("verify_and_map", (options, value) => ChangeRoutes(options, tls => tls with { MapUsers = value }))
            .Means("Accept only servers whose certificate names the user of `cluster.authorization`, as `verify_and_map` does for clients.", "false")
            .Reloads("MapUsers"),
        Option.Boolean<ServerOptions>(KnownUrls, (options, value) => ChangeRoutes(options, tls => tls with { ChecksKnownUrls = value }))
            .Means("Accept only servers whose certificate is for a host in `cluster.routes`.", "false").Reloads("ChecksKnownUrls"),
        Option.Checked<ServerOptions>("mode", OptionType.String, SetMode)
            .Means("`accept`, then `prefer`, then `require` [add TLS to a running cluster](../operate/add-tls.md).", "require").Reloads("Mode"),
        WithoutHandshakeFirst);

    private static readonly OptionSchema<ServerOptions> WebSocketKeys =
        MakeKeys(ChangeWebSockets, MakeMapping(ChangeWebSockets), ForServersAlone, WithoutHandshakeFirst);

    private static readonly OptionSchema<ServerOptions> MqttKeys = new(
        MakeKeys(ChangeMqtt, MakeMapping(ChangeMqtt), ForServersAlone, WithoutHandshakeFirst).Options
            .Select(static option => option.Name == "timeout" ? MakeTimeout(ChangeMqtt, MqttTimeoutSeconds) : option));

    private static readonly OptionSchema<ServerOptions> DashboardKeys = MakeKeys(ChangeDashboard, ForServersAlone, WithoutHandshakeFirst);

    /// <summary>The block for the dashboard.</summary>
    public static readonly ConfigOption<ServerOptions> Dashboard = MakeBlock(DashboardKeys, ChangeDashboard, "dashboard_tls")
        .Means("TLS for the [dashboard](../operate/dashboard.md#from-other-machines).");

    /// <summary>The block for connections between servers.</summary>
    public static readonly ConfigOption<ServerOptions> Routes = MakeBlock(RouteKeys, ChangeRoutes)
        .Means("[TLS between servers](../operate/tls.md#tls-between-servers): routes, replication and Orleans.");

    /// <summary>The block for clients that speak WebSocket.</summary>
    public static readonly ConfigOption<ServerOptions> WebSockets = MakeBlock(WebSocketKeys, ChangeWebSockets)
        .Means("TLS for WebSocket clients. With `mqtt`, the default of its `timeout` is 30.");

    /// <summary>The block for clients that speak MQTT.</summary>
    public static readonly ConfigOption<ServerOptions> Mqtt = MakeBlock(MqttKeys, ChangeMqtt).Means("TLS for MQTT clients.");

    private static ConfigOption<ServerOptions> ForServersAlone =>
        Option.Refused<ServerOptions>(KnownUrls, "it is for cluster.tls; limit clients by verify or pinned_certs", OptionType.Boolean);

    /// <summary>Accepts <c>handshake_first</c> without effect, for connections where the handshake always comes first.</summary>
    private static ConfigOption<ServerOptions> WithoutHandshakeFirst => NotYet("handshake_first").Or("first", "immediate");

    /// <summary>The block for connections of clients.</summary>
    public static ConfigOption<ServerOptions> Block(OptionSchema<ServerOptions> keys) => MakeBlock(keys, ChangeClients)
        .Means("TLS for clients. INFO comes in the clear, as from nats-server, then the handshake.").Reloads("Gateway.Tls");

    /// <summary>
    /// Reads a block with the keys of <see cref="Clients"/>, <see cref="Remotes"/> or <see cref="Clusters"/> for another kind of connection.
    /// </summary>
    public static TlsOptions Read(OptionSchema<ServerOptions> keys, ConfigEntry entry, SchemaReader reader) =>
        reader.ReadBlock(keys, entry, "tls", ChangeClients(new ServerOptions(), static tls => tls)).Gateway.Tls!;

    /// <summary>Makes a <c>tls</c> block. The block alone turns TLS on, even without any known key; the missing certificate is then reported.</summary>
    private static ConfigOption<ServerOptions> MakeBlock(OptionSchema<ServerOptions> keys, Change change, string name = "tls") =>
        Option.Block<ServerOptions>(name, keys, (options, entry, reader) => reader.ReadBlock(keys, entry, name, change(options, static tls => tls)));

    private static ConfigOption<ServerOptions> MakeMapping(Change change) =>
        Option.Boolean<ServerOptions>("verify_and_map", (options, value) => change(options, tls => tls with { MapUsers = value }))
            .Means("As `verify`; in addition the certificate names the user in `authorization.users`: by an e-mail address, host name or URI, or "
                + "else by its subject.", "false").Reloads("MapUsers");

    private static ConfigOption<ServerOptions> MakeTimeout(Change change, int seconds) =>
        Option.Seconds<ServerOptions>("timeout", (options, value) =>
            change(options, tls => tls with { Timeout = value == TimeSpan.Zero ? TimeSpan.FromSeconds(seconds) : value }))
            .Means("Seconds for the handshake.", seconds.ToString(CultureInfo.InvariantCulture)).Reloads("Timeout");

    private static OptionSchema<ServerOptions> MakeKeys(Change change, params ConfigOption<ServerOptions>[] more) => new(
    [
        // Set by --tls, only to create the block: its presence turns TLS on.
        Option.Boolean<ServerOptions>("enabled", static (options, _) => options)
            .Means("Set by `--tls`. The block alone turns TLS on.", "true"),
        Option.File<ServerOptions>("cert_file", (options, value) => change(options, tls => tls with { CertificateFile = value }))
            .Means("PEM file with the certificate of the server, followed by the intermediate ones.").Reloads("CertificateFile"),
        Option.File<ServerOptions>("key_file", (options, value) => change(options, tls => tls with { KeyFile = value }))
            .Means("PEM file with its private key, without a password.").Reloads("KeyFile"),
        new ConfigOption<ServerOptions>
        {
            Name = "certs", Aliases = ["certificates"], Type = Any, Children = PairKeys,
            Apply = (options, entry, reader) => change(options, tls => tls with { MoreCertificates = ReadCertificates(entry, reader) }),
        }
            .Means("More certificates, a block each. A client gets the first one for the host name that it connects to, with a kind of key that it knows.")
            .Reloads("MoreCertificates"),
        Option.File<ServerOptions>("ca_file", (options, value) => change(options, tls => tls with { CaFile = value }))
            .Means("PEM file with the roots that sign the certificates of the other side. Default: the roots of the system.").Reloads("CaFile"),
        Option.Boolean<ServerOptions>("verify", (options, value) => change(options, tls => tls with { VerifyClients = value }))
            .Means("Require a valid certificate from clients. Between servers it is always required.", "false").Reloads("VerifyClients"),
        MakeTimeout(change, new TlsOptions().Timeout.Seconds),
        Option.Checked<ServerOptions>("cipher_suites", Strings, (options, value, entry, reader) =>
            change(options, tls => tls with { CipherSuites = ReadCipherSuites((string[])value, entry, reader) }))
            .Means("Cipher suites of TLS 1.2, by their names in nats-server or at IANA. Default: those of the system. Not on Windows.")
            .Reloads("CipherSuites"),
        Option.Checked<ServerOptions>("min_version", OptionType.String, (options, value, entry, reader) =>
            ReadVersions((string)value, entry, reader) is { } versions ? change(options, tls => tls with { Versions = versions }) : options)
            .Means("Oldest version of TLS: `1.2` or `1.3`.", "1.2").Reloads("Versions"),
        Option.Checked<ServerOptions>("pinned_certs", Strings, (options, value, entry, reader) =>
            change(options, tls => tls with { PinnedKeys = CheckPinnedKeys((string[])value, entry, reader) }))
            .Means("SHA-256 sums, in hexadecimal, of the public keys that the other side may have.").Reloads("PinnedKeys"),
        Option.Boolean<ServerOptions>("allow_insecure_cipher_suites", (options, value) =>
            change(options, tls => tls with { AllowsInsecureCipherSuites = value }))
            .Means("Do not warn about insecure ones in `cipher_suites`.", "false").Reloads("AllowsInsecureCipherSuites"),
        Option.Checked<ServerOptions>("curve_preferences", Strings, (options, value, entry, reader) =>
            change(options, tls => tls with { Curves = ReadCurves((string[])value, entry, reader) }))
            .Means("Curves for the exchange of keys, such as `X25519` or `CurveP256`. The TLS library of the system chooses them, on Linux by `Groups` in "
                + "`openssl.cnf`: the server warns if it takes others.").Reloads("Curves"),
        Option.Integer<ServerOptions>("connection_rate_limit", (options, value) =>
            change(options, tls => tls with { ConnectionRateLimit = (int)Math.Clamp(value, 0, int.MaxValue) }))
            .Means("Handshakes that may begin in a second; more are refused. 0 is no limit.", "0").Reloads("ConnectionRateLimit"),
        .. more,
        OcspSchema.Peer((options, set) => change(options, set)),
        Option.NotYet<ServerOptions>("insecure", OptionType.Boolean, "certificates of servers that are called are always checked"),
        .. MakeStoreKeys((options, set) => change(options, tls => tls with { Store = set(tls.Store) })),
    ]);

    private static ConfigOption<ServerOptions>[] MakeStoreKeys(Func<ServerOptions, Func<StoreOptions, StoreOptions>, ServerOptions> change) =>
    [
        Option.Checked<ServerOptions>("cert_store", OptionType.String, (options, value, entry, reader) =>
            Find(StoreLocations, (string)value, entry, reader) is { } location ? change(options, store => store with { Location = location }) : options)
            .Means("Store of Windows with the certificate of the server, instead of files: `WindowsCurrentUser` or `WindowsLocalMachine`.")
            .Reloads("Store.Location"),
        Option.Checked<ServerOptions>("cert_match_by", OptionType.String, (options, value, entry, reader) =>
            Find(StoreNames, (string)value, entry, reader) is { } name ? change(options, store => store with { MatchBy = name }) : options)
            .Means("What `cert_match` is compared with: `Subject`, `Issuer` or `Thumbprint`.", "Subject").Reloads("Store.MatchBy"),
        Option.String<ServerOptions>("cert_match", (options, value) => change(options, store => store with { Match = value }))
            .Means("Text that the certificate has there. The first one counts.").Reloads("Store.Match"),
        Option.Boolean<ServerOptions>("cert_match_skip_invalid", (options, value) => change(options, store => store with { SkipsInvalid = value }))
            .Means("Pass over certificates that have expired.", "false").Reloads("Store.SkipsInvalid"),
        new ConfigOption<ServerOptions>
        {
            Name = "ca_certs_match", Type = Any,
            Apply = (options, entry, reader) =>
                OptionValue.TryConvert(entry.Value, Strings, out var names, out _) || reader.TryConvert(entry, OptionType.String, out names)
                    ? change(options, store => store with { Authorities = names as string[] ?? [(string)names] })
                    : options,
        }
            .Means("Parts of the subjects of the roots in that store, one or a list, instead of `ca_file`.").Reloads("Store.Authorities"),
    ];

    private static T? Find<T>(Dictionary<string, T> values, string name, ConfigEntry entry, SchemaReader reader)
        where T : struct
    {
        if (values.TryGetValue(name, out var value))
        {
            return value;
        }

        reader.Refuse(entry, string.Join(" or ", values.Keys));
        return null;
    }

    private static ServerOptions SetHandshakeFirst(ServerOptions options, ConfigEntry entry, SchemaReader reader)
    {
        TimeSpan? timeLimit = null;
        switch (OptionValue.Typed(entry.Value))
        {
            case ConfigBoolean { IsTrue: var isFirst }:
                timeLimit = isFirst ? Timeout.InfiniteTimeSpan : null;
                break;
            case ConfigString { Text: var text } when text.ToLowerInvariant() is "true" or "on" or "false" or "off":
                timeLimit = text.ToLowerInvariant() is "true" or "on" ? Timeout.InfiniteTimeSpan : null;
                break;
            case ConfigString { Text: var text } when text.ToLowerInvariant() is "auto" or "auto_fallback":
                timeLimit = ShortTimeout;
                break;
            case ConfigString { Text: var text } when GoDuration.TryParse(text, out var delay):
                timeLimit = delay > TimeSpan.Zero ? delay : Timeout.InfiniteTimeSpan;
                break;
            default:
                reader.Refuse(entry, "true, false, auto or a duration such as \"300ms\"");
                break;
        }

        return ChangeClients(options, tls => tls with { HandshakeFirst = timeLimit });
    }

    private static List<CertificateFiles> ReadCertificates(ConfigEntry entry, SchemaReader reader)
    {
        List<CertificateFiles> certificates = [.. reader.ReadList(PairKeys, entry, new CertificateFiles("", ""), "cert_file and key_file")];
        if (certificates.Exists(static pair => pair.CertificateFile.Length == 0 || pair.KeyFile.Length == 0))
        {
            reader.AddError(entry, $"each block of {entry.Key} needs a cert_file and a key_file");
        }

        return certificates;
    }

    /// <summary>Reads curve names. An unknown name is only a warning, because such names have long been accepted.</summary>
    public static IReadOnlyList<TlsCurve> ReadCurves(string[] names, ConfigEntry entry, SchemaReader reader)
    {
        foreach (var name in names.Except(Enum.GetNames<TlsCurve>()))
        {
            reader.Report.AddWarning(entry.Location, $"unknown curve \"{name}\" in {entry.Key}: there are {string.Join(", ", Enum.GetNames<TlsCurve>())}");
        }

        return [.. names.Intersect(Enum.GetNames<TlsCurve>()).Select(Enum.Parse<TlsCurve>)];
    }

    public static IReadOnlyList<TlsCipherSuite> ReadCipherSuites(string[] names, ConfigEntry entry, SchemaReader reader)
    {
        var suites = new List<TlsCipherSuite>();
        foreach (var name in names)
        {
            if (TryParse(name, out var suite) || TryParse(name + "_SHA256", out suite))
            {
                suites.Add(suite);
            }
            else
            {
                reader.AddError(entry, $"unknown cipher suite \"{name}\"");
            }
        }

        return suites;

        // Go's names for some suites omit the _SHA256.
        static bool TryParse(string name, out TlsCipherSuite suite) =>
            Enum.TryParse(name, out suite) && string.Equals(suite.ToString(), name, StringComparison.Ordinal);
    }

    public static SslProtocols? ReadVersions(string oldest, ConfigEntry entry, SchemaReader reader)
    {
        switch (oldest)
        {
            case "1.2":
                return SslProtocols.Tls12 | SslProtocols.Tls13;
            case "1.3":
                return SslProtocols.Tls13;
            default:
                reader.Refuse(entry, "\"1.2\" or \"1.3\"");
                return null;
        }
    }

    public static IReadOnlyList<string> CheckPinnedKeys(string[] keys, ConfigEntry entry, SchemaReader reader)
    {
        foreach (var key in keys.Where(static key => key.Length != 2 * SHA256.HashSizeInBytes || !key.All(char.IsAsciiHexDigit)))
        {
            reader.AddError(entry, $"{entry.Key} must be SHA-256 sums of public keys, 64 hexadecimal digits each, not \"{key}\"");
        }

        return keys;
    }

    private static ServerOptions ChangeClients(ServerOptions options, Func<TlsOptions, TlsOptions> change) =>
        options with { Gateway = options.Gateway with { Tls = change(options.Gateway.Tls ?? new TlsOptions()) } };

    private static ServerOptions ChangeWebSockets(ServerOptions options, Func<TlsOptions, TlsOptions> change) => options with
    {
        Gateway = options.Gateway with { WebSocket = options.Gateway.WebSocket with { Tls = change(options.Gateway.WebSocket.Tls ?? new TlsOptions()) } },
    };

    private static ServerOptions SetMode(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        if (Array.FindAll(Enum.GetValues<ClusterTlsMode>(), mode => mode.ToString().Equals((string)value, StringComparison.OrdinalIgnoreCase)) is [var found])
        {
            return ChangeRoutes(options, tls => tls with { Mode = found });
        }

        reader.Refuse(entry, "accept, prefer or require");
        return options;
    }

    private static ServerOptions ChangeDashboard(ServerOptions options, Func<TlsOptions, TlsOptions> change) =>
        options with { Gateway = options.Gateway with { DashboardTls = change(options.Gateway.DashboardTls ?? new TlsOptions()) } };

    private static ServerOptions ChangeMqtt(ServerOptions options, Func<TlsOptions, TlsOptions> change) => options with
    {
        Gateway = options.Gateway with
        {
            Mqtt = options.Gateway.Mqtt with { Tls = change(options.Gateway.Mqtt.Tls ?? new() { Timeout = TimeSpan.FromSeconds(MqttTimeoutSeconds) }) },
        },
    };

    private static ServerOptions ChangeRoutes(ServerOptions options, Func<TlsOptions, TlsOptions> change) =>
        options with { Cluster = options.Cluster with { Tls = change(options.Cluster.Tls ?? new TlsOptions()) } };

    private static ConfigOption<ServerOptions> NotYet(string name, OptionType type = Any) => Option.NotYet<ServerOptions>(name, type);
}
