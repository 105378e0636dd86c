using Npgsql;

namespace Bayou.Storage.Postgres;

/// <summary>Opens connections to a database whose tables are in their own schema, directly or through a pool such as PgBouncer.</summary>
public static class DatabaseSessions
{
    private const string SetPath = "SELECT set_config('search_path', $1, false) WHERE current_setting('search_path') <> $1";

    private const string Session = "SELECT pg_backend_pid()";

    /// <summary>
    /// Creates a data source whose connections use <paramref name="searchPath"/>. The path is set after a session has begun, because pools refuse it as a
    /// startup parameter.
    /// </summary>
    public static NpgsqlDataSource Open(NpgsqlConnectionStringBuilder settings, string searchPath)
    {
        ArgumentNullException.ThrowIfNull(settings);

        // Resetting a session for reuse would clear the path, and nothing else is ever set in a session.
        var own = new NpgsqlConnectionStringBuilder(settings.ConnectionString) { SearchPath = null, NoResetOnClose = true };
        return new NpgsqlDataSourceBuilder(own.ConnectionString)
            .UsePhysicalConnectionInitializer(
                connection =>
                {
                    using var command = Command(connection, searchPath);
                    command.ExecuteNonQuery();
                },
                async connection =>
                {
                    await using var command = Command(connection, searchPath);
                    await command.ExecuteNonQueryAsync();
                })
            .Build();
    }

    /// <summary>Opens a connection. Whatever prevents that comes as an exception of the driver, so that the caller waits as for a refused login.</summary>
    internal static NpgsqlConnection LogIn(this NpgsqlDataSource database)
    {
        try
        {
            return database.OpenConnection();
        }
        catch (Exception exception) when (IsOfLogin(exception))
        {
            throw LoginFailure(exception);
        }
    }

    /// <inheritdoc cref="LogIn"/>
    internal static async Task<NpgsqlConnection> LogInAsync(this NpgsqlDataSource database, CancellationToken cancellation)
    {
        try
        {
            return await database.OpenConnectionAsync(cancellation);
        }
        catch (Exception exception) when (IsOfLogin(exception))
        {
            throw LoginFailure(exception);
        }
    }

    /// <summary>
    /// Whether each connection keeps a session to itself. A pool may instead lend a different session for each transaction. A pool does not announce that: it
    /// shows only when two connections need a session at the same time.
    /// </summary>
    /// <param name="connectionString">Settings of Npgsql.</param>
    /// <param name="searchPath">
    /// For a caller that needs its own session only to keep this search path: the result is true if the role has that path anyway (<c>ALTER ROLE</c>).
    /// </param>
    /// <param name="cancellation">Cancels the call.</param>
    public static async Task<bool> AreKeptAsync(string connectionString, string? searchPath = null, CancellationToken cancellation = default)
    {
        var settings = new NpgsqlConnectionStringBuilder(connectionString) { SearchPath = null, Pooling = false };
        await using var database = NpgsqlDataSource.Create(settings);
        await using var one = await database.LogInAsync(cancellation);
        if (searchPath is not null && await AskAsync<string>(one, "SHOW search_path", cancellation) == searchPath)
        {
            return true;
        }

        var session = await AskAsync<int>(one, Session, cancellation);
        await using var other = await database.LogInAsync(cancellation);
        await using var transaction = await other.BeginTransactionAsync(cancellation);
        return await AskAsync<int>(other, Session, cancellation) != session && await AskAsync<int>(one, Session, cancellation) == session;
    }

    /// <summary>The driver reads certificates and the password file for each connection, and passes on whatever that throws.</summary>
    private static bool IsOfLogin(Exception exception) =>
        exception is not (NpgsqlException or OperationCanceledException or ObjectDisposedException) && !DatabaseAwayException.IsCauseOf(exception);

    private static NpgsqlException LoginFailure(Exception cause) => new($"The login cannot be prepared: {cause.Message}", cause);

    private static NpgsqlCommand Command(NpgsqlConnection connection, string searchPath) =>
        new(SetPath, connection) { Parameters = { new() { Value = searchPath } } };

    private static async Task<T> AskAsync<T>(NpgsqlConnection connection, string query, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(query, connection);
        return (T)(await command.ExecuteScalarAsync(cancellation))!;
    }
}
