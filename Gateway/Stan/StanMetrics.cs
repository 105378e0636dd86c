using System.Diagnostics.Metrics;
using Bayou.Gateway.Channels;
using Bayou.Gateway.SystemServices.Monitoring;

namespace Bayou.Gateway.Stan;

/// <summary>Metrics of the messages that pass this gateway on their way to and from channels. docs/reference/metrics.md lists them.</summary>
public sealed class StanMetrics
{
    internal StanMetrics(IMeterFactory meters, StreamingTraffic traffic, PublishBacklog backlog)
    {
        var meter = meters.Create(GatewayMetrics.MeterName);
        meter.CreateObservableCounter("bayou.gateway.publishes", () => traffic.PublishedCount, "{message}", "Publishes of NATS Streaming clients.");
        meter.CreateObservableCounter(
            "bayou.gateway.deliveries", () => traffic.DeliveredCount, "{message}",
            "Messages that were sent to NATS Streaming clients, redeliveries included.");
        meter.CreateObservableCounter(
            "bayou.gateway.publishes.refused", () => backlog.RefusedCount, "{message}",
            "Publishes to streams that were refused, whether their client waited for an answer or not.");
    }
}
