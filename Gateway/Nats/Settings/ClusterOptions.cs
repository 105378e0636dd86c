using System.Net;

namespace Bayou.Gateway.Settings;

/// <summary>How this server joins others to one cluster of NATS servers. Names and defaults are those of nats-server's <c>cluster</c> block.</summary>
public sealed record ClusterOptions
{
    private readonly TimeSpan? _authTimeout;

    /// <summary>Name that all servers of the cluster share; null to let the servers agree on one.</summary>
    public string? Name { get; init; }

    /// <summary>Address to listen on for routes. Default: every address of the machine, those of IPv6 among them.</summary>
    public IPAddress Host { get; init; } = IPAddress.Any;

    /// <summary>Port for routes; 0 lets the system choose one.</summary>
    public int Port { get; init; }

    /// <summary>Servers to connect to, with endless retries. The rest of the cluster is discovered through them.</summary>
    public IReadOnlyList<RouteUrl> Routes { get; init; } = [];

    /// <summary><c>host:port</c> that other servers are told to dial; null to use the listening address.</summary>
    public string? Advertise { get; init; }

    /// <summary>Whether to hide the other servers' URLs from clients, and this server's client URLs from other servers.</summary>
    public bool NoAdvertise { get; init; }

    /// <summary>User name required of servers that dial this one; null for none.</summary>
    public string? User { get; init; }

    /// <summary>Password of <see cref="User"/>, plain or bcrypt.</summary>
    public string? Password { get; init; }

    /// <summary>
    /// A second password that other servers may send while the password changes (<c>other_password</c>). Empty admits servers without a login; null, the
    /// default, nothing more.
    /// </summary>
    public string? OtherPassword { get; init; }

    /// <summary>
    /// TLS for routes (<c>tls</c>), replica links and Orleans connections; null for no encryption. The handshake comes first, each side needs a
    /// certificate issued by <see cref="TlsOptions.CaFile"/>, and the dialed server's certificate must match the host of its URL.
    /// </summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>Whether a server without the password may call this one.</summary>
    internal bool AdmitsAnonymous => User is null || OtherPassword is "";

    /// <summary>Whether this server's calls to others begin with a TLS handshake.</summary>
    internal bool CallsWithTls => Tls is { Mode: not ClusterTlsMode.Accept };

    /// <summary>Whether calls of other servers must begin with one.</summary>
    internal bool RequiresTls => Tls is { Mode: ClusterTlsMode.Require };

    /// <summary>
    /// Subjects allowed on routes (<c>permissions</c>): the publish rules limit messages from other servers (<c>import</c>), the subscribe rules
    /// limit messages to them (<c>export</c>). Null allows all.
    /// </summary>
    public UserPermissions? Permissions { get; init; }

    /// <summary>Time a server has to log in. Default, and zero: 2 seconds; with TLS, the time for the handshake and a second.</summary>
    public TimeSpan AuthTimeout
    {
        get => _authTimeout ?? (Tls is { } tls ? tls.Timeout + TimeSpan.FromSeconds(1) : TimeSpan.FromSeconds(2));
        init => _authTimeout = value == TimeSpan.Zero ? null : value;
    }

    /// <summary>Retries when dialing a discovered server. Default 0: one attempt is enough, since that server dials too.</summary>
    public int ConnectRetries { get; init; }

    /// <summary>Returns only the type name, because the options contain secrets.</summary>
    public override string ToString() => nameof(ClusterOptions);
}
