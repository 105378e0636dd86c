namespace Bayou.Gateway.Settings;

/// <summary>
/// A service that decides in the server's place who may log in (<c>auth_callout</c>). It is asked over NATS, and answers with a user JWT.
/// </summary>
public sealed record CalloutOptions
{
    /// <summary>Subject on which services are asked.</summary>
    public const string Subject = "$SYS.REQ.USER.AUTH";

    /// <summary>How the subjects of answers begin.</summary>
    public const string Inboxes = "$SYS._INBOX.";

    /// <summary>Covers the subjects of all answers.</summary>
    public const string Answers = Inboxes + ">";

    /// <summary>Public key of the account that signs the users.</summary>
    public string Issuer { get; init; } = "";

    /// <summary>Account in which the service is asked. Default: the global account.</summary>
    public string Account { get; init; } = AccountNames.Global;

    /// <summary>Configured users that bypass the service, above all those that the service itself logs in as.</summary>
    public IReadOnlyList<string> AuthUsers { get; init; } = [];

    /// <summary>Public curve key of the service, for which requests are encrypted; null for unencrypted requests.</summary>
    public string? EncryptionKey { get; init; }

    /// <summary>Accounts whose configured users also go through the service; empty for all.</summary>
    public IReadOnlyList<string> AllowedAccounts { get; init; } = [];
}
