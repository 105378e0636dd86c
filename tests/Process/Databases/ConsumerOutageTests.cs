using Bayou.ProcessTests.Streams;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Databases;

/// <summary>Changes of consumers that fail as the database goes away, and are stored when it is back. The stream keeps its leader meanwhile.</summary>
[Trait("Stage", "long")]
public sealed class ConsumerOutageTests
{
    [Fact]
    public Task Consumer_whose_deletion_failed_is_really_created_again() => RunAsync(async (client, failAsync) =>
    {
        await client.PutConsumerAsync("S");
        await failAsync(() => client.Connection.AskJetStreamAsync("CONSUMER.DELETE.S.c"));

        await client.PutConsumerAsync("S");
        await client.PublishAsync("S.a", "kept");

        Assert.Equal(["kept"], (await client.ReadAsync("S")).Select(static message => message.Payload));
        Assert.Equal("kept", (await client.PullAsync("S")).Text);
    });

    [Fact]
    public Task Consumer_whose_update_failed_goes_by_what_is_stored() => RunAsync(async (client, failAsync) =>
    {
        await client.PutConsumerAsync("S", "\"max_ack_pending\":1,");

        await failAsync(() => client.PutConsumerAsync("S", "\"max_ack_pending\":2,"));

        // The change is applied before this message.
        await client.PublishAsync("S.a", "after");
        var config = (await client.Connection.AskJetStreamAsync("CONSUMER.INFO.S.c")).GetProperty("config");
        Assert.Equal(2, config.GetProperty("max_ack_pending").GetInt32());
    });

    [Fact]
    public Task Push_consumer_whose_creation_failed_delivers_and_is_listed() => RunAsync(async (client, failAsync) =>
    {
        await client.Connection.AskJetStreamAsync("CONSUMER.CREATE.S.other", """{"stream_name":"S","config":{"durable_name":"other"}}""");
        await client.PublishAsync("S.a", "waiting");
        Assert.Equal(1, await CountAsync(client));
        var inbox = client.Connection.Subscribe("pushed");

        await failAsync(() => client.PutConsumerAsync("S", "\"deliver_subject\":\"pushed\","));

        await client.PutConsumerAsync("S", "\"deliver_subject\":\"pushed\",");
        Assert.Equal("waiting", (await inbox.NextAsync()).Text);
        Assert.Equal(2, await CountAsync(client));
    });

    private static async Task<int> CountAsync(StreamClient client) =>
        (await client.Connection.AskJetStreamAsync("CONSUMER.NAMES.S")).GetProperty("total").GetInt32();

    /// <summary>Runs a test on a stream of interest. It gets the means to make a change the first write that the database refuses.</summary>
    private static async Task RunAsync(Func<StreamClient, Func<Func<Task>, Task>, Task> test)
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; stores in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        await database.ExecuteAsync("CREATE ROLE keeper LOGIN; GRANT CREATE ON DATABASE postgres TO keeper");
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(new ServerLaunch
        {
            Directory = directory.Path,
            Flags = ["-js", "-store", "sql", "-sql_source", $"{database.ConnectionString};Username=keeper"],
        });
        await using var client = await StreamClient.ConnectAsync(server);
        await client.CreateAsync("S", "\"retention\":\"interest\",");
        await test(client, async change =>
        {
            await database.ExecuteAsync("REVOKE INSERT ON bayou_store.Entry FROM keeper");
            await Assert.ThrowsAsync<InvalidOperationException>(change);
            await server.WaitForLogAsync("PostgreSQL unreachable");
            await database.ExecuteAsync("GRANT INSERT ON bayou_store.Entry TO keeper");
            await server.WaitForLogAsync("PostgreSQL reachable again");
        });
    }
}
