using Bayou.Records;
using Npgsql;

namespace Bayou.Storage.Postgres;

/// <summary>Claims the store for a server.</summary>
internal static class StoreOwner
{
    /// <summary>Why a database that does not sync is refused at the start, and counts as away later.</summary>
    public const string WithoutSync = "it has fsync = off, and would lose messages that were acknowledged";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private const string Create = """
        INSERT INTO Owner (Silo, Cluster, Epoch, Batch, Backend, Server) VALUES ($1, $2, 0, 0, 0, '') ON CONFLICT DO NOTHING
        """;

    private const string Claim = """
        UPDATE Owner SET Epoch = Owner.Epoch + 1, Batch = 0, Backend = pg_backend_pid(), Server = $2, Claim = $3, History = DatabaseHistory()
        FROM Owner AS Former WHERE Owner.Epoch = $1
        RETURNING Owner.Silo, Owner.Cluster, Owner.Epoch, Former.Backend <> 0 AND Owner.History <> '' AND Former.History NOT IN ('', Owner.History),
            Owner.Level, CASE WHEN Former.Backend <> 0 THEN Former.Claim END
        """;

    /// <summary>
    /// Estimates how many messages a standby may have lacked, since the true number cannot be known. Few channels have 10,000 messages on their way to a
    /// standby; for a busy channel the estimate is the number in its last thousand batches.
    /// </summary>
    private const string SuspectLoss = """
        UPDATE ReplicatedGroup SET LostCount = greatest(LostCount, 10000, (
            SELECT max(LastSequence) - min(FirstSequence) FROM (
                SELECT FirstSequence, LastSequence FROM MessageBatch WHERE GroupId = ReplicatedGroup.GroupId ORDER BY LastSequence DESC LIMIT 1000) AS Newest))
        WHERE NOT IsDeleted
        """;

    /// <summary>Requires the one setting for durable commits that a session cannot make for itself.</summary>
    /// <exception cref="IOException">The database does not guarantee durability.</exception>
    public static async Task RequireDurabilityAsync(NpgsqlConnection connection, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand("SHOW fsync", connection);
        if (await command.ExecuteScalarAsync(cancellation) is "off")
        {
            throw new IOException($"The database cannot be used: {WithoutSync}. Set it to on.");
        }
    }

    /// <summary>
    /// Takes the store, if it has no owner or its owner is gone. Without a standby server, an owner that seems alive is given the time to prove it.
    /// </summary>
    /// <param name="database">The database that holds the store.</param>
    /// <param name="watch">Watches the store's current owner.</param>
    /// <param name="server">This server's name, as shown to other servers.</param>
    /// <param name="claim">Tells this owner from another of the same epoch, since the database may forget either.</param>
    /// <param name="knownLevel">The newest format level that this server knows.</param>
    /// <param name="time">Measures silence.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <exception cref="StoreInUseException">Another server owns the store.</exception>
    public static async Task<ClaimedStore> ClaimAsync(
        NpgsqlDataSource database, StoreWatch watch, string server, Guid claim, int knownLevel, TimeProvider time, CancellationToken cancellation)
    {
        await ExecuteAsync(database, Create, [Chance.NewGuid(), Guid.Empty], cancellation);
        var start = time.GetTimestamp();
        while (!await watch.IsFreeAsync(cancellation))
        {
            if (watch.HasStandby || time.GetElapsedTime(start) > StoreWatch.Silence + Pause)
            {
                throw InUse(watch);
            }

            await Task.Delay(Pause, time, cancellation);
        }

        await ExecuteAsync(database, StoreConnection.EndSession, [watch.Epoch], cancellation);

        // A pool may have handed the terminated session to this server, whose next request would then fail.
        database.Clear();
        await using var connection = await database.LogInAsync(cancellation);
        await using var transaction = await connection.BeginTransactionAsync(cancellation);
        await using (var known = new NpgsqlCommand($"SET LOCAL bayou.level = {knownLevel}", connection))
        {
            await known.ExecuteNonQueryAsync(cancellation);
        }

        var (claimed, isSuspect) = await ClaimAsync(connection, [watch.Epoch, server, claim], cancellation) ?? throw InUse(watch);
        if (isSuspect || watch.IsRestored)
        {
            // The former owner had not released the store when the database went back, as in a failover or a restore, so messages may be lost.
            await using var suspect = new NpgsqlCommand(SuspectLoss, connection);
            await suspect.ExecuteNonQueryAsync(cancellation);
        }

        await transaction.CommitAsync(cancellation);
        return claimed;
    }

    private static async Task<(ClaimedStore Store, bool IsSuspect)?> ClaimAsync(
        NpgsqlConnection connection, object[] parameters, CancellationToken cancellation)
    {
        await using var claim = new NpgsqlCommand(Claim, connection);
        claim.Parameters.AddRange(parameters.Select(static value => new NpgsqlParameter { Value = value }).ToArray());
        await using var claimed = await claim.ExecuteReaderAsync(cancellation);
        if (!await claimed.ReadAsync(cancellation))
        {
            return null;
        }

        var identity = new SiloIdentity(claimed.GetGuid(0), claimed.GetGuid(1), (ulong)claimed.GetInt64(2));
        return (new ClaimedStore(identity, claimed.GetInt32(4), await claimed.GetFieldValueAsync<Guid?>(5, cancellation)), claimed.GetBoolean(3));
    }

    private static StoreInUseException InUse(StoreWatch watch) => new($"The store in the database is in use by another server: {watch.Owner}");

    private static async Task ExecuteAsync(NpgsqlDataSource database, string text, object[] parameters, CancellationToken cancellation)
    {
        await using var connection = await database.LogInAsync(cancellation);
        await using var command = new NpgsqlCommand(text, connection);
        command.Parameters.AddRange(Array.ConvertAll(parameters, static value => new NpgsqlParameter { Value = value }));
        await command.ExecuteNonQueryAsync(cancellation);
    }
}

/// <summary>The identity and format level of a store that was just claimed, and its <see cref="PostgresStore.FormerClaim"/>.</summary>
internal readonly record struct ClaimedStore(SiloIdentity Identity, int Level, Guid? FormerClaim);
