using Bayou.Gateway.Authorization;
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
