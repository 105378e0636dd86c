using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>Options in <c>streaming { }</c> with which this server connects to a NATS system as a client.</summary>
internal static class UplinkSchema
{
    public static readonly ConfigOption<ServerOptions> Url = Option.Checked<ServerOptions>("nats_server_url", OptionType.String, SetUrls)
        .Or("ns", "nats_server")
        .Means("URLs of [an existing NATS system](../operate/existing-nats.md) whose streaming clients this server serves, separated by commas.");

    public static readonly ConfigOption<ServerOptions> User = Set("username", (u, value) => u with { User = value }).Or("user")
        .Means("User name for that system. Default: that of `authorization`.");

    public static readonly ConfigOption<ServerOptions> Password = Set("password", (u, value) => u with { Password = value }).Or("pass")
        .Means("Password for that system.").Secret("Gateway.Uplink.Password");

    public static readonly ConfigOption<ServerOptions> Token = Set("token", (u, value) => u with { Token = value })
        .Means("Token for that system.").Secret("Gateway.Uplink.Token");

    public static readonly ConfigOption<ServerOptions> Credentials = File("credentials", (u, value) => u with { CredentialsFile = value })
        .Means("File with a JWT and its key for that system, as `nsc` writes it.");

    public static readonly ConfigOption<ServerOptions> KeySeedFile = File("nkey_seed_file", (u, value) => u with { KeySeedFile = value })
        .Means("File with the private key (seed) of a user of that system.");

    public static readonly ConfigOption<ServerOptions> Secure =
        Option.Boolean<ServerOptions>("secure", (o, value) => Change(o, u => u with { IsTlsRequired = value || u.IsTlsRequired }))
            .Means("Refuse to connect to that system without TLS.", "false");

    /// <summary>The keys of <c>tls { }</c>. Setting any of them makes TLS required.</summary>
    public static readonly OptionSchema<ServerOptions> Tls = new(
        File("client_cert", (u, value) => u with { CertificateFile = value, IsTlsRequired = true })
            .Means("PEM file with the certificate of this server."),
        File("client_key", (u, value) => u with { KeyFile = value, IsTlsRequired = true })
            .Means("PEM file with its private key."),
        File("client_ca", (u, value) => u with { CaFile = value, IsTlsRequired = true }).Or("client_cacert")
            .Means("PEM file with the roots of the certificate of the other side. Default: the roots of the system."),
        Set("server_name", (u, value) => u with { ServerName = value, IsTlsRequired = true }).Or("server_hostname")
            .Means("Host name in the certificate of the other side."),
        Option.Boolean<ServerOptions>("skip_verify", (o, value) => Change(o, u => u with { SkipVerify = value, IsTlsRequired = true })).Or("insecure")
            .Means("Accept any certificate."));

    /// <summary>Sets one URL, or several separated by commas. A single <c>tls</c> URL requires TLS for all of them.</summary>
    private static ServerOptions SetUrls(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var urls = new List<RouteUrl>();
        var isTls = false;
        foreach (var text in ((string)value).Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            if (RouteUrl.TryParse(text, out var url, UplinkOptions.DefaultPort))
            {
                urls.Add(url);
            }
            else
            {
                reader.AddError(entry, $"{entry.Key} must be a URL such as nats://host:4222, or several separated by commas");
            }

            isTls |= text.StartsWith("tls://", StringComparison.OrdinalIgnoreCase);
        }

        return Change(options, uplink => uplink with { Urls = urls, IsTlsRequired = isTls || uplink.IsTlsRequired });
    }

    private static ConfigOption<ServerOptions> Set(string name, Func<UplinkOptions, string, UplinkOptions> set) =>
        Option.String<ServerOptions>(name, (o, value) => Change(o, uplink => set(uplink, value)));

    private static ConfigOption<ServerOptions> File(string name, Func<UplinkOptions, string, UplinkOptions> set) =>
        Option.File<ServerOptions>(name, (o, value) => Change(o, uplink => set(uplink, value)));

    private static ServerOptions Change(ServerOptions options, Func<UplinkOptions, UplinkOptions> change) =>
        options with { Gateway = options.Gateway with { Uplink = change(options.Gateway.Uplink) } };
}
