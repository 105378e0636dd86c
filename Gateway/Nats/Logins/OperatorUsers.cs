using System.Net;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using NATS.NKeys;

namespace Bayou.Gateway.Logins;

/// <summary>Authenticates users of accounts that an operator has signed. The server stores no users: each client brings a JWT signed by its account.</summary>
/// <param name="accounts">The accounts.</param>
/// <param name="systemAccount">The system account, which is open to its users even if it is not pinned.</param>
internal sealed class OperatorUsers(OperatorAccounts accounts, string systemAccount)
{
    private readonly OperatorAccounts _accounts = accounts;
    private readonly string _systemAccount = systemAccount;

    /// <summary>Checks a client's JWT, and returns a login attempt in which only the signatures are left to verify.</summary>
    /// <param name="connect">The client's CONNECT options.</param>
    /// <param name="nonce">The text that the client was told to sign.</param>
    /// <param name="address">Address of the client; null if it is unknown.</param>
    /// <param name="now">The time in seconds since 1970.</param>
    public LoginAttempt Find(ConnectOptions connect, string? nonce, IPAddress? address, long now)
    {
        // The JWT determines the account; a client may not choose one.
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
                user, account!, rights, new LoginContext(connect, address, now));
    }

    /// <summary>The question for the auth callout service of a client's account; null if there is no service, or the client is one of its auth users.</summary>
    /// <param name="connect">The client's CONNECT options.</param>
    /// <param name="accepted">The login that this server has accepted.</param>
    public CalloutQuestion? FindQuestion(ConnectOptions connect, LoginAttempt accepted)
    {
        var service = _accounts.Find(accepted.Account)?.Claims.Authorization;
        return service is not { AuthUsers.Count: > 0 } || service.AuthUsers.Contains(accepted.Login ?? "")
            ? null
            : new CalloutQuestion(accepted.Account, accepted.Account, service.Xkey.Length > 0 ? service.Xkey : null, connect);
    }

    /// <summary>Checks the user JWT in a service's answer like a client's own JWT. The callout client has already verified its signatures.</summary>
    public LoginAttempt Find(CalloutAnswer answer, Jwt<UserClaims> user, IPAddress? address, long now)
    {
        var name = AccountOf(user);
        if (CheckService(_accounts.Find(answer.Question.Account), answer.Signer, name) is { } mistake)
        {
            return new RefusedAttempt(mistake, ProtocolError.None) { Account = name };
        }

        if (FindAccount(user, static () => true, out var account) is { } unknown)
        {
            return unknown;
        }

        return FindRights(user, account!, out var rights) is { } refusal
            ? refusal with { Account = name }
            : Admit(
                new AnsweredAttempt(user.Name), user, account!, rights!.WithOpenLimits(), new LoginContext(answer.Question.Client, address, now));
    }

    /// <summary>Refuses a new login to an account whose operator has expired. As in nats-server, the clients that are in stay.</summary>
    public LoginAttempt CheckOperator(LoginAttempt attempt, long now) =>
        attempt is not RefusedAttempt && _accounts.Find(attempt.Account) is { } account && !_accounts.Trust(account.Jwt.Issuer, now)
            ? new RefusedAttempt("The JWT of the account's operator has expired") { Account = attempt.Account }
            : attempt;

    /// <summary>Whether clients of an account have the same rights as before.</summary>
    public bool AreSameFor(string account, OperatorUsers before) =>
        before._systemAccount == _systemAccount && _accounts.AreSameFor(account, before._accounts);

    private static string AccountOf(Jwt<UserClaims> user) => user.Claims.IssuerAccount.Length > 0 ? user.Claims.IssuerAccount : user.Issuer;

    /// <summary>Why the service of the account that was asked may not admit users to an account; null if it may.</summary>
    private static string? CheckService(SignedAccount? asked, string signer, string account) =>
        asked is not { Claims.Authorization: { AuthUsers.Count: > 0 } service } ? "Account has no authorization service any more"
        : !asked.IsSpokenForBy(signer) ? CalloutAnswer.UnknownSigner
        : account != asked.Name && !service.Allow(account)
            ? $"Account {account} not permitted as valid account option for auth callout for account {asked.Name}"
        : null;

    /// <param name="user">The user.</param>
    /// <param name="isSigned">Whether the user JWT has a valid signature: only then is an unknown account worth fetching.</param>
    /// <param name="account">The user's account.</param>
    private RefusedAttempt? FindAccount(Jwt<UserClaims> user, Func<bool> isSigned, out SignedAccount? account)
    {
        var name = AccountOf(user);
        account = _accounts.Find(name);
        return account is null
            ? new RefusedAttempt($"Account {name} is not known", ProtocolError.AccountAuthenticationExpired)
            {
                Account = name, MayChange = _accounts.MayGrow && isSigned(),
            }
            : !_accounts.HaveValidSignatures(account)
                ? new RefusedAttempt($"Account {name} rests on a claim that nobody has signed") { Account = name, MayChange = true }
            : account.Mistake is { } mistake
                ? new RefusedAttempt($"Account JWT: {mistake}", ProtocolError.AccountAuthenticationExpired)
                {
                    Account = name, MayChange = _accounts.MayGrow && isSigned(),
                }
            : null;
    }

    /// <summary>Finds the user's rights: those in its own JWT, or those from the template of its signing key.</summary>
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

    /// <summary>Completes the attempt with the user's permissions, limits and expiry, or returns a refusal.</summary>
    private static LoginAttempt Admit(LoginAttempt attempt, Jwt<UserClaims> user, SignedAccount account, RightsClaims rights, LoginContext place)
    {
        LoginEnd? end = null;
        var isBearer = attempt is JwtAttempt { IsBearer: true };
        var limits = rights.ToLimits();
        var refusal = CheckAccount(user, account, isBearer, place.Now) ?? place.Check(user, rights, account.Jwt.Expires, out end)
            ?? (user.Claims.AddLimits(ref limits) is { } mistake ? new RefusedAttempt(mistake) : null);
        if (refusal is not null)
        {
            return refusal with { Account = account.Name };
        }

        var own = (rights.HavePermissions ? rights : account.Claims.DefaultPermissions).ToPermissions();
        var enforced = account.Claims.Authorization.AuthUsers.Count == 0 ? own
            : attempt is AnsweredAttempt ? CalloutQuestion.Exclude(own)
            : CalloutQuestion.Restrict(own);
        return attempt with
        {
            Rules = UserRules.Of(own, enforced),
            Labels = new UserLabels(user.Name, user.Claims.Tags, user.Issuer),
            Account = account.Name,
            Identity = attempt is JwtAttempt ? user.Subject : user.Name is [_, ..] ? user.Name : null,
            Limits = limits,
            End = end,
            NeedsProxy = rights.ProxyRequired,
        };
    }
}
