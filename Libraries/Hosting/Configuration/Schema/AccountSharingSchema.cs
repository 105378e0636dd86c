using System.Globalization;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Hosting.Configuration.Language;

namespace Bayou.Hosting.Configuration.Schema;

/// <summary>Exports and imports of accounts: <c>exports [ ]</c> and <c>imports [ ]</c>.</summary>
internal static class AccountSharingSchema
{
    private const string Content = "stream or service";

    private sealed record ConfiguredImport(ImportOptions Options, string Prefix);

    private static readonly OptionSchema<LatencyOptions> LatencyKeys = new(
        Option.Checked<LatencyOptions>("sampling", OptionType.Any, (l, _, entry, reader) => l with { Sampling = ReadSampling(entry, reader) })
            .Means("Percentage of the requests, or `headers` for those alone whose headers say that they are traced.", "100"),
        Option.String<LatencyOptions>("subject", (l, value) => l with { Subject = value })
            .Means("The subject."));

    private static readonly OptionSchema<ExportOptions> ExportKeys = new(
        Option.Checked<ExportOptions>("stream", OptionType.String, (e, value, entry, reader) => SetSubject(e, (string)value, isService: false, entry, reader))
            .Means("Subject or pattern whose messages other accounts may import."),
        Option.Checked<ExportOptions>("service", OptionType.String, (e, value, entry, reader) => SetSubject(e, (string)value, isService: true, entry, reader))
            .Means("Subject or pattern that other accounts may send requests to."),
        Option.Checked<ExportOptions>("accounts", OptionType.Strings, SetAccounts)
            .Means("Accounts that may import it. Default: all."),
        Option.Checked<ExportOptions>("response_type", OptionType.String, SetResponse).Or("response")
            .Means("Answers to a request: `singleton`, the default, is one; `stream` and `chunked` are any number, the last one empty."),
        Option.Duration<ExportOptions>("threshold", (e, value) => e with { Threshold = value }).Or("response_threshold", "response_max_time", "response_time")
            .Means("Time for an answer, two minutes by default."),
        Option.Int32<ExportOptions>("account_token_position", (e, value) => e with { AccountTokenPosition = value }).Within(0, byte.MaxValue)
            .Means("Number of the token, a wildcard, in which only the name of the importing account may stand."),
        new ConfigOption<ExportOptions>
        {
            Name = "latency", Type = OptionType.Any, Children = LatencyKeys,
            Apply = static (e, entry, reader) => e with { Latency = ReadLatency(entry, reader) },
        }
            .Means("Subject of this account on which the time of each answer is published, as nats-server does it, or a block."),
        Option.Boolean<ExportOptions>("allow_trace", (e, value) => e with { AllowsTrace = value })
            .Means("Let importers see the clients of this service when they trace a request."));

    private static readonly OptionSchema<TraceOptions> TraceKeys = new(
        Option.String<TraceOptions>("dest", (t, value) => t with { Destination = value })
            .Means("Subject of this account on which the events are published."),
        Option.Checked<TraceOptions>("sampling", OptionType.Any, (t, _, entry, reader) => t with { Sampling = ReadSampling(entry, reader) })
            .Means("Percentage of these messages that are traced. Default: all."));

    private static readonly OptionSchema<ConfiguredImport> ExporterKeys = new(
        Option.String<ConfiguredImport>("account", (i, value) => i with { Options = i.Options with { Account = value } })
            .Means("Account that exports it."),
        Option.String<ConfiguredImport>("subject", (i, value) => i with { Options = i.Options with { Subject = value } })
            .Means("Subject or pattern there."));

    private static readonly OptionSchema<ConfiguredImport> ImportKeys = new(
        Option.Block<ConfiguredImport>("stream", ExporterKeys, (i, entry, reader) => ReadExporter(i, isService: false, entry, reader))
            .Means("Messages of another account to receive."),
        Option.Block<ConfiguredImport>("service", ExporterKeys, (i, entry, reader) => ReadExporter(i, isService: true, entry, reader))
            .Means("Service of another account to send requests to."),
        Option.String<ConfiguredImport>("prefix", (i, value) => i with { Prefix = value })
            .Means("Tokens to put before the subjects of a stream."),
        Option.String<ConfiguredImport>("to", (i, value) => i with { Options = i.Options with { To = value } })
            .Means("Subject in this account. `$1` is the first wildcard of the subject there. For a subject without wildcards it may be a pattern. "
                + "Default: the same subject."),
        Option.Boolean<ConfiguredImport>("share", (i, value) => i with { Options = i.Options with { IsShared = value } })
            .Means("Tell the service which client asks, in the header `Nats-Request-Info`, and not the account alone."),
        Option.Boolean<ConfiguredImport>("allow_trace", (i, value) => i with { Options = i.Options with { AllowsTrace = value } })
            .Means("Let the exporter see the clients of this stream when it traces a message."));

    public static IOptionNames Exports => ExportKeys;

    public static IOptionNames Imports => ImportKeys;

    public static IOptionNames Trace => TraceKeys;

