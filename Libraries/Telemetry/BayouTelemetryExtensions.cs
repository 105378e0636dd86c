using Bayou.Telemetry;

namespace Microsoft.Extensions.Hosting;

/// <summary>Adds the exporters of metrics, traces and logs to a server in an application.</summary>
public static class BayouTelemetryExtensions
{
    /// <summary>
    /// Gives the server that <c>AddBayou()</c> adds next a Prometheus page beside its other monitoring pages, and exports to a collector if its configuration
    /// names one.
    /// </summary>
    /// <exception cref="InvalidOperationException"><c>AddBayou()</c> came first.</exception>
    public static IHostApplicationBuilder AddBayouTelemetry(this IHostApplicationBuilder builder) => builder.AddFeature(TelemetryServices.Feature);
}
