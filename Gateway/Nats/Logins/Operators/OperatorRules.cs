using Bayou.Gateway.Settings;
using NATS.NKeys;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>Rules for a configuration with operators.</summary>
public static class OperatorRules
{
    private const string InvalidPreload = "resolver_preload has an invalid JWT of an account";

    /// <summary>Checks the options, and returns one line for each mistake.</summary>
    public static IEnumerable<string> Check(GatewayOptions options)
    {
        var trusted = options.Operator;
        if (options.Accounts.Count > 0)
        {
            yield return "accounts cannot be used with operator, who signs the accounts";
        }

        if (options.Users.Count > 0)
        {
            yield return "users cannot be used with operator, whose accounts sign their users";
        }

        if (options.NoAuthUser is not null)
        {
            yield return "no_auth_user cannot be used with operator";
        }

        if (trusted is { Operators.Count: > 0, TrustedKeys.Count: > 0 })
        {
            yield return "a configuration can have operator or trusted_keys, not both";
        }

        if (trusted.PinnedAccounts.FirstOrDefault(static key => UserKey.TryParse(key, PrefixByte.Account) is null) is { } wrong)
        {
            yield return $"resolver_pinned_accounts must be public keys of accounts, not \"{wrong}\"";
        }

        if (trusted.Sentinel is { } sentinel && CheckSentinel(sentinel) is { } mistake)
        {
            yield return mistake;
        }

        if (Load(trusted, out var operators) is { } problem)
        {
            yield return problem;
            yield break;
        }

        if (!trusted.HasResolver && operators!.AccountServer is null)
        {
            yield return "operator needs a resolver: MEMORY, URL(http://host/path/), or a block with type and dir";
        }

        if (trusted.Accounts.ReadEach(static text => JwtReader.Decode<AccountClaims>(text, out _)).Any(static mistake => mistake is not null))
        {
            yield return InvalidPreload;
        }

        var isNamed = options.SystemAccount != AccountNames.System;
        if (isNamed && operators!.SystemAccounts.Count > 0 && !operators.SystemAccounts.Contains(options.SystemAccount))
        {
            yield return "system_account must be the one in the JWT of the operator";
        }

        if (!isNamed && operators!.SystemAccounts.Count == 0 && trusted.Directory is not null)
        {
            yield return "system_account is missing: a resolver with a directory needs it";
        }
    }

    /// <summary>Checks the signatures of the configured accounts. Startup defers this, since there may be thousands.</summary>
    public static IEnumerable<string> CheckSignatures(OperatorOptions options) =>
        options.Accounts.ReadEach(static text => JwtReader.Read<AccountClaims>(text, out _)).Contains(JwtSignature.Problem) ? [InvalidPreload] : [];

    /// <summary>Why a server does not start now with these operators; null if it does. One that runs goes on, and can be reloaded.</summary>
    public static string? CheckTime(OperatorOptions options, TimeProvider time) =>
        Load(options, out var operators) is null ? operators!.CheckTime(time.GetUtcNow().ToUnixTimeSeconds()) : null;

    /// <summary>Clients without a JWT sign nothing. Whether a scoped user is a bearer shows only at its login, in the template of its signing key.</summary>
    private static string? CheckSentinel(string text) =>
        JwtReader.Decode<UserClaims>(text, out var user) is not null ? "default_sentinel must be the JWT of a user"
        : user!.Claims is { BearerToken: true } or { IssuerAccount.Length: > 0, AreEmpty: true } ? null
        : "default_sentinel must be a bearer token";

    private static string? Load(OperatorOptions options, out TrustedOperators? operators)
    {
        operators = null;
        try
        {
            operators = new TrustedOperators(options);
            return null;
        }
        catch (InvalidDataException e)
        {
            return e.Message;
        }
    }
}
