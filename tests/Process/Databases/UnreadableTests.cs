using System.Text.Json;
using Bayou.ProcessTests.Streams;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Databases;

/// <summary>Publishes that depend on an older message, while the database takes writes and answers no reads.</summary>
[Trait("Stage", "long")]
public sealed class UnreadableTests
{
    private const string Increment = "NATS/1.0\r\nNats-Incr: +1\r\n\r\n";

    [Fact]
    public Task Counter_whose_total_cannot_be_read_is_not_broken_and_its_source_waits() => RunAsync(
        static async client =>
        {
            await client.CreateAsync("S", "\"allow_msg_counter\":true,");
            await client.CreateAsync("C", """ "allow_msg_counter":true,"sources":[{"name":"S","subject_transforms":[{"src":"S.>","dest":"C.>"}]}],""");
            await client.PublishAsync("C.a", "", Increment);
            await client.PublishAsync("C.b", "", Increment);
        },
        static async (server, client, mendAsync) =>
        {
            var refused = await AskAsync(client, "C.a", Increment);
            await client.PublishAsync("S.a", "", Increment);

            // Time for the source to try. The stream's information would show that, but needs a read too.
            await Task.Delay(TimeSpan.FromSeconds(3), TestContext.Current.CancellationToken);
            Assert.DoesNotContain("is broken", server.Log, StringComparison.Ordinal);
            await mendAsync();

            await client.ExpectAsync("C", """{"val":"1"} {"val":"1"} {"val":"2"}""");
            Assert.Equal(503, refused.GetProperty("error").GetProperty("code").GetInt32());
        });

    [Fact]
    public Task Schedule_that_cannot_be_read_can_be_cancelled_later() => RunAsync(
        static async client =>
        {
            await client.CreateAsync("C", "\"allow_msg_schedules\":true,");
            await client.PublishAsync("C.plan", "", "NATS/1.0\r\nNats-Schedule: @at 2100-01-01T00:00:00Z\r\nNats-Schedule-Target: C.due\r\n\r\n");
            await client.PublishAsync("C.other", "other");
        },
        static async (_, client, mendAsync) =>
        {
            const string Cancel = "NATS/1.0\r\nNats-Scheduler: C.plan\r\nNats-Schedule-Next: purge\r\n\r\n";
            Assert.Equal(503, (await AskAsync(client, "C.end", Cancel)).GetProperty("error").GetProperty("code").GetInt32());
            await mendAsync();

            await client.PublishAsync("C.end", "cancelled", Cancel);
            await client.ExpectAsync("C", "other cancelled");
        });

    private static async Task<JsonElement> AskAsync(StreamClient client, string subject, string headers)
    {
        var acks = client.Connection.Subscribe(UniqueName.Inbox());
        client.Send(subject, "", headers, acks.Subject);
        return JsonElement.Parse((await acks.NextAsync()).Payload);
    }

    /// <summary>Restarts the server after <paramref name="fill"/>, so that only the database has the messages. The test can allow reads again.</summary>
    private static async Task RunAsync(Func<StreamClient, Task> fill, Func<ServerProcess, StreamClient, Func<Task>, Task> test)
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; stores in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        await database.ExecuteAsync("CREATE ROLE keeper LOGIN; GRANT CREATE ON DATABASE postgres TO keeper");
        using var directory = new TemporaryDirectory();
        await using var first = await ServerProcess.StartAsync(new ServerLaunch
        {
            Directory = directory.Path,
            Flags = ["-js", "-store", "sql", "-sql_source", $"{database.ConnectionString};Username=keeper"],
        });
        await using (var filler = await StreamClient.ConnectAsync(first))
        {
            await fill(filler);
        }

        await first.StopAsync();
        await using var server = await first.StartAgainAsync();
        await using var client = await StreamClient.ConnectAsync(server);

        // A leader reads its stream once, before it takes a message.
        await AskAsync(client, "C.none", "NATS/1.0\r\nNats-Incr: +1\r\nNats-Expected-Last-Sequence: 99\r\n\r\n");
        await client.Connection.AskJetStreamAsync("STREAM.INFO.C", """{"subjects_filter":">"}""");
        await database.ExecuteAsync("REVOKE SELECT ON bayou_store.MessageBatch FROM keeper");
        await test(server, client, () => database.ExecuteAsync("GRANT SELECT ON bayou_store.MessageBatch TO keeper"));
    }
}
