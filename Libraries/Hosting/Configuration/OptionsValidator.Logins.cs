using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Pages.Administration;
using Bayou.Gateway.Settings;

namespace Bayou.Hosting.Configuration;

/// <summary>Users, accounts and administrators.</summary>
internal sealed partial class OptionsValidator
{
    private void ValidateSystemAccount(ServerOptions options)
    {
        if (options is { HasNoSystemAccount: true, Gateway.SystemAccount: AccountNames.System }
            && options.Gateway.Users.Any(static user => user.Account == AccountNames.System))
        {
            Add("no_system_account", $"no_system_account excludes users in {AccountNames.System}, who would be administrators");
        }
    }

    /// <summary>Checks the credentials that the clients of one port give in place of those of other clients.</summary>
    private void ValidateLogin(GatewayOptions gateway, string port, string? user, string? password, string? token, string? guest)
    {
        var block = $"{port}.authorization";
        if (token == "" || password == "")
        {
            Add(block, $"password or token of {block} is empty");
        }

        if (user is null && password is not null)
        {
            Add(block, $"{block} needs a user for its password");
        }

        if (user is not null && token is not null)
        {
            Add(block, $"{block} can have user or token, not both");
        }

        if (gateway.Users.Count > 0 && (user ?? token) is not null)
        {
            Add(block, $"{block} cannot have user or token beside the users of authorization or accounts");
        }

        if (guest is not null && !gateway.Users.Any(known => known.Name == guest))
        {
            Add($"{port}.no_auth_user", $"{port}.no_auth_user must be a user of authorization or accounts, not \"{guest}\"");
        }
    }

    /// <summary>Refuses empty secrets, which would let everybody in. A start script with an unset variable produces them.</summary>
    private void ValidateSecrets(GatewayOptions gateway)
    {
        if (gateway.AuthToken is "")
        {
            Add("authorization.token", "authorization.token is empty, and everybody could connect");
        }

        if (gateway.Password is "")
        {
            Add("authorization.password", "authorization.password is empty");
        }

        // The no_auth_user may have an empty password: clients without credentials log in as that user, so its password protects nothing.
        if (gateway.Tls is not { MapUsers: true } && gateway.Users.FirstOrDefault(user => user.Password is "" && user.Name != gateway.NoAuthUser) is { } open)
        {
            Add("authorization.users", $"password of user \"{open.Name}\" is empty");
        }

        if (gateway.Users.GroupBy(static user => user.Name).FirstOrDefault(static group => group.Count() > 1)?.First() is { } twice)
        {
            Add("accounts", $"{(twice.IsKey ? "nkey" : "user")} \"{twice.Name}\" is defined twice");
        }

        if (gateway is { NoAuthUser: { } guest, Operator.IsUsed: false } && !gateway.Users.Any(user => user.Name == guest))
        {
            Add("no_auth_user", $"no_auth_user: \"{guest}\" " + (gateway.Users.Count == 0
                ? "present, but users/nkeys are not defined"
                : "not present as user or nkey in authorization block or account configuration"));
        }

        if (gateway is { IsLoginRequired: false, Password: not null })
        {
            report.AddWarning(report.LocationOf("authorization.password"), "authorization.password has no effect without user, and everybody can connect");
        }
    }

    /// <summary>Checks the auth callout. As with nats-server, a missing account or user of the service is only a warning.</summary>
    private void ValidateCallout(GatewayOptions gateway, CalloutOptions callout)
    {
        const string Block = "authorization.auth_callout";
        if (gateway.Operator.IsUsed)
        {
            Add(Block, "auth_callout cannot be used with operator, whose accounts have it in their JWTs");
            return;
        }

        if (callout.AllowedAccounts.FirstOrDefault(name => !HasAccount(gateway, name)) is { } unknown)
        {
            Add($"{Block}.allowed_accounts", $"allowed_accounts must be some of the accounts, not \"{unknown}\"");
        }

        if (callout.Account is not (AccountNames.Global or AccountNames.System) && !HasAccount(gateway, callout.Account))
        {
            report.AddWarning(report.LocationOf($"{Block}.account"), $"auth_callout lets nobody in: there is no account \"{callout.Account}\"");
        }

        foreach (var user in callout.AuthUsers.Where(name => name != gateway.User && !gateway.Users.Any(user => user.Name == name)))
        {
            report.AddWarning(report.LocationOf($"{Block}.auth_users"), $"auth_users has \"{user}\", who is no user of authorization or accounts");
        }
    }

    private static bool HasAccount(GatewayOptions gateway, string name) => gateway.Accounts.Any(account => account.Name == name);

    private void ValidateAccounts(GatewayOptions gateway)
    {
        if (gateway.Operator.IsUsed)
        {
            foreach (var problem in OperatorRules.Check(gateway))
            {
                Add("operator", problem);
            }

            if (gateway.Operator is { Url: not null, Accounts.Count: > 0 })
            {
                report.AddWarning(
                    report.LocationOf("resolver_preload"),
                    "resolver_preload holds while the resolver's URL is down, and lets in users who were revoked since; nats-server refuses the two together");
            }

            return;
        }

        if (gateway.Operator.Sentinel is not null)
        {
            report.AddWarning(report.LocationOf("default_sentinel"), "default_sentinel has no effect without operator");
        }

        if (gateway.SystemAccount != AccountNames.System && !gateway.Accounts.Any(account => account.Name == gateway.SystemAccount))
        {
            Add("system_account", $"system_account must be one of the accounts, not \"{gateway.SystemAccount}\"");
        }

        foreach (var problem in AccountRules.Check(gateway.Accounts))
        {
            Add("accounts", problem);
        }

        foreach (var problem in AccountRules.CheckMappings(gateway.Mappings))
        {
            Add("mappings", problem);
        }
    }

    private void RequireAdministrator(string path, string what, GatewayOptions gateway)
    {
        if (AdministratorCredentials.AnybodyHas(gateway))
        {
            return;
        }

        Add(path, gateway.IsLoginRequired
            ? $"{what} needs an administrator: a user without restrictions in authorization.users"
            : $"{what} needs an authorization block: administrators log in with its user or token");
    }
}
