using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Monitoring;

/// <summary>
/// Writes streams and consumers in Prometheus' text format, under the names that the exporter for nats-server gives them. Instruments are not used: they would
/// keep showing deleted streams and consumers, and limit the number of series.
/// </summary>
internal static class JetStreamMetrics
{
    private static readonly Metric<JetStreamReport>[] OfServer =
    [
        new("server_jetstream_disabled", "1 where JetStream is off.", static _ => 0),
        new("server_total_streams", "Streams of the cluster.", static server => server.Streams),
        new("server_total_consumers", "Consumers of the cluster.", static server => server.Consumers),
        new("server_total_messages", "Messages in all streams.", static server => server.Messages),
        new("server_total_message_bytes", "Size of these messages.", static server => server.Bytes),
        new("server_max_memory", "Bytes that streams in memory may take; -1 for no limit.", static server => server.Config.MaxMemory),
        new("server_max_storage", "Bytes that all other streams may take; -1 for no limit.", static server => server.Config.MaxStorage),
    ];

    private static readonly Metric<StreamDetail>[] OfStreams =
    [
        new("stream_total_messages", "Messages in the stream.", static stream => stream.State.Messages),
        new("stream_total_bytes", "Size of these messages.", static stream => stream.State.Bytes),
        new("stream_first_seq", "Sequence of the first message.", static stream => stream.State.FirstSequence),
        new("stream_last_seq", "Sequence of the last message.", static stream => stream.State.LastSequence),
        new("stream_consumer_count", "Consumers of the stream.", static stream => stream.State.ConsumerCount),
        new("stream_subject_count", "Subjects that there are messages of.", static stream => stream.State.SubjectCount),
        new("stream_limit_messages", "Messages that there may be; -1 for no limit.", static stream => stream.Config?.MaxMessages),
        new("stream_limit_bytes", "Their size at most; -1 for no limit.", static stream => stream.Config?.MaxBytes),
        new("stream_mirror_lag", "Messages that a mirror has still to copy.", static stream => stream.Mirror?.Lag),
    ];

    private static readonly Metric<SourceInfo>[] OfSources =
    [
        new("stream_source_lag", "Messages of a source that are still to come.", static source => source.Lag),
    ];

    private static readonly Metric<ConsumerInfo>[] OfConsumers =
    [
        new("consumer_delivered_consumer_seq", "Deliveries so far.", static consumer => consumer.Delivered.Consumer),
        new("consumer_delivered_stream_seq", "Sequence of the newest message that was delivered.", static consumer => consumer.Delivered.Stream),
        new("consumer_ack_floor_consumer_seq", "All deliveries up to this one are acknowledged.", static consumer => consumer.AckFloor.Consumer),
        new("consumer_ack_floor_stream_seq", "All messages up to this one are acknowledged.", static consumer => consumer.AckFloor.Stream),
        new("consumer_num_ack_pending", "Messages that wait for their acks.", static consumer => consumer.AckPendingCount),
        new("consumer_num_redelivered", "Those of them that were delivered more than once.", static consumer => consumer.RedeliveredCount),
        new("consumer_num_waiting", "Requests that wait for messages.", static consumer => consumer.WaitingCount),
        new("consumer_num_pending", "Messages that are still to be delivered.", static consumer => consumer.PendingCount),
        new("consumer_last_delivery_seconds", "Since the last delivery.", static consumer => SecondsSince(consumer.Delivered, consumer.Time)),
        new("consumer_last_ack_seconds", "Since the last ack.", static consumer => SecondsSince(consumer.AckFloor, consumer.Time)),
        new("consumer_num_blocked_keys", "Keys whose message under way has failed, or has others behind it.", static consumer => consumer.Order?.NumBlocked),
        new("consumer_num_held", "Messages that wait behind others of their keys.", static consumer => consumer.Order?.NumHeld),
        new("consumer_num_unstored_dead_letters", "Given-up messages that wait for their letters.", static consumer => consumer.DeadLetters?.NumUnstored),
    ];

    private static readonly Metric<TimeSpan>[] OfKeys =
    [
        new("consumer_blocked_key_seconds", "For how long a key has waited for one message.", static time => time.TotalSeconds),
    ];

    /// <summary>A key that has not failed gets a series only after this time, or every scrape would bring new ones.</summary>
    private static readonly TimeSpan ShortestBlock = TimeSpan.FromSeconds(10);

