using System.Diagnostics.Metrics;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Peers.SuperClusters;
using Bayou.Gateway.Settings;
using Bayou.Records.Jobs;

namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>Metrics of the gateway, which are read only when a collector asks for them. docs/reference/metrics.md lists them.</summary>
public sealed class GatewayMetrics
{
    /// <summary>The name of the meter that holds these metrics.</summary>
    public const string MeterName = "Bayou.Gateway";

    internal GatewayMetrics(
        IMeterFactory meters, ConnectionRegistry registry, AccountTable accounts, RouteMesh? mesh, ServerIdentity identity, TimeProvider time,
        LeafServer? leaves = null, SuperClusterMesh? clusters = null, StandingJobs? standing = null, HubConnections? hubs = null)
    {
        var jobs = standing ?? new StandingJobs();
        var meter = meters.Create(MeterName);
        meter.CreateObservableGauge("bayou.gateway.uptime", () => (Moment.Now(time) - identity.Start).TotalSeconds, "s", "Time since the server started.");
        meter.CreateObservableUpDownCounter("bayou.gateway.connections", () => registry.OpenCount, "{connection}", "Clients that are connected.");
        meter.CreateObservableCounter("bayou.gateway.connections.accepted", () => registry.TotalCount, "{connection}",
            "Connections of clients since the start.");
        meter.CreateObservableCounter(
            "bayou.gateway.connections.refused", registry.Refusals.Measure, "{connection}",
            "Connections refused for `login`, `tls`, `tls_timeout` or `max_connections`, and pauses of a listener for `open_files`.");
        meter.CreateObservableCounter(
            "bayou.gateway.connections.slow", () => registry.GetTotals().SlowConsumerCount, "{connection}",
            "Connections closed because they did not take their messages.");
        meter.CreateObservableCounter(
            "bayou.gateway.connections.stale", () => registry.GetTotals().StaleCount, "{connection}", "Connections closed because they did not answer pings.");
        meter.CreateObservableUpDownCounter(
            "bayou.gateway.subscriptions", () => accounts.All.Sum(static account => account.Router.Tree.Count), "{subscription}",
            "Subscriptions of clients, of other servers and of this server itself.");
        meter.CreateObservableUpDownCounter("bayou.gateway.routes", () => mesh?.Routes.Length ?? 0, "{route}", "Connections to other servers.");
        meter.CreateObservableUpDownCounter("bayou.gateway.leaves", () => leaves?.Registry.Open.Length ?? 0, "{connection}", "Connections to leaves and hubs.");
        meter.CreateObservableUpDownCounter(
            "bayou.gateway.leaves.disconnected", () => leaves?.Dialers.Count(static dialer => dialer.Problem is not null) ?? 0, "{remote}",
            "Remotes that are not connected.");
        meter.CreateObservableCounter(
            "bayou.gateway.leaves.dropped", () => leaves?.Registry.DroppedCount ?? 0, "{message}",
            "Messages for a leaf or hub that found its connection full, or were too large for it.");
        meter.CreateObservableCounter(
            "bayou.gateway.leaves.forwarded", () => leaves?.Registry.ForwardedCount ?? 0, "{message}", "Messages of outboxes that a hub has stored.");
        meter.CreateObservableCounter(
            "bayou.gateway.leaves.skipped", () => hubs?.AsideCount ?? 0, "{message}", "Messages of outboxes that were set aside, since a hub refuses them.");
        meter.CreateObservableUpDownCounter(
            "bayou.gateway.leaves.stalled", () => leaves?.Registry.Open.Count(leaf => HubConnections.FindProblem(leaf, jobs) is not null) ?? 0, "{remote}",
            "Remotes that are connected, but do not store the next message of their outbox.");
        meter.CreateObservableGauge(
            "bayou.gateway.clusters.connected", () => OfClusters(static cluster => cluster.IsInReach ? 1 : 0), "{connection}",
            "1 if this server is connected to the cluster in the label, else 0.");
        meter.CreateObservableGauge(
            "bayou.gateway.clusters.rtt", () => OfClusters(static cluster => cluster.RoundTripTime.TotalSeconds), "s",
            "Round trip to another cluster; 0 without a connection.");
        meter.CreateObservableGauge(
            "bayou.gateway.clusters.pending", () => OfClusters(static cluster => cluster.PendingBytes), "By", "Bytes that wait for another cluster.");
        meter.CreateObservableCounter(
            "bayou.gateway.clusters.dropped", () => OfClusters(static cluster => cluster.DroppedCount), "{message}",
            "Messages for another cluster that were dropped because its connection was full.");
        meter.CreateObservableCounter(
            "bayou.gateway.messages.received", () => registry.GetTotals().InMessageCount, "{message}", "Messages from clients and other servers.");
        meter.CreateObservableCounter("bayou.gateway.messages.sent", () => registry.GetTotals().OutMessageCount, "{message}",
            "Messages to clients and other servers.");
        meter.CreateObservableCounter("bayou.gateway.payload.received", () => registry.GetTotals().InBytes, "By", "Payload of the messages received.");
        meter.CreateObservableCounter("bayou.gateway.payload.sent", () => registry.GetTotals().OutBytes, "By", "Payload of the messages sent.");
        meter.CreateObservableCounter(
            "bayou.gateway.limits.reached", accounts.Counts.Measure, "{time}",
            "Times that a limit of an account, or of one of its users, has held up clients. Attributes name account and limit.");
        meter.CreateObservableUpDownCounter(
            "bayou.jobs.standing", () => CountByKind(jobs.List()), "{job}",
            "Mirrors, sources, moves, live migrations and outboxes of this server that make no progress. An attribute names the kind of job.");

        IEnumerable<Measurement<double>> OfClusters(Func<ClusterState, double> read) =>
            (clusters?.Clusters ?? []).Select(cluster => new Measurement<double>(read(cluster), new KeyValuePair<string, object?>("cluster", cluster.Name)));
    }

    /// <summary>Has a series for every kind, since a collector would keep showing the last value of one that is left out.</summary>
    private static IEnumerable<Measurement<int>> CountByKind(IReadOnlyList<StandingJob> jobs) => Enum.GetValues<JobKind>().Select(kind =>
        new Measurement<int>(jobs.Count(job => job.Key.Kind == kind), new KeyValuePair<string, object?>("kind", StandingJobs.NameOf(kind))));
}
