using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary><c>cluster { }</c>: how the server joins others. Only a port turns clustering on; the other keys alone do not.</summary>
internal static class ClusterSchema
{
    private sealed record Credentials(
        string? User = null, string? Password = null, TimeSpan? Timeout = null, string? Other = null, UserPermissions? Permissions = null);

    private static readonly OptionSchema<Credentials> AuthorizationKeys = new(
        Option.String<Credentials>("user", (c, value) => c with { User = value }).Or("username")
            .Means("User name that other servers must send.").ReloadsRoutes("User", "authorization username"),
        Option.String<Credentials>("password", (c, value) => c with { Password = value }).Or("pass")
            .Means("Password of that user.").Secret("Gateway.Cluster.Password", "Cluster.Password").ReloadsRoutes("Password", "authorization password"),
        Option.String<Credentials>("other_password", (c, value) => c with { Other = value })
            .Means("A second password that servers may send [during a change](../operate/add-tls.md#add-or-change-the-password); empty for no login.")
            .Secret("Gateway.Cluster.OtherPassword", "Cluster.OtherPassword").ReloadsRoutes("OtherPassword", "authorization other_password"),
        Option.Seconds<Credentials>("timeout", (c, value) => c with { Timeout = value })
            .Means("Seconds another server has to log in. With `tls`, the default is one second more than its `timeout`.", "2")
            .ReloadsRoutes("AuthTimeout", "authorization timeout"),
        Option.Block<Credentials>("permissions", PermissionSchema.Routes, static (c, entry, reader) => c with { Permissions = ReadPermissions(entry, reader) })
            .Or("default_permissions", "default_permission")
            .Means("The former place of `cluster.permissions`, which holds if both are there.").ReloadsRoutes("Permissions"),
        Option.Wrong<Credentials>("token", "cluster.authorization has no token: use user and password"),
        Option.Wrong<Credentials>("users", "cluster.authorization has no users: use user and password"));

    public static readonly OptionSchema<ServerOptions> Keys = new(
        Cluster<string>("name", Option.String, (c, value) => c with { Name = value.Length == 0 ? null : value })
            .Means("Name of the cluster, the same on all of its servers. Default: one that the servers agree on.").ReloadsRoutes("Name"),
        Option.Checked<ServerOptions>("listen", OptionType.Address, SetListen)
            .Means("Address for other servers: `host:port`, or a port."),
        Option.Int32<ServerOptions>("port", (o, value) => o with { ClusterPort = ListenAddress.ToPort(value) }).Within(-1, 65535)
            .Means("Port for other servers; -1 picks a free one. Without a port the server stays alone.", "0"),
        Option.Checked<ServerOptions>("host", OptionType.String, (o, value, entry, reader) => SetHost(o, (string)value, entry, reader)).Or("net")
            .Means("Address for other servers.", "0.0.0.0"),
        Option.Block<ServerOptions>("permissions", PermissionSchema.Routes, static (o, entry, reader) => o with
        {
            Cluster = o.Cluster with { Permissions = ReadPermissions(entry, reader) },
        })
            .Means("Subjects that go from server to server. Default: all.").ReloadsRoutes("Permissions"),
        Option.Block<ServerOptions>("authorization", AuthorizationKeys, SetAuthorization)
            .Means("Credentials of the servers that connect to this one."),
        Option.Checked<ServerOptions>("routes", OptionType.Strings, SetRoutes)
            .Means("URLs of other servers, `nats://user:password@host:port`. One server that knows the others is enough, and one name may stand "
                + "for all servers.").ReloadsRoutes("Routes"),
        Option.Checked<ServerOptions>("cluster_advertise", OptionType.String, SetAdvertise).Or("advertise")
            .Means("`host:port` that other servers are told to connect to.").ReloadsRoutes("Advertise", "advertise"),
        Cluster<bool>("no_advertise", Option.Boolean, (c, value) => c with { NoAdvertise = value })
            .Means("Tell clients about no other server, and other servers nothing about the address for clients.", "false").ReloadsRoutes("NoAdvertise"),
        Cluster<int>("connect_retries", Option.Int32, (c, value) => c with { ConnectRetries = Math.Max(value, 0) })
            .Means("Further attempts to connect to a server that another one named.", "0").ReloadsRoutes("ConnectRetries"),
        TlsSchema.Routes,
        Option.NotYet<ServerOptions>("connect_backoff", OptionType.Boolean),
        Option.NotYet<ServerOptions>("pool_size", OptionType.Integer),
        Option.NotYet<ServerOptions>("accounts", OptionType.Strings),
        Option.NotYet<ServerOptions>("compression"),
        Option.NotYet<ServerOptions>("ping_interval", OptionType.Duration),
        Option.NotYet<ServerOptions>("ping_max", OptionType.Integer),
        Option.NotYet<ServerOptions>("write_deadline", OptionType.Duration),
        Option.NotYet<ServerOptions>("write_timeout", OptionType.String));

