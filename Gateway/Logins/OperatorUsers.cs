using System.Net;
using Bayou.Gateway.Authorization;
using Bayou.Gateway.Operators;
using Bayou.Gateway.Protocol;
using NATS.NKeys;

namespace Bayou.Gateway.Logins;

/// <summary>Users of accounts that an operator has signed. The server knows none of them: each brings what its account has signed about it.</summary>
/// <param name="accounts">The accounts.</param>
/// <param name="systemAccount">The account of those who look after the server, to whom it is always open.</param>
internal sealed class OperatorUsers(OperatorAccounts accounts, string systemAccount)
{
    private readonly OperatorAccounts _accounts = accounts;
    private readonly string _systemAccount = systemAccount;

    /// <summary>Finds out what is left to check before a client is let in: signatures.</summary>
    /// <param name="connect">What it says of itself.</param>
    /// <param name="nonce">What it was told to sign.</param>
    /// <param name="address">Address of the client; null if it is unknown.</param>
    /// <param name="now">The time in seconds since 1970.</param>
    public LoginAttempt Find(ConnectOptions connect, string? nonce, IPAddress? address, long now)
    {
        // The JWT says which account it is; a client may not choose one.
        if (connect.Jwt is not { Length: > 0 } text || connect.NewAccount || !string.IsNullOrEmpty(connect.Account))
        {
            return new RefusedAttempt("Authentication requires a user JWT");
        }

        if (JwtReader.Decode<UserClaims>(text, out var jwt) is { } problem)
        {
            return new RefusedAttempt($"User JWT not valid: {problem}");
        }

        var user = jwt!;
        if (FindAccount(user, () => JwtReader.IsSigned(text, user.Issuer, PrefixByte.Account), out var account) is { } unknown)
        {
            return unknown;
        }

        var refusal = FindRights(user, account!, out var rights)
            ?? (_accounts.IsOpen(account!.Name) || account.Name == _systemAccount ? null
                : new RefusedAttempt($"Account {account.Name} not listed as operator pinned account"));
        return refusal is not null
            ? refusal with { Account = account!.Name }
            : Admit(
                new JwtAttempt(text, user.Issuer, user.Subject, rights!.BearerToken, nonce, connect.Signature, Rules: null),
                user, account!, rights, new UserPlace(connect.IsWebSocket, address, now));
    }

    /// <summary>Question to the service of a client's account; null where there is none, or the client is one of its own users.</summary>
    /// <param name="connect">What the client says of itself.</param>
    /// <param name="accepted">The user that it is.</param>
    public CalloutQuestion? FindQuestion(ConnectOptions connect, LoginAttempt accepted)
    {
        var service = _accounts.Find(accepted.Account)?.Claims.Authorization;
        return service is not { AuthUsers.Count: > 0 } || service.AuthUsers.Contains(accepted.Login ?? "")
            ? null
            : new CalloutQuestion(accepted.Account, accepted.Account, service.Xkey.Length > 0 ? service.Xkey : null, connect);
    }

    /// <summary>The same as for a client's own JWT for the one in the answer of a service. Who asked has checked its signatures.</summary>
    public LoginAttempt Find(CalloutAnswer answer, Jwt<UserClaims> user, IPAddress? address, long now)
    {
        if (_accounts.Find(answer.Question.Account) is not { Claims.Authorization: { AuthUsers.Count: > 0 } service } asked)
        {
            return new RefusedAttempt("Account has no authorization service any more", ProtocolError.None);
        }

        if (answer.Signer is { } signer && signer != asked.Name && !asked.TryFindSigner(signer, out _))
        {
            return new RefusedAttempt("Auth callout signing key is unknown");
        }

        var name = AccountOf(user);
        if (name != asked.Name && !service.Allow(name))
        {
            return new RefusedAttempt($"Account {name} not permitted as valid account option for auth callout for account {asked.Name}");
        }

        if (FindAccount(user, static () => true, out var account) is { } unknown)
        {
            return unknown;
        }

        return FindRights(user, account!, out var rights) is { } refusal
            ? refusal with { Account = name }
            : Admit(
                new AnsweredAttempt(user.Name), user, account!, rights!.WithOpenLimits(), new UserPlace(answer.Question.Client.IsWebSocket, address, now));
    }

