using Bayou.Gateway.Protocol;
using NATS.NKeys;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>Content of the JWT that the server sends to an auth callout service about a client.</summary>
internal sealed record CalloutRequestClaims : IClaims
{
    /// <summary>The audience of such a JWT.</summary>
    public const string Audience = "nats-authorization-request";

    public static string Kind => "authorization_request";

    public static PrefixByte Issuer => PrefixByte.Server;

    public ServerClaims ServerId { get; set; } = new();

    /// <summary>Public key that the user in the answer must have. It is new for each request, so that no answer can be replayed.</summary>
    public string UserNkey { get; set; } = "";

    public ClientClaims ClientInfo { get; set; } = new();

    public CredentialClaims ConnectOpts { get; set; } = new();

    public EncryptionClaims? ClientTls { get; set; }

    public string Type { get; set; } = Kind;

    public int Version { get; set; } = JwtReader.CurrentVersion;
}

/// <summary>The server that asks.</summary>
internal sealed record ServerClaims
{
    public string Name { get; set; } = "";
    public string Host { get; set; } = "";
    public string Id { get; set; } = "";
    public string Version { get; set; } = "";
    public string? Cluster { get; set; }
    public IReadOnlyList<string>? Tags { get; set; }

    /// <summary>Key for which the answer may be encrypted.</summary>
    public string? Xkey { get; set; }
}

/// <summary>The client as the server knows it.</summary>
internal sealed record ClientClaims
{
    public string? Host { get; set; }
    public ulong Id { get; set; }
    public string? User { get; set; }
    public string? Name { get; set; }
    public IReadOnlyList<string>? Tags { get; set; }
    public string? NameTag { get; set; }
    public string Kind { get; set; } = "Client";
    public string Type { get; set; } = "nats";
    public string? MqttId { get; set; }

    /// <summary>Text that the client has signed.</summary>
    public string? Nonce { get; set; }
}

/// <summary>The client as it describes itself in CONNECT.</summary>
internal sealed record CredentialClaims
{
    public string? Jwt { get; set; }
    public string? Nkey { get; set; }
    public string? Sig { get; set; }
    public string? AuthToken { get; set; }
    public string? User { get; set; }
    public string? Pass { get; set; }
    public string? Name { get; set; }
    public string? Lang { get; set; }
    public string? Version { get; set; }
    public int Protocol { get; set; }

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
    public string? Version { get; set; }
    public string? Cipher { get; set; }

    /// <summary>Client certificates that the server has not verified.</summary>
    public IReadOnlyList<string>? Certs { get; set; }

    /// <summary>Certificates that lead from the client's own to a root that the server trusts.</summary>
    public IReadOnlyList<IReadOnlyList<string>>? VerifiedChains { get; set; }
}
