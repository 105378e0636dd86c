using NATS.NKeys;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>Content of the JWT by which a service answers.</summary>
internal sealed record CalloutResponseClaims : IClaims
{
    public static string Kind => "authorization_response";

    public static PrefixByte Issuer => PrefixByte.Account;

    /// <summary>The user JWT for the client; empty if the login is refused.</summary>
    public string Jwt { get; set; } = "";

    /// <summary>Why the login is refused; empty if it is accepted.</summary>
    public string Error { get; set; } = "";

    /// <summary>The issuing account, if one of its signing keys signed the response.</summary>
    public string IssuerAccount { get; set; } = "";

    public string Type { get; set; } = "";

    public int Version { get; set; }
}
