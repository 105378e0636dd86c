using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>
/// <c>authorization { }</c>: one user with a password, several users with permissions, or a token. A user or token from a later layer is added to the user list
/// of an earlier layer: with <c>--user</c> and <c>--pass</c> NATS Streaming logs in at the server whose users are in the file. A single user and a token
/// replace each other.
/// </summary>
internal static class AuthorizationSchema
{
    private sealed record Credentials(
        string? User = null,
        string? Password = null,
        string? Token = null,
        TimeSpan? Timeout = null,
        IReadOnlyList<ConfiguredUser>? Users = null,
        ConfigEntry? DefaultPlace = null,
        UserPermissions? Default = null,
        CalloutOptions? Callout = null,
        bool? IsProxyRequired = null)
    {
        public bool HasUser => User is not null || Password is not null;
    }

    private static readonly OptionSchema<Credentials> Keys = new(
        Option.String<Credentials>("user", (c, value) => c with { User = value }).Or("username")
            .Means("User name that clients must send.").Reloads("Gateway.User", "authorization username"),
        Option.String<Credentials>("password", (c, value) => c with { Password = value }).Or("pass")
            .Means("Password of that user, plain or as a bcrypt hash.").Reloads("Gateway.Password", "authorization password").Secret("Gateway.Password"),
        Option.String<Credentials>("token", (c, value) => c with { Token = value })
            .Means("Token that clients must send instead of a user name and password.").Reloads("Gateway.AuthToken", "authorization token")
            .Secret("Gateway.AuthToken"),
        Option.Seconds<Credentials>("timeout", (c, value) => c with { Timeout = value })
            .Means("Seconds a client has to send CONNECT. With `tls`, the default is one second more than `tls.timeout`.", "2")
            .Reloads("Gateway.AuthTimeout", "authorization timeout"),
        new ConfigOption<Credentials>
        {
            Name = "users", Type = OptionType.Any, Children = UserSchema.Keys,
            Apply = (c, entry, reader) => c with { Users = UserSchema.ReadAtLeastOne(entry, reader) }
        }
            .Means("List of users, a block each. Excludes `user`, `password` and `token`.").Reloads("Gateway.Users", "authorization users"),
        Option.Block<Credentials>("default_permissions", PermissionSchema.Keys, ReadDefault).Or("default_permission", "permissions")
            .Means("Permissions of the `users` that have none of their own.").Reloads("Gateway.Users", "authorization users"),
        Option.Block<Credentials>("auth_callout", CalloutSchema.Keys, static (c, entry, reader) => c with { Callout = CalloutSchema.Read(entry, reader) })
            .Or("auth_hook")
            .Means("[Service](../operate/users.md#let-a-service-decide) that decides who may log in."),
        Option.Boolean<Credentials>("proxy_required", (c, value) => c with { IsProxyRequired = value })
            .Means("All clients must come through one of the `proxies`.", "false"));

    public static readonly ConfigOption<ServerOptions> Authorization = Option.Block<ServerOptions>("authorization", Keys, Read)
        .Means("Credentials of clients. Without this block everybody may connect.");

    private static Credentials ReadDefault(Credentials credentials, ConfigEntry entry, SchemaReader reader) => credentials with
    {
        DefaultPlace = entry,
        Default = reader.ReadBlock(PermissionSchema.Keys, entry, "default_permissions", new UserPermissions()),
    };

    private static ServerOptions Read(ServerOptions options, ConfigEntry entry, SchemaReader reader)
    {
        var given = reader.ReadBlock(Keys, entry, "authorization", new Credentials());
        Check(given, entry, reader);
        var isBesideAccounts = options.Gateway.Users.Any(static user => user.Account != AccountNames.Global)
            && reader.Report.LocationOf("accounts").Source == entry.Location.Source;
        if (isBesideAccounts && (given.User ?? given.Token) is not null)
        {
            reader.AddError(entry, $"authorization cannot have a {(given.User is null ? "token" : "user")} beside accounts with users");
        }

        var gateway = given.Timeout is { } timeout ? options.Gateway with { AuthTimeout = timeout } : options.Gateway;
        gateway = given.Callout is { } callout ? gateway with { Callout = callout } : gateway;
        gateway = gateway with { IsProxyRequired = given.IsProxyRequired ?? gateway.IsProxyRequired };
        var hasSeveral = gateway.Users.Count > 0;
        if (given.Users is { } users)
        {
            IReadOnlyList<GatewayUser> several =
            [
                .. users.Select(user => user.ToUser(given.Default ?? new UserPermissions())),
                .. gateway.Users.Where(static user => user.Account != AccountNames.Global),
            ];
            gateway = gateway with { User = null, Password = null, AuthToken = null, Users = several };
        }
        else if (given.HasUser)
        {
            gateway = hasSeveral
                ? gateway with { Users = Join(gateway.Users, given) }
                : gateway with { User = given.User ?? gateway.User, Password = given.Password ?? gateway.Password, AuthToken = null };
        }
        else if (given.Token is not null)
        {
            gateway = hasSeveral ? gateway with { AuthToken = given.Token } : gateway with { User = null, Password = null, AuthToken = given.Token };
        }

        return options with { Gateway = gateway };
    }

    /// <summary>Adds an unrestricted user to the list. A user who is in the list already keeps their settings, and gets the new password.</summary>
    private static IReadOnlyList<GatewayUser> Join(IReadOnlyList<GatewayUser> users, Credentials given)
    {
        if (given.User is not { } name)
        {
            return users;
        }

        var known = users.FirstOrDefault(user => user.Name == name) ?? new GatewayUser { Name = name };
        return [.. users.Where(user => user != known), known with { Password = given.Password ?? known.Password }];
    }

    private static void Check(Credentials given, ConfigEntry entry, SchemaReader reader)
    {
        if (given.HasUser && given.Token is not null)
        {
            reader.AddError(entry, "authorization can have a user or a token, not both");
        }

        // A password alone does not count as a user: files define variables in this block, and one may be called PASS.
        if (given.User is not null && given.Users is not null)
        {
            reader.AddError(entry, "authorization can have user or users, not both");
        }

        if (given.Token is not null && given.Users is not null)
        {
            reader.AddError(entry, "authorization can have token or users, not both");
        }

        if (given is { DefaultPlace: { } place, Users: null })
        {
            reader.AddError(place,
                $"{place.Key} has no effect without users: it is for those of the list that have no permissions of their own");
        }
    }
}