    public static TraceOptions ReadTrace(ConfigEntry entry, SchemaReader reader)
    {
        var trace = OptionValue.Typed(entry.Value) is ConfigString subject
            ? new TraceOptions(subject.Text)
            : reader.ReadBlock(TraceKeys, entry, entry.Key, new TraceOptions(""));
        if (!SubjectRules.IsValidLiteral(Encoding.UTF8.GetBytes(trace.Destination)))
        {
            reader.AddError(entry, $"{entry.Key} needs a subject without wildcards, not \"{trace.Destination}\"");
        }

        return trace;
    }

    public static IReadOnlyList<ExportOptions> ReadExports(ConfigEntry entry, SchemaReader reader)
    {
        List<ExportOptions> exports = [.. reader.ReadList(ExportKeys, entry, new ExportOptions(), Content)];
        if (exports.Exists(static export => export.Subject.Length == 0))
        {
            reader.AddError(entry, "an export needs a key stream or service");
        }

        return exports;
    }

    public static IReadOnlyList<ImportOptions> ReadImports(ConfigEntry entry, SchemaReader reader) =>
        [.. reader.ReadList(ImportKeys, entry, new ConfiguredImport(new ImportOptions(), ""), Content).Select(import => Settle(import, entry, reader))];

    private static LatencyOptions? ReadLatency(ConfigEntry entry, SchemaReader reader)
    {
        var latency = OptionValue.Typed(entry.Value) is ConfigString subject
            ? new LatencyOptions(subject.Text)
            : reader.ReadBlock(LatencyKeys, entry, "latency", new LatencyOptions(""));
        if (!SubjectRules.IsValidLiteral(Encoding.UTF8.GetBytes(latency.Subject)))
        {
            reader.AddError(entry, latency.Subject.Length == 0 ? "latency needs a subject" : $"latency has an invalid subject: \"{latency.Subject}\"");
        }

        return latency;
    }

    private static int ReadSampling(ConfigEntry entry, SchemaReader reader)
    {
        var text = OptionValue.Typed(entry.Value) switch
        {
            ConfigInteger number => number.Number.ToString(CultureInfo.InvariantCulture),
            ConfigString percent => percent.Text.Trim().TrimEnd('%'),
            _ => "",
        };
        if (text.Equals("headers", StringComparison.OrdinalIgnoreCase))
        {
            return 0;
        }

        if (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var percentage) && percentage is >= 1 and <= 100)
        {
            return percentage;
        }

        reader.AddError(entry, $"{entry.Key} must be headers, or a percentage from 1 to 100, not \"{text}\"");
        return 0;
    }

    private static ImportOptions Settle(ConfiguredImport import, ConfigEntry entry, SchemaReader reader)
    {
        var options = import.Options;
        if (options.Account.Length == 0 || options.Subject.Length == 0)
        {
            reader.AddError(entry, "an import needs a block stream or service with account and subject");
        }

        if (import.Prefix.Length == 0)
        {
            return options;
        }

        if (options.To.Length > 0 || options.IsService)
        {
            reader.AddError(entry, options.IsService ? "a service has no \"prefix\": use \"to\"" : "an import can have \"prefix\" or \"to\", not both");
        }
        else if (!SubjectRules.IsValidLiteral(Encoding.UTF8.GetBytes(import.Prefix.TrimEnd('.'))))
        {
            reader.AddError(entry, $"prefix must be a subject without wildcards, not \"{import.Prefix}\"");
        }

        return options with { To = $"{import.Prefix.TrimEnd('.')}.{options.Subject}" };
    }

    private static ConfiguredImport ReadExporter(ConfiguredImport import, bool isService, ConfigEntry entry, SchemaReader reader)
    {
        if (import.Options.Account.Length > 0)
        {
            reader.AddError(entry, "an import can have stream or service, not both");
        }

        return reader.ReadBlock(ExporterKeys, entry, entry.Key.ToLowerInvariant(), import with { Options = import.Options with { IsService = isService } });
    }

    private static ExportOptions SetSubject(ExportOptions export, string subject, bool isService, ConfigEntry entry, SchemaReader reader)
    {
        if (export.Subject.Length > 0)
        {
            reader.AddError(entry, "an export can have stream or service, not both");
        }

        return export with { Subject = subject, IsService = isService };
    }

    /// <summary>Sets the accounts that may import. An empty list means all accounts, as in nats-server, which may not be what was meant.</summary>
    private static ExportOptions SetAccounts(ExportOptions export, object value, ConfigEntry entry, SchemaReader reader)
    {
        var accounts = (string[])value;
        if (accounts.Length == 0)
        {
            reader.Report.AddWarning(entry.Location, "accounts is an empty list, which lets every account import");
        }

        return export with { Accounts = accounts };
    }

    private static ExportOptions SetResponse(ExportOptions export, object value, ConfigEntry entry, SchemaReader reader)
    {
        bool? hasMany = ((string)value).ToLowerInvariant() switch
        {
            "single" or "singleton" => false,
            "stream" or "chunk" or "chunked" => true,
            _ => null,
        };
        if (hasMany is null)
        {
            reader.Refuse(entry, "singleton, stream or chunked");
        }

        return export with { HasManyResponses = hasMany ?? false };
    }
}
