using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Google.Protobuf;
using Xunit;

namespace Bayou.ProcessTests.Databases;

/// <summary>A server of a cluster that keeps its membership and its clients' sessions in PostgreSQL.</summary>
[Trait("Stage", "extended")]
public sealed class MetadataTests
{
    [Fact]
    public async Task Clients_can_connect_once_a_database_that_only_read_takes_writes_again()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; metadata in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        await database.ExecuteAsync("CREATE ROLE keeper LOGIN; GRANT CREATE ON DATABASE postgres TO keeper");
        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File("bayou.conf") };
        await File.WriteAllTextAsync(launch.ConfigurationFile, $$"""
            listen: 127.0.0.1:{{launch.Port}}
            http: 127.0.0.1:{{launch.MonitoringPort}}
            cluster { name: here, listen: 127.0.0.1:{{FreePort.Find()}} }
            streaming { dir: data, cluster { node_id: a, bootstrap: true } }
            bayou { metadata: postgres, postgres: "{{database.ConnectionString}};Username=keeper" }
            """, TestContext.Current.CancellationToken);
        await using var server = await ServerProcess.StartAsync(launch);
        await using var connection = await NatsConnection.ConnectAsync(server.Port);

        await database.ExecuteAsync("ALTER ROLE keeper SET default_transaction_read_only = on");
        await database.ExecuteAsync("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'keeper'");
        await server.WaitForLogAsync("PostgreSQL unreachable: it only reads");
        await database.ExecuteAsync("ALTER ROLE keeper SET default_transaction_read_only = off");
        await server.WaitForLogAsync("PostgreSQL reachable again");
        await StanClient.ConnectAsync(connection);
    }

    [Fact]
    public async Task Subscription_that_needs_the_database_holds_up_none_that_does_not()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; metadata in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File("bayou.conf") };
        await using var server = await StartAsync(launch, "data", database);
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        await client.SubscribeAsync("known");

        await database.StopAsync();
        Assert.NotEmpty((await client.TrySubscribeAsync("further")).Response.Error);
        Assert.NotEmpty((await client.TrySubscribeAsync("further")).Response.Error);
        var second = await client.SubscribeAsync("known");

        await client.PublishAsync("known", "x");
        await second.TakeAndAckAsync(1);
        await server.WaitForLogAsync("PostgreSQL unreachable");
        Assert.DoesNotContain("storage provider", server.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Gateway_that_starts_while_the_database_is_away_serves_the_sessions_that_are_open()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; metadata in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File("bayou.conf") };
        var routes = FreePort.Find();
        await using var server = await StartAsync(launch, "data", database, routes: routes);
        await using var before = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(before);
        await client.PublishAsync("orders", "before");
        await database.StopAsync();

        var other = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File("gateway.conf") };
        await File.WriteAllTextAsync(other.ConfigurationFile, $$"""
            listen: 127.0.0.1:{{other.Port}}
            cluster { name: here, listen: 127.0.0.1:{{FreePort.Find()}}, routes: [ "nats://127.0.0.1:{{routes}}" ] }
            bayou { role: gateway }
            """, TestContext.Current.CancellationToken);
        await using var gateway = await ServerProcess.StartAsync(other);

        await using var after = await NatsConnection.ConnectAsync(gateway.Port);
        var ack = await after.RequestAsync($"{client.Subjects.PubPrefix}.orders", client.NewMessage("orders", "after"u8).ToByteArray());
        Assert.Empty(PubAck.Parser.ParseFrom(ack.Payload).Error);
    }

    [Fact]
    public async Task Server_insists_on_encryption_if_the_environment_says_so()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; metadata in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File("bayou.conf"), Wrapper = ["env", "PGSSLMODE=require"] };
        await File.WriteAllTextAsync(launch.ConfigurationFile, $$"""
            listen: 127.0.0.1:{{launch.Port}}
            cluster { name: here, listen: 127.0.0.1:{{FreePort.Find()}} }
            streaming { dir: data, cluster { node_id: a, bootstrap: true } }
            bayou { metadata: postgres, postgres: "{{database.ConnectionString}}" }
            """, TestContext.Current.CancellationToken);

        await using var server = ServerProcess.Begin(launch);

        Assert.Contains("SSL", await server.WaitForLogAsync("PostgreSQL unreachable"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Subscriptions_end_with_the_sessions_that_a_move_to_the_database_leaves_behind()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; metadata in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File("bayou.conf") };
        await using var first = await StartAsync(launch, "data", database: null);
        await using var before = await NatsConnection.ConnectAsync(first.Port);
        var old = await StanClient.ConnectAsync(before);
        await old.SubscribeAsync("orders");
        var durable = await old.SubscribeAsync("orders", static request => request.DurableName = "d");
        await old.PublishAsync("orders", "before");
        await durable.TakeAndAckAsync(1);
        Assert.Equal("", await durable.CloseAsync());
        await old.SubscribeAsync("orders", static request => request.DurableName = "d");
        await first.KillAsync();

        await using var second = await StartAsync(launch, "data", database);
        using var http = new HttpClient();
        var page = new Uri(second.Monitoring, "/streaming/channelsz?channel=orders&subs=1");
        await Eventually.HoldsAsync(async () =>
            !(await http.GetStringAsync(page, TestContext.Current.CancellationToken)).Contains("\"is_offline\": false", StringComparison.Ordinal));

        await using var after = await NatsConnection.ConnectAsync(second.Port);
        var client = await StanClient.ConnectAsync(after, old.Id);
        await client.PublishAsync("orders", "after");
        Assert.Equal(2UL, (await (await client.SubscribeAsync("orders", static request => request.DurableName = "d")).NextAsync()).Sequence);
    }

    [Theory]
    [InlineData("database", "servers")]
    [InlineData("servers", "database")]
    [InlineData("database", "empty database")]
    [InlineData("database", "copy")]
    public async Task Session_does_not_return_when_the_sessions_are_kept_at_their_former_place_again(string former, string meanwhile)
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; metadata in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        await database.ExecuteAsync("CREATE DATABASE first");
        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File("bayou.conf") };
        await using var first = await StartAtAsync(former);
        await using var before = await NatsConnection.ConnectAsync(first.Port);
        var old = await StanClient.ConnectAsync(before);
        await old.SubscribeAsync("orders");
        await first.KillAsync();
        await database.ExecuteAsync($"CREATE DATABASE second TEMPLATE {(meanwhile == "copy" ? "first" : "template0")}");
        await using var second = await StartAtAsync(meanwhile);
        await second.KillAsync();

        await using var third = await StartAtAsync(former);
        await using var after = await NatsConnection.ConnectAsync(third.Port);
        var ack = await (await StanClient.ConnectAsync(after)).SendAsync(old.NewMessage("orders", "x"u8));
        Assert.Equal("stan: invalid publish request", ack.Error);

        Task<ServerProcess> StartAtAsync(string place) =>
            StartAsync(launch, "data", place == "servers" ? null : database, name: place == "database" ? "first" : "second");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Sessions_outlast_one_server_that_is_started_once_without_the_database(bool hasOldCopy)
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; metadata in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        using var directory = new TemporaryDirectory();
        int[] routes = [FreePort.Find(), FreePort.Find(), FreePort.Find()];
        await using ServerProcess a = await BeginAsync(0, database), b = await BeginAsync(1, database), c = await BeginAsync(2, database);
        await Task.WhenAll(((ServerProcess[])[a, b, c]).Select(static server => server.ReadyAsync(3 * Timeouts.Long)));
        await using var connection = await NatsConnection.ConnectAsync(a.Port);
        var client = await StanClient.ConnectAsync(connection);
        var orders = await client.SubscribeAsync("orders");

        await using var copy = hasOldCopy ? await database.StartCopyAsync() : null;
        await c.StopAsync();
        await using var again = await BeginAsync(2, database);
        await again.ReadyAsync(3 * Timeouts.Long);
        await again.StopAsync();

        await using var mistaken = await BeginAsync(2, copy);
        await (hasOldCopy ? mistaken.WaitForLogAsync("Waiting until all running servers") : mistaken.ReadyAsync(3 * Timeouts.Long));
        await mistaken.StopAsync();
        await using var corrected = await BeginAsync(2, database);
        await corrected.ReadyAsync(3 * Timeouts.Long);

        await client.PublishAsync("orders", "after");
        await orders.TakeAndAckAsync(1);

        Task<ServerProcess> BeginAsync(int number, PostgresServer? database) => BeginMemberAsync(directory, routes, number, database);
    }

    /// <summary>Its subscriptions are not in a restored or an empty directory, and the client would wait for messages for ever.</summary>
    [Theory]
    [InlineData("data", true)]
    [InlineData("other", false)]
    public async Task Session_in_the_database_holds_only_with_the_data_that_it_was_opened_on(string data, bool holds)
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; metadata in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File("bayou.conf") };
        await using var first = await StartAsync(launch, "data", database);
        await using var before = await NatsConnection.ConnectAsync(first.Port);
        var old = await StanClient.ConnectAsync(before);
        await old.SubscribeAsync("orders");
        await first.KillAsync();

        await using var second = await StartAsync(launch, data, database);
        await using var after = await NatsConnection.ConnectAsync(second.Port);
        var ack = await (await StanClient.ConnectAsync(after)).SendAsync(old.NewMessage("orders", "x"u8));
        Assert.Equal(holds ? "" : "stan: invalid publish request", ack.Error);
        await (await StanClient.ConnectAsync(after, old.Id)).PublishAsync("orders", "again");
    }

    [Fact]
    public async Task Start_closes_no_session_for_a_failover_long_ago()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; metadata in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File("bayou.conf") };
        await using var first = await StartAsync(launch, "data", database, """hb_interval: "1s", hb_fail_count: 3""");
        const string Claims = "FROM bayou.GrainState WHERE GrainTypeString = 'store-claim'";
        Assert.Equal("DELETE 1", (await database.ExecuteAsync($"DELETE {Claims}")).Trim());
        await Eventually.HoldsAsync(async () => (await database.ExecuteAsync($"SELECT count(*) {Claims}")).Trim() == "1");
        await using var before = await NatsConnection.ConnectAsync(first.Port);
        var old = await StanClient.ConnectAsync(before);
        await first.KillAsync();

        await using var second = await StartAsync(launch, "data", database);
        await using var after = await NatsConnection.ConnectAsync(second.Port);
        Assert.Empty((await (await StanClient.ConnectAsync(after)).SendAsync(old.NewMessage("orders", "x"u8))).Error);
    }

    [Fact]
    public async Task Client_whose_session_is_lost_in_a_failover_has_its_ping_refused()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; metadata in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        using var directory = new TemporaryDirectory();
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File("bayou.conf") };
        await using var server = await StartAsync(launch, "data", database);
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        await database.CopyAsync();
        var client = await StanClient.ConnectAsync(connection);
        await database.FailOverAsync();

        await Eventually.HoldsAsync(async () => (await client.TrySubscribeAsync("orders")).Response.Error.Contains("unknown client", StringComparison.Ordinal));
        await Eventually.HoldsAsync(async () => (await client.PingAsync()).Payload.Length > 0);
        await (await StanClient.ConnectAsync(connection, client.Id)).SubscribeAsync("orders");
    }

    [Fact]
    public async Task Subscription_that_a_failover_takes_from_the_row_of_a_session_ends_with_it()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; metadata in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        using var directory = new TemporaryDirectory();
        using var http = new HttpClient();
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File("bayou.conf") };
        await using var server = await StartAsync(launch, "data", database);
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(connection);
        await database.CopyAsync();
        await client.SubscribeAsync("orders");
        await database.FailOverAsync();

        await Eventually.HoldsAsync(async () => (await client.TrySubscribeAsync("later")).Response.Error.Length == 0);
        await client.CloseAsync();

        var page = new Uri(server.Monitoring, "/streaming/channelsz?channel=orders&subs=1");
        await Eventually.HoldsAsync(async () =>
            !(await http.GetStringAsync(page, TestContext.Current.CancellationToken)).Contains(client.Id, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Subscriptions_of_a_session_that_is_lost_in_a_failover_end()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; metadata in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        using var directory = new TemporaryDirectory();
        using var http = new HttpClient();
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File("bayou.conf") };
        await using var server = await StartAsync(launch, "data", database, """hb_interval: "1s", hb_fail_count: 3""");
        await using var connection = await NatsConnection.ConnectAsync(server.Port);
        await database.CopyAsync();
        var client = await StanClient.ConnectAsync(connection);
        await client.SubscribeAsync("orders");
        await database.FailOverAsync();

        await Eventually.HoldsAsync(async () => (await client.TrySubscribeAsync("later")).Response.Error.Contains("unknown client", StringComparison.Ordinal));

        var page = new Uri(server.Monitoring, "/streaming/channelsz?channel=orders&subs=1");
        await Eventually.HoldsAsync(async () =>
            !(await http.GetStringAsync(page, TestContext.Current.CancellationToken)).Contains(client.Id, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Sessions_of_clients_that_are_lost_with_the_leader_of_the_metadata_end()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; metadata in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        using var directory = new TemporaryDirectory();
        using var http = new HttpClient();
        int[] routes = [FreePort.Find(), FreePort.Find(), FreePort.Find()];
        await using ServerProcess a = await BeginAsync(0), b = await BeginAsync(1), c = await BeginAsync(2);
        ServerProcess[] servers = [a, b, c];
        await Task.WhenAll(servers.Select(static server => server.ReadyAsync(3 * Timeouts.Long)));
        var leader = -1;
        await Eventually.HoldsAsync(async () =>
            (leader = Array.IndexOf(await Task.WhenAll(servers.Select(server => ShowsAsync(server, "serverz", "Leader"))), true)) >= 0);
        await using var connection = await NatsConnection.ConnectAsync(servers[leader].Port);
        for (var i = 0; i < 12; i++)
        {
            await StanClient.ConnectAsync(connection);
        }

        await servers[leader].KillAsync();
        await Eventually.HoldsAsync(() => ShowsAsync(servers[(leader + 1) % 3], "clientsz", "\"total\": 0"));

        async Task<bool> ShowsAsync(ServerProcess server, string page, string text)
        {
            using var answer = await http.GetAsync(new Uri(server.Monitoring, $"/streaming/{page}"), TestContext.Current.CancellationToken);
            return (await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken)).Contains(text, StringComparison.Ordinal);
        }

        Task<ServerProcess> BeginAsync(int number) => BeginMemberAsync(directory, routes, number, database, """hb_interval: "1s", hb_fail_count: 1""");
    }

    private static async Task<ServerProcess> BeginMemberAsync(
        TemporaryDirectory directory, int[] routes, int number, PostgresServer? database, string streaming = "")
    {
        var launch = new ServerLaunch { Directory = directory.Path, ConfigurationFile = directory.File($"n{number}.conf") };
        await File.WriteAllTextAsync(launch.ConfigurationFile, $$"""
            listen: 127.0.0.1:{{launch.Port}}
            http: 127.0.0.1:{{launch.MonitoringPort}}
            cluster { name: here, listen: 127.0.0.1:{{routes[number]}}, routes: [ "nats://127.0.0.1:{{routes[(number + 1) % 3]}}" ] }
            streaming { dir: n{{number}}, cluster { node_id: n{{number}}, peers: [ n0, n1, n2 ] }, {{streaming}} }
            {{MetadataIn(database, "postgres")}}
            """, TestContext.Current.CancellationToken);
        return ServerProcess.Begin(launch);
    }

    private static string MetadataIn(PostgresServer? database, string name) =>
        database is null ? "" : $"bayou {{ metadata: postgres, postgres: \"{database.ConnectionString};Database={name}\" }}";

    private static async Task<ServerProcess> StartAsync(
        ServerLaunch launch, string data, PostgresServer? database, string streaming = "", string name = "postgres", int? routes = null)
    {
        await File.WriteAllTextAsync(launch.ConfigurationFile!, $$"""
            listen: 127.0.0.1:{{launch.Port}}
            http: 127.0.0.1:{{launch.MonitoringPort}}
            cluster { name: here, listen: 127.0.0.1:{{routes ?? FreePort.Find()}} }
            streaming { dir: {{data}}, cluster { node_id: a, bootstrap: true }, {{streaming}} }
            {{MetadataIn(database, name)}}
            """, TestContext.Current.CancellationToken);
        return await ServerProcess.StartAsync(launch);
    }
}
