using System.Globalization;
using Microsoft.Extensions.Configuration;

namespace Bayou.Hosting.Configuration;

/// <summary>
/// Puts the telemetry options into the host's configuration under the names of OpenTelemetry's environment variables. So options and variables mean the same,
/// and the environment wins, as everywhere.
/// </summary>
internal static class OpenTelemetrySettings
{
    public const string Endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT";
    public const string MetricsEndpoint = "OTEL_EXPORTER_OTLP_METRICS_ENDPOINT";

    private const string Prefix = "OTEL_";

    /// <summary>Less than OpenTelemetry's ten seconds, since the last export is part of an orderly stop.</summary>
    private static readonly TimeSpan ExportLimit = TimeSpan.FromSeconds(3);

    public static IConfiguration Of(TelemetryOptions options, ConfigurationEnvironment environment) => new ConfigurationBuilder()
        .AddInMemoryCollection(new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase)
        {
            [Endpoint] = options.Otlp?.OriginalString,
            ["OTEL_EXPORTER_OTLP_PROTOCOL"] = options.Protocol,
            ["OTEL_EXPORTER_OTLP_TIMEOUT"] = Milliseconds(ExportLimit),
            ["OTEL_METRIC_EXPORT_INTERVAL"] = Milliseconds(options.Interval),
        })
        .AddInMemoryCollection(
            from variable in environment.Variables
            where variable.Key.StartsWith(Prefix, StringComparison.Ordinal) && variable.Value.Length > 0
            select KeyValuePair.Create(variable.Key, (string?)variable.Value))
        .Build();

    /// <summary>Whether OpenTelemetry is turned off, which also removes its page.</summary>
    public static bool IsDisabled(IConfiguration configuration) =>
        string.Equals(configuration["OTEL_SDK_DISABLED"], "true", StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether an OTLP endpoint for metrics is configured.</summary>
    public static bool HasCollector(IConfiguration configuration) =>
        !string.IsNullOrEmpty(configuration[Endpoint]) || !string.IsNullOrEmpty(configuration[MetricsEndpoint]);

    private static string Milliseconds(TimeSpan time) => ((long)time.TotalMilliseconds).ToString(CultureInfo.InvariantCulture);
}
