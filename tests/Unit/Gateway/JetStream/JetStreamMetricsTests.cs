using Bayou.Gateway.JetStream.Monitoring;
using Bayou.Gateway.JetStream.Protocol;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

public sealed class JetStreamMetricsTests
{
    private static readonly DateTimeOffset Noon = new(2026, 12, 22, 12, 0, 0, TimeSpan.Zero);

    [Fact]
    public void Names_AreThoseOfTheExporterForNatsServer()
    {
        var lines = JetStreamMetrics.Write(Report(), "a \"b\"").Split('\n');
        const string Server = "server_id=\"ID\",server_name=\"a \\\"b\\\"\"";
        const string Stream = $"{Server},account=\"$G\",stream_name=\"ORDERS\"";
        Assert.Contains($"jetstream_server_total_streams{{{Server}}} 1", lines);
        Assert.Contains("# TYPE jetstream_stream_total_messages gauge", lines);
        Assert.Contains($"jetstream_stream_total_messages{{{Stream}}} 7", lines);
        Assert.Contains($"jetstream_stream_source_lag{{{Stream},source_name=\"EU\"}} 3", lines);
        Assert.Contains($"jetstream_consumer_num_pending{{{Stream},consumer_name=\"worker\"}} 5", lines);
        Assert.Contains($"jetstream_consumer_last_delivery_seconds{{{Stream},consumer_name=\"worker\"}} 1.5", lines);
        Assert.DoesNotContain(lines, static line => line.StartsWith("jetstream_consumer_last_ack_seconds", StringComparison.Ordinal));
    }

    private static JetStreamReport Report() => new()
    {
        ServerId = "ID",
        Now = Noon,
        Config = new JetStreamLimitsReport(-1, -1, StoreDir: null, Strict: true),
        Streams = 1,
        AccountDetails =
        [
            new JetStreamAccount
            {
                StreamDetail =
                [
                    new StreamDetail
                    {
                        Name = "ORDERS",
                        Created = Noon,
                        State = new StreamState { Messages = 7 },
                        Sources = [new SourceInfo { Name = "EU", Lag = 3 }],
                        ConsumerDetail =
                        [
                            new ConsumerInfo
                            {
                                Stream = "ORDERS",
                                Name = "worker",
                                Created = Noon,
                                Config = new ConsumerConfig(),
                                Delivered = new SequenceInfo { LastActive = Noon.AddSeconds(-1.5) },
                                AckFloor = new SequenceInfo(),
                                PendingCount = 5,
                                Time = Noon,
                            },
                        ],
                    },
                ],
            },
        ],
    };
}
