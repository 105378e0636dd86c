using System.Text.RegularExpressions;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Google.Protobuf;
using Xunit;

namespace Bayou.ProcessTests.Telemetry;

/// <summary>Metrics for Prometheus on the monitoring port.</summary>
[Trait("Features", "M7")]
public sealed partial class MetricsPageTests(RunningServer shared) : IClassFixture<RunningServer>
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Figures_follow_what_clients_do()
    {
        var server = await shared.GetAsync();
        await server.WaitForPageAsync("/varz", static page => page.GetProperty("connections").GetInt32() == 0);
        using var http = new HttpClient();
        var before = await ReadAsync(http, server);
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(nats);
        await client.PublishAsync("metrics", 1, 10);
        Assert.NotEmpty(
            (await client.TryPublishAsync("metrics", "x"u8,
                static message => (message.ClientId, message.ConnId) = ("ghost", ByteString.CopyFromUtf8("ghost")))).Error);

        // Positions are made public behind the pub ack; this page asks the channel, which comes after both.
        await server.GetPageAsync("/streaming/serverz");
        var after = await ReadAsync(http, server);

        Assert.Equal(1, Change("bayou_gateway_connections"));
        Assert.Equal(1, Change("bayou_gateway_connections_accepted_total"));
        Assert.Equal(1, Change("bayou_gateway_publishes_refused_total"));
        Assert.Equal(1, Change("bayou_streaming_clients"));
        Assert.Equal(1, Change("bayou_streaming_streams"));
        Assert.Equal(1, Change("bayou_streaming_streams_led"));
        Assert.Equal(1, Change("bayou_streaming_channels"));
        Assert.Equal(1, Change("bayou_streaming_channels_led"));
        Assert.Equal(10, Change("bayou_streaming_messages"));
        Assert.InRange(Change("bayou_streaming_messages_size_bytes"), 10, 10_000);
        Assert.InRange(Change("bayou_gateway_messages_received_total"), 11, 100);
        Assert.InRange(Change("bayou_gateway_messages_sent_total"), 11, 100);
        Assert.InRange(Change("bayou_gateway_payload_received_bytes_total"), 100, 10_000);
        Assert.InRange(Change("bayou_storage_journal_syncs_total"), 1, 1000);
        Assert.InRange(Change("bayou_storage_journal_sync_duration_seconds_count"), 1, 1000);
        Assert.Equal(1, after.Value("bayou_streaming_majority"));
        Assert.Equal(0, after.Value("bayou_streaming_replicas_leaderless"));

        await client.CloseAsync();
        Assert.Equal(before.Value("bayou_streaming_clients"), (await ReadAsync(http, server)).Value("bayou_streaming_clients"));

        double Change(string name) => after.Value(name) - before.Value(name);
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Metrics_include_channels_that_are_unused_since_the_restart()
    {
        var server = await shared.GetAsync();
        await using (var nats = await NatsConnection.ConnectAsync(server.Port))
        {
            await (await StanClient.ConnectAsync(nats)).PublishAsync("idle", 1, 10);
        }

        using var http = new HttpClient();
        var before = await ReadAsync(http, server);
        server = await shared.KillAndRestartAsync();
        var after = await ReadAsync(http, server);

        Assert.InRange(after.Value("bayou_streaming_messages"), 10, 1000);
        Assert.Equal(0, after.Value("bayou_streaming_replicas_leaderless"));
        Assert.All((string[])["bayou_streaming_messages", "bayou_streaming_messages_size_bytes", "bayou_streaming_clients"], name =>
            Assert.Equal(before.Value(name), after.Value(name)));
    }

    [Fact]
    public async Task Page_has_what_the_document_and_the_dashboard_name()
    {
        using var http = new HttpClient();
        var page = await ReadAsync(http, await shared.GetAsync());

        // A server has the metrics of MQTT and of other clusters only with a port for them, and this one has none.
        var documented = DocumentedRow().Matches(ReadSource("docs", "reference", "metrics.md"))
            .Where(static row => !row.Groups["name"].Value.StartsWith("bayou_mqtt_", StringComparison.Ordinal))
            .Where(static row => !row.Groups["name"].Value.StartsWith("bayou_gateway_clusters_", StringComparison.Ordinal))
            .Select(static row => KeyValuePair.Create(row.Groups["name"].Value, row.Groups["type"].Value)).ToDictionary();
        Assert.Equal(
            documented.OrderBy(static pair => pair.Key, StringComparer.Ordinal),
            page.Types.Where(static pair => pair.Key.StartsWith("bayou_", StringComparison.Ordinal)).OrderBy(static pair => pair.Key, StringComparer.Ordinal));
        string[] shown = [.. Metric().Matches(ReadSource("deploy", "grafana", "bayou.json")).Select(static match => match.Value).Distinct()];
        Assert.NotEmpty(shown);
        Assert.All(shown, name => Assert.Contains(name, page.Series));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Server_without_a_monitoring_port_has_no_page_and_starts()
    {
        using var directory = new TemporaryDirectory();
        var file = directory.File("bayou.conf");
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = file };
        await File.WriteAllTextAsync(file, $$"""
            listen: 127.0.0.1:{{launch.Port}}
            streaming { store: memory }
            """, Cancellation);
        await using var server = await ServerProcess.StartAsync(launch);
        await Assert.ThrowsAsync<HttpRequestException>(() => server.GetPageAsync("/metrics"));
    }

    private static async Task<PrometheusPage> ReadAsync(HttpClient http, ServerProcess server)
    {
        using var response = await http.GetAsync(new Uri(server.Monitoring, "/metrics"), Cancellation);
        response.EnsureSuccessStatusCode();
        Assert.Equal("text/plain", response.Content.Headers.ContentType?.MediaType);
        return PrometheusPage.Parse(await response.Content.ReadAsStringAsync(Cancellation));
    }

    /// <summary>Text of a file of the repository, which is above the test program.</summary>
    private static string ReadSource(params string[] path)
    {
        var folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "Solution.sln")))
        {
            folder = Path.GetDirectoryName(folder) ?? throw new DirectoryNotFoundException("No Solution.sln above the tests.");
        }

        return File.ReadAllText(Path.Combine([folder, .. path]));
    }

    [GeneratedRegex(@"^\| `bayou\.[a-z.]+` \| `(?<name>[a-z_]+)` \| (?<type>[a-z]+) \|", RegexOptions.ExplicitCapture | RegexOptions.Multiline, 1000)]
    private static partial Regex DocumentedRow();

    [GeneratedRegex("(bayou|dotnet)_[a-z_]+", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Metric();
}
