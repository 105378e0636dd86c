using Bayou.Grains.Interfaces;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>The block <c>bayou { mirror { } }</c>.</summary>
internal static class MirrorSchema
{
    private const int DefaultPort = 4222;

    public static readonly OptionSchema<MirrorOptions> Keys = new(
        Option.Checked<MirrorOptions>("servers", OptionType.Strings, SetServers)
            .Means("URLs of the other server: `nats://user:password@host:port` or `tls://…`. They are tried in turn."),
        Option.String<MirrorOptions>("cluster_id", (mirror, value) => mirror with { ClusterId = value })
            .Means("Cluster id of the other server. Default: that of this one."),
        Option.Checked<MirrorOptions>("channels", OptionType.Strings, SetChannels)
            .Means("Names and patterns of the channels to copy. Default: all."),
        Option.Checked<MirrorOptions>("monitoring", OptionType.String, SetMonitoring)
            .Means("URL of its monitoring pages, `http://host:8222`, which list its channels. Without it only channels named in full are copied."));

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
