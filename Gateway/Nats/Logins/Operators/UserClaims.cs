using NATS.NKeys;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>Content of a user's JWT.</summary>
internal sealed record UserClaims : RightsClaims, IClaims
{
    public static string Kind => "user";

    public static PrefixByte Issuer => PrefixByte.Account;

    /// <summary>The user's account, if one of its signing keys signed the JWT; empty if the account's own key did.</summary>
    public string IssuerAccount { get; init; } = "";

    public IReadOnlyList<string> Tags { get; init; } = [];

    public string Type { get; init; } = "";

    public int Version { get; init; }
}
