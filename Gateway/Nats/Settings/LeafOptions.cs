using System.Diagnostics.CodeAnalysis;
using System.Net;

namespace Bayou.Gateway.Settings;

/// <summary>How this server accepts leaf nodes, and is one of other servers. Names and defaults are those of nats-server's <c>leafnodes { }</c>.</summary>
public sealed record LeafOptions
{
    /// <summary>Whether the server may have leaf connections, now or after a reload. Default false: it pays nothing for them.</summary>
    public bool IsUsed { get; init; }

    /// <summary>Address to listen on. Default: every address of the machine.</summary>
    public IPAddress Host { get; init; } = IPAddress.Any;

    /// <summary>Port for leaves; 0 lets the system choose one, null accepts none.</summary>
    public int? Port { get; init; }

    /// <summary><c>host:port</c> that leaves are told instead of the listening address.</summary>
    public string? Advertise { get; init; }

    /// <summary>Whether the leaves of the cluster's other servers are not told this one's address. Default false.</summary>
    public bool NoAdvertise { get; init; }

    /// <summary>TLS for the port; null for no encryption.</summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>Users that leaves log in as (<c>authorization</c>); empty where they log in like clients.</summary>
    public IReadOnlyList<GatewayUser> Users { get; init; } = [];

    /// <summary>The account of leaves that need no credentials. Default: the global account.</summary>
    public string Account { get; init; } = AccountNames.Global;

    /// <summary>Whether all leaves must come through a trusted proxy (<c>proxy_required</c>). Default false.</summary>
    public bool IsProxyRequired { get; init; }

    /// <summary>Time that a leaf has to log in. Default 10 seconds, since its connection may be slow.</summary>
    public TimeSpan AuthTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The oldest version of nats-server that is accepted (<c>min_version</c>); null for any.</summary>
    public Version? MinVersion { get; init; }

    /// <summary>Compression of accepted connections. Default: by the round trip.</summary>
    public LeafCompression Compression { get; init; } = LeafCompression.Auto;

    /// <summary>Whether no leaf connection hears of the interest of another (<c>isolate_leafnode_interest</c>). Default false.</summary>
    public bool IsIsolated { get; init; }

    /// <summary>Pause between PINGs; a shorter <see cref="GatewayOptions.PingInterval"/> takes its place. Default 10 seconds.</summary>
    public TimeSpan PingInterval { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Such pauses without a sign of life after which a connection is closed (<c>ping_max</c>). Default 4.</summary>
    public int MaxPingsOut { get; init; } = 4;

    /// <summary>Longest pause between two attempts to connect to a remote (<c>reconnect</c>). Default 1 second.</summary>
    public TimeSpan ReconnectInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Time for the TCP connection to a remote (<c>dial_timeout</c>). Default 5 seconds.</summary>
    public TimeSpan DialTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The systems that this server connects to.</summary>
    public IReadOnlyList<LeafRemote> Remotes { get; init; } = [];

    /// <summary>Returns only the type name, because the options contain secrets.</summary>
    public override string ToString() => nameof(LeafOptions);
}

/// <summary>Another system that this server keeps one connection to, for one of its accounts.</summary>
public sealed record LeafRemote
{
    /// <summary>Servers of that system, of which any will do.</summary>
    public IReadOnlyList<LeafUrl> Urls { get; init; } = [];

    /// <summary>The account on this server. Default: the global account.</summary>
    public string Account { get; init; } = AccountNames.Global;

    /// <summary>File with a user's JWT and key (<c>credentials</c>); null for none.</summary>
    public string? CredentialsFile { get; init; }

    /// <summary>A user's private key (<c>nkey</c>); null for none.</summary>
    public string? Seed { get; init; }

    /// <summary>The roots to trust and the certificate to present; null to encrypt only if the URL or the other server asks for it.</summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>Whether this server is the hub although it dials (<c>hub</c>). Default false.</summary>
    public bool IsHub { get; init; }

    /// <summary>Subjects whose messages are not taken from that system (<c>deny_imports</c>).</summary>
    public IReadOnlyList<string> DeniedImports { get; init; } = [];

    /// <summary>Subjects whose messages do not go there (<c>deny_exports</c>).</summary>
    public IReadOnlyList<string> DeniedExports { get; init; } = [];

    /// <summary>Whether the URLs are tried in their order (<c>no_randomize</c>). Default false.</summary>
    public bool IsOrdered { get; init; }

    /// <summary>Whether only <see cref="Urls"/> are dialed, and none that the other server names (<c>ignore_discovered_servers</c>). Default false.</summary>
    public bool IgnoresDiscovered { get; init; }

    /// <summary>Whether that system hears of no interest of this server's leaves (<c>isolate_leafnode_interest</c>). Default false.</summary>
    public bool IsIsolated { get; init; }

    /// <summary>Whether this server asks to hear of no interest of that system's other leaves (<c>request_isolation</c>). Default false.</summary>
    public bool RequestsIsolation { get; init; }

    /// <summary>Default: by the round trip.</summary>
    public LeafCompression Compression { get; init; } = LeafCompression.Auto;

    /// <summary>Whether a WebSocket is asked to compress, in the place of <see cref="Compression"/> (<c>ws_compression</c>). Default false.</summary>
    public bool CompressesWebSocket { get; init; }

