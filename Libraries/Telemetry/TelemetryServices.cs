using Bayou.Gateway.Routing;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Monitoring;
using Bayou.Hosting;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Logging;
using Bayou.Storage;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OpenTelemetry.Logs;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace Bayou.Telemetry;

/// <summary>
/// Exports metrics: a page for Prometheus beside the other monitoring pages, and OTLP to a collector that was named, which gets spans and the
/// log as well. docs/operate/monitoring.md is for operators. The page is OpenTelemetry's own. Its package is a pre-release, since OpenTelemetry's mapping to
/// Prometheus' names is not final; a test holds the names to the document.
/// </summary>
internal static class TelemetryServices
{
    public const string PagePath = "/metrics";

    /// <summary>
    /// Most series per instrument, since OpenTelemetry reserves memory for all at once. Only the per-account instrument keeps the default of 2,000.
    /// </summary>
    private const int MaxSeries = 100;

    private const string PerAccount = "bayou.gateway.limits.reached";

    /// <summary>The page and the exporters.</summary>
    public static ServerFeature Feature { get; } = new(ServerFeature.Telemetry, AddTelemetry, MapTelemetry);

    /// <summary>The meters that are exported. Orleans', Kestrel's and others count per message or connection once they have a listener; these do not.</summary>
    private static readonly string[] Meters = [GatewayMetrics.MeterName, GrainMetrics.MeterName, StorageMetrics.MeterName, "System.Runtime"];

    /// <summary>Adds the exporters of metrics, if there is a monitoring port to scrape or a collector to send to.</summary>
    private static void AddTelemetry(WebApplicationBuilder builder, ServerOptions options)
    {
        var services = builder.Services;
        var configuration = builder.Configuration;
        var isScraped = options.Gateway.MonitoringPort is not null;
        var isSent = OpenTelemetrySettings.HasCollector(configuration);
        if ((!isScraped && !isSent) || OpenTelemetrySettings.IsDisabled(configuration))
        {
            return;
        }

        var telemetry = services.AddOpenTelemetry().ConfigureResource(resource => Describe(resource, options)).WithMetrics(metrics =>
        {
            metrics.AddMeter(Meters);
            metrics.AddView(static instrument => instrument.Name == PerAccount ? null : new MetricStreamConfiguration { CardinalityLimit = MaxSeries });
            if (isScraped)
            {
                metrics.AddPrometheusExporter(static page => page.ScrapeResponseCacheDurationMilliseconds = 0);
            }

            if (isSent)
            {
                metrics.AddOtlpExporter();
            }
        });
        if (isSent)
        {
            telemetry.WithTracing(static traces => traces.AddSource(MessageTracing.SourceName).AddOtlpExporter());
            telemetry.WithLogging(static logs => logs.AddOtlpExporter(), static logs => logs.IncludeFormattedMessage = true);

            // The collector gets the server's own lines, as the log does. This filter is more specific than the rules that hide library lines and overrides
            // them, so it must hide those lines itself.
            services.AddLogging(logging => logging.AddFilter<OpenTelemetryLoggerProvider>((category, level) =>
                LogCategories.IsOurs(category ?? "") ? LogCategories.IsEnabled(category!, level, options.Logging) : level == LogLevel.Critical));
        }
    }

    /// <summary>Serves the page.</summary>
    private static void MapTelemetry(WebApplication app, ServerOptions options)
    {
        if (options.Gateway.MonitoringPort is not null && !OpenTelemetrySettings.IsDisabled(app.Configuration))
        {
            app.MapPrometheusScrapingEndpoint(PagePath);

            // A gateway has no consumers, and so an empty page.
            var census = app.Services.GetService<ChannelCensus>();
            app.MapGet(BacklogPage.Path, async context =>
                await Results.Text(BacklogPage.Write(census is null ? [] : await census.ReadBacklogsAsync()), PrometheusText.ContentType)
                    .ExecuteAsync(context));
        }
    }

    private static void Describe(ResourceBuilder resource, ServerOptions options)
    {
        var name = options.Gateway.ServerName is { Length: > 0 } server ? server : options.Peers?.NodeId;
        resource.AddService("bayou", serviceVersion: ServerConfiguration.Version, autoGenerateServiceInstanceId: string.IsNullOrEmpty(name),
            serviceInstanceId: name);

        // Added again, so that OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES override the values above.
        resource.AddEnvironmentVariableDetector();
    }
}