    public static string Write(JetStreamReport report, string serverName)
    {
        var text = new StringBuilder();
        var server = $"{Label("server_id", report.ServerId)},{Label("server_name", serverName)}";
        var streams = (report.AccountDetails ?? []).SelectMany(account => (account.StreamDetail ?? []).Select(stream =>
            (Item: stream, Labels: $"{server},{Label("account", account.Name)},{Label("stream_name", stream.Name)}"))).ToList();
        var letterBoxes = (report.AccountDetails ?? []).SelectMany(static account => FindLetterBoxes(account.StreamDetail ?? []))
            .ToHashSet(ReferenceEqualityComparer.Instance);
        Write(text, OfServer, [(report, server)]);
        Write(text, OfStreams, streams);
        Write(text, OfSources, [.. streams.SelectMany(static stream => (stream.Item.Sources ?? []).Select(source =>
            (source, $"{stream.Labels},{Label("source_name", source.Name)}")))]);
        PrometheusText.WriteGauge(text, "jetstream_stream_job_standing", "1 for each job of the stream that makes no progress.",
            streams.SelectMany(static stream => LabelStandingJobs(stream.Item).Select(job => ($"{stream.Labels},{job}", (double?)1))));
        PrometheusText.WriteGauge(
            text, "jetstream_stream_num_dead_letters", "Messages in a stream for dead letters that has no consumer and allows deletes.",
            streams.Select(stream => (stream.Labels, letterBoxes.Contains(stream.Item) ? stream.Item.State.Messages : (double?)null)));
        var consumers = streams.SelectMany(static stream => (stream.Item.ConsumerDetail ?? []).Select(consumer =>
            (Item: consumer, Labels: $"{stream.Labels},{Label("consumer_name", consumer.Name)}"))).ToList();
        Write(text, OfConsumers, consumers);
        Write(text, OfKeys, [.. consumers.SelectMany(static consumer => (consumer.Item.Order?.Blocked ?? [])
            .Select(key => (Key: key, Time: TimeSpan.FromTicks(consumer.Item.Time.UtcTicks - key.Since.UtcTicks)))
            .Where(static block => block.Key.NumFailed > 0 || block.Time >= ShortestBlock)
            .Select(block => (block.Time, $"{consumer.Labels},{Label("key", block.Key.Key)},stream_seq=\"{block.Key.StreamSeq}\"")))]);
        return text.ToString();
    }

    private static void Write<T>(StringBuilder text, Metric<T>[] metrics, IReadOnlyList<(T Item, string Labels)> items)
    {
        foreach (var (name, help, read) in metrics)
        {
            PrometheusText.WriteGauge(text, $"jetstream_{name}", help, items.Select(one => (one.Labels, read(one.Item))));
        }
    }

    /// <summary>The streams of an account whose letters wait for an operator.</summary>
    private static IEnumerable<StreamDetail> FindLetterBoxes(IReadOnlyList<StreamDetail> streams)
    {
        var names = streams.SelectMany(static stream => stream.ConsumerDetail ?? []).Select(static consumer => consumer.DeadLetters?.Stream)
            .ToHashSet(StringComparer.Ordinal);
        return streams.Where(stream => names.Contains(stream.Name)
            && LetterBox.NeedsOperator(stream.State.ConsumerCount, stream.Config is { DenyDelete: true }));
    }

    /// <summary>The labels of each reason in a stream's info. Two sources with the same name and reason make one series.</summary>
    private static IEnumerable<string> LabelStandingJobs(StreamDetail stream)
    {
        (string? Peer, string? Reason)[] jobs =
        [
            .. (stream.Sources ?? []).Append(stream.Mirror).Select(static origin => (origin?.Name, origin?.Error?.Description)),
            (stream.Move?.Cluster, stream.Move?.Problem),
            .. (stream.StandingJobs ?? []).Select(static job => ((string?)null, (string?)job.Reason)),
        ];
        return jobs.Where(static job => job.Reason is not null).Distinct()
            .Select(static job => $"{Label("peer", job.Peer ?? "")},{Label("reason", job.Reason!)}");
    }

    /// <summary>Seconds since the last activity. Both times are wall-clock times, as clients see them.</summary>
    private static double? SecondsSince(SequenceInfo place, DateTimeOffset now) =>
        place.LastActive is { } last ? (UnixTime.ToNanoseconds(now) - UnixTime.ToNanoseconds(last)) / 1e9 : null;

    private static string Label(string name, string value) => PrometheusText.Labels((name, value));

    /// <param name="Name">The metric's name without the common prefix.</param>
    /// <param name="Help">The metric's help text.</param>
    /// <param name="Read">Reads the value; null if there is none.</param>
    private sealed record Metric<T>(string Name, string Help, Func<T, double?> Read);
}
