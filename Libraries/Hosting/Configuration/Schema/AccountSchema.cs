using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;
using NATS.NKeys;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary><c>accounts { name { } }</c>: tenants, each with users and limits.</summary>
internal static class AccountSchema
{
    private sealed record Tenant(AccountOptions Options, IReadOnlyList<ConfiguredUser> Users, UserPermissions Default);

    private static readonly OptionSchema<AccountLimits> Limits = new(
        Option.Int32<AccountLimits>("max_connections", (l, value) => l with { MaxConnections = LimitOf(value) }).Or("max_conn")
            .Means("Clients of the account at a time on this server. Default, and -1: no limit."),
        Option.Int32<AccountLimits>("max_subscriptions", (l, value) => l with { MaxSubscriptions = LimitOf(value) }).Or("max_subs")
            .Means("Subscriptions of each of its connections. Default, and -1: no limit."),
        Option.Int32<AccountLimits>("max_payload", (l, value) => l with { MaxPayloadBytes = LimitOf(value) }).Or("max_pay")
            .Means("Largest message with its headers. Default, and -1: that of the server."),
        Option.Integer<AccountLimits>("max_messages_per_second", (l, value) => l with { MaxMessagesPerSecond = value > 0 ? value : null })
            .Means("Messages a second that its clients publish to this server, all together: it reads more slowly from those that are faster. Default, 0 and "
                + "-1: no limit."),
        Option.Integer<AccountLimits>("max_bytes_per_second", (l, value) => l with { MaxBytesPerSecond = value > 0 ? value : null })
            .Means("The same for the bytes of these messages."),
        Option.Int32<AccountLimits>("max_leafnodes", (l, value) => l with { MaxLeaves = LimitOf(value) }).Or("max_leafs")
            .Means("Leaf connections of the account at a time on this server. Default, and -1: no limit."));

    private static readonly OptionSchema<Tenant> Keys = new(
        new ConfigOption<Tenant>
        {
            Name = "users", Type = OptionType.Any, Children = UserSchema.Keys,
            Apply = (t, entry, reader) => t with { Users = UserSchema.Read(entry, reader) }
        }
            .Means("List of users, a block each. A name belongs to one account."),
        Option.Block<Tenant>("default_permissions", PermissionSchema.Keys, (t, entry, reader) =>
            t with { Default = reader.ReadBlock(PermissionSchema.Keys, entry, "default_permissions", new UserPermissions()) })
            .Means("Permissions of the `users` that have none of their own."),
        Option.Block<Tenant>("limits", Limits, (t, entry, reader) =>
            t with { Options = t.Options with { Limits = reader.ReadBlock(Limits, entry, "limits", t.Options.Limits) } })
            .Means("Limits for the clients of the account."),
        Option.Checked<Tenant>("nkey", OptionType.String, CheckKey)
            .Means("Public key `A…` of the account. It is checked, and not needed."),
        Part("exports", AccountSharingSchema.Exports, (o, entry, reader) => o with { Exports = AccountSharingSchema.ReadExports(entry, reader) })
            .Means("Subjects that other accounts may import: a list of blocks."),
        Part("imports", AccountSharingSchema.Imports, (o, entry, reader) => o with { Imports = AccountSharingSchema.ReadImports(entry, reader) })
            .Means("Subjects of other accounts that this one uses: a list of blocks."),
        Part("mappings", MappingSchema.Keys, (o, entry, reader) => o with { Mappings = MappingSchema.Read(entry, reader) }).Or("maps")
            .Means(MappingSchema.Meaning),
        Part("jetstream", StorageSchema.Keys, (o, entry, reader) => o with { Storage = StorageSchema.Read(entry, reader) })
            .Means("Let the account have [JetStream](../programs/jetstream.md): `true`, `enabled`, or a block of limits."),
        Part("msg_trace", AccountSharingSchema.Trace, (o, entry, reader) => o with { Trace = AccountSharingSchema.ReadTrace(entry, reader) }).Or("trace_dest")
            .Means("Trace the messages that have a sampled `traceparent` header: the subject for the events, or a block."));

