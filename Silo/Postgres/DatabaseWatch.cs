using Bayou.Hosting;
using Bayou.Storage.Postgres;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace Bayou.Silo.Postgres;

/// <summary>
/// Prepares the database before anything needs it, and logs when it is lost and when it is back. Channels work without it: connected clients publish and
/// receive, but new clients cannot connect.
/// </summary>
internal sealed class DatabaseWatch(NpgsqlDataSource database, string connectionString, TimeProvider time, ILoggerFactory loggers)
    : BackgroundService, IHealthCheck
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly DatabaseOutage _outage = OutageIn(loggers.CreateLogger(ServerHost.LogCategory));
    private volatile string? _failure;
    private volatile bool _isPrepared;

    /// <summary>Completes once the tables exist. A server waits for its database as it waits for its cluster.</summary>
    /// <exception cref="IOException">A connection pool in front of the database hides the tables.</exception>
    public async Task PrepareAsync(ILocalSiloDetails own, CancellationToken cancellation)
    {
        var areKept = false;
        await InsistAsync(async token => areKept = await DatabaseSessions.AreKeptAsync(connectionString, PostgresSchema.Name, token), cancellation);
        if (!areKept)
        {
            throw new IOException(
                "The connection to the database goes through a pool that lends sessions for a transaction, and the tables are not found in each. Have the pool "
                    + "lend by session (pool_mode = session in PgBouncer), or the user look there always: "
                    + $"ALTER ROLE ... SET search_path = {PostgresSchema.Name}");
        }

        await InsistAsync(token => PostgresSchema.PrepareAsync(database, token), cancellation);
        await InsistAsync(token => ForgetSuccessorsAsync(own, token), cancellation);
        _isPrepared = true;
    }

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
        Task.FromResult(_failure is { } failure ? HealthCheckResult.Degraded($"PostgreSQL unreachable: {failure}") : HealthCheckResult.Healthy());

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(Interval, time);
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            if (_isPrepared)
            {
                await TryAsync(AskAsync, stoppingToken);
            }
        }
    }

    /// <summary>
    /// Deletes the members at this silo's address with the same or a later generation. Orleans takes the latest start time at an address for the live silo and
    /// the rest for dead, so an earlier silo whose clock was ahead would block this one.
    /// </summary>
    private async Task ForgetSuccessorsAsync(ILocalSiloDetails own, CancellationToken cancellation)
    {
        await using var command = database.CreateCommand("""
            WITH gone AS (DELETE FROM Member WHERE DeploymentId = $1 AND Address = $2 AND Port = $3 AND Generation >= $4 RETURNING 1)
            UPDATE Cluster SET Version = Version + 1 WHERE DeploymentId = $1 AND EXISTS (SELECT 1 FROM gone)
            """);
        var (address, generation) = (own.SiloAddress.Endpoint, own.SiloAddress.Generation);
        foreach (var value in (object[])[own.ClusterId, address.Address.ToString(), address.Port, generation])
        {
            command.Parameters.Add(new() { Value = value });
        }

        await command.ExecuteNonQueryAsync(cancellation);
    }

    private async Task AskAsync(CancellationToken cancellation)
    {
        await using var command = database.CreateCommand("SHOW transaction_read_only");
        if (await command.ExecuteScalarAsync(cancellation) is "on")
        {
            throw new IOException("it only reads, as a standby of another database does");
        }
    }

    private async Task InsistAsync(Func<CancellationToken, Task> ask, CancellationToken cancellation)
    {
        while (!await TryAsync(ask, cancellation))
        {
            await Task.Delay(Interval, time, cancellation);
        }
    }

    private static DatabaseOutage OutageIn(ILogger logger) => new(reason => ServerLog.DatabaseLost(logger, reason), () => ServerLog.DatabaseFound(logger));

    /// <summary>Runs a request and records whether the database answered. The driver's messages contain no passwords, so they may be shown.</summary>
    private async Task<bool> TryAsync(Func<CancellationToken, Task> ask, CancellationToken cancellation)
    {
        try
        {
            await ask(cancellation);
            if (_failure is not null)
            {
                // Sessions that were opened during the outage may still be restricted, such as to reading.
                database.Clear();
            }

            _outage.End();
            _failure = null;
            return true;
        }
        catch (Exception exception) when (!cancellation.IsCancellationRequested)
        {
            // The server must not stop for any failure here, not even for a host name that no longer resolves.
            database.Clear();
            _outage.Note(exception);
            _failure = exception.Message;
            return false;
        }
    }
}
