using Bayou.Storage.Postgres;
using Bayou.TestKit;
using Npgsql;
using Xunit;

namespace Bayou.Unit.Storage;

[Trait("Stage", "extended")]
public sealed class StoreWatchTests
{
    [Fact]
    public Task Restore_IsRemembered_UntilTheOwnerHasWrittenAllAgain() => RunAsync(static async (_, _, isRestoredAfter) =>
    {
        Assert.False(await isRestoredAfter("Batch = 50000"));
        Assert.True(await isRestoredAfter("Batch = 1000"));
        Assert.True(await isRestoredAfter("Batch = 1001"));
        Assert.True(await isRestoredAfter("Batch = 49999"));
        Assert.False(await isRestoredAfter("Batch = 50001"));
    });

    /// <summary>A server that restarts on a dump of the epoch before gets the same epoch again, and counts from 0.</summary>
    [Fact]
    public Task Restore_IsForgotten_OnceAnotherOwnerOfTheSameEpochWrites() => RunAsync(static async (_, _, isRestoredAfter) =>
    {
        Assert.False(await isRestoredAfter("Epoch = 2, Batch = 50000, Claim = gen_random_uuid()"));
        Assert.True(await isRestoredAfter("Epoch = 1, Batch = 1000, Claim = gen_random_uuid()"));
        Assert.False(await isRestoredAfter("Epoch = 2, Batch = 1, Claim = gen_random_uuid()"));
    });

    /// <summary>A long restore lets the standby's question time out, and a crash of the database could lose as many heartbeats.</summary>
    [Fact]
    public Task RestoreOfAYoungDump_IsNoticed_AfterAnOutage() => RunAsync(static async (database, watch, isRestoredAfter) =>
    {
        await database.DumpAsync();
        Assert.False(await isRestoredAfter("Batch = 30"));
        watch.Lose(new TimeoutException());
        Assert.False(await isRestoredAfter("Batch = 20"));

        watch.Lose(new TimeoutException());
        await database.RestoreAsync();

        Assert.True(await isRestoredAfter("Batch = 10"));
        Assert.True(await isRestoredAfter("Batch = 11"));
        Assert.False(await isRestoredAfter("Batch = 21"));
    });

    /// <summary>The test gets the means to change the owner's row as a live owner, and to learn what the standby makes of that.</summary>
    private static async Task RunAsync(Func<PostgresServer, StoreWatch, Func<string, Task<bool>>, Task> test)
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
        await test(database, watch, async change =>
        {
            await using var write = new NpgsqlCommand($"UPDATE Owner SET Backend = pg_backend_pid(), {change}", owner);
            await write.ExecuteNonQueryAsync(cancellation);
            await watch.IsFreeAsync(cancellation);
            return watch.IsRestored;
        });
    }
}
