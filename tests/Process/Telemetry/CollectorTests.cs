using System.Diagnostics;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Telemetry;

/// <summary>Export of metrics, traces and logs to a collector.</summary>
[Trait("Features", "M7")]
[Trait("Stage", "extended")]
public sealed class CollectorTests : IDisposable
{
    private static readonly string[] Expected =
        ["bayou.gateway.connections", "bayou.streaming.channels", "bayou.storage.journal.sync.duration", "dotnet.process.cpu.time"];

    /// <summary>Time after which the server cuts a stop short.</summary>
    private static readonly TimeSpan Held = TimeSpan.FromSeconds(8);

    private readonly TemporaryDirectory _directory = new();

    [Fact]
    public async Task Collector_in_the_configuration_is_sent_metrics()
    {
        await using var collector = new Collector();
        var file = Path.Combine(_directory.Path, "bayou.conf");
        await File.WriteAllTextAsync(file, $$"""
            server_name: "alpha"
            bayou { telemetry { otlp: "{{collector.Url}}", protocol: "http/protobuf", interval: "100ms" } }
            """, TestContext.Current.CancellationToken);
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = _directory.File("data"), Flags = ["-c", file] });
        await collector.ReceivedAsync();

        Assert.Contains("POST /v1/metrics application/x-protobuf", collector.Paths);
        Assert.All(Expected, name => Assert.Contains(name, collector.Metrics.Keys));
        Assert.Contains("service.name=bayou", collector.Attributes.Keys);
        Assert.Contains("service.instance.id=alpha", collector.Attributes.Keys);
    }

    /// <summary>The last export is part of an orderly stop, so the test need not wait for the next one.</summary>
    [Fact]
    public async Task Collector_in_the_standard_variables_is_sent_metrics()
    {
        await using var collector = new Collector();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch
        {
            Directory = _directory.Path,
            Wrapper =
            [
                "env", $"OTEL_EXPORTER_OTLP_ENDPOINT={collector.Url}", "OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf", "OTEL_SERVICE_NAME=orders",
                "OTEL_METRIC_EXPORT_INTERVAL=3600000",
            ],
        });
        Assert.Empty(collector.Metrics);
        Assert.Equal(0, await server.StopAsync());
        await collector.ReceivedAsync();

        Assert.All(Expected, name => Assert.Contains(name, collector.Metrics.Keys));
        Assert.Contains("service.name=orders", collector.Attributes.Keys);
    }

    [Fact]
    public async Task Collector_gets_spans_of_messages_that_are_traced_and_the_log()
    {
        await using var collector = new Collector();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch
        {
            Directory = _directory.Path,
            Wrapper = ["env", $"OTEL_EXPORTER_OTLP_ENDPOINT={collector.Url}", "OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf"],
        });
        const string Trace = "4bf92f3577b34da6a3ce929d0e0e4736";
        await using (var connection = await NatsConnection.ConnectAsync(server.Port))
        {
            var inbox = connection.Subscribe("traced.*");
            connection.Publish("traced.not", "x"u8.ToArray());
            connection.Send(Operations.PublishWithHeaders("traced.message", $"NATS/1.0\r\nTraceParent: 00-{Trace}-00f067aa0ba902b7-01\r\n\r\n", "x"u8));
            await inbox.NextAsync();
            await inbox.NextAsync();
        }

        Assert.Equal(0, await server.StopAsync());
        Assert.Equal([KeyValuePair.Create("route traced.message", Trace)], collector.Spans);
        Assert.Contains("Streaming Server is ready", collector.Lines);
    }

    [Fact]
    public async Task Telemetry_that_is_disabled_does_not_keep_the_server_from_starting()
    {
        await using var server = await ServerProcess.StartAsync(new ServerLaunch { Directory = _directory.Path, Wrapper = ["env", "OTEL_SDK_DISABLED=true"] });
        using var http = new HttpClient();
        using var page = await http.GetAsync(new Uri(server.Monitoring, "/metrics"), TestContext.Current.CancellationToken);
        Assert.Equal(System.Net.HttpStatusCode.NotFound, page.StatusCode);
        Assert.Equal(0, await server.StopAsync());
    }

    [Fact]
    public async Task Collector_that_is_away_holds_up_nothing()
    {
        await using var server = await ServerProcess.StartAsync(new ServerLaunch
        {
            Directory = _directory.Path,
            Wrapper = ["env", $"OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:{FreePort.Find()}", "OTEL_METRIC_EXPORT_INTERVAL=50"],
        });

        await using (var connection = await NatsConnection.ConnectAsync(server.Port))
        {
            var client = await StanClient.ConnectAsync(connection);
            await client.PublishAsync("away", "x");
        }

        var watch = Stopwatch.StartNew();
        Assert.Equal(0, await server.StopAsync());
        Assert.True(watch.Elapsed < Held, $"It took {watch.Elapsed} to stop.");
        Assert.DoesNotContain("Exception", server.Log, StringComparison.Ordinal);
    }

    public void Dispose() => _directory.Dispose();
}
