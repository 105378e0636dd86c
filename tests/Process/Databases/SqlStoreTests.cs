using System.Diagnostics;
using System.Net;
using Bayou.ProcessTests.Killing;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Databases;

/// <summary>Servers that keep everything in PostgreSQL, and lose the connection, each other or their process.</summary>
[Trait("Features", "S1 H8")]
public sealed class SqlStoreTests(ITestOutputHelper output)
{
    private const string Ready = "Streaming Server is ready";

    [Fact]
    [Trait("Stage", "long")]
    public async Task Nothing_acknowledged_is_lost_when_the_server_and_the_database_are_killed_in_turn()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        var server = await ServerProcess.StartAsync(Launch(directory, database.ConnectionString));
        try
        {
            await using var round = await KillRound.StartAsync(server.Port, ["sql.one", "sql.two"], mayBeRefused: true);
            for (var i = 0; i < 2; i++)
            {
                await round.AdvanceAsync(200);
                await server.KillAsync();
                await server.DisposeAsync();
                server = await server.StartAgainAsync();
                await round.AdvanceAsync(200);
                await database.StopAsync();
                await server.WaitForLogAsync("PostgreSQL unreachable");
                Assert.Equal("Degraded", await ReadinessOf(server));
                await database.ResumeAsync();
                await round.AdvanceAsync(50);
                await round.AuditAsync();
            }

            await round.FinishAsync();
            output.WriteLine(round.Summary);
            Assert.Equal(0, await server.StopAsync());
            Assert.DoesNotContain("secret", server.Log, StringComparison.Ordinal);
        }
        catch (Exception)
        {
            output.WriteLine(server.Log);
            throw;
        }
        finally
        {
            await server.DisposeAsync();
        }
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Messages_are_committed_durably_after_the_database_has_turned_that_off()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(Launch(directory, database.ConnectionString));
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        await database.ExecuteAsync(NoteCommits("INSERT ON bayou_store.MessageBatch"));

