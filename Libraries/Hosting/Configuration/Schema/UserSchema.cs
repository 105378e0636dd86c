using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>The list of <c>users</c>, a map for each.</summary>
internal static class UserSchema
{
    /// <summary>Connection types that nats-server knows.</summary>
    private static readonly string[] ConnectionTypes = ["STANDARD", "WEBSOCKET", "LEAFNODE", "LEAFNODE_WS", "MQTT", "MQTT_WS", "IN_PROCESS"];

    public static readonly OptionSchema<AccountLimits> Limits = new(
        Option.Int32<AccountLimits>("max_connections", (l, value) => l with { MaxConnections = value < 0 ? null : value }).Or("max_conn")
            .Means("Connections of the user at a time on this server. Default, and -1: no limit."),
        Option.Integer<AccountLimits>("max_messages_per_second", (l, value) => l with { MaxMessagesPerSecond = value > 0 ? value : null })
            .Means("Messages a second that these connections publish, all together; further ones wait. Default, 0 and -1: no limit."),
        Option.Integer<AccountLimits>("max_bytes_per_second", (l, value) => l with { MaxBytesPerSecond = value > 0 ? value : null })
            .Means("The same for the bytes of these messages."));

    private static readonly OptionSchema<ConfiguredUser> UserKeys = new(
        Option.String<ConfiguredUser>("user", (u, value) => u with { Name = value }).Or("username")
            .Means("Name of the user."),
        Option.String<ConfiguredUser>("password", (u, value) => u with { Password = value }).Or("pass")
            .Means("Password, plain or as a bcrypt hash.").Secret(),
        Option.Block<ConfiguredUser>("permissions", PermissionSchema.Keys, ReadPermissions).Or("permission", "authorization")
            .Means("Permissions of the user. Default: `default_permissions`. An empty block allows everything."),
        Option.Block<ConfiguredUser>("limits", Limits, (u, entry, reader) => u with { Limits = ReadLimits(entry, reader) })
            .Means("[Limits of the user](../operate/users.md#limits), beside those of its account."),
        Option.Checked<ConfiguredUser>("allowed_connection_types", OptionType.Strings,
            (u, value, entry, reader) => CheckConnectionTypes(u, (string[])value, entry, reader)).Or("connection_types", "clients")
            .Means("Kinds of connections that the user may open: `STANDARD`, `WEBSOCKET`, `LEAFNODE`, `LEAFNODE_WS`, `MQTT`, `MQTT_WS`. Default: all."),
        Option.Checked<ConfiguredUser>("nkey", OptionType.String, (u, value, entry, reader) => SetKey(u, (string)value, entry, reader))
            .Means("Public key `U…` instead of a name and password. The client signs the `nonce` of INFO with the private key."),
        Option.Boolean<ConfiguredUser>("proxy_required", (u, value) => u with { NeedsProxy = value })
            .Means("The user must come through one of the `proxies`."));

    /// <summary>The keys of a user.</summary>
    public static IOptionNames Keys => UserKeys;

    /// <summary>Reads the users of <c>authorization</c>. An empty list would open a server that looks closed.</summary>
    public static IReadOnlyList<ConfiguredUser> ReadAtLeastOne(ConfigEntry entry, SchemaReader reader)
    {
        if (OptionValue.Typed(entry.Value) is ConfigArray { Items.Count: 0 })
        {
            reader.AddError(entry, $"{entry.Key} is an empty list: add a user, or remove the key to let everybody connect");
        }

        return Read(entry, reader);
    }

    public static IReadOnlyList<ConfiguredUser> Read(ConfigEntry entry, SchemaReader reader)
    {
        if (OptionValue.Typed(entry.Value) is not ConfigArray list)
        {
            reader.AddError(entry, $"{entry.Key} must be a list of blocks, one for each user, not {entry.Value.Kind}");
            return [];
        }

        var users = new Dictionary<string, ConfiguredUser>(StringComparer.Ordinal);
        foreach (var item in list.Items)
        {
            if (ReadUser(entry, item, reader) is { } user && !users.TryAdd(user.Name, user))
            {
                reader.AddError(entry, $"{(user.IsKey ? "nkey" : "user")} \"{user.Name}\" is defined twice");
            }
        }

        return [.. users.Values];
    }

    public static AccountLimits ReadLimits(ConfigEntry entry, SchemaReader reader) => reader.ReadBlock(Limits, entry, "limits", new AccountLimits());

    private static ConfiguredUser? ReadUser(ConfigEntry list, ConfigValue item, SchemaReader reader)
    {
        if (OptionValue.Typed(item) is not ConfigMap map)
        {
            reader.AddError(list, $"{list.Key} must be a list of blocks, one for each user, and has {item.Kind}");
            return null;
        }

        var place = new ConfigEntry(list.Key, map.Entries.Count > 0 ? map.Entries[0].Location : list.Location, map);
        var user = reader.ReadBlock(UserKeys, place, "users", new ConfiguredUser());
        if (user.Key is { } key && user is { Name: "", Password: null })
        {
            return user with { Name = key };
        }

        if (user is { Key: null, Name.Length: > 0 })
        {
            return user;
        }

        reader.AddError(place, user.IsKey ? "a user with an nkey can have neither user nor password" : "a user needs a key user or nkey");
        return null;
    }