    private static UserPermissions ReadPermissions(ConfigEntry entry, SchemaReader reader) =>
        reader.ReadBlock(PermissionSchema.Routes, entry, "permissions", new UserPermissions());

    private static ServerOptions SetListen(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var address = (ListenAddress)value;
        options = options with { ClusterPort = ListenAddress.ToPort(address.Port) };
        return address.Host is null ? options : SetHost(options, address.Host, entry, reader);
    }

    private static ServerOptions SetHost(ServerOptions options, string host, ConfigEntry entry, SchemaReader reader) =>
        reader.ResolveHost(entry, host) is { } address ? options with { Cluster = options.Cluster with { Host = address } } : options;

    private static ServerOptions SetAuthorization(ServerOptions options, ConfigEntry entry, SchemaReader reader)
    {
        var given = reader.ReadBlock(AuthorizationKeys, entry, "authorization", new Credentials());
        var cluster = options.Cluster with { Permissions = options.Cluster.Permissions ?? given.Permissions };
        cluster = cluster with { User = given.User ?? cluster.User, Password = given.Password ?? cluster.Password, OtherPassword = given.Other };
        return options with { Cluster = given.Timeout is { } timeout ? cluster with { AuthTimeout = timeout } : cluster };
    }

    private static ServerOptions SetRoutes(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var routes = new List<RouteUrl>();
        foreach (var (index, text) in ((string[])value).Index())
        {
            if (RouteUrl.TryParse(text, out var url))
            {
                routes.Add(url);
            }
            else
            {
                // The message omits the URL, which may contain a password.
                reader.AddError(entry, $"URL number {index + 1} in routes is invalid: it must be nats://host:port or nats://user:password@host:port");
            }
        }

        return options with { Cluster = options.Cluster with { Routes = routes } };
    }

    private static ServerOptions SetAdvertise(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var text = (string)value;
        if (text.Length > 0 && !Gateway.Settings.HostPort.TryParse(text, defaultPort: 1, out _))
        {
            reader.Refuse(entry, "an address \"host:port\" that other servers can connect to");
        }

        return options with { Cluster = options.Cluster with { Advertise = text.Length == 0 ? null : text } };
    }

    /// <summary>Marks a property of the cluster's options as reloadable, as it was read and as the gateway gets it.</summary>
    private static ConfigOption<T> ReloadsRoutes<T>(this ConfigOption<T> option, string property, string? shownAs = null) => option
        .Reloads($"Cluster.{property}", $"cluster {shownAs ?? option.Name}").Reloads($"Gateway.Cluster.{property}", $"cluster {shownAs ?? option.Name}");

    private static ConfigOption<ServerOptions> Cluster<TValue>(
        string name,
        Func<string, Func<ServerOptions, TValue, ServerOptions>, ConfigOption<ServerOptions>> make,
        Func<ClusterOptions, TValue, ClusterOptions> set) =>
        make(name, (o, value) => o with { Cluster = set(o.Cluster, value) });
}
