using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary><c>gateway { }</c>: how the server's cluster joins others. Only a port turns that on.</summary>
internal static class SuperClusterSchema
{
    private const string Path = "Gateway.SuperCluster.";
    private const string WritesWait = "a slow connection stays connected, and a dead one is found by ping_interval and ping_max";

    private static readonly OptionSchema<SuperClusterOptions> LoginKeys = new(
        Option.String<SuperClusterOptions>("user", (s, value) => s with { User = value.Length == 0 ? null : value }).Or("username")
            .Means("User name that servers of other clusters must send, and that they are sent unless their URL has one.").ReloadsClusters("User"),
        Option.String<SuperClusterOptions>("password", (s, value) => s with { Password = value }).Or("pass")
            .Means("Password of that user. As a bcrypt hash it cannot be sent.").Secret(Path + "Password").ReloadsClusters("Password"),
        Option.Seconds<SuperClusterOptions>("timeout", (s, value) => value > TimeSpan.Zero ? s with { AuthTimeout = value } : s)
            .Means("Seconds that another server has to log in, or to greet this one.", "5").ReloadsClusters("AuthTimeout"),
        Option.Wrong<SuperClusterOptions>("token", "gateway.authorization has no token: use user and password"),
        Option.Wrong<SuperClusterOptions>("users", "gateway.authorization has no users: use user and password"));

    private static readonly OptionSchema<RemoteClusterOptions> RemoteKeys = new(
        Option.String<RemoteClusterOptions>("name", (r, value) => r with { Name = value })
            .Means("Name of that cluster. An entry for this server's own is skipped."),
        Option.Checked<RemoteClusterOptions>("urls", OptionType.Any, AddUrls).Or("url")
            .Means("One URL or a list, tried in random order: `nats://user:password@host:7222`."),
        Option.Block<RemoteClusterOptions>("tls", TlsSchema.Clusters, (r, entry, reader) => r with { Tls = TlsSchema.Read(TlsSchema.Clusters, entry, reader) })
            .Means("Roots to trust and the certificate to present there. Default: `gateway.tls`."));

    private static readonly OptionSchema<SuperClusterOptions> Keys = new(
        Option.String<SuperClusterOptions>("name", (s, value) => s with { Name = value })
            .Means("Name of this server's cluster: the same as `cluster.name`, which it stands for if that is missing."),
        Option.Checked<SuperClusterOptions>("listen", OptionType.Address, SetListen)
            .Means("Address for other clusters: `host:port`, or a port."),
        Option.Int32<SuperClusterOptions>("port", (s, value) => s with { Port = ListenAddress.ToPort(value) }).Within(-1, 65535)
            .Means("Port for other clusters, usually 7222; -1 picks a free one.", "0"),
        Option.Checked<SuperClusterOptions>("host", OptionType.String, (s, value, entry, reader) => SetHost(s, (string)value, entry, reader)).Or("net")
            .Means("Address for other clusters.", "0.0.0.0"),
        Option.Checked<SuperClusterOptions>("advertise", OptionType.String, SetAdvertise)
            .Means("`host:port` that other clusters are told to connect to."),
        Option.Block("authorization", LoginKeys)
            .Means("Credentials between clusters."),
        Option.Block<SuperClusterOptions>("tls", TlsSchema.Clusters, (s, entry, reader) => s with { Tls = TlsSchema.Read(TlsSchema.Clusters, entry, reader) })
            .Means("TLS between clusters. Both sides show a certificate."),
        new ConfigOption<SuperClusterOptions>
        {
            Name = "gateways",
            Type = OptionType.Any,
            Children = RemoteKeys,
            Apply = (s, entry, reader) => s with { Clusters = Merge(reader.ReadList(RemoteKeys, entry, new RemoteClusterOptions(), "name and urls")) },
        }
            .Means("Other clusters, a block each. One that knows the rest is enough.").ReloadsClusters("Clusters"),
        Option.Boolean<SuperClusterOptions>("reject_unknown_cluster", (s, value) => s with { RejectsUnknown = value }).Or("reject_unknown")
            .Means("Neither accept nor dial a cluster that is not in `gateways`.", "false").ReloadsClusters("RejectsUnknown"),
        Option.Boolean<SuperClusterOptions>("ignore_discovered_servers", (s, value) => s with { IgnoresDiscovered = value })
            .Means("The same, and dial only the URLs in `gateways`, none that other servers name. Not in nats-server.", "false")
            .ReloadsClusters("IgnoresDiscovered"),
        Option.Int32<SuperClusterOptions>("connect_retries", (s, value) => s with { ConnectRetries = Math.Max(value, 0) })
            .Means("Further attempts to connect to a cluster that another server named, and that was never reached.", "0").ReloadsClusters("ConnectRetries"),
        Option.Boolean<SuperClusterOptions>("connect_backoff", (s, value) => s with { BacksOff = value })
            .Means("Let the pause between attempts grow to 30 seconds instead of 1.", "false"),
        Option.Duration<SuperClusterOptions>("ping_interval", (s, value) => value > TimeSpan.Zero ? s with { PingInterval = value } : s)
            .Means("Time between PINGs, unless `ping_interval` at the top is shorter. Not in nats-server.", "2s").ReloadsClusters("PingInterval"),
        Option.Int32<SuperClusterOptions>("ping_max", (s, value) => s with { MaxPingsOut = value }).Within(2, int.MaxValue)
            .Means("Such intervals without a sign of life that end a connection. Not in nats-server.", "3").ReloadsClusters("MaxPingsOut"),
        Option.NotYet<SuperClusterOptions>("write_deadline", OptionType.Duration, WritesWait),
        Option.NotYet<SuperClusterOptions>("write_timeout", OptionType.String, WritesWait));