        // Any other value keeps a commit on the disk, and is the administrator's choice.
        foreach (var (setting, used) in new[] { ("off", "on"), ("local", "local") })
        {
            await database.SetAsync("synchronous_commit", setting);
            await database.ExecuteAsync("DELETE FROM public.Seen");
            await client.PublishAsync("orders", "x");
            Assert.Equal(used, (await database.ExecuteAsync("SELECT DISTINCT Setting FROM public.Seen")).Trim());
        }
    }

    /// <summary>The write that attaches the owner's connection makes its claim durable too.</summary>
    [Fact]
    [Trait("Stage", "extended")]
    public async Task Standby_takes_over_durably_after_the_database_has_turned_that_off()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var active = await ServerProcess.StartAsync(Launch(directory, database.ConnectionString, "-ft_group", "pair"));
        await using var standby = await StandByAsync(active);
        await FillAsync(active, 1, 3);
        await database.SetAsync("synchronous_commit", "off");
        await database.ExecuteAsync(NoteCommits("UPDATE OF Backend ON bayou_store.Owner"));

        await active.KillAsync();

        await standby.WaitForLogAsync(Ready);
        await RequireAsync(standby, 3);
        Assert.Equal("off\non", (await database.ExecuteAsync("SELECT Setting FROM public.Seen LIMIT 2")).Trim());
    }

    /// <summary>A standby may have taken over meanwhile. Its clients' pings come here too, and a client gives up at the first refusal.</summary>
    [Fact]
    [Trait("Stage", "extended")]
    public async Task Server_tells_no_client_that_it_is_replaced_while_the_database_is_away()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(Launch(directory, database.ConnectionString, "-ft_group", "pair"));
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var unknown = await StanClient.ConnectAsync(connection);
        await unknown.CloseAsync();
        await Eventually.HoldsAsync(async () => (await unknown.PingAsync()).Payload.Length > 0);

        await database.StopAsync();
        await server.WaitForLogAsync("PostgreSQL unreachable");
        Assert.Empty((await unknown.PingAsync()).Payload);

        await database.ResumeAsync();
        await Eventually.HoldsAsync(async () => (await unknown.PingAsync()).Payload.Length > 0);
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Nothing_is_committed_or_taken_over_while_the_database_does_not_sync()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var active = await ServerProcess.StartAsync(Launch(directory, database.ConnectionString, "-ft_group", "pair"));
        await using var standby = await StandByAsync(active);
        await using var connection = await NatsConnection.ConnectAsync(active.Port);
        var client = await StanClient.ConnectAsync(connection);
        await client.PublishAsync("pair", "before");

        await database.SetAsync("fsync", "off");
        Assert.NotEmpty((await client.TryPublishAsync("pair", "meanwhile"u8)).Error);
        await active.WaitForLogAsync("publishes wait for it: it has fsync = off");
        await standby.WaitForLogAsync("cannot take the store over: it has fsync = off");
        Assert.Equal("1", (await database.ExecuteAsync("SELECT count(*) FROM bayou_store.MessageBatch")).Trim());

        await standby.StopAsync();
        await database.SetAsync("fsync", "on");
        await active.WaitForLogAsync("PostgreSQL reachable again");
        await client.PublishAsync("pair", "after");
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Server_survives_a_restart_of_the_database_behind_a_pool()
    {
        await using var database = await StartDatabaseAsync();
        await using var pool = await StartPoolAsync(database, "session");
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(Launch(directory, pool.ConnectionString));
        await using var round = await KillRound.StartAsync(server.Port, ["pool"], mayBeRefused: true);
        await round.AdvanceAsync(200);
        await database.StopAsync();
        await server.WaitForLogAsync("PostgreSQL unreachable");
        await database.ResumeAsync();
        await round.AdvanceAsync(200);
        await round.FinishAsync();
        Assert.Equal(0, await server.StopAsync());
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Message_that_a_synchronous_standby_does_not_have_is_not_acknowledged()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(Launch(directory, $"{database.ConnectionString};Command Timeout=1"));
        await FillAsync(server, 1, 5);
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);

        await database.SetAsync("synchronous_standby_names", "gone");
        Assert.NotEqual("", (await client.TryPublishAsync("pair", "6"u8)).Error);

        // The database has committed the message all the same, and must not store it twice.
        await database.SetAsync("synchronous_standby_names", "");
        await server.WaitForLogAsync("PostgreSQL reachable again");
        await RequireAsync(server, 6);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Server_waits_for_a_database_that_refuses_it_or_only_reads_and_says_why()
    {
        await using var database = await StartDatabaseAsync();
        await database.ExecuteAsync("CREATE ROLE keeper LOGIN; GRANT CREATE ON DATABASE postgres TO keeper");
        await ChangeAsync("SET default_transaction_read_only = on");
        using var directory = new TemporaryDirectory();
        await using var server = ServerProcess.Begin(Launch(directory, $"{database.ConnectionString};Username=keeper", "-ft_group", "pair"));
        await server.WaitForLogAsync("cannot take the store over: 25006");
        await ChangeAsync("SET default_transaction_read_only = off");
        await server.WaitForLogAsync(Ready);

        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        await client.PublishAsync("pair", 1, 10);
        await EndureAsync("NOLOGIN", "publishes wait for it: 28000", "LOGIN");
        await client.PublishAsync("pair", 11, 20);
        await EndureAsync("SET default_transaction_read_only = on", "publishes wait for it: 25006", "SET default_transaction_read_only = off");
        await client.PublishAsync("pair", 21, 30);
        await RequireAsync(server, 30);
        Assert.All(["over: 25006", "for it: 28000", "for it: 25006"], reason => Assert.Equal(1, server.Log.Split(reason).Length - 1));
        Assert.Equal(2, server.Log.Split("Starting bayou").Length - 1);

        async Task EndureAsync(string change, string reason, string remedy)
        {
            await ChangeAsync(change);
            await server.WaitForLogAsync(reason);
            var core = connection.Subscribe(UniqueName.Inbox());
            connection.Publish(core.Subject, "x"u8);
            await core.NextAsync();
            await ChangeAsync(remedy);
        }

        async Task ChangeAsync(string change)
        {
            await database.ExecuteAsync($"ALTER ROLE keeper {change}");
            await database.ExecuteAsync("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'keeper'");
        }
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Standby_takes_over_when_the_active_server_is_killed()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var active = await ServerProcess.StartAsync(Launch(directory, database.ConnectionString, "-js", "-ft_group", "pair"));
        await using var standby = await StandByAsync(active);
        await FillAsync(active, 1, 100);
        await using var connection = await NatsConnection.ConnectAsync(
            [.. new[] { active, standby }.Select(static server => new IPEndPoint(IPAddress.Loopback, server.Port))], reconnects: true);
        var jobs = await WorkQueue.CreateAsync(connection);
        Assert.Equal(1ul, await jobs.PublishAsync("one"));
        await jobs.EmptyAsync();

        var killed = Stopwatch.GetTimestamp();
        await active.KillAsync();
        await standby.WaitForLogAsync(Ready);
        output.WriteLine($"Taken over after {Stopwatch.GetElapsedTime(killed)}");
        await RequireAsync(standby, 100);

        // Its message is gone, and its id is known.
        Assert.Equal(1ul, await jobs.PublishAsync("one"));
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Server_that_stood_still_finds_its_store_taken_over_and_stands_by()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var active = await ServerProcess.StartAsync(Launch(directory, database.ConnectionString, "-ft_group", "pair"));
        await using var standby = await StandByAsync(active);
        await FillAsync(active, 1, 100);

        // It may store publishes that it got while it stood still only if no other server has taken the store.
        await using var connection = await NatsConnection.ConnectAsync(active.Port);
        var late = await StanClient.ConnectAsync(connection);
        active.Freeze();
        _ = late.TryPublishAsync("pair", "late"u8);
        await standby.WaitForLogAsync(Ready);
        await FillAsync(standby, 101, 200);
        active.Thaw();
        await active.WaitForLogAsync("Another server has taken over the store");
        await active.WaitForLogAsync("Standby of group pair");
        await RequireAsync(standby, 200);
        Assert.Empty(late.Acks);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Second_server_and_databases_that_forget_it_or_messages_or_need_a_newer_one_are_refused()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(Launch(directory, database.ConnectionString));
        await using var pool = await StartPoolAsync(database, "transaction");
        await using var second = ServerProcess.Begin(Launch(directory, database.ConnectionString));
        await using var shared = ServerProcess.Begin(Launch(directory, pool.ConnectionString));
        Assert.All(await Task.WhenAll(second.ExitAsync(), shared.ExitAsync()), static exitCode => Assert.Equal(1, exitCode));
        Assert.Contains($"is in use by another server: process {server.ProcessId} on ", second.Log, StringComparison.Ordinal);
        Assert.Contains("pool_mode = session", shared.Log, StringComparison.Ordinal);
        Assert.Equal(0, await server.StopAsync());

        await database.SetAsync("fsync", "off");
        await using var careless = ServerProcess.Begin(Launch(directory, database.ConnectionString));
        Assert.Equal(1, await careless.ExitAsync());
        Assert.Contains("fsync = off", careless.Log, StringComparison.Ordinal);
        await database.SetAsync("fsync", "on");

        await database.ExecuteAsync("UPDATE bayou_store.Owner SET Level = 99");
        await using var older = ServerProcess.Begin(Launch(directory, database.ConnectionString));
        Assert.Equal(1, await older.ExitAsync());
        Assert.Contains("it has formats of level 99", older.Log, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Server_of_a_group_tries_again_when_the_database_fails_while_the_store_is_read()
    {
        await using var database = await StartDatabaseAsync();
        await database.ExecuteAsync("CREATE ROLE keeper LOGIN; GRANT CREATE ON DATABASE postgres TO keeper");
        using var directory = new TemporaryDirectory();
        await using var first = await ServerProcess.StartAsync(Launch(directory, $"{database.ConnectionString};Username=keeper", "-ft_group", "pair"));
        await FillAsync(first, 1, 5);
        Assert.Equal(0, await first.StopAsync());

        // The store is free, so the next server stands by only after it has failed to read it.
        await database.ExecuteAsync("REVOKE SELECT ON bayou_store.Entry FROM keeper");
        await using var next = await StandByAsync(first);
        await database.ExecuteAsync("GRANT SELECT ON bayou_store.Entry TO keeper");
        await next.WaitForLogAsync(Ready);
        await RequireAsync(next, 5);
    }

    /// <summary>Two subscriptions with one number cannot be applied, and would stop the channel at every start.</summary>
    [Fact]
    [Trait("Stage", "long")]
    public async Task Subscribe_after_an_outage_waits_for_a_failed_one_that_is_still_being_written()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(Launch(directory, $"{database.ConnectionString};Command Timeout=5"));
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var (first, second) = (await StanClient.ConnectAsync(connection), await StanClient.ConnectAsync(connection));
        await first.SubscribeAsync("pair");
        await second.SubscribeAsync("pair");
        await first.PublishAsync("other", "before");
        await database.ExecuteAsync("""
            CREATE TABLE Held AS SELECT unnest(ARRAY['entry', 'messagebatch']) AS Name;
            CREATE FUNCTION Hold() RETURNS trigger LANGUAGE plpgsql AS $$
            BEGIN
                WHILE EXISTS (SELECT FROM public.Held WHERE Name = TG_TABLE_NAME) LOOP PERFORM pg_sleep(0.1); END LOOP;
                RETURN NEW;
            END $$;
            CREATE TRIGGER Hold BEFORE INSERT ON bayou_store.MessageBatch FOR EACH ROW EXECUTE FUNCTION Hold();
            CREATE TRIGGER Hold BEFORE INSERT ON bayou_store.Entry FOR EACH ROW WHEN (position('late' IN NEW.Data) > 0) EXECUTE FUNCTION Hold();
            """);

        // The outage ends with the transaction of the message, and the subscription is in the next one.
        _ = first.SendAsync(first.NewMessage("other", "held"u8));
        await Eventually.HoldsAsync(async () =>
            (await database.ExecuteAsync("SELECT wait_event FROM pg_stat_activity")).Contains("PgSleep", StringComparison.Ordinal));
        Assert.NotEqual("", (await first.TrySubscribeAsync("pair", static request => request.DurableName = "late")).Response.Error);
        await server.WaitForLogAsync("PostgreSQL unreachable");
        await database.ExecuteAsync("DELETE FROM Held WHERE Name = 'messagebatch'");
        await server.WaitForLogAsync("PostgreSQL reachable again");
        await second.TrySubscribeAsync("pair");
        await database.ExecuteAsync("DELETE FROM Held");

        await Eventually.HoldsAsync(async () => (await first.TryPublishAsync("other", "after"u8)).Error.Length == 0);
        await first.PublishAsync("pair", "after");
    }

    [Theory]
    [InlineData(1, true, Traits = new[] { "Stage", "long" })]
    [InlineData(2, false, Traits = new[] { "Stage", "long" })]
    public async Task Durable_whose_subscribe_failed_in_an_outage_can_subscribe_afterwards(int failures, bool reconnects)
    {
        await using var database = await StartDatabaseAsync();
        await database.ExecuteAsync("CREATE ROLE keeper LOGIN; GRANT CREATE ON DATABASE postgres TO keeper");
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(Launch(directory, $"{database.ConnectionString};Username=keeper"));
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);

        // The session knows the channel then, so that the new member is the first write that fails.
        Assert.Equal("", await (await client.SubscribeAsync("pair")).UnsubscribeAsync());
        await database.ExecuteAsync("REVOKE INSERT ON bayou_store.Entry FROM keeper");
        for (var i = 0; i < failures; i++)
        {
            Assert.NotEqual("", (await client.TrySubscribeAsync("pair", static request => request.DurableName = "d")).Response.Error);
        }

        await database.ExecuteAsync("GRANT INSERT ON bayou_store.Entry TO keeper");
        await server.WaitForLogAsync("PostgreSQL reachable again");

        await using var next = await NatsConnection.ConnectAsync(server.Port);
        var sender = reconnects ? await StanClient.ConnectAsync(next) : client;
        var subscription = await sender.SubscribeAsync("pair", request => (request.ClientId, request.DurableName) = (client.Id, "d"));
        await client.PublishAsync("pair", "after");
        Assert.Equal("after", (await subscription.NextAsync()).Data.ToStringUtf8());
    }

    /// <summary>Its client may ask again at another server, which does not know of the failure.</summary>
    [Fact]
    [Trait("Stage", "long")]
    public async Task Durable_whose_subscribe_failed_in_an_outage_goes_offline_by_itself()
    {
        await using var database = await StartDatabaseAsync();
        await database.ExecuteAsync("CREATE ROLE keeper LOGIN; GRANT CREATE ON DATABASE postgres TO keeper");
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(Launch(directory, $"{database.ConnectionString};Username=keeper"));
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        Assert.Equal("", await (await client.SubscribeAsync("pair", static request => request.DurableName = "d")).CloseAsync());
        await database.ExecuteAsync("REVOKE INSERT ON bayou_store.Entry FROM keeper");
        Assert.NotEqual("", (await client.TrySubscribeAsync("pair", static request => request.DurableName = "d")).Response.Error);
        await database.ExecuteAsync("GRANT INSERT ON bayou_store.Entry TO keeper");
        await server.WaitForLogAsync("PostgreSQL reachable again");

        // The member is applied before this message.
        await client.PublishAsync("pair", "after");
        using var http = new HttpClient();
        var page = new Uri(server.Monitoring, "/streaming/channelsz?channel=pair&subs=1");
        await Eventually.HoldsAsync(async () =>
            (await http.GetStringAsync(page, TestContext.Current.CancellationToken)).Contains("\"is_offline\": true", StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Durable_whose_move_failed_in_an_outage_goes_on_from_where_it_is_stored()
    {
        await using var database = await StartDatabaseAsync();
        await database.ExecuteAsync("CREATE ROLE keeper LOGIN; GRANT CREATE ON DATABASE postgres TO keeper");
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(Launch(directory, $"{database.ConnectionString};Username=keeper"));
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        await client.PublishAsync("pair", 1, 3);
        var subscription = await client.SubscribeAsync("pair", static request => (request.DurableName, request.AckWaitInSecs) = ("d", 3600));
        await subscription.TakeAndAckAsync(3);

        // This writes the acks, so that the move is the first write that fails.
        await server.AdministerAsync("channel move-durable pair d --to first --dry-run");
        await database.ExecuteAsync("REVOKE INSERT ON bayou_store.Entry FROM keeper");
        await server.AdministerAsync("channel move-durable pair d --to first", exitCode: 3);
        await database.ExecuteAsync("GRANT INSERT ON bayou_store.Entry TO keeper");

        Assert.Equal([1UL, 2UL, 3UL], (await subscription.TakeAndAckAsync(3)).Select(static message => message.Sequence));
    }

    /// <summary>Statements by which each such change notes in <c>public.Seen</c> how it is committed.</summary>
    private static string NoteCommits(string change) => $"""
        CREATE TABLE public.Seen (Setting text);
        GRANT ALL ON public.Seen TO PUBLIC;
        CREATE FUNCTION public.See() RETURNS trigger LANGUAGE plpgsql
            AS 'BEGIN INSERT INTO public.Seen VALUES (current_setting(''synchronous_commit'')); RETURN NULL; END';
        CREATE CONSTRAINT TRIGGER AtCommit AFTER {change} INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION public.See()
        """;

    private static async Task<ServerProcess> StandByAsync(ServerProcess active)
    {
        var standby = ServerProcess.Begin(active.Launch with { Port = FreePort.Find(), MonitoringPort = FreePort.Find() });
        await standby.WaitForLogAsync("Standby of group pair");
        return standby;
    }

    private static async Task FillAsync(ServerProcess server, int first, int last)
    {
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        await client.PublishAsync("pair", first, last);
        await client.CloseAsync();
    }

    /// <summary>Checks that the channel has the messages up to <paramref name="last"/>, each once, and no others.</summary>
    private static async Task RequireAsync(ServerProcess server, int last)
    {
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        await client.PublishAsync("pair", "end");
        var subscription = await client.SubscribeAsync("pair");
        IReadOnlyList<string> texts = [.. (await subscription.TakeAndAckAsync(last + 1)).Select(static message => message.Data.ToStringUtf8())];
        Assert.Equal([.. Enumerable.Range(1, last).Select(static number => $"{number}"), "end"], texts);
    }

    private static async Task<string> ReadinessOf(ServerProcess server)
    {
        using var http = new HttpClient();
        return await http.GetStringAsync(new Uri(server.Monitoring, "/readyz"), TestContext.Current.CancellationToken);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Schema_is_the_one_that_the_database_reads_from_the_search_path()
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(Launch(directory, database.ConnectionString + ";Search Path=Orders,other"));
        await database.ExecuteAsync("SELECT FROM orders.Owner");
    }

    private static ServerLaunch Launch(TemporaryDirectory directory, string source, params string[] flags) => new()
    {
        Directory = directory.Path,
        Flags = ["-store", "sql", "-sql_source", source, .. flags],
    };

    private static Task<PgBouncer> StartPoolAsync(PostgresServer database, string mode)
    {
        Assert.SkipUnless(PgBouncer.IsInstalled, "PgBouncer is not installed; databases behind a pool are not tested.");
        return PgBouncer.StartAsync(database, mode);
    }

    private static Task<PostgresServer> StartDatabaseAsync()
    {
        if (!PostgresServer.IsInstalled)
        {
            Assert.Skip("PostgreSQL is not installed; stores in a database are not tested.");
        }

        return PostgresServer.StartAsync();
    }
}