    public static readonly ConfigOption<ServerOptions> Accounts = new ConfigOption<ServerOptions>
    {
        Name = "accounts", Type = OptionType.Any, Children = Keys, Apply = Read,
    }
        .Means("Tenants whose clients see no message of each other: a block for each, under its name, or a list of names.")
        .Reloads("Gateway.Accounts").Reloads("Gateway.Users", "authorization users");

    private static ServerOptions Read(ServerOptions options, ConfigEntry entry, SchemaReader reader)
    {
        IReadOnlyList<Tenant> tenants = OptionValue.Typed(entry.Value) switch
        {
            ConfigMap map => [.. map.Entries.Where(static one => !one.IsUsedAsVariable).Select(one => ReadTenant(one, reader)).OfType<Tenant>()],
            ConfigArray list => [.. list.Items.Select(name => NewTenant((name as ConfigString)?.Text ?? "", entry, reader)).OfType<Tenant>()],
            _ => Refuse(entry, reader),
        };
        foreach (var twice in tenants.GroupBy(static tenant => tenant.Options.Name).Where(static group => group.Count() > 1))
        {
            reader.AddError(entry, $"account \"{twice.Key}\" is defined twice");
        }

        var isBesideOne = (options.Gateway.User ?? options.Gateway.AuthToken) is not null
            && reader.Report.LocationOf("authorization").Source == entry.Location.Source;
        if (isBesideOne && tenants.Any(static tenant => tenant.Users.Count > 0))
        {
            reader.AddError(entry, $"authorization cannot have a {(options.Gateway.User is null ? "token" : "user")} beside accounts with users");
        }

        // Accounts of an earlier layer are replaced; the users of authorization stay, since they belong to none of those accounts.
        var known = options.Gateway.Users.Where(static user => user.Account == AccountNames.Global);
        var users = tenants.SelectMany(static tenant => tenant.Users.Select(user => user.ToUser(tenant.Default) with { Account = tenant.Options.Name }));
        List<AccountOptions> accounts = [.. tenants.Select(static tenant => tenant.Options)];
        return options with { Gateway = options.Gateway with { Accounts = accounts, Users = [.. known, .. users] } };
    }

    private static Tenant? ReadTenant(ConfigEntry entry, SchemaReader reader) =>
        NewTenant(entry.Key, entry, reader) is { } tenant ? reader.ReadBlock(Keys, entry, $"accounts.{entry.Key}", tenant) : null;

    private static Tenant? NewTenant(string name, ConfigEntry entry, SchemaReader reader)
    {
        if (name == AccountNames.Global)
        {
            reader.AddError(entry, $"account name \"{name}\" is reserved");
            return null;
        }

        if (name.Length == 0 || name.Any(char.IsWhiteSpace))
        {
            reader.AddError(entry, $"account name \"{name}\" is invalid: it cannot be empty or have spaces");
            return null;
        }

        return new Tenant(new AccountOptions { Name = name }, [], new UserPermissions());
    }

    private static Tenant[] Refuse(ConfigEntry entry, SchemaReader reader)
    {
        reader.Refuse(entry, "a block or a list of names");
        return [];
    }

    /// <summary>Validates an account's nkey. The key is not kept, since configured accounts are known by name.</summary>
    private static Tenant CheckKey(Tenant tenant, object value, ConfigEntry entry, SchemaReader reader)
    {
        if (UserKey.TryParse((string)value, PrefixByte.Account) is null)
        {
            reader.AddError(entry, "nkey must be the public key of an account: it begins with A");
        }

        return tenant;
    }

    private static ConfigOption<Tenant> Part(string name, IOptionNames children, Func<AccountOptions, ConfigEntry, SchemaReader, AccountOptions> set) => new()
    {
        Name = name, Type = OptionType.Any, Children = children, Apply = (t, entry, reader) => t with { Options = set(t.Options, entry, reader) },
    };

    private static int? LimitOf(int value) => value < 0 ? null : value;
}
