using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Bayou.ProcessTests.Streams;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Databases;

/// <summary>Backups of a server that keeps its messages in PostgreSQL.</summary>
[Trait("Stage", "long")]
public sealed class PinTests
{
    private const int Count = 50;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Slow_backup_has_the_rows_that_were_removed_while_it_ran_and_lets_them_go()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; stores in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        using var directory = new TemporaryDirectory();
        var file = directory.File("backup");
        await using (var server = await StartAsync(directory, database.ConnectionString))
        {
            await using var nats = await NatsConnection.ConnectAsync(server.Port);
            await FillAsync(nats);

            // The answer begins when all is pinned. While it is not read, the backup stands in its first stream, which no socket buffer can hold.
            using var http = new HttpClient();
            using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(server.Monitoring, "/bayou/backup"));
            request.Content = new StringContent("{}", Encoding.UTF8, "application/json");
            using var answer = (await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Cancellation)).EnsureSuccessStatusCode();
            await PutKeysAsync(nats, "later value");
            await nats.AskJetStreamAsync("STREAM.PURGE.QUEUE");

            // A stream that is not pinned shows that the server has had its chance to remove rows.
            await nats.AskJetStreamAsync("STREAM.CREATE.UNPINNED", """{"name":"UNPINNED"}""");
            await nats.RequestAsync("UNPINNED", "purged"u8);
            await nats.AskJetStreamAsync("STREAM.PURGE.UNPINNED");
            await WaitUntilGoneAsync(nats, database, "purged");
            Assert.Equal(Count, await CountRowsAsync(database, "queued job"));

            await using (var saved = File.Create(file))
            {
                await answer.Content.CopyToAsync(saved, Cancellation);
            }

            await WaitUntilGoneAsync(nats, database, "queued job");
        }

        await database.ExecuteAsync("CREATE DATABASE restored");
        var source = database.ConnectionString.Replace("Database=postgres", "Database=restored", StringComparison.Ordinal);
        await Programs.RunAsync([ServerProgram.Path, "restore", "--from", file, "-store", "sql", "-sql_source", source], directory.Path);
        await using var restored = await StartAsync(directory, source);
        await using var reader = new StreamClient(await NatsConnection.ConnectAsync(restored.Port));
        for (var i = 1; i <= Count; i++)
        {
            Assert.Equal("first value", await GetAsync(reader, "KEYS", $$"""{"last_by_subj":"key.{{i}}"}"""));
            Assert.Equal("queued job", await GetAsync(reader, "QUEUE", $$"""{"seq":{{i}}}"""));
        }
    }

    private static Task<ServerProcess> StartAsync(TemporaryDirectory directory, string source) =>
        ServerProcess.StartAsync(new ServerLaunch { Directory = directory.Path, Flags = ["-js", "-store", "sql", "-sql_source", source] });

    private static async Task FillAsync(NatsConnection nats)
    {
        await nats.AskJetStreamAsync("STREAM.CREATE.BIG", """{"name":"BIG"}""");
        await nats.AskJetStreamAsync("STREAM.CREATE.KEYS", """{"name":"KEYS","subjects":["key.*"],"max_msgs_per_subject":1}""");
        await nats.AskJetStreamAsync("STREAM.CREATE.QUEUE", """{"name":"QUEUE"}""");
        await PutKeysAsync(nats, "first value");
        for (var i = 0; i < Count; i++)
        {
            await nats.RequestAsync("BIG", RandomNumberGenerator.GetBytes(500_000));
            await nats.RequestAsync("QUEUE", "queued job"u8);
        }
    }

    private static async Task PutKeysAsync(NatsConnection nats, string value)
    {
        for (var i = 1; i <= Count; i++)
        {
            await nats.RequestAsync($"key.{i}", Encoding.UTF8.GetBytes(value));
        }
    }

    /// <summary>Rows are removed after a checkpoint, which each erasure asks for.</summary>
    private static async Task WaitUntilGoneAsync(NatsConnection nats, PostgresServer database, string payload)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (await CountRowsAsync(database, payload) > 0)
        {
            await nats.RequestAsync("UNPINNED", "erased"u8);
            var last = (await nats.AskJetStreamAsync("STREAM.INFO.UNPINNED")).GetProperty("state").GetProperty("last_seq");
            await nats.AskJetStreamAsync("STREAM.MSG.DELETE.UNPINNED", $$"""{"seq":{{last}}}""");
            await Task.Delay(500, timeout.Token);
        }
    }

    private static async Task<int> CountRowsAsync(PostgresServer database, string payload) => int.Parse(
        await database.ExecuteAsync($"SELECT count(*) FROM bayou_store.MessageBatch WHERE length(Data) < 100000 AND position('{payload}'::bytea IN Data) > 0"),
        CultureInfo.InvariantCulture);

    /// <summary>The first read of a stream after a start waits for the database, which can take a busy machine longer than a request may.</summary>
    private static async Task<string> GetAsync(StreamClient client, string stream, string request) => Encoding.UTF8.GetString(
        (await ConfiguredServers.RepeatAsync(client, $"$JS.API.STREAM.MSG.GET.{stream}", request))
        .GetProperty("message").GetProperty("data").GetBytesFromBase64());
}
