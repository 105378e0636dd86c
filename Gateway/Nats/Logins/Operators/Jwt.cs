using System.Text.Json.Serialization;
using NATS.NKeys;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>A signed token about an operator, an account or a user, with the field names of the JWT format. Times are seconds since 1970; 0 is none.</summary>
/// <typeparam name="T">The type of its claims.</typeparam>
internal sealed record Jwt<T>
    where T : class, IClaims, new()
{
    /// <summary>The public key of the signer.</summary>
    [JsonPropertyName("iss")]
    public string Issuer { get; init; } = "";

    /// <summary>The public key of the operator, account or user that the JWT is about.</summary>
    [JsonPropertyName("sub")]
    public string Subject { get; init; } = "";

    /// <summary>The audience. An auth callout service puts the name of the client's account here.</summary>
    [JsonPropertyName("aud")]
    public string Audience { get; init; } = "";

    [JsonPropertyName("jti")]
    public string Id { get; init; } = "";

    public string Name { get; init; } = "";

    [JsonPropertyName("iat")]
    public long IssuedAt { get; init; }

    [JsonPropertyName("exp")]
    public long Expires { get; init; }

    [JsonPropertyName("nbf")]
    public long NotBefore { get; init; }

    [JsonPropertyName("nats")]
    public T Claims { get; init; } = new();

    /// <summary>Why the JWT is not valid at the given time; null if it is.</summary>
    public string? CheckTime(long now) => Expires > 0 && Expires <= now ? "claim is expired" : NotBefore > now ? "claim is not yet valid" : null;
}

/// <summary>Content of one kind of JWT.</summary>
internal interface IClaims
{
    /// <summary>The name of the kind.</summary>
    static abstract string Kind { get; }

    /// <summary>The kind of key that must sign such a JWT.</summary>
    static abstract PrefixByte Issuer { get; }

    /// <summary>The kind that the JWT itself declares.</summary>
    string Type { get; }

    int Version { get; }
}
