using Npgsql;

namespace Bayou.Storage.Postgres;

/// <summary>Brings the tables of a schema up to date. Servers that start together do so one after the other.</summary>
public static class DatabaseSchema
{
    /// <summary>Any number that no other application locks.</summary>
    private const long LockKey = 0x62_61_79_6f_75;

    /// <summary>Creates the schema if it is missing, and runs the migration steps that it lacks.</summary>
    /// <param name="connection">An open connection, whose search path begins with the schema.</param>
    /// <param name="schema">The schema. It must exist, or the user must be allowed to create it.</param>
    /// <param name="steps">Statements that lead from each version to the next. A released step is never changed.</param>
    /// <param name="finish">Runs after the steps on every call, within the same transaction.</param>
    /// <param name="cancellation">Cancels the call.</param>
    public static async Task PrepareAsync(
        NpgsqlConnection connection, string schema, IReadOnlyList<string> steps, Func<Task>? finish = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(connection);
        ArgumentNullException.ThrowIfNull(steps);
        await using var transaction = await connection.BeginTransactionAsync(cancellation);
        await RunAsync($"SELECT pg_advisory_xact_lock({LockKey})");

        // Checked first: a role that may not create schemas is refused even with "if not exists".
        if (await AskAsync("SELECT count(*)::int FROM pg_namespace WHERE nspname = $1", schema) == 0)
        {
            using var names = new NpgsqlCommandBuilder();
            await RunAsync($"CREATE SCHEMA {names.QuoteIdentifier(schema)}");
        }

        await RunAsync("CREATE TABLE IF NOT EXISTS SchemaVersion (Version integer NOT NULL)");
        for (var version = await AskAsync("SELECT coalesce(max(Version), 0) FROM SchemaVersion"); version < steps.Count; version++)
        {
            await RunAsync(steps[version]);
            await RunAsync($"INSERT INTO SchemaVersion VALUES ({version + 1})");
        }

        if (finish is not null)
        {
            await finish();
        }

        await transaction.CommitAsync(cancellation);

        async Task RunAsync(string statements)
        {
            await using var command = new NpgsqlCommand(statements, connection, transaction);
            await command.ExecuteNonQueryAsync(cancellation);
        }

        async Task<int> AskAsync(string query, params IEnumerable<string> parameters)
        {
            await using var command = new NpgsqlCommand(query, connection, transaction);
            foreach (var parameter in parameters)
            {
                command.Parameters.Add(new() { Value = parameter });
            }

            return (int)(await command.ExecuteScalarAsync(cancellation))!;
        }
    }
}
