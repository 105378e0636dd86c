using System.Net;
using Bayou.Gateway.Authorization;
using Bayou.Gateway.Routes;
using Bayou.Gateway.Tls;

namespace Bayou.Gateway;

/// <summary>How this server joins others to one cluster of NATS servers. Names and defaults are those of nats-server's <c>cluster</c> block.</summary>
public sealed record ClusterOptions
{
    private readonly TimeSpan? _authTimeout;

    /// <summary>Name that all servers of the cluster share; null for one that they agree upon.</summary>
    public string? Name { get; init; }

    /// <summary>Address to listen on for routes. Default: every address of the machine, those of IPv6 among them.</summary>
    public IPAddress Host { get; init; } = IPAddress.Any;

    /// <summary>Port for routes; 0 lets the system choose one.</summary>
    public int Port { get; init; }

    /// <summary>Servers to connect to, for ever. The others are learnt from them.</summary>
    public IReadOnlyList<RouteUrl> Routes { get; init; } = [];

    /// <summary><c>host:port</c> that other servers are told to dial instead of the listening address; null for that.</summary>
    public string? Advertise { get; init; }

    /// <summary>Whether clients are told of no server but this one, and other servers not where this one's clients connect.</summary>
    public bool NoAdvertise { get; init; }

    /// <summary>User that a server must give that dials this one; null for none.</summary>
    public string? User { get; init; }

    /// <summary>Password of <see cref="User"/>, plain or bcrypt.</summary>
    public string? Password { get; init; }

    /// <summary>
    /// How routes are encrypted (<c>tls</c>), and with them the links between the replicas and the connections of Orleans; null for not at all. The
    /// handshake comes before anything else, each side must have a certificate of <see cref="TlsOptions.CaFile"/>, and that of the server which was dialed
    /// must be for the host of its URL.
    /// </summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>
    /// Subjects that go over routes (<c>permissions</c>): this server takes messages from others where they may be published (<c>import</c>), and gives them
    /// messages that may be subscribed to (<c>export</c>). Null for all.
    /// </summary>
    public UserPermissions? Permissions { get; init; }

    /// <summary>Time a server has to log in. Default, and zero: 2 seconds; with TLS, the time for the handshake and a second.</summary>
    public TimeSpan AuthTimeout
    {
        get => _authTimeout ?? (Tls is { } tls ? tls.Timeout + TimeSpan.FromSeconds(1) : TimeSpan.FromSeconds(2));
        init => _authTimeout = value == TimeSpan.Zero ? null : value;
    }

    /// <summary>How often a server that was only heard of is tried again. Default 0: once is enough, it will dial itself.</summary>
    public int ConnectRetries { get; init; }

    /// <summary>The name alone: there are secrets among the rest.</summary>
    public override string ToString() => nameof(ClusterOptions);
}
