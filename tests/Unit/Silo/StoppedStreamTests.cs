using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Replicas;
using Bayou.Hosting;
using Bayou.Replication;
using Bayou.Silo.Administration;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.Unit.Grains.Replicas;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Xunit;

namespace Bayou.Unit.Silo;

/// <summary>A stopped stream as clients and operators see it. The server runs in this process, since no request can cause a fault.</summary>
public sealed class StoppedStreamTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Stream_IsShown_Refuses_AndWorksAgainFromItsBackup()
    {
        using var directory = new TemporaryDirectory();
        var loaded = Loading.LoadText($$"""
            listen: "127.0.0.1:-1"
            http: "127.0.0.1:-1"
            jetstream { store_dir: "{{directory.Path.Replace('\\', '/')}}" }
            """);
        using var logs = new FakeLoggerProvider();
        using var logging = LoggerFactory.Create(builder => builder.AddProvider(logs));
        ReplicaHost? host = null;
        var insight = new ServerFeature("Test", Map: (application, _) => host = application.Services.GetRequiredService<ReplicaHost>());
        await using var server = new BayouServer(Loading.Valid(loaded), loaded, logging, [insight]);
        await server.StartAsync(Cancellation);
        using var pages = new HttpClient { BaseAddress = server.Monitoring };
        await using var client = await NatsConnection.ConnectAsync(server.Url.Port);
        await AskAsync(client, "$JS.API.STREAM.CREATE.S", """{"name":"S"}""");
        await AskAsync(client, "$JS.API.STREAM.CREATE.other", """{"name":"other"}""");
        await AskAsync(client, "$JS.API.CONSUMER.DURABLE.CREATE.S.c", """{"stream_name":"S","config":{"durable_name":"c","ack_policy":"explicit"}}""");
        await AskAsync(client, "S", "first");
        await AskAsync(client, "S", "second");
        await client.RequestAsync((await PullAsync(client)).ReplyTo, []);

        await Assert.ThrowsAsync<ReplicaUnavailableException>(() => host!.FindChannel(new ChannelName("*S"))!.Replica.ProposeAsync(StoppingTests.Poison));
        var logged = Assert.Single(logs.Collector.GetSnapshot(), static line => line.Message.StartsWith("A fault has stopped", StringComparison.Ordinal));
        Assert.IsType<InvalidOperationException>(logged.Exception);
        Assert.StartsWith("A fault has stopped stream S ", logged.Message, StringComparison.Ordinal);
        await AssertShownAsync(pages);
        await AssertRefusesAsync(client);
        await AskAsync(client, "other", "goes on");

        await StopAndDeleteChannelAsync(host!, client, server.Monitoring!, directory);
        await BreakSnapshotOffAsync(host!, client);
        await ReplaceByBackupAsync(client);
        Assert.Equal(3, (await AskAsync(client, "S", "third")).GetProperty("seq").GetInt32());
        Assert.Equal("second", (await PullAsync(client)).Text);
        await pages.GetStringAsync(new Uri("healthz", UriKind.Relative), Cancellation);
        await server.StopAsync(Cancellation);
    }

    private static async Task AssertShownAsync(HttpClient pages)
    {
        using var health = await pages.GetAsync(new Uri("healthz", UriKind.Relative), Cancellation);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, health.StatusCode);
        Assert.Matches("S' .*stopped", JsonElement.Parse(await health.Content.ReadAsStringAsync(Cancellation)).GetProperty("error").GetString());
        var status = JsonElement.Parse(await pages.GetStringAsync(new Uri("bayou/cluster", UriKind.Relative), Cancellation));
        Assert.Contains("1 stopped by a fault", AdminTables.Cluster(status), StringComparison.Ordinal);

        // The dashboard's list, and its page of the stream.
        var list = JsonElement.Parse(await pages.GetStringAsync(new Uri("bayou/streams", UriKind.Relative), Cancellation)).GetProperty("streams");
        var stopped = Assert.Single(list.EnumerateArray(), static row => row.GetProperty("stopped").GetBoolean());
        Assert.Equal(("S", 2), (stopped.GetProperty("name").GetString(), stopped.GetProperty("messages").GetInt32()));
        var page = JsonElement.Parse(await pages.GetStringAsync(new Uri("bayou/stream?stream=S", UriKind.Relative), Cancellation));
        Assert.Equal(2, page.GetProperty("info").GetProperty("state").GetProperty("messages").GetInt32());
    }

    /// <summary>The backup has the three messages of the streams too.</summary>
    private static async Task StopAndDeleteChannelAsync(ReplicaHost host, NatsConnection client, Uri server, TemporaryDirectory directory)
    {
        var stan = await StanClient.ConnectAsync(client);
        await stan.SubscribeAsync("orders", static request => request.DurableName = "billing");
        await stan.PublishAsync("orders", "one coffee");
        await Assert.ThrowsAsync<ReplicaUnavailableException>(() => host.FindChannel(new ChannelName("orders"))!.Replica.ProposeAsync(StoppingTests.Poison));
        Assert.Contains("stopped after a fault", (await stan.TryPublishAsync("orders", "one tea"u8)).Error, StringComparison.Ordinal);

        await AssertSaysAsync(server, "Channels: 3, messages: 4,", "backup", directory.File("all.backup"));
        await AssertSaysAsync(server, "With force it goes", "channel", "delete", "orders");
        await AssertSaysAsync(server, "Channel orders goes.", "channel", "delete", "orders", "--force");
        await stan.PublishAsync("orders", "one tea");
        await stan.CloseAsync();
    }

    private static async Task AssertSaysAsync(Uri server, string expected, params string[] command)
    {
        await using var said = new StringWriter();
        await AdminCommand.RunAsync([.. command, "--server", server.ToString()], said, said);
        Assert.Contains(expected, said.ToString(), StringComparison.Ordinal);
    }

    private static async Task AssertRefusesAsync(NatsConnection client)
    {
        (string Subject, string Body)[] requests =
            [("S", "third"), ("$JS.API.STREAM.PURGE.S", ""), ("$JS.API.STREAM.MSG.GET.S", """{"seq":1}"""), ("$JS.API.CONSUMER.DELETE.S.c", "")];
        foreach (var (subject, body) in requests)
        {
            Assert.Contains("stopped after a fault", (await client.RequestAsync(subject, Encoding.UTF8.GetBytes(body))).Text, StringComparison.Ordinal);
        }

        Assert.Equal(2, (await AskAsync(client, "$JS.API.STREAM.LIST", "")).GetProperty("streams").GetArrayLength());
    }

    /// <summary>A snapshot whose receiver acks no chunk ends its pin, long before that would be idle.</summary>
    private static async Task BreakSnapshotOffAsync(ReplicaHost host, NatsConnection client)
    {
        for (var i = 0; i < 3; i++)
        {
            await client.RequestAsync("other", RandomNumberGenerator.GetBytes(300_000));
        }

        var receiver = client.Subscribe("unread");
        await AskAsync(client, "$JS.API.STREAM.SNAPSHOT.other", """{"deliver_subject":"unread","chunk_size":1024,"window_size":1024}""");
        await receiver.NextAsync();
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        limit.CancelAfter(TimeSpan.FromMinutes(1));
        while (host.Pins.Count > 0)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(20), limit.Token);
        }
    }

    private static async Task ReplaceByBackupAsync(NatsConnection client)
    {
        var (receiver, chunks) = (client.Subscribe("backup"), new List<byte[]>());
        var backup = await AskAsync(client, "$JS.API.STREAM.SNAPSHOT.S", """{"deliver_subject":"backup"}""");
        while (await receiver.NextAsync() is { Payload.Length: > 0 } chunk)
        {
            chunks.Add(chunk.Payload);
        }

        await AskAsync(client, "$JS.API.STREAM.DELETE.S", "");
        var request = JsonSerializer.Serialize(new { config = backup.GetProperty("config"), state = backup.GetProperty("state") });
        var restore = await AskAsync(client, "$JS.API.STREAM.RESTORE.S", request);
        var target = restore.GetProperty("deliver_subject").GetString()!;
        foreach (var chunk in chunks)
        {
            await client.RequestAsync(target, chunk);
        }

        await AskAsync(client, target, "");
    }

    private static Task<NatsMessage> PullAsync(NatsConnection client)
    {
        var inbox = client.Subscribe(UniqueName.Inbox());
        client.Publish("$JS.API.CONSUMER.MSG.NEXT.S.c", [], inbox.Subject);
        return inbox.NextAsync();
    }

    private static async Task<JsonElement> AskAsync(NatsConnection client, string subject, string body)
    {
        var answer = JsonElement.Parse((await client.RequestAsync(subject, Encoding.UTF8.GetBytes(body))).Payload);
        Assert.False(answer.TryGetProperty("error", out var error), $"{subject}: {error}");
        return answer;
    }
}
