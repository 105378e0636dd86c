using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Protocol;
using NATS.NKeys;

namespace Bayou.Gateway.SystemServices.Callouts;

/// <summary>Content of the JWT that the server sends to an auth callout service about a client.</summary>
internal sealed record CalloutRequestClaims : IClaims
{
    /// <summary>The audience of such a JWT.</summary>
    public const string Audience = "nats-authorization-request";

    public static string Kind => "authorization_request";

    public static PrefixByte Issuer => PrefixByte.Server;

    public ServerClaims ServerId { get; init; } = new();

    /// <summary>Public key that the user in the answer must have. It is new for each request, so that no answer can be replayed.</summary>
    public string UserNkey { get; init; } = "";

    public ClientClaims ClientInfo { get; init; } = new();

    public CredentialClaims ConnectOpts { get; init; } = new();

    public EncryptionClaims? ClientTls { get; init; }

    public string Type { get; init; } = Kind;

    public int Version { get; init; } = JwtReader.CurrentVersion;
}

/// <summary>The server that asks.</summary>
internal sealed record ServerClaims
{
    public string Name { get; init; } = "";
    public string Host { get; init; } = "";
    public string Id { get; init; } = "";
    public string Version { get; init; } = "";
    public string? Cluster { get; init; }

    /// <summary>Key for which the answer may be encrypted.</summary>
    public string? Xkey { get; init; }
}

/// <summary>The client as the server knows it.</summary>
internal sealed record ClientClaims
{
    public string? Host { get; init; }
    public ulong Id { get; init; }
    public string? User { get; init; }
    public string? Name { get; init; }
    public IReadOnlyList<string>? Tags { get; init; }
    public string? NameTag { get; init; }
    public string Kind { get; init; } = "Client";
    public string Type { get; init; } = "nats";
    public string? MqttId { get; init; }

    /// <summary>Text that the client has signed.</summary>
    public string? Nonce { get; init; }
}

/// <summary>The client as it describes itself in CONNECT.</summary>
internal sealed record CredentialClaims
{
    public string? Jwt { get; init; }
    public string? Nkey { get; init; }
    public string? Sig { get; init; }
    public string? AuthToken { get; init; }
    public string? User { get; init; }
    public string? Pass { get; init; }
    public string? Name { get; init; }
    public string? Lang { get; init; }
    public string? Version { get; init; }
    public int Protocol { get; init; }

    public static CredentialClaims Of(ConnectOptions connect) => new()
    {
        Jwt = connect.Jwt,
        Nkey = connect.NKey,
        Sig = connect.Signature,
        AuthToken = connect.AuthToken,
        User = connect.User,
        Pass = connect.Password,
        Name = connect.Name,
        Lang = connect.Language,
        Version = connect.Version,
        Protocol = connect.Protocol,
    };
}

/// <summary>The client's TLS version and cipher, and its certificates, each as PEM.</summary>
internal sealed record EncryptionClaims
{
    public string? Version { get; init; }
    public string? Cipher { get; init; }

    /// <summary>Client certificates that the server has not verified.</summary>
    public IReadOnlyList<string>? Certs { get; init; }

    /// <summary>Certificates that lead from the client's own to a root that the server trusts.</summary>
    public IReadOnlyList<IReadOnlyList<string>>? VerifiedChains { get; init; }
}
