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
        using (var watch = new StoreWatch(options, TimeProvider.System, static _ => { }))
        {
            using var store = await PostgresStore.OpenAsync(
                options, watch, static _ => { }, static _ => { }, TimeProvider.System, TestContext.Current.CancellationToken);
        }

        using var tables = new StoreDatabase(PostgresStore.Connect(options), epoch: 1, Guid.Empty);
        await database.ExecuteAsync("INSERT INTO bayou_store.MessageBatch VALUES (2, 1, 1, 0, 1, 1, '')");
        await database.ExecuteAsync("REVOKE SELECT ON bayou_store.MessageBatch FROM keeper");
        for (var tries = 0; tries < 10; tries++)
        {
            Assert.Throws<PostgresException>(() => tables.ReadBatches(new GroupId(2), from: 1, to: 1, limit: 1));
        }

        await database.ExecuteAsync("GRANT SELECT ON bayou_store.MessageBatch TO keeper");

        Assert.Single(tables.ReadBatches(new GroupId(2), from: 1, to: 1, limit: 1));
    }
}
