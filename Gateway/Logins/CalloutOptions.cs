using Bayou.Gateway.Accounts;

namespace Bayou.Gateway.Logins;

/// <summary>
/// A service that decides in the place of the server who may log in (<c>auth_callout</c>). It is asked over NATS, and answers with the JWT of a user.
/// </summary>
public sealed record CalloutOptions
{
    /// <summary>Public key of the account that signs the users.</summary>
    public string Issuer { get; init; } = "";

    /// <summary>Account in which the service is asked. Default: that of clients without an account.</summary>
    public string Account { get; init; } = AccountNames.Global;

    /// <summary>Configured users about whom it is not asked: those as which it logs in itself, above all.</summary>
    public IReadOnlyList<string> AuthUsers { get; init; } = [];

    /// <summary>Public curve key of the service, for which questions are encrypted; null for plain ones.</summary>
    public string? EncryptionKey { get; init; }

    /// <summary>Accounts about whose configured users it is asked as well; empty for all.</summary>
    public IReadOnlyList<string> AllowedAccounts { get; init; } = [];
}
