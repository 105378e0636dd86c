using System.Collections.ObjectModel;
using System.Net;

namespace Bayou.Gateway.Settings;

/// <summary>
/// Options of the NATS side of the server. Names, units and defaults are those of nats-server's configuration (<c>max_payload</c> is
/// <see cref="MaxPayloadBytes"/>, and so on), so that an operator's file means the same here.
/// </summary>
public sealed record GatewayOptions
{
    private const int SocketsForOthers = 32;

    private readonly TimeSpan? _authTimeout;

    /// <summary>Address to listen on for clients. Default: every address of the machine, those of IPv6 among them.</summary>
    public IPAddress Host { get; init; } = IPAddress.Any;

    /// <summary>Port for clients; 0 lets the system choose one. Default 4222.</summary>
    public int Port { get; init; } = 4222;

    /// <summary>Name shown in INFO and monitoring; the server's id where none is given.</summary>
    public string? ServerName { get; init; }

    /// <summary>The name under which a leaf keeps the streams of MQTT at its hub: that of its cluster, or else its own; null if not set.</summary>
    public string? MqttSite => Cluster is { } cluster ? cluster.Name : ServerName;

    /// <summary>Tags, in lower case, by which streams and system requests choose this server (<c>server_tags</c>). Default none.</summary>
    public IReadOnlyList<string> Tags { get; init; } = [];

    /// <summary><c>host:port</c> that other servers and clients should be told instead of the listening address.</summary>
    public string? ClientAdvertise { get; init; }

    /// <summary>
    /// The external NATS system that streaming clients connect to (<c>streaming { nats_server_url }</c>). If one is set, this server does not listen
    /// for clients.
    /// </summary>
    public UplinkOptions Uplink { get; init; } = new();

    /// <summary>Port of the monitoring pages; null for none, 0 lets the system choose one.</summary>
    public int? MonitoringPort { get; init; }

    /// <summary>Whether the monitoring pages are encrypted, with the certificates of <see cref="Tls"/> (<c>https_port</c>). Default false.</summary>
    public bool IsMonitoringEncrypted { get; init; }

    /// <summary>
    /// Whether other machines may change the cluster over the monitoring port (<c>bayou { remote_admin: true }</c>). Callers must give
    /// <see cref="User"/> and <see cref="Password"/>, <see cref="AuthToken"/>, or an unrestricted user of <see cref="Users"/>. Default false: from
    /// this machine only.
    /// </summary>
    public bool AllowRemoteAdministration { get; init; }

    /// <summary>Address of the monitoring pages; the client address where none is given.</summary>
    public IPAddress? MonitoringHost { get; init; }

    /// <summary>
    /// Address of Orleans' dashboard (<c>bayou { dashboard }</c>); null for none, the default. A non-loopback address requires <see cref="User"/>,
    /// <see cref="AuthToken"/>, or an unrestricted user of <see cref="Users"/>. Port 0 lets the system choose one.
    /// </summary>
    public IPEndPoint? Dashboard { get; init; }

    /// <summary>TLS for the dashboard (<c>bayou { dashboard_tls }</c>); null for no encryption, the default.</summary>
    public TlsOptions? DashboardTls { get; init; }

    /// <summary>The login that may look at the dashboard and change nothing (<c>bayou { dashboard_viewer }</c>); null for none, the default.</summary>
    public DashboardViewer? DashboardViewer { get; init; }

    /// <summary>Longest control line after the verb, in bytes. Default 4096.</summary>
    public int MaxControlLineBytes { get; init; } = 4096;

    /// <summary>Largest payload with its headers, in bytes; at most <see cref="MaxPendingBytes"/>. Default 1 MiB.</summary>
    public int MaxPayloadBytes { get; init; } = 1024 * 1024;

    /// <summary>Bytes that may wait to be written to one client before it counts as a slow consumer. Default 64 MiB.</summary>
    public long MaxPendingBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>Clients connected at once; negative refuses all. Default 65,536.</summary>
    public int MaxConnections { get; init; } = 64 * 1024;

