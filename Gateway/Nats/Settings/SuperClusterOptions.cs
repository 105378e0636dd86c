using System.Net;

namespace Bayou.Gateway.Settings;

/// <summary>How this server's cluster joins others to a super-cluster. Names are those of nats-server's <c>gateway { }</c>.</summary>
public sealed record SuperClusterOptions
{
    /// <summary>The port of a URL without one.</summary>
    public const int DefaultPort = 7222;

    /// <summary>Whether the server is part of a super-cluster. Default false: it pays nothing for one.</summary>
    public bool IsUsed => Port is not null;

    /// <summary>The name of this server's cluster.</summary>
    public string Name { get; init; } = "";

    /// <summary>Address to listen on. Default: every address of the machine.</summary>
    public IPAddress Host { get; init; } = IPAddress.Any;

    /// <summary>Port for other clusters; 0 lets the system choose one, null joins none.</summary>
    public int? Port { get; init; }

    /// <summary><c>host:port</c> that other clusters are told instead of the listening address.</summary>
    public string? Advertise { get; init; }

    /// <summary>User name required of servers that dial this one, and sent to those whose URL has none; null for none.</summary>
    public string? User { get; init; }

    /// <summary>Password of <see cref="User"/>, plain or bcrypt.</summary>
    public string? Password { get; init; }

    /// <summary>Time that a server has to log in, and to greet this one. Default 5 seconds, since its connection may be long.</summary>
    public TimeSpan AuthTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>TLS in both directions; null for no encryption. The handshake comes first, and both sides show a certificate.</summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>The clusters to dial, with endless retries (<c>gateways</c>). This server's own may be among them.</summary>
    public IReadOnlyList<RemoteClusterOptions> Clusters { get; init; } = [];

    /// <summary>Whether clusters that are not among <see cref="Clusters"/> are kept out (<c>reject_unknown_cluster</c>). Default false.</summary>
    public bool RejectsUnknown { get; init; }

    /// <summary>The same, and no address is dialed that another server names (<c>ignore_discovered_servers</c>). Default false.</summary>
    public bool IgnoresDiscovered { get; init; }

    /// <summary>Further attempts to reach a discovered cluster that has no connection to this server. Default 0.</summary>
    public int ConnectRetries { get; init; }

    /// <summary>Whether the pause between attempts grows to 30 seconds instead of 1 (<c>connect_backoff</c>). Default false.</summary>
    public bool BacksOff { get; init; }

    /// <summary>Pause between PINGs; a shorter <see cref="GatewayOptions.PingInterval"/> takes its place. Default 2 seconds.</summary>
    public TimeSpan PingInterval { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Such pauses without a sign of life after which a connection is closed (<c>ping_max</c>). Default 3.</summary>
    public int MaxPingsOut { get; init; } = 3;

    /// <summary>Returns only the type name, because the options contain secrets.</summary>
    public override string ToString() => nameof(SuperClusterOptions);
}

/// <summary>Another cluster that the configuration names.</summary>
public sealed record RemoteClusterOptions
{
    public string Name { get; init; } = "";

    /// <summary>Servers of that cluster, of which any will do.</summary>
    public IReadOnlyList<RouteUrl> Urls { get; init; } = [];

    /// <summary>The roots to trust and the certificate to present; null for <see cref="SuperClusterOptions.Tls"/>.</summary>
    public TlsOptions? Tls { get; init; }
}
