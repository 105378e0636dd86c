using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Logins;

/// <summary>A question to an auth callout service: may this client log in?</summary>
/// <param name="Account">The account in which the service is asked.</param>
/// <param name="Issuer">The account key that signs the users.</param>
/// <param name="EncryptionKey">Public key for which the question is encrypted; null for no encryption.</param>
/// <param name="Client">The client's CONNECT options.</param>
internal sealed record CalloutQuestion(string Account, string Issuer, string? EncryptionKey, ConnectOptions Client)
{
    /// <summary>Denies the callout subject to clients in the service's account, since the service would take their requests for the server's.</summary>
    public static UserPermissions Restrict(UserPermissions permissions) =>
        permissions with { Publish = permissions.Publish with { Deny = [.. permissions.Publish.Deny, CalloutOptions.Subject] } };

    /// <summary>Keeps a client that a service has admitted to its own account from the questions about others, with their passwords, and the answers.</summary>
    public static UserPermissions Exclude(UserPermissions permissions) => permissions with
    {
        Publish = permissions.Publish with { Deny = [.. permissions.Publish.Deny, CalloutOptions.Subject, CalloutOptions.Answers] },
        Subscribe = permissions.Subscribe with { Deny = [.. permissions.Subscribe.Deny, CalloutOptions.Subject, CalloutOptions.Answers] },
    };
}

/// <summary>A login that an auth callout service has approved, so nothing is left to check.</summary>
/// <param name="Name">The user name that the service assigned; empty to keep the name that the client gave.</param>
internal sealed record AnsweredAttempt(string Name) : LoginAttempt(Rules: null)
{
    public override ConnectOptions Rename(ConnectOptions connect) =>
        (Name.Length > 0 ? connect with { User = Name, NKey = null } : connect) with { IsOfCallout = true };

    public override bool IsTrue() => true;
}

/// <summary>Answer of an auth callout service. Whether its user is valid for an account here is checked separately, as the configuration may change.</summary>
/// <param name="Question">The question that was asked.</param>
/// <param name="User">The user JWT for the client, signed by an account; null if the login is refused.</param>
/// <param name="Refusal">Why there is no user; for the log.</param>
internal sealed record CalloutAnswer(CalloutQuestion Question, Jwt<UserClaims>? User, string Refusal = "")
{
    public const string UnknownSigner = "Auth callout signing key is unknown";

    /// <summary>Key that signed the answer itself, whether that was encrypted or not.</summary>
    public string Signer { get; init; } = "";
}