    /// <summary>Whether clients in an account have the same rights there as they had before.</summary>
    public bool AreSameFor(string account, OperatorUsers before) =>
        before._systemAccount == _systemAccount && _accounts.AreSameFor(account, before._accounts);

    private static string AccountOf(Jwt<UserClaims> user) => user.Claims.IssuerAccount.Length > 0 ? user.Claims.IssuerAccount : user.Issuer;

    /// <param name="user">The user.</param>
    /// <param name="isSigned">Whether the user JWT has a valid signature: only then is an unknown account worth fetching.</param>
    /// <param name="account">Its account.</param>
    private RefusedAttempt? FindAccount(Jwt<UserClaims> user, Func<bool> isSigned, out SignedAccount? account)
    {
        var name = AccountOf(user);
        account = _accounts.Find(name);
        return account is null
            ? new RefusedAttempt($"Account {name} is not known", ProtocolError.AccountAuthenticationExpired)
            {
                Account = name, MayChange = _accounts.MayGrow && isSigned(),
            }
            : _accounts.HaveValidSignatures(account) ? null
            : new RefusedAttempt($"Account {name} rests on a claim that nobody has signed") { Account = name, MayChange = true };
    }

    /// <summary>The user's own rights, or those that its signing key gives.</summary>
    private static RefusedAttempt? FindRights(Jwt<UserClaims> user, SignedAccount account, out RightsClaims? rights)
    {
        rights = user.Claims;
        if (!account.TryFindSigner(user.Issuer, out var template))
        {
            return new RefusedAttempt("User JWT issuer is not known", ProtocolError.None);
        }

        if (template is not null)
        {
            if (!user.Claims.AreEmpty)
            {
                return new RefusedAttempt("scoped users require no permissions or limits set", ProtocolError.None);
            }

            rights = new PermissionTemplate(user, account.Jwt).Apply(template)?.WithOpenLimits();
        }

        return rights is { AreValid: true } ? null : new RefusedAttempt("User JWT generated invalid permissions");
    }

    private static RefusedAttempt? CheckAccount(Jwt<UserClaims> user, SignedAccount account, bool isBearer, long now)
    {
        if (account.Jwt.CheckTime(now) is { } problem)
        {
            return new RefusedAttempt($"Account JWT: {problem}", ProtocolError.AccountAuthenticationExpired) { MayChange = true };
        }

        if (isBearer && account.Claims.Limits.DisallowBearer)
        {
            return new RefusedAttempt("Account does not allow bearer tokens");
        }

        return account.Claims.Revocations.Include(user.Subject, user.IssuedAt)
            ? new RefusedAttempt("User authentication revoked", ProtocolError.UserAuthenticationRevoked)
            : null;
    }

    /// <summary>The attempt with all that the user may do, or why it may not be there.</summary>
    private static LoginAttempt Admit(LoginAttempt attempt, Jwt<UserClaims> user, SignedAccount account, RightsClaims rights, UserPlace place)
    {
        LoginEnd? end = null;
        var isBearer = attempt is JwtAttempt { IsBearer: true };
        var refusal = CheckAccount(user, account, isBearer, place.Now) ?? place.Check(user, rights, account.Jwt.Expires, out end);
        if (refusal is not null)
        {
            return refusal with { Account = account.Name };
        }

        var permissions = (rights.HavePermissions ? rights : account.Claims.DefaultPermissions).ToPermissions();
        if (account.Claims.Authorization.AuthUsers.Count > 0)
        {
            permissions = CalloutQuestion.Restrict(permissions);
        }

        return attempt with
        {
            Rules = permissions.AreUnrestricted ? null : new UserRules(permissions),
            Account = account.Name,
            Limits = rights.ToLimits(),
            End = end,
        };
    }
}
