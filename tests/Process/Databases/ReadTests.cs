using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Databases;

/// <summary>Reads of messages that only PostgreSQL has, since the server has been restarted. Each blocks its thread until the database answers.</summary>
[Trait("Stage", "long")]
public sealed class ReadTests
{
    private const string Channel = "orders";

    private const string Get = $"STREAM.MSG.GET.{Channel}";

    private const string DirectGet = $"$JS.API.DIRECT.GET.{Channel}";

    /// <summary>The thread that has read a request must not wait for the database, whose socket it may serve too.</summary>
    [Fact]
    public async Task Get_that_waits_for_the_database_holds_up_no_socket()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await StartAgainWithMessageAsync(directory, database);
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync($"STREAM.INFO.{Channel}");
        var locked = await LockMessagesAsync(database);

        // These read no row, and renew the lease. With that, and after a pause, a get begins on the thread that serves the sockets.
        for (var i = 0; i < 3; i++)
        {
            await nats.RequestAsync(DirectGet, """{"seq":2}"""u8);
            await Task.Delay(TimeSpan.FromMilliseconds(50), TestContext.Current.CancellationToken);
        }

        var get = nats.RequestAsync(DirectGet, """{"seq":1}"""u8);
        await Eventually.HoldsAsync(async () => await CountWaitingAsync(database) > 0);

        // Sooner than the ten seconds after which the read gives up.
        await nats.RoundTripAsync().WaitAsync(TimeSpan.FromSeconds(6), TestContext.Current.CancellationToken);
        await UnlockAsync(database, locked);
        Assert.Equal("one"u8.ToArray(), (await get).Payload.ToArray());
    }

    [Fact]
    public async Task Reads_that_hang_do_not_take_all_threads()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await StartAgainWithMessageAsync(directory, database);
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(nats);
        var locked = await LockMessagesAsync(database);
        var subscriptions = new List<StanSubscription>();
        while (subscriptions.Count < Environment.ProcessorCount + 3)
        {
            if (subscriptions.Count == Environment.ProcessorCount)
            {
                await Task.Delay(TimeSpan.FromSeconds(2), TestContext.Current.CancellationToken);
            }

            subscriptions.Add(await client.SubscribeAsync(Channel));
        }

        Assert.InRange(await CountWaitingAsync(database), 0, Environment.ProcessorCount);
        await UnlockAsync(database, locked);
        foreach (var subscription in subscriptions)
        {
            Assert.Equal(1UL, Assert.Single(await subscription.TakeAndAckAsync(1)).Sequence);
        }
    }

    [Fact]
    public async Task Session_that_was_closed_while_it_was_idle_fails_no_read()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await StartAgainWithMessageAsync(directory, database);
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        await nats.AskJetStreamAsync(Get, """{"seq":1}""");

        await database.ExecuteAsync("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'bayou'");
        await Eventually.HoldsAsync(async () => await database.CountSessionsAsync("application_name = 'bayou'") == 0);

        Assert.Equal(1, (await nats.AskJetStreamAsync(Get, """{"seq":1}""")).GetProperty("message").GetProperty("seq").GetInt32());
    }

    /// <summary>Locks the table as <c>VACUUM FULL</c> does. Returns the command that holds the lock.</summary>
    private static async Task<Task> LockMessagesAsync(PostgresServer database)
    {
        var locked = database.ExecuteAsync("LOCK bayou_store.MessageBatch; SELECT pg_sleep(600)").ContinueWith(static _ => { }, TaskScheduler.Default);
        await Eventually.HoldsAsync(async () => await database.CountSessionsAsync("wait_event = 'PgSleep'") > 0);
        return locked;
    }

    private static async Task UnlockAsync(PostgresServer database, Task locked)
    {
        await database.ExecuteAsync("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'");
        await locked;
    }

    private static Task<int> CountWaitingAsync(PostgresServer database) =>
        database.CountSessionsAsync("wait_event_type = 'Lock' AND query LIKE 'SELECT Data%'");

    private static async Task<ServerProcess> StartAgainWithMessageAsync(TemporaryDirectory directory, PostgresServer database)
    {
        await using var first = await ServerProcess.StartAsync(
            new ServerLaunch { Directory = directory.Path, Flags = ["-store", "sql", "-sql_source", database.ConnectionString, "-js"] });
        await using (var nats = await NatsConnection.ConnectAsync(first.Port))
        {
            await nats.AskJetStreamAsync($"STREAM.CREATE.{Channel}", $$"""{"name":"{{Channel}}","metadata":{"bayou.stan":"on"},"allow_direct":true}""");
            await nats.RequestAsync(Channel, "one"u8);
        }

        await first.StopAsync();
        return await first.StartAgainAsync();
    }

    private static Task<PostgresServer> StartDatabaseAsync()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; stores in a database are not tested.");
        return PostgresServer.StartAsync();
    }
}
