using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>The block <c>bayou { telemetry { } }</c>.</summary>
internal static class TelemetrySchema
{
    private static readonly string[] Protocols = ["grpc", "http/protobuf"];

    public static readonly OptionSchema<ServerOptions> Keys = new(
        Option.Checked<ServerOptions>("otlp", OptionType.String, SetOtlp)
            .Means("URL of the OpenTelemetry collector, `http://host:4317`."),
        Option.Checked<ServerOptions>("protocol", OptionType.String, SetProtocol)
            .Means("`grpc` or `http/protobuf`.", "grpc"),
        Option.Duration<ServerOptions>("interval", (o, value) => o with { Telemetry = o.Telemetry with { Interval = value } })
            .Means("Time between two exports of metrics.", "15s"));

    /// <summary>Sets the collector's URL. An empty text clears the URL of an earlier layer.</summary>
    private static ServerOptions SetOtlp(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var text = (string)value;
        Uri? url = null;
        if (text.Length > 0 && !(Uri.TryCreate(text, UriKind.Absolute, out url) && url.Scheme is "http" or "https"))
        {
            reader.AddError(entry, $"{entry.Key} must be a URL such as \"http://host:4317\"");
            return options;
        }

        return options with { Telemetry = options.Telemetry with { Otlp = url } };
    }

    private static ServerOptions SetProtocol(ServerOptions options, object value, ConfigEntry entry, SchemaReader reader)
    {
        var protocol = (string)value;
        if (!Protocols.Contains(protocol, StringComparer.Ordinal))
        {
            reader.Refuse(entry, string.Join(" or ", Protocols));
            return options;
        }

        return options with { Telemetry = options.Telemetry with { Protocol = protocol } };
    }
}
