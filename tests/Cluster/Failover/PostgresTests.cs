using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ClusterTests.Failover;

/// <summary>A cluster that keeps its membership and its clients' sessions in PostgreSQL, behind a connection pool, also while the database is away.</summary>
public sealed class PostgresTests
{
    [Fact]
    [Trait("Stage", "long")]
    public async Task Channels_go_on_without_the_database_and_sessions_survive_the_loss_of_every_server()
    {
        RequirePrograms();
        await using var database = await PostgresServer.StartAsync();
        await using var pool = await PgBouncer.StartAsync(database, "session");
        using var directory = new TemporaryDirectory();
        await using var cluster = await ServerCluster.StartAsync(directory.Path, node => node with { More = MetadataIn(pool) });

        var channel = UniqueName.Next("db");
        await using var connection = await ServerCluster.ConnectAsync(cluster.Nodes);
        var client = await StanClient.ConnectAsync(connection);
        var subscription = await client.SubscribeAsync(channel);
        await client.PublishAsync(channel, 1, 50);

        await database.StopAsync();
        await cluster.Nodes[0].Process.WaitForLogAsync("PostgreSQL unreachable");
        await client.PublishAsync(channel, 51, 100);
        Assert.Equal(100, (await subscription.TakeAndAckAsync(100)).Count);
        await using var second = await ServerCluster.ConnectAsync(cluster.Nodes);
        (_, var refused) = await StanClient.TryConnectAsync(second, UniqueName.Next("late"));
        Assert.Equal("leadership lost while committing log", refused.Error);

        await database.ResumeAsync();
        await cluster.Nodes[0].Process.WaitForLogAsync("PostgreSQL reachable again");
        Assert.All(cluster.Nodes, static node => Assert.True(node.IsRunning));
        Assert.DoesNotContain("secret", cluster.Nodes[0].Log, StringComparison.Ordinal);

        // The error names the database, and not an exception that cannot be serialized.
        Assert.DoesNotContain("codec", cluster.Logs, StringComparison.Ordinal);

        // The client's session is in the database, and nowhere else.
        foreach (var node in cluster.Nodes)
        {
            await node.KillAsync();
        }

        // As if their clocks had been ahead.
        await database.ExecuteAsync("UPDATE bayou.Member SET Generation = Generation + 3600");
        await cluster.RestoreAsync();
        await client.PublishAsync(channel, "after");
        while ((await subscription.NextAsync()).Data.ToStringUtf8() != "after")
        {
            // Acks that were not in the log when the last server was killed.
        }
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task Pool_that_lends_sessions_for_a_transaction_will_do_only_where_the_tables_are_found_in_each()
    {
        RequirePrograms();
        await using var database = await PostgresServer.StartAsync();
        await using var pool = await PgBouncer.StartAsync(database, "transaction");
        using var directory = new TemporaryDirectory();
        await using var cluster = ServerCluster.Prepare(directory.Path, [new NodeSettings { Name = "a", Bootstraps = true, More = MetadataIn(pool) }]);
        cluster.Nodes[0].Begin();
        Assert.Equal(1, await cluster.Nodes[0].ExitAsync());
        Assert.Contains("pool_mode = session", cluster.Nodes[0].Log, StringComparison.Ordinal);

        // Existing sessions continue.
        await database.ExecuteAsync("ALTER ROLE postgres SET search_path = bayou");
        await database.StopAsync();
        await database.ResumeAsync();
        await cluster.RestoreAsync();
        await using var connection = await ServerCluster.ConnectAsync(cluster.Nodes);
        var client = await StanClient.ConnectAsync(connection);
        await client.CloseAsync();
    }

    private static string MetadataIn(PgBouncer pool) =>
        $"bayou {{ metadata: postgres, postgres: '{pool.ConnectionString}', silo_port: {FreePort.Find()} }}";

    private static void RequirePrograms() =>
        Assert.SkipUnless(PgBouncer.IsInstalled, "PostgreSQL or PgBouncer is not installed; a cluster with a database is not tested.");
}
