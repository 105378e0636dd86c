using Bayou.Records;
using Bayou.Storage.Postgres;
using Bayou.TestKit;
using Npgsql;
using Xunit;

namespace Bayou.Unit.Storage;

[Trait("Stage", "extended")]
public sealed class StoreDatabaseTests
{
    /// <summary>The driver prepares a query at its fifth use in a session.</summary>
    [Fact]
    public async Task Read_WorksAgain_AfterItWasRefusedWhileTheDriverPreparedIt()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; stores in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        await database.ExecuteAsync("CREATE ROLE keeper LOGIN; GRANT CREATE ON DATABASE postgres TO keeper");
        var options = new PostgresStoreOptions { ConnectionString = $"{database.ConnectionString};Username=keeper", Server = "active" };
        using var tables = await CreateTablesAsync(options);
        await database.ExecuteAsync("INSERT INTO bayou_store.MessageBatch VALUES (2, 1, 1, 0, 1, 1, '')");
        await database.ExecuteAsync("REVOKE SELECT ON bayou_store.MessageBatch FROM keeper");
        for (var tries = 0; tries < 10; tries++)
        {
            Assert.Throws<PostgresException>(() => tables.ReadBatches(new GroupId(2), from: 1, to: 1, limit: 1));
        }

        await database.ExecuteAsync("GRANT SELECT ON bayou_store.MessageBatch TO keeper");

        Assert.Single(tables.ReadBatches(new GroupId(2), from: 1, to: 1, limit: 1));
    }

    /// <summary>A reader asks for many rows after small ones, and keeps all that it gets until they are delivered.</summary>
    [Fact]
    public async Task Read_EndsWithTheRowThatFillsItsBytes()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; stores in a database are not tested.");
        await using var database = await PostgresServer.StartAsync();
        using var tables = await CreateTablesAsync(new PostgresStoreOptions { ConnectionString = database.ConnectionString, Server = "active" });
        foreach (var (rowBytes, rows) in new[] { (1_000, 200), (100_000, 3), (500_000, 1) })
        {
            await database.ExecuteAsync($"""
                INSERT INTO bayou_store.MessageBatch SELECT {rows}, n, n, 0, n, 1, repeat('x', {rowBytes})::bytea FROM generate_series({rows + 9}, 1, -1) AS n
                """);

            var read = tables.ReadBatches(new GroupId((ulong)rows), from: 5, to: 1000, limit: 200);

            Assert.Equal(Enumerable.Range(5, rows), read.Select(static row => (int)row.First));
        }
    }

    private static async Task<StoreDatabase> CreateTablesAsync(PostgresStoreOptions options)
    {
        using var watch = new StoreWatch(options, TimeProvider.System, static _ => { });
        using var store = await PostgresStore.OpenAsync(
            options, watch, static _ => { }, static _ => { }, TimeProvider.System, TestContext.Current.CancellationToken);
        return new StoreDatabase(PostgresStore.Connect(options), epoch: 1, Guid.Empty);
    }
}
