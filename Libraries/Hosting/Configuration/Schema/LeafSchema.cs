using System.Text;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary><c>leafnodes { }</c>: the port for leaves, and the remotes. Also <c>default_js_domain</c>, which has a meaning only with them.</summary>
internal static class LeafSchema
{
    private sealed record Login(
        string? User = null, string? Password = null, string? Key = null, string? Account = null, bool NeedsProxy = false, TimeSpan Timeout = default,
        IReadOnlyList<Login>? Users = null, AccountLimits? Limits = null);

    private const string Logins = "Gateway.Leaves.Users";
    private const string LoginsName = "leafnodes users";

    private static readonly Version OldestMinimum = new(2, 8, 0);

    private static readonly ConfigOption<Login> NeedsProxy = Option.Boolean<Login>("proxy_required", (l, value) => l with { NeedsProxy = value })
        .Means("The leaf must come through one of the `proxies`.", "false");

    private static readonly ConfigOption<Login>[] OfUser =
    [
        Option.String<Login>("user", (l, value) => l with { User = value }).Or("username")
            .Means("User name that a leaf must send.").Reloads(Logins, LoginsName),
        Option.String<Login>("password", (l, value) => l with { Password = value }).Or("pass")
            .Means("Password of that user, plain or as a bcrypt hash.").Secret().Reloads(Logins, LoginsName),
        Option.String<Login>("account", (l, value) => l with { Account = value.Length == 0 ? null : value })
            .Means("Account that such a leaf joins. Default: the global account. Without a user, a change needs a restart.").Reloads(Logins, LoginsName),
        Option.Block<Login>("limits", UserSchema.Limits, (l, entry, reader) => l with { Limits = UserSchema.ReadLimits(entry, reader) })
            .Means("[Limits of that user](../operate/users.md#limits).").Reloads(Logins, LoginsName),
    ];

    private static readonly OptionSchema<Login> UserKeys = new([.. OfUser, NeedsProxy.Reloads(Logins, LoginsName)]);

    private static readonly OptionSchema<Login> LoginKeys = new(
    [
        .. OfUser,
        NeedsProxy,
        Option.Checked<Login>("nkey", OptionType.String, SetKey)
            .Means("Public key `U…` instead of a name and password.").Reloads(Logins, LoginsName),
        new ConfigOption<Login>
        {
            Name = "users",
            Type = OptionType.Any,
            Children = UserKeys,
            Apply = (l, entry, reader) => l with { Users = [.. reader.ReadList(UserKeys, entry, new Login(), "user and password")] },
        }
            .Means("List of users, a block each. Excludes `user` and `nkey`.").Reloads(Logins, LoginsName),
        Option.Seconds<Login>("timeout", (l, value) => l with { Timeout = value })
            .Means("Seconds that a leaf has to log in.", "10").Reloads("Gateway.Leaves.AuthTimeout", "leafnodes timeout"),
    ]);

