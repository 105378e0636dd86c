using System.Text.Json;
using Bayou.TestKit;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using Xunit;

namespace Bayou.NatsNet;

/// <summary>A job that stands gives the same reason wherever an operator looks.</summary>
public sealed class StandingJobTests
{
    private const string Reason = "message 2 of the origin cannot be stored: the stream is full";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_full_stream_says_why_its_source_stands_until_it_has_room_and_fails_no_probe()
    {
        await using var owner = new JetStreamServer();
        var server = await owner.GetAsync();
        var options = new NatsOpts { Url = $"nats://127.0.0.1:{server.Port}", ConnectTimeout = Timeouts.Long, RequestTimeout = Timeouts.Long };
        await using var connection = new NatsConnection(options);
        var jetStream = new NatsJSContext(connection);
        await jetStream.CreateStreamAsync(new StreamConfig("IDLE", ["idle"]), Token);
        await jetStream.CreateStreamAsync(new StreamConfig("ORDERS", ["orders"]), Token);
        (await jetStream.PublishAsync("orders", "tea", cancellationToken: Token)).EnsureSuccess();
        (await jetStream.PublishAsync("orders", "coffee", cancellationToken: Token)).EnsureSuccess();
        StreamSource[] sources = [new() { Name = "IDLE" }, new() { Name = "ORDERS" }];
        var config = new StreamConfig { Name = "ALL", MaxMsgs = 1, Discard = StreamConfigDiscard.New, Sources = sources };
        var stream = await jetStream.CreateStreamAsync(config, Token);

        // A page that is not answered with 200 makes this throw.
        var health = await server.WaitForPageAsync("/healthz?details=true", static page => page.TryGetProperty("standing_jobs", out _));
        var job = Assert.Single(health.GetProperty("standing_jobs").EnumerateArray());
        string[] fields = ["kind", "account", "stream", "peer", "reason"];
        Assert.Equal(["source", "$G", "ALL", "ORDERS", Reason], fields.Select(field => job.GetProperty(field).GetString()));
        Assert.Equal("ok", health.GetProperty("status").GetString());
        Assert.Equal("""{"status":"ok"}""", JsonSerializer.Serialize(await server.GetPageAsync("/healthz")));
        Assert.False((await server.GetPageAsync("/healthz?details=true&account=$G&stream=ORDERS")).TryGetProperty("standing_jobs", out _));

        await stream.RefreshAsync(Token);
        Assert.Equal([null, Reason], stream.Info.Sources!.Select(static source => source.Error?.Description));

        // The dashboard draws its page of a stream from this one.
        var shown = (await server.GetPageAsync("/bayou/stream?stream=ALL")).GetProperty("info").GetProperty("sources")[1];
        Assert.Equal(Reason, shown.GetProperty("error").GetProperty("description").GetString());

        using var http = new HttpClient { BaseAddress = server.Monitoring };
        var series = $$"""\njetstream_stream_job_standing\{.*stream_name="ALL",peer="ORDERS",reason="{{Reason}}"\} 1\n""";
        Assert.Matches(series, await http.GetStringAsync(new Uri("/metrics/jetstream", UriKind.Relative), Token));
        Assert.Matches("""\nbayou_jobs_standing\{.*kind="source".*\} 1\b""", await http.GetStringAsync(new Uri("/metrics", UriKind.Relative), Token));

        await stream.PurgeAsync(new StreamPurgeRequest(), Token);
        await server.WaitForPageAsync("/healthz?details=true", static page => !page.TryGetProperty("standing_jobs", out _));
        await stream.RefreshAsync(Token);
        Assert.All(stream.Info.Sources!, static source => Assert.Null(source.Error));
        Assert.DoesNotMatch(series, await http.GetStringAsync(new Uri("/metrics/jetstream", UriKind.Relative), Token));
    }

    private sealed class JetStreamServer : RunningServer
    {
        protected override IReadOnlyList<string> Flags => ["-js"];
    }
}
