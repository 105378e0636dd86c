using Bayou.Gateway.Authorization;
using Bayou.Gateway.Operators;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Logins;

/// <summary>Question to a service, before a client may log in.</summary>
/// <param name="Account">The account in which it is asked.</param>
/// <param name="Issuer">The account key that signs the users.</param>
/// <param name="EncryptionKey">Public key for which the question is encrypted; null for a plain one.</param>
/// <param name="Client">What the client says of itself.</param>
internal sealed record CalloutQuestion(string Account, string Issuer, string? EncryptionKey, ConnectOptions Client)
{
    /// <summary>Subject on which services are asked.</summary>
    public const string Subject = "$SYS.REQ.USER.AUTH";

    /// <summary>Permissions of clients in an account where a service is asked. They may not ask it themselves: it would take them for the server.</summary>
    public static UserPermissions Restrict(UserPermissions permissions) =>
        permissions with { Publish = permissions.Publish with { Deny = [.. permissions.Publish.Deny, Subject] } };
}

/// <summary>A client for which a service has answered: there is nothing left to check.</summary>
/// <param name="Name">The name that the service gives it; empty for the one that it gave itself.</param>
internal sealed record AnsweredAttempt(string Name) : LoginAttempt(Rules: null)
{
    public override ConnectOptions Rename(ConnectOptions connect) => Name.Length > 0 ? connect with { User = Name, NKey = null } : connect;

    public override bool IsTrue() => true;
}

/// <summary>Answer of a service. Whether its user is one of an account here is another question, whose answer may change with the configuration.</summary>
/// <param name="Question">What it was asked.</param>
/// <param name="User">The user that the client is, as an account has signed it; null for none.</param>
/// <param name="Refusal">Why there is no user; for the log.</param>
internal sealed record CalloutAnswer(CalloutQuestion Question, Jwt<UserClaims>? User, string Refusal = "")
{
    /// <summary>Key that has signed the answer itself; null where it came encrypted, so that the service has proved who it is.</summary>
    public string? Signer { get; init; }
}