    /// <summary>
    /// Connections that are accepted at once, those of browsers and other servers included; more wait until one ends. Default: no limit.
    /// <c>bayou</c> sets it by the number of files that the process may have open.
    /// </summary>
    public int MaxSockets { get; init; } = int.MaxValue;

    /// <summary>
    /// Callers that have said nothing yet, on each of the ports between servers, for monitoring and for the dashboard (<c>bayou { max_silent_callers }</c>).
    /// Default 0: a sixteenth of <see cref="MaxSockets"/>, from 8 to 1,024.
    /// </summary>
    public int MaxSilentCallers { get; init; }

    /// <summary>
    /// The age from which the last backup of everything needs attention (<c>bayou { max_backup_age }</c>); zero for never. Default null: two hours, once there
    /// has been a backup.
    /// </summary>
    public TimeSpan? MaxBackupAge { get; init; }

    /// <summary>Clients that may be connected at once. Some sockets are kept free for other servers and for monitoring.</summary>
    internal int MaxClients => Math.Clamp(MaxConnections, 0, MaxSockets - Math.Min(SocketsForOthers, MaxSockets / 4));

    /// <summary>Subscriptions per connection; 0 for no limit.</summary>
    public int MaxSubscriptions { get; init; }

    /// <summary>Tokens in a subscription's subject; 0 for no limit.</summary>
    public int MaxSubscriptionTokens { get; init; }

