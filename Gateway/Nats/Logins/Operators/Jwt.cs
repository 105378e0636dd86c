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
    public string Issuer { get; set; } = "";

    /// <summary>The public key of the operator, account or user that the JWT is about.</summary>
    [JsonPropertyName("sub")]
    public string Subject { get; set; } = "";

    /// <summary>The audience. An auth callout service puts the name of the client's account here.</summary>
    [JsonPropertyName("aud")]
    public string Audience { get; set; } = "";

    [JsonPropertyName("jti")]
    public string Id { get; set; } = "";

    public string Name { get; set; } = "";

    [JsonPropertyName("iat")]
    public long IssuedAt { get; set; }

    [JsonPropertyName("exp")]
    public long Expires { get; set; }

    [JsonPropertyName("nbf")]
    public long NotBefore { get; set; }

    [JsonPropertyName("nats")]
    public T Claims { get; set; } = new();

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