    private static readonly OptionSchema<LeafOptions> Keys = new(
        Option.Checked<LeafOptions>("listen", OptionType.Address, SetListen)
            .Means("Address for leaves: `host:port`, or a port."),
        Option.Int32<LeafOptions>("port", (l, value) => l with { Port = ListenAddress.ToPort(value) }).Within(-1, 65535)
            .Means("Port for leaves, usually 7422; -1 picks a free one, 0 accepts none, over WebSocket neither.", "0"),
        Option.Checked<LeafOptions>("host", OptionType.String, (l, value, entry, reader) => SetHost(l, (string)value, entry, reader)).Or("net")
            .Means("Address for leaves.", "0.0.0.0"),
        Option.String<LeafOptions>("advertise", (l, value) => l with { Advertise = value.Length == 0 ? null : value }).Or("leafnode_advertise")
            .Means("`host:port` that leaves are told to connect to."),
        Option.Boolean<LeafOptions>("no_advertise", (l, value) => l with { NoAdvertise = value })
            .Means("Do not tell the leaves of the cluster's other servers about this one.", "false"),
        Option.Block<LeafOptions>("authorization", LoginKeys, ReadLogin)
            .Means("Credentials of leaves. Without a user here they log in like clients."),
        Option.Block<LeafOptions>("tls", TlsSchema.Clients, (l, entry, reader) => l with { Tls = TlsSchema.Read(TlsSchema.Clients, entry, reader) })
            .Means("TLS for leaves."),
        Option.Checked<LeafOptions>("min_version", OptionType.String, SetVersion).Or("minimum_version")
            .Means("Oldest version of nats-server that is accepted as a leaf. Default: any."),
        Option.Checked<LeafOptions>("compression", OptionType.Any, (l, _, entry, reader) => l with { Compression = ReadCompression(entry, reader) })
            .Means("`s2_auto` compresses connections that are slow or have a round trip above 10 ms, `s2_fast` always, `accept` if the other side asks "
                + "for it; or `off`. `s2_better` and `s2_best` count as `s2_fast`.", "s2_auto")
            .Reloads("Gateway.Leaves.Compression", "leafnodes compression"),
        Option.Boolean<LeafOptions>("isolate_leafnode_interest", (l, value) => l with { IsIsolated = value }).Or("isolate")
            .Means("Tell no leaf connection of the subscriptions behind another.", "false"),
        Option.Duration<LeafOptions>("ping_interval", (l, value) => value > TimeSpan.Zero ? l with { PingInterval = value } : l)
            .Means("Time between PINGs, unless `ping_interval` at the top is shorter. Not in nats-server.", "10s")
            .Reloads("Gateway.Leaves.PingInterval", "leafnodes ping_interval"),
        Option.Int32<LeafOptions>("ping_max", (l, value) => l with { MaxPingsOut = value }).Within(2, int.MaxValue)
            .Means("Such intervals without a sign of life that end a connection. Not in nats-server.", "4")
            .Reloads("Gateway.Leaves.MaxPingsOut", "leafnodes ping_max"),
        new ConfigOption<LeafOptions>
        {
            Name = "remotes",
            Type = OptionType.Any,
            Children = LeafRemoteSchema.Keys,
            Apply = (l, entry, reader) => l with { Remotes = LeafRemoteSchema.Read(entry, reader) },
        }
            .Means("Systems that this server connects to as a leaf, a block each.").Reloads("Gateway.Leaves.Remotes", "leafnodes remotes"),
        Option.Duration<LeafOptions>("reconnect", (l, value) => value > TimeSpan.Zero ? l with { ReconnectInterval = value } : l)
            .Or("reconnect_delay", "reconnect_interval")
            .Means("Longest pause between two attempts to connect to a remote.", "1s"),
        Option.Duration<LeafOptions>("dial_timeout", (l, value) => value > TimeSpan.Zero ? l with { DialTimeout = value } : l)
            .Means("Time for the TCP connection to a remote.", "5s").Reloads("Gateway.Leaves.DialTimeout", "leafnodes dial_timeout"),
        Option.NotYet<LeafOptions>("write_deadline", OptionType.Duration, WritesWait),
        Option.NotYet<LeafOptions>("write_timeout", OptionType.String, WritesWait));

    private const string WritesWait = "a slow connection stays connected, and a dead one is found by ping_interval and ping_max";

    public static readonly ConfigOption<ServerOptions> Block = Option.Block<ServerOptions>("leafnodes", Keys, static (o, entry, reader) =>
        o with { Gateway = o.Gateway with { Leaves = reader.ReadBlock(Keys, entry, "leafnodes", o.Gateway.Leaves with { IsUsed = true }) } }).Or("leaf")
        .Means("Accept other systems as [leaf nodes](../operate/leaves.md), or be a leaf of theirs.");

    public static readonly ConfigOption<ServerOptions> DefaultDomains = Option.Checked<ServerOptions>("default_js_domain", OptionType.Block, SetDomains)
        .Means("Domain that gets the requests of an account without JetStream: `{ SHOP: centre }`. With `\"\"` they pass leaf connections as they are.");

