using System.Net;
using System.Text;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Logins;

/// <summary>Users that an auth callout service admits to configured accounts.</summary>
internal sealed class CalloutUsers(GatewayOptions options, CalloutOptions callout)
{
    private readonly HashSet<string> _accounts =
        new([AccountNames.Global, options.SystemAccount, .. options.Accounts.Select(static account => account.Name)], StringComparer.Ordinal);

    /// <summary>Question about a client; null where the service has no say.</summary>
    /// <param name="given">The client's CONNECT options as it sent them.</param>
    /// <param name="connect">The same options with the user that the server derived from a certificate or from <c>no_auth_user</c>.</param>
    /// <param name="accepted">The accepted login as a configured user; null for none.</param>
    public CalloutQuestion? FindQuestion(ConnectOptions given, ConnectOptions connect, LoginAttempt? accepted)
    {
        // A token goes with any name, so a client that is accepted has only the name that it has proved.
        var name = (accepted is not null ? accepted.Identity : string.IsNullOrEmpty(connect.Login) ? given.Login : connect.Login) ?? "";
        var isSpared = !connect.IsLeaf && accepted is not null && accepted.Account != AccountNames.Global && callout.AllowedAccounts.Count > 0
            && !callout.AllowedAccounts.Contains(accepted.Account);
        return isSpared || callout.AuthUsers.Contains(name)
            ? null
            : new CalloutQuestion(callout.Account, callout.Issuer, callout.EncryptionKey, Complete(given, connect.User));
    }

    /// <summary>Checks whether the user that the service named may log in here. The callout client has already verified the signatures.</summary>
    public LoginAttempt Find(CalloutAnswer answer, Jwt<UserClaims> user, IPAddress? address, long now)
    {
        if (answer.Signer != callout.Issuer)
        {
            return new RefusedAttempt(CalloutAnswer.UnknownSigner, ProtocolError.None);
        }

        if (user.Issuer != callout.Issuer || user.Claims.IssuerAccount.Length > 0)
        {
            return new RefusedAttempt($"Wrong issuer for auth callout response, expected {callout.Issuer} got {user.Issuer}", ProtocolError.None);
        }

        if (!_accounts.Contains(user.Audience))
        {
            return new RefusedAttempt($"No valid account {GoQuote.Quote(Encoding.UTF8.GetBytes(user.Audience))} for auth callout response", ProtocolError.None);
        }

        var rights = user.Claims.WithOpenLimits();
        if (!rights.AreValid)
        {
            return new RefusedAttempt("User JWT has invalid permissions");
        }

        if (new LoginContext(answer.Question.Client, address, now).Check(user, rights, accountEnd: 0, out var end) is { } refusal)
        {
            return refusal with { Account = user.Audience };
        }

        var limits = rights.ToLimits();
        if (user.Claims.AddLimits(ref limits) is { } mistake)
        {
            return new RefusedAttempt(mistake) { Account = user.Audience };
        }

        var own = rights.ToPermissions();
        var rules = UserRules.Of(own, user.Audience == callout.Account ? CalloutQuestion.Exclude(own) : own);
        return new AnsweredAttempt(user.Name)
        {
            Rules = rules, Account = user.Audience, Limits = limits, End = end,
            NeedsProxy = rights.ProxyRequired, Identity = user.Name is [_, ..] ? user.Name : null,
            Labels = new UserLabels(user.Name, user.Claims.Tags, user.Issuer),
        };
    }

    /// <summary>Fills in the name of the configured user that the server chose for the client and, for the <c>no_auth_user</c>, also the password.</summary>
    private ConnectOptions Complete(ConnectOptions given, string? name) => string.IsNullOrEmpty(name) ? given : given with
    {
        User = name,
        Password = name == options.NoAuthUser && string.IsNullOrEmpty(given.Password)
            ? options.Users.FirstOrDefault(user => user.Name == name)?.Password
            : given.Password,
    };
}
