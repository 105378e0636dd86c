using Bayou.Storage.Postgres;
using Bayou.TestKit;
using Npgsql;
using Xunit;

namespace Bayou.Unit.Storage;

public sealed class StoreWatchTests
{
    [Fact]
    [Trait("Stage", "extended")]
    public async Task Restore_IsRemembered_UntilTheOwnerHasWrittenAllAgain()
    {
        Assert.SkipUnless(PostgresServer.IsInstalled, "PostgreSQL is not installed; stores in a database are not tested.");
        var cancellation = TestContext.Current.CancellationToken;
        await using var database = await PostgresServer.StartAsync();
        var options = new PostgresStoreOptions { ConnectionString = database.ConnectionString, Server = "active" };
        using (var first = new StoreWatch(options, TimeProvider.System, static _ => { }))
        {
            using var store = await PostgresStore.OpenAsync(options, first, static _ => { }, static _ => { }, TimeProvider.System, cancellation);
        }

        await using var sessions = PostgresStore.Connect(options);
        await using var owner = await sessions.OpenConnectionAsync(cancellation);
        using var watch = new StoreWatch(options with { HasStandby = true }, TimeProvider.System, static _ => { });

        Assert.False(await IsRestoredAtAsync(50_000));
        Assert.True(await IsRestoredAtAsync(1_000));
        Assert.True(await IsRestoredAtAsync(1_001));
        Assert.True(await IsRestoredAtAsync(49_999));
        Assert.False(await IsRestoredAtAsync(50_001));

        async Task<bool> IsRestoredAtAsync(long batch)
        {
            await using var write = new NpgsqlCommand("UPDATE Owner SET Backend = pg_backend_pid(), Batch = $1", owner);
            write.Parameters.Add(new NpgsqlParameter<long> { TypedValue = batch });
            await write.ExecuteNonQueryAsync(cancellation);
            await watch.IsFreeAsync(cancellation);
            return watch.IsRestored;
        }
    }
}
