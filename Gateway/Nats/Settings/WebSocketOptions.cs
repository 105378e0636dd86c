using System.Collections.ObjectModel;
using System.Net;

namespace Bayou.Gateway.Settings;

/// <summary>Settings for WebSocket clients, such as those in browsers; names and defaults are those of nats-server's <c>websocket { }</c>.</summary>
public sealed record WebSocketOptions
{
    /// <summary>Address to listen on. Default: every address of the machine.</summary>
    public IPAddress Host { get; init; } = IPAddress.Any;

    /// <summary>Port; 0 lets the system choose one, null turns WebSockets off.</summary>
    public int? Port { get; init; }

    /// <summary><c>host:port</c> that clients should be told instead of the listening address.</summary>
    public string? Advertise { get; init; }

    /// <summary>TLS settings; null for no encryption, which requires <see cref="NoTls"/>.</summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>Connections may be in the clear (<c>no_tls</c>). Default false: without TLS the server does not start.</summary>
    public bool NoTls { get; init; }

    /// <summary>Messages are compressed for clients that support it. Default false.</summary>
    public bool Compression { get; init; }

    /// <summary>Pages in browsers must come from this host and port. Default false.</summary>
    public bool SameOrigin { get; init; }

    /// <summary>Where pages in browsers may come from, such as <c>https://www.example.com</c>; empty for anywhere.</summary>
    public IReadOnlyList<string> AllowedOrigins { get; init; } = [];

    /// <summary>Time limit for the HTTP upgrade request. Default 2 seconds.</summary>
    public TimeSpan HandshakeTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Pause between the server's PINGs to a silent client; null for that of other clients (<see cref="GatewayOptions.PingInterval"/>).</summary>
    public TimeSpan? PingInterval { get; init; }

    /// <summary>Headers of the answer that opens a WebSocket, such as <c>Strict-Transport-Security</c>.</summary>
    public IReadOnlyDictionary<string, string> Headers { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>
    /// User name that WebSocket clients must give (<c>authorization</c>). Setting this, <see cref="AuthToken"/> or <see cref="NoAuthUser"/> overrides all three
    /// of the corresponding settings of other clients.
    /// </summary>
    public string? User { get; init; }

    /// <summary>Password of <see cref="User"/>, plain or bcrypt.</summary>
    public string? Password { get; init; }

    /// <summary>Token that WebSocket clients must give.</summary>
    public string? AuthToken { get; init; }

    /// <summary>Which of <see cref="GatewayOptions.Users"/> a WebSocket client without credentials logs in as.</summary>
    public string? NoAuthUser { get; init; }

    /// <summary>Time for CONNECT; null for that of other clients (<see cref="GatewayOptions.AuthTimeout"/>).</summary>
    public TimeSpan? AuthTimeout { get; init; }

    /// <summary>Name of the cookie that holds the JWT, for a client that sends none itself; null for none.</summary>
    public string? JwtCookie { get; init; }

    /// <summary>Name of the cookie that holds the user name, for a client that sends none itself; null for none.</summary>
    public string? UserCookie { get; init; }

    /// <summary>Name of the cookie that holds the password, for a client that sends none itself; null for none.</summary>
    public string? PasswordCookie { get; init; }

    /// <summary>Name of the cookie that holds the token, for a client that sends none itself; null for none.</summary>
    public string? TokenCookie { get; init; }

    /// <summary>Whether WebSockets are on, and their client certificates are mapped to users.</summary>
    internal bool MapsUsers => Port is not null && Tls is { MapUsers: true };

    /// <summary>Builds the login options for WebSocket clients by applying these overrides to the options of other clients.</summary>
    internal GatewayOptions OverLoginOf(GatewayOptions others)
    {
        others = others with { Tls = Tls };
        return User is null && AuthToken is null && NoAuthUser is null
            ? others
            : others with { User = User, Password = Password, AuthToken = AuthToken, NoAuthUser = NoAuthUser };
    }

    /// <summary>Returns only the type's name, because the properties hold secrets.</summary>
    public override string ToString() => nameof(WebSocketOptions);
}
