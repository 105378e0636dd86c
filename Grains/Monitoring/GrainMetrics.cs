using System.Diagnostics.Metrics;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Replicas;
using Bayou.Grains.Sessions;
using Bayou.Replication.Peers;

namespace Bayou.Grains.Monitoring;

/// <summary>
/// Metrics of the streaming side on this silo, which are read only when a collector asks. docs/reference/metrics.md lists them. Nothing is asked of other
/// silos: each channel is reported by one of its silos, so that the sum over all silos is the cluster's.
/// </summary>
public sealed class GrainMetrics
{
    /// <summary>The name of the meter for these metrics.</summary>
    public const string MeterName = "Bayou.Grains";

    private readonly ReplicaHost _host;

    internal GrainMetrics(IMeterFactory meters, ReplicaHost host, SessionCount sessions, ChannelCensus census)
    {
        _host = host;
        var meter = meters.Create(MeterName);
        meter.CreateObservableUpDownCounter("bayou.streaming.clients", () => sessions.Value, "{client}", "Sessions of clients that this server looks after.");
        meter.CreateObservableUpDownCounter(
            "bayou.streaming.streams", () => host.Registry.PlacementCount, "{stream}", "Streams of the cluster, those of NATS Streaming included.");
        meter.CreateObservableUpDownCounter("bayou.streaming.streams.led", () => host.Services.Led.Value, "{stream}", "Streams that this server leads.");
        meter.CreateObservableUpDownCounter(
            "bayou.streaming.streams.underreplicated", () => host.Registry.Placements.Count(channel => LacksReplica(channel.Value)), "{stream}",
            "Streams with fewer replicas than they ask for, with one on a server that is down, or with one here that is missing, damaged or stopped.");
        meter.CreateObservableUpDownCounter(
            "bayou.streaming.channels", () => host.Registry.PlacementCount, "{channel}", "The earlier name of bayou.streaming.streams.");
        meter.CreateObservableUpDownCounter(
            "bayou.streaming.channels.led", () => host.Services.Led.Value, "{channel}", "The earlier name of bayou.streaming.streams.led.");
        meter.CreateObservableUpDownCounter("bayou.streaming.replicas", () => host.Channels.Count, "{replica}", "Replicas of streams on this server.");
        meter.CreateObservableUpDownCounter(
            "bayou.streaming.replicas.leaderless", CountLeaderless, "{replica}",
            "Replicas on this server, of streams and of the metadata, that look for a leader.");
        meter.CreateObservableUpDownCounter(
            "bayou.streaming.replicas.stopped", () => host.Channels.Count(static channel => channel.IsStopped), "{replica}",
            "Replicas on this server that a fault has stopped.");
        meter.CreateObservableUpDownCounter(
            "bayou.streaming.messages", () => host.Answered.Sum(static channel => channel.ReadableCount), "{message}",
            "Messages in the streams that this server answers for.");
        meter.CreateObservableUpDownCounter(
            "bayou.streaming.messages.size", () => host.Answered.Sum(static channel => channel.StoredBytes), "By", "Size of these messages.");
        meter.CreateObservableCounter(
            "bayou.streaming.messages.abandoned", () => host.Registry.GivenUp.Value, "{message}",
            "Messages that subscriptions and consumers have given up after their last delivery.");
        meter.CreateObservableCounter(
            "bayou.streaming.messages.skipped", () => host.Registry.Events.SetAsideCount, "{message}",
            "Messages that a mirror, a source, a schedule or republishing could not store or publish, and has passed over.");
        meter.CreateObservableGauge("bayou.backup.age", MeasureBackupAge, "s", "Time since the last good backup of everything began; since 1970 without one.");
        meter.CreateObservableGauge(
            "bayou.backup.pause.max", () => host.Pins.LongestWait.TotalSeconds, "s", "Longest time for which backups have paused this server's streams.");
        meter.CreateObservableUpDownCounter(
            "bayou.streaming.consumers.lag", () => census.LastBacklogs.Sum(static backlog => (long)backlog.Lag), "{message}",
            "Messages that subscriptions and consumers have not been sent yet.");
        meter.CreateObservableUpDownCounter(
            "bayou.streaming.consumers.pending", () => census.LastBacklogs.Sum(static backlog => (long)backlog.Pending), "{message}",
            "Messages that wait for their acks.");
        meter.CreateObservableUpDownCounter(
            "bayou.streaming.consumers.stalled", () => census.LastBacklogs.Count(static backlog => backlog.IsStalled), "{consumer}",
            "Subscriptions and consumers that have messages left, and have finished none for a minute.");
        meter.CreateObservableUpDownCounter(
            "bayou.streaming.consumers.stuck", () => census.LastBacklogs.Count(static backlog => backlog.IsStuck), "{consumer}",
            "Consumers with a key that has waited for ten minutes, or with given-up messages that block keys or wait for their dead letters.");
        meter.CreateObservableUpDownCounter("bayou.streaming.peers", () => Peers().Count(), "{server}", "Other servers of the cluster.");
        meter.CreateObservableUpDownCounter(
            "bayou.streaming.peers.alive", () => Peers()
                .Count(host.Services.Liveness.IsAlive), "{server}", "Other servers of the cluster that this one hears of.");
        meter.CreateObservableGauge("bayou.streaming.majority", () => host.ReachesMajority
            ? 1
            : 0, unit: null, "1 while this server reaches a majority of the cluster.");
        meter.CreateObservableGauge(
            "bayou.streaming.metadata.leading", () => host is { IsFormed: true, Metadata.IsLeading: true }
                ? 1
                : 0, unit: null, "1 on the server that leads the metadata.");
    }

    private IEnumerable<SiloNumber> Peers()
    {
        var known = _host.Services.Peers.Current;
        return known.Silos.Keys.Where(silo => silo != known.Own);
    }

    private bool LacksReplica(ChannelPlacement placement)
    {
        if (placement.Stream is { } stream && placement.Replicas.Count < stream.Replicas && !ServerStreams.IsOwn(stream.Name))
        {
            return true;
        }

        var own = _host.Services.Peers.Current.Own;
        return placement.Replicas.Select(static replica => new ReplicaId(replica).Silo).Any(silo => silo == own
            ? _host.FindChannel(placement.Group) is null or { IsStopped: true } or { Room.AwaitsRoom: true }
                or { Replica: { IsDamaged: true } or { IsRetired: true } }
            : !_host.Services.Liveness.IsAlive(silo));
    }

    private int CountLeaderless() =>
        _host.Channels.Count(channel => channel.Replica.SeeksLeader) + (_host is { IsFormed: true, Metadata.Replica.SeeksLeader: true } ? 1 : 0);

    /// <summary>Without a backup it is finite all the same, since not every reader of metrics takes infinity.</summary>
    private double MeasureBackupAge()
    {
        var takenAt = _host.IsFormed ? _host.Metadata.Machine.BackedUpAt?.ToUnixTimeMilliseconds() : null;
        return Math.Max(0, _host.Services.Time.GetUtcNow().ToUnixTimeMilliseconds() - (takenAt ?? 0)) / 1000.0;
    }
}
