using Bayou.Gateway.Logins.Operators;
using NATS.NKeys;

namespace Bayou.Gateway.SystemServices.Callouts;

/// <summary>Content of the JWT by which a service answers.</summary>
internal sealed record CalloutResponseClaims : IClaims
{
    public static string Kind => "authorization_response";

    public static PrefixByte Issuer => PrefixByte.Account;

    /// <summary>The user JWT for the client; empty if the login is refused.</summary>
    public string Jwt { get; init; } = "";

    /// <summary>Why the login is refused; empty if it is accepted.</summary>
    public string Error { get; init; } = "";

    /// <summary>The issuing account, if one of its signing keys signed the response.</summary>
    public string IssuerAccount { get; init; } = "";

    public string Type { get; init; } = "";

    public int Version { get; init; }
}
