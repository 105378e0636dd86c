using Bayou.Gateway.Operators;

namespace Bayou.Gateway.Logins;

/// <summary>Answer of a service. Whether its user is one of an account here is another question, whose answer may change with the configuration.</summary>
/// <param name="Question">What it was asked.</param>
/// <param name="User">The user that the client is, as an account has signed it; null for none.</param>
/// <param name="Refusal">Why there is no user; for the log.</param>
internal sealed record CalloutAnswer(CalloutQuestion Question, Jwt<UserClaims>? User, string Refusal = "")
{
    /// <summary>Key that has signed the answer itself; null where it came encrypted, so that the service has proved who it is.</summary>
    public string? Signer { get; init; }
}