    public static readonly ConfigOption<ServerOptions> Block = Option.Block<ServerOptions>("gateway", Keys, static (o, entry, reader) =>
        o with { Gateway = o.Gateway with { SuperCluster = reader.ReadBlock(Keys, entry, "gateway", o.Gateway.SuperCluster) } })
        .Means("Join the clusters of several [regions](../operate/regions.md) to a super-cluster.");

    /// <summary>Makes one entry of those with the same name.</summary>
    private static RemoteClusterOptions[] Merge(IEnumerable<RemoteClusterOptions> entries) =>
    [
        .. entries.GroupBy(static entry => entry.Name, StringComparer.Ordinal)
            .Select(static same => same.Aggregate(static (first, next) => first with { Urls = [.. first.Urls, .. next.Urls], Tls = first.Tls ?? next.Tls })),
    ];

    private static RemoteClusterOptions AddUrls(RemoteClusterOptions remote, object value, ConfigEntry entry, SchemaReader reader)
    {
        foreach (var (index, text) in reader.ReadStrings(entry, mayBeEmpty: true).Index())
        {
            // As in nats-server, the scheme of the URL is ignored.
            if (RouteUrl.TryParse(text.Split("://", 2)[^1], out var url, SuperClusterOptions.DefaultPort))
            {
                remote = remote with { Urls = [.. remote.Urls, url] };
            }
            else
            {
                // The message omits the URL, which may contain a password.
                reader.AddError(entry, $"URL number {index + 1} of a gateway is invalid: it must be nats://host:port or nats://user:password@host:port");
            }
        }

        return remote;
    }

    private static SuperClusterOptions SetListen(SuperClusterOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var address = (ListenAddress)value;
        options = options with { Port = ListenAddress.ToPort(address.Port) };
        return address.Host is null ? options : SetHost(options, address.Host, entry, reader);
    }

    private static SuperClusterOptions SetHost(SuperClusterOptions options, string host, ConfigEntry entry, SchemaReader reader) =>
        reader.ResolveHost(entry, host) is { } address ? options with { Host = address } : options;

    private static SuperClusterOptions SetAdvertise(SuperClusterOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var text = (string)value;
        if (text.Length > 0 && !HostPort.TryParse(text, defaultPort: 1, out _))
        {
            reader.Refuse(entry, "an address \"host:port\" that other clusters can connect to");
        }

        return options with { Advertise = text.Length == 0 ? null : text };
    }

    private static ConfigOption<T> ReloadsClusters<T>(this ConfigOption<T> option, string property) =>
        option.Reloads(Path + property, $"gateway {option.Name}");
}