    /// <summary>Reads a switch, the name of a mode, or a block with one.</summary>
    public static LeafCompression ReadCompression(ConfigEntry entry, SchemaReader reader)
    {
        var value = OptionValue.Typed(entry.Value);
        while (value is ConfigMap block)
        {
            foreach (var other in block.Entries.Where(static one => !IsMode(one) && !one.IsUsedAsVariable))
            {
                reader.AddWithoutEffect(other, "there is one level of compression, used from a round trip of 10ms on");
            }

            if (block.Entries.LastOrDefault(IsMode) is not { } mode)
            {
                return LeafCompression.Auto;
            }

            (entry, value) = (mode, OptionValue.Typed(mode.Value));
        }

        switch (value is ConfigBoolean { IsTrue: var isOn } ? isOn ? "on" : "off" : (value as ConfigString)?.Text.ToLowerInvariant())
        {
            case "" or "on" or "enabled" or "true" or "auto" or "s2_auto":
                return LeafCompression.Auto;
            case "off" or "disabled" or "false" or "not supported" or "not_supported":
                return LeafCompression.Off;
            case "accept":
                return LeafCompression.Accept;
            case "s2_uncompressed" or "uncompressed":
                return LeafCompression.Uncompressed;
            case "fast" or "s2_fast" or "better" or "s2_better" or "best" or "s2_best":
                return LeafCompression.Always;
            default:
                reader.Refuse(entry, "off, accept, s2_auto or s2_fast");
                return LeafCompression.Off;
        }

        static bool IsMode(ConfigEntry one) => one.Key.Equals("mode", StringComparison.OrdinalIgnoreCase);
    }

    private static LeafOptions ReadLogin(LeafOptions options, ConfigEntry entry, SchemaReader reader)
    {
        var given = reader.ReadBlock(LoginKeys, entry, "authorization", new Login());
        var isSingle = !string.IsNullOrEmpty(given.User) || given.Key is not null;
        if (isSingle && given.Users is [_, ..])
        {
            reader.AddError(entry, "leafnodes.authorization can have user, nkey or users, not several of them");
        }

        if (!isSingle && given.Limits is not null)
        {
            reader.AddError(entry, "limits in leafnodes.authorization need a user or an nkey beside them");
        }

        GatewayUser[] users =
        [
            .. (isSingle ? [given] : given.Users ?? []).Select(static login => new GatewayUser
            {
                Name = string.IsNullOrEmpty(login.User) ? login.Key ?? "" : login.User,
                IsKey = string.IsNullOrEmpty(login.User) && login.Key is not null,
                Password = login.Password,
                Account = login.Account ?? AccountNames.Global,
                NeedsProxy = login.NeedsProxy,
                Limits = login.Limits,
            }),
        ];
        foreach (var twice in users.GroupBy(static user => user.Name, StringComparer.Ordinal).Where(static same => same.Count() > 1))
        {
            reader.AddError(entry, $"user \"{twice.Key}\" is defined twice in leafnodes.authorization");
        }

        return options with
        {
            Users = users,
            Account = isSingle ? AccountNames.Global : given.Account ?? AccountNames.Global,
            IsProxyRequired = given.NeedsProxy,
            AuthTimeout = given.Timeout > TimeSpan.Zero ? given.Timeout : options.AuthTimeout,
        };
    }

    private static Login SetKey(Login login, object value, ConfigEntry entry, SchemaReader reader)
    {
        if (UserKey.TryParse((string)value) is null)
        {
            reader.AddError(entry, "nkey must be the public key of a user: it begins with U");
            return login;
        }

        return login with { Key = (string)value };
    }

    private static LeafOptions SetVersion(LeafOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        if (!Version.TryParse(((string)value).TrimStart('v').Split('-')[0], out var version) || version < OldestMinimum)
        {
            reader.Refuse(entry, $"a version such as \"2.10.0\", at least \"{OldestMinimum}\"");
        }

        return options with { MinVersion = version };
    }

    private static ServerOptions SetDomains(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var domains = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var account in ((ConfigMap)value).Entries)
        {
            if (!reader.TryConvert(account, OptionType.String, out var domain))
            {
                continue;
            }

            if (domain is not "" && !SubjectRules.IsValidLiteral(Encoding.UTF8.GetBytes((string)domain)))
            {
                reader.Refuse(account, "the name of a domain");
            }

            domains[account.Key] = (string)domain;
        }

        return options with { Gateway = options.Gateway with { DefaultDomains = domains } };
    }

    private static LeafOptions SetListen(LeafOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var address = (ListenAddress)value;
        options = options with { Port = ListenAddress.ToPort(address.Port) };
        return address.Host is null ? options : SetHost(options, address.Host, entry, reader);
    }

    private static LeafOptions SetHost(LeafOptions options, string host, ConfigEntry entry, SchemaReader reader) =>
        reader.ResolveHost(entry, host) is { } address ? options with { Host = address } : options;
}