    private static ConfiguredUser SetKey(ConfiguredUser user, string key, ConfigEntry entry, SchemaReader reader)
    {
        if (UserKey.TryParse(key) is null)
        {
            reader.AddError(entry, "nkey must be the public key of a user: it begins with U");
        }

        return user with { Key = key };
    }

    private static ConfiguredUser ReadPermissions(ConfiguredUser user, ConfigEntry entry, SchemaReader reader) =>
        user with { Permissions = reader.ReadBlock(PermissionSchema.Keys, entry, "permissions", new UserPermissions()) };

    private static ConfiguredUser CheckConnectionTypes(ConfiguredUser user, string[] types, ConfigEntry entry, SchemaReader reader)
    {
        var isStandard = types.Contains("STANDARD", StringComparer.OrdinalIgnoreCase);
        var isWebSocket = types.Contains("WEBSOCKET", StringComparer.OrdinalIgnoreCase);
        var isMqtt = types.Contains("MQTT", StringComparer.OrdinalIgnoreCase);
        var isMqttOverWebSocket = types.Contains("MQTT_WS", StringComparer.OrdinalIgnoreCase);
        var isLeaf = types.Contains("LEAFNODE", StringComparer.OrdinalIgnoreCase);
        var isLeafOverWebSocket = types.Contains("LEAFNODE_WS", StringComparer.OrdinalIgnoreCase);
        user = types.Length == 0 ? user : user with { MayBeLeaf = isLeaf, MayBeLeafOverWebSocket = isLeafOverWebSocket };
        var unknown = types.Where(type => !ConnectionTypes.Contains(type, StringComparer.OrdinalIgnoreCase)).ToList();
        if (unknown.Count > 0)
        {
            reader.AddError(entry, $"{entry.Key} must be among STANDARD, WEBSOCKET, LEAFNODE, LEAFNODE_WS, MQTT and MQTT_WS, not \"{unknown[0]}\"");
        }
        else if (types.Length > 0 && !isStandard && !isWebSocket && !isLeaf && !isLeafOverWebSocket && !isMqtt && !isMqttOverWebSocket)
        {
            reader.Report.AddWarning(entry.Location, $"{entry.Key} has only IN_PROCESS: the user cannot log in here");
        }

        return types.Length == 0
            ? user
            : user with { MayConnectPlainly = isStandard, MayUseWebSocket = isWebSocket, MayUseMqtt = isMqtt, MayUseMqttOverWebSocket = isMqttOverWebSocket };
    }
}

/// <summary>An entry of <c>users</c> as it was read.</summary>
/// <param name="Name">Its name; empty for none.</param>
/// <param name="Password">Its password; null for none.</param>
/// <param name="Permissions">Its own permissions; null for those of the block around it.</param>
/// <param name="Key">The public key by which it is known instead of a name; null for none.</param>
internal sealed record ConfiguredUser(string Name = "", string? Password = null, UserPermissions? Permissions = null, string? Key = null)
{
    /// <inheritdoc cref="GatewayUser.MayConnectPlainly"/>
    public bool MayConnectPlainly { get; init; } = true;

    /// <inheritdoc cref="GatewayUser.MayUseWebSocket"/>
    public bool MayUseWebSocket { get; init; } = true;

    /// <inheritdoc cref="GatewayUser.MayUseMqtt"/>
    public bool MayUseMqtt { get; init; } = true;

    /// <inheritdoc cref="GatewayUser.MayUseMqttOverWebSocket"/>
    public bool MayUseMqttOverWebSocket { get; init; } = true;

    /// <inheritdoc cref="GatewayUser.NeedsProxy"/>
    public bool NeedsProxy { get; init; }

    /// <inheritdoc cref="GatewayUser.MayBeLeaf"/>
    public bool MayBeLeaf { get; init; } = true;

    /// <inheritdoc cref="GatewayUser.MayBeLeafOverWebSocket"/>
    public bool MayBeLeafOverWebSocket { get; init; } = true;

    /// <inheritdoc cref="GatewayUser.Limits"/>
    public AccountLimits? Limits { get; init; }

    public bool IsKey => Key is not null;

    /// <summary>The user, with these permissions where it has none of its own.</summary>
    public GatewayUser ToUser(UserPermissions permissions) => new()
    {
        Name = Name,
        IsKey = IsKey,
        Password = Password,
        MayConnectPlainly = MayConnectPlainly,
        MayUseWebSocket = MayUseWebSocket,
        MayUseMqtt = MayUseMqtt,
        MayUseMqttOverWebSocket = MayUseMqttOverWebSocket,
        NeedsProxy = NeedsProxy,
        Limits = Limits,
        Permissions = Permissions ?? permissions,
        MayBeLeaf = MayBeLeaf,
        MayBeLeafOverWebSocket = MayBeLeafOverWebSocket,
    };
}