    /// <summary>Pause between the server's PINGs to a silent client. Default 2 minutes.</summary>
    public TimeSpan PingInterval { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>PINGs that may stay unanswered. Default 2.</summary>
    public int MaxPingsOut { get; init; } = 2;

    /// <summary>How long one write to a client may take before it counts as a slow consumer. Default 10 seconds.</summary>
    public TimeSpan WriteDeadline { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Time a client has to send CONNECT where authorization is configured. Default, and zero: 2 seconds; with TLS, the time for the handshake and a second.
    /// </summary>
    public TimeSpan AuthTimeout
    {
        get => _authTimeout ?? (Tls is { } tls ? tls.Timeout + TimeSpan.FromSeconds(1) : TimeSpan.FromSeconds(2));
        init => _authTimeout = value == TimeSpan.Zero ? null : value;
    }

    /// <summary>Closed connections that <c>/connz?state=closed</c> remembers. Default 10,000.</summary>
    public int MaxClosedClients { get; init; } = 10_000;

    /// <summary>User name that clients must give; null for no authorization by user.</summary>
    public string? User { get; init; }

    /// <summary>Password of <see cref="User"/>, plain or bcrypt.</summary>
    public string? Password { get; init; }

    /// <summary>Token that clients must give, or may give instead of logging in as one of <see cref="Users"/>; null for none.</summary>
    public string? AuthToken { get; init; }

    /// <summary>
    /// Users that clients may log in as, each with its permissions; empty for a single user, a token, or no authorization. Excludes
    /// <see cref="User"/>.
    /// </summary>
    public IReadOnlyList<GatewayUser> Users { get; init; } = [];

    /// <summary>The user of <see cref="Users"/> assigned to clients without credentials (<c>no_auth_user</c>); null to refuse such clients.</summary>
    public string? NoAuthUser { get; init; }

    /// <summary>Service that decides on logins, except those of its own users (<c>auth_callout</c>); null for none.</summary>
    public CalloutOptions? Callout { get; init; }

    /// <summary>Tenants, whose clients see nothing of each other; empty for none, where all clients share their subjects.</summary>
    public IReadOnlyList<AccountOptions> Accounts { get; init; } = [];

    /// <summary>Operators whose JWTs define the accounts, instead of <see cref="Accounts"/> and <see cref="Users"/>.</summary>
    public OperatorOptions Operator { get; init; } = new();

    /// <summary>Subject mappings for messages of clients without an account (<c>mappings</c>).</summary>
    public IReadOnlyList<MappingOptions> Mappings { get; init; } = [];

    /// <summary>The account of the server's administrators (<c>system_account</c>). Default <c>$SYS</c>.</summary>
    public string SystemAccount { get; init; } = AccountNames.System;

    /// <summary>
    /// Whether clients without credentials are admitted although users are configured. As in nats-server, this is so when the system account is the
    /// only account, since its users only administer the server.
    /// </summary>
    public bool IsOpen => !Operator.IsUsed && Callout is null && (User ?? NoAuthUser ?? AuthToken) is null
        && Accounts is [{ Name: var only }] && only == SystemAccount && Users.All(user => user.Account == only);

    /// <summary>Whether a login of the client port may lead into the global account.</summary>
    public bool HasGlobalClients => !Operator.IsUsed && (IsOpen || Users.Count == 0 || Callout is not null || (User ?? AuthToken) is not null
        || Users.Any(static user => user.Account == AccountNames.Global));

    /// <summary>Whether clients must give credentials.</summary>
    public bool IsLoginRequired => User is not null || AuthToken is not null || Users.Count > 0 || Operator.IsUsed || Callout is not null;

    /// <summary>TLS for client connections; null for no encryption.</summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>Which server certificates are stapled with an OCSP response (<c>ocsp</c>). Default: none, and no certificate authority is contacted.</summary>
    public OcspMode Ocsp { get; init; }

    /// <summary>Whether clients may connect unencrypted although <see cref="Tls"/> is configured (<c>allow_non_tls</c>). Default false.</summary>
    public bool AllowNonTls { get; init; }

    /// <summary>Whether each connection to the clients' port begins with a header of the PROXY protocol (<c>proxy_protocol</c>). Default false.</summary>
    public bool UsesProxyProtocol { get; init; }

    /// <summary>Public user keys of the proxies that vouch for their clients by signing the nonce (<c>proxies { trusted }</c>). Default none.</summary>
    public IReadOnlyList<string> TrustedProxies { get; init; } = [];

    /// <summary>Whether all clients must come through a trusted proxy (<c>authorization { proxy_required }</c>). Default false.</summary>
    public bool IsProxyRequired { get; init; }

    /// <summary>Options for WebSocket clients, such as browsers.</summary>
    public WebSocketOptions WebSocket { get; init; } = new();

    /// <summary>Settings for MQTT clients. Default: off.</summary>
    public MqttOptions Mqtt { get; init; } = new();

    /// <summary>Whether clients can neither send nor receive message headers (<c>no_header_support</c>). Default false.</summary>
    public bool NoHeaderSupport { get; init; }

    /// <summary>Cluster options; null for a standalone server.</summary>
    public ClusterOptions? Cluster { get; init; }

    /// <summary>The other clusters that this server's is joined to. Default: none.</summary>
    public SuperClusterOptions SuperCluster { get; init; } = new();

    /// <summary>Leaf nodes of this server, and the systems that it is a leaf of. Default: none.</summary>
    public LeafOptions Leaves { get; init; } = new();

    /// <summary>The domain that gets the requests of an account without JetStream; empty to let them pass as they are (<c>default_js_domain</c>).</summary>
    public IReadOnlyDictionary<string, string> DefaultDomains { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>Streams, and the API that serves them.</summary>
    public JetStreamOptions JetStream { get; init; } = new();

    /// <summary>Time over which clients are disconnected in lame duck mode. Default 2 minutes.</summary>
    public TimeSpan LameDuckDuration { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>
    /// Delay before the first client is disconnected, so that other servers can enter lame duck mode too; part of <see cref="LameDuckDuration"/>.
    /// Default 10 seconds.
    /// </summary>
    public TimeSpan LameDuckGracePeriod { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Log every protocol line (<c>-V</c>), at level trace. Default false; off, it costs nothing.</summary>
    public bool Trace { get; init; }

    /// <summary>Bytes of a payload that are logged where <see cref="Trace"/> is on; 0 for all of them.</summary>
    public int MaxTracedMessageBytes { get; init; }

    /// <summary>Log only the headers of messages, not their payloads (<c>trace_headers</c>). Default false.</summary>
    public bool TracesHeadersOnly { get; init; }

    /// <summary>Returns only the type name, because the options contain secrets.</summary>
    public override string ToString() => nameof(GatewayOptions);
}
