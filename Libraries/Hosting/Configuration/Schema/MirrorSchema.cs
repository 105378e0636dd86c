using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>The block <c>bayou { mirror { } }</c>.</summary>
internal static class MirrorSchema
{
    private const int DefaultPort = 4222;

    private static readonly OptionSchema<MirrorLogin> LoginKeys = new(
        Option.String<MirrorLogin>("user", (login, value) => login with { User = value }).Or("username").Means("A user of the account at the other server."),
        Option.String<MirrorLogin>("password", (login, value) => login with { Password = value }).Or("pass")
            .Means("That user's password, in plain text.").Secret("Streaming.Mirror.Accounts"),
        Option.String<MirrorLogin>("token", (login, value) => login with { Token = value })
            .Means("A token, in place of a user.").Secret("Streaming.Mirror.Accounts"),
        Option.File<MirrorLogin>("credentials", (login, value) => login with { CredentialsFile = value }).Means("File with a user's JWT and key."),
        Option.File<MirrorLogin>("nkey_seed_file", (login, value) => login with { KeySeedFile = value }).Means("File with a user's private key."),
        Option.File<MirrorLogin>("cert_file", (login, value) => login with { CertificateFile = value }).Means("File with a client certificate."),
        Option.File<MirrorLogin>("key_file", (login, value) => login with { KeyFile = value }).Means("File with the key of that certificate."));

    public static readonly OptionSchema<MirrorOptions> Keys = new(
        Option.Checked<MirrorOptions>("servers", OptionType.Strings, SetServers)
            .Means("URLs of the other server: `nats://user:password@host:port` or `tls://…`. They are tried in turn."),
        Option.String<MirrorOptions>("cluster_id", (mirror, value) => mirror with { ClusterId = value })
            .Means("Cluster id of the other server. Default: that of this one."),
        Option.Checked<MirrorOptions>("channels", OptionType.Strings, SetChannels)
            .Means("Names and patterns of the channels to copy. Default: all."),
        Option.Checked<MirrorOptions>("monitoring", OptionType.String, SetMonitoring)
            .Means("URL of its monitoring pages, `http://host:8222`, which list its channels. Without it only channels named in full are copied."),
        Option.Boolean<MirrorOptions>("jetstream", (mirror, value) => mirror with { CopiesStreams = value })
            .Means("[Copy the streams of JetStream](../migrate/live-streams.md). Channels are then copied only with `monitoring` or `channels`.", "false"),
        Option.Block<MirrorOptions>("accounts", LoginKeys, static (mirror, entry, reader) =>
            mirror with { Accounts = reader.ReadNamed(LoginKeys, entry, "mirror account", mirror.Accounts, new MirrorLogin()) })
            .Means("The accounts whose streams are copied: a block with a login under each name. Default: the global account, with the login of `servers`."),
        Option.File<MirrorOptions>("ca_file", (mirror, value) => mirror with { CaFile = value })
            .Means("For streams: file with the roots that the other server's certificate must come from. Default: those that the system trusts."));

    public static ServerOptions Read(ServerOptions options, ConfigEntry entry, SchemaReader reader) => options with
    {
        Streaming = options.Streaming with { Mirror = reader.ReadBlock(Keys, entry, "mirror", options.Streaming.Mirror ?? new MirrorOptions()) },
    };

    private static MirrorOptions SetServers(MirrorOptions mirror, object value, ConfigEntry entry, SchemaReader reader)
    {
        var servers = new List<Uri>();
        foreach (var text in (string[])value)
        {
            if (Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Scheme: "nats" or "tls" or "tcp", Host.Length: > 0 })
            {
                servers.Add(url.Port > 0 ? url : new UriBuilder(url) { Port = DefaultPort }.Uri);
            }
            else
            {
                reader.AddError(entry, $"{entry.Key} must be URLs such as \"nats://host:4222\"");
            }
        }

        return mirror with { Servers = servers };
    }

    private static MirrorOptions SetChannels(MirrorOptions mirror, object value, ConfigEntry entry, SchemaReader reader)
    {
        var channels = (string[])value;
        foreach (var channel in channels.Where(static channel => !ChannelPattern.IsValid(channel)))
        {
            reader.AddError(entry, $"{entry.Key} must be names or patterns of channels, not \"{channel}\"");
        }

        return mirror with { Channels = channels };
    }

    private static MirrorOptions SetMonitoring(MirrorOptions mirror, object value, ConfigEntry entry, SchemaReader reader)
    {
        if (Uri.TryCreate((string)value, UriKind.Absolute, out var url) && url.Scheme is "http" or "https")
        {
            return mirror with { Monitoring = url };
        }

        reader.AddError(entry, $"{entry.Key} must be a URL such as \"http://host:8222\"");
        return mirror;
    }
}
