using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ProcessTests.Databases;

/// <summary>Only the active server of a pair loses the database, so it cannot read there that the standby has taken over. Clients still reach both.</summary>
[Trait("Stage", "long")]
public sealed class ReplacedServerTests
{
    private const string Ready = "Streaming Server is ready";

    private const string StandsBy = "Standby of group pair";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Server_without_its_database_gives_way_to_the_one_that_has_taken_over(bool isBehindNats)
    {
        await using var database = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var nats = isBehindNats ? await StartNatsAsync(directory) : null;
        int[] routes = [FreePort.Find(), FreePort.Find()];
        await using var active = await ServerProcess.StartAsync(Launch(directory, $"{database.ConnectionString};Username=keeper", WayOf(0)));
        await using var standby = ServerProcess.Begin(Launch(directory, database.ConnectionString, WayOf(1)));
        await standby.WaitForLogAsync(StandsBy);
        await using (var before = await NatsConnection.ConnectAsync((nats ?? active).Port))
        {
            await (await StanClient.ConnectAsync(before, "shop")).PublishAsync("orders", "before");
        }

        await database.ExecuteAsync("ALTER ROLE keeper NOLOGIN");
        await database.ExecuteAsync("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'keeper'");
        await standby.WaitForLogAsync(Ready);
        await active.WaitForLogAsync(StandsBy);

        await using var connection = await NatsConnection.ConnectAsync((nats ?? standby).Port);
        var client = await StanClient.ConnectAsync(connection, "shop");
        await client.PublishAsync("orders", "after");
        var subscription = await client.SubscribeAsync("orders");
        Assert.Equal(["before", "after"], (await subscription.TakeAndAckAsync(2)).Select(static message => message.Data.ToStringUtf8()));

        string[] WayOf(int number) => nats is not null
            ? ["-ns", $"nats://127.0.0.1:{nats.Port}"]
            : ["-cluster", $"nats://127.0.0.1:{routes[number]}", "-cluster_name", "pair", "-routes", $"nats://127.0.0.1:{routes[1 - number]}"];
    }

    /// <summary>The copy names the running server as its owner, as the store itself does for a standby.</summary>
    [Fact]
    public async Task Server_that_has_its_database_gives_no_way_to_one_on_a_copy()
    {
        await using var database = await StartDatabaseAsync();
        await using var copy = await StartDatabaseAsync();
        using var directory = new TemporaryDirectory();
        await using var nats = await StartNatsAsync(directory);
        string[] way = ["-ns", $"nats://127.0.0.1:{nats.Port}"];
        await using (var first = await ServerProcess.StartAsync(Launch(directory, copy.ConnectionString, way)))
        {
            await first.StopAsync();
        }

        await using var active = await ServerProcess.StartAsync(Launch(directory, database.ConnectionString, way));
        var claim = (await database.ExecuteAsync("SELECT Claim FROM bayou_store.Owner")).Trim();
        await copy.ExecuteAsync($"UPDATE bayou_store.Owner SET Backend = 1, Claim = '{claim}'");

        await using var second = ServerProcess.Begin(Launch(directory, copy.ConnectionString, way));

        await second.WaitForLogAsync("Discovered another streaming server");
        Assert.DoesNotContain("taken over", active.Log, StringComparison.Ordinal);
    }

    private static Task<ServerProcess> StartNatsAsync(TemporaryDirectory directory) =>
        ServerProcess.StartAsync(new ServerLaunch { Directory = directory.File("nats"), Flags = ["-cid", "other"] });

    private static ServerLaunch Launch(TemporaryDirectory directory, string source, string[] flags) => new()
    {
        Directory = directory.Path,
        Flags = ["-store", "sql", "-sql_source", source, "-ft_group", "pair", .. flags],
    };

    private static async Task<PostgresServer> StartDatabaseAsync()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; stores in a database are not tested.");
        var database = await PostgresServer.StartAsync();
        await database.ExecuteAsync("CREATE ROLE keeper LOGIN; GRANT CREATE ON DATABASE postgres TO keeper");
        return database;
    }
}
