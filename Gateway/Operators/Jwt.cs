using System.Text.Json.Serialization;
using NATS.NKeys;

namespace Bayou.Gateway.Operators;

/// <summary>A signed text about an operator, an account or a user, in the names of the format. Times are seconds since 1970; 0 is none.</summary>
/// <typeparam name="T">What it says.</typeparam>
internal sealed record Jwt<T>
    where T : class, IClaims, new()
{
    /// <summary>The public key of the signer.</summary>
    [JsonPropertyName("iss")]
    public string Issuer { get; init; } = "";

    /// <summary>The public key of whom it is about.</summary>
    [JsonPropertyName("sub")]
    public string Subject { get; init; } = "";

    /// <summary>Name of the receiver. A service that lets clients in (auth callout) names their account.</summary>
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

    /// <summary>Why it does not hold at this time; null where it does.</summary>
    public string? CheckTime(long now) => Expires > 0 && Expires <= now ? "claim is expired" : NotBefore > now ? "claim is not yet valid" : null;
}

/// <summary>Content of one kind of JWT.</summary>
internal interface IClaims
{
    /// <summary>The name of the kind.</summary>
    static abstract string Kind { get; }

    /// <summary>Whose keys sign it.</summary>
    static abstract PrefixByte Issuer { get; }

    /// <summary>The kind that it says to be.</summary>
    string Type { get; }

    int Version { get; }
}