    /// <summary>Time for each step from the TCP connection to the login (<c>first_info_timeout</c>). Default 10 seconds.</summary>
    public TimeSpan HandshakeTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Time for the TCP connection; null for <see cref="LeafOptions.DialTimeout"/>.</summary>
    public TimeSpan? DialTimeout { get; init; }

    /// <summary>The HTTP proxy to connect through; null for none.</summary>
    public LeafProxy? Proxy { get; init; }

    /// <summary>Subjects that are stored here until that system has them (<c>forward</c>); null for none.</summary>
    public ForwardOptions? Forward { get; init; }

    /// <summary>Whether the remote is left unconnected (<c>disabled</c>). Default false.</summary>
    public bool IsDisabled { get; init; }

    /// <summary>The remote's addresses, without credentials.</summary>
    public override string ToString() => string.Join(", ", Urls);
}

/// <summary>Store and forward: the messages on some subjects wait in a stream, the outbox, until a stream of the hub has acknowledged them.</summary>
public sealed record ForwardOptions
{
    /// <summary>The largest value of <see cref="MaxInFlight"/>.</summary>
    public const int MostInFlight = 1000;

    /// <summary>Room for the headers that forwarding adds: a message that they make too large for the hub would hold up all later ones.</summary>
    public const int AddedBytes = 128;

    private const string StreamPrefix = "$FORWARD";

    public IReadOnlyList<string> Subjects { get; init; } = [];

    /// <summary>Tells the outboxes of one account apart; empty for none.</summary>
    public string Name { get; init; } = "";

    /// <summary>Size of the outbox, beyond which messages are refused. Default 256 MiB, which a small device has.</summary>
    public long MaxBytes { get; init; } = 256 << 20;

    /// <summary>Replicas of the outbox; 0 for one on each server, up to three.</summary>
    public int Replicas { get; init; }

    /// <summary>The JetStream domain whose streams may acknowledge messages; null for the one that the hub names.</summary>
    public string? HubDomain { get; init; }

    /// <summary>The only stream that may acknowledge messages; null for any of that domain.</summary>
    public string? HubStream { get; init; }

    /// <summary>Most messages that are sent before the first of them is acknowledged. With 1, none is set aside. Default 256.</summary>
    public int MaxInFlight { get; init; } = 256;

    /// <summary>The name of the outbox. The sign in front keeps it apart from the streams of users, since its messages are removed.</summary>
    public string Stream => Name.Length == 0 ? StreamPrefix : $"{StreamPrefix}_{Name}";

    public static bool IsOutbox(string stream) => stream.StartsWith(StreamPrefix, StringComparison.Ordinal);
}

/// <summary>An HTTP proxy that takes <c>CONNECT</c>.</summary>
public sealed record LeafProxy
{
    /// <summary>The proxy's address, with the scheme <c>http</c> or <c>https</c>.</summary>
    public Uri? Url { get; init; }

    public string? User { get; init; }

    public string? Password { get; init; }

    /// <summary>Time for the connection and the proxy's answer; null for the remote's time to dial.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Returns only the type name, because the options contain secrets.</summary>
    public override string ToString() => nameof(LeafProxy);
}

/// <summary>The address at which another server accepts leaves, with the login: <c>nats-leaf://[user:password@]host:port</c>.</summary>
/// <param name="Scheme">In lower case. <c>tls</c>, <c>ws</c> and <c>wss</c> have a meaning, all others stand for TCP.</param>
/// <param name="Server">Host, port and credentials.</param>
/// <param name="Path">The path of a WebSocket before <c>/leafnode</c>; empty for none.</param>
public sealed record LeafUrl(string Scheme, RouteUrl Server, string Path = "")
{
    /// <summary>The port of a URL without one.</summary>
    public const int DefaultPort = 7422;

    public bool IsWebSocket => Scheme is "ws" or "wss";

    public bool IsEncrypted => Scheme is "tls" or "wss";

    public static bool TryParse(string text, [NotNullWhen(true)] out LeafUrl? url)
    {
        var (scheme, rest) = text.Trim().Split("://", 2) is [var given, var after] ? (given.ToLowerInvariant(), after) : ("nats-leaf", text.Trim());
        var slash = rest.IndexOf('/', rest.LastIndexOf('@') + 1);
        url = RouteUrl.TryParse("nats://" + rest, out var server, DefaultPort) && !rest[Math.Max(slash, 0)..].Any(char.IsControl)
            ? new LeafUrl(scheme, server, slash < 0 ? "" : rest[slash..].TrimEnd('/'))
            : null;
        return url is not null;
    }

    /// <summary>The URL without credentials, for logging.</summary>
    public override string ToString() => $"{Scheme}://{Server.Address}";
}

/// <summary>Choices of S2 compression on a leaf connection. It is used unless one side has it off, or both only accept it.</summary>
public enum LeafCompression
{
    Off,

    /// <summary>Compresses if the other side asks for it.</summary>
    Accept,

    /// <summary>Compresses while the round trip is longer than that of a local network, or the connection is slow.</summary>
    Auto,

    /// <summary>Sends the format's frames without compressing them.</summary>
    Uncompressed,

    Always,
}
