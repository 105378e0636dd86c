using System.Data.Common;
using System.Net.Sockets;
using Bayou.Import;
using Npgsql;

namespace Bayou.Postgres.Importing;

/// <summary>The database of a SQL store. It is only read.</summary>
internal sealed class SqlDatabase(string connectionString)
{
    /// <summary>The rows of a query, read as they are asked for.</summary>
    /// <exception cref="SourceException">The database does not answer, or lacks the tables or columns of the query.</exception>
    public IEnumerable<T> Query<T>(string text, Func<NpgsqlDataReader, T> read, params IEnumerable<object> parameters)
    {
        using var connection = new NpgsqlConnection(connectionString);
        using var command = new NpgsqlCommand(text, connection);
        foreach (var parameter in parameters)
        {
            command.Parameters.Add(new() { Value = parameter });
        }

        using var reader = Try(() =>
        {
            connection.Open();
            return command.ExecuteReader();
        });
        while (Try(() => reader.Read() ? (Found: true, Row: read(reader)) : default) is { Found: true, Row: var row })
        {
            yield return row;
        }
    }

    private static T Try<T>(Func<T> step)
    {
        try
        {
            return step();
        }
        catch (Exception exception) when (exception is DbException or SocketException or TimeoutException or InvalidCastException)
        {
            throw new SourceException($"The old server's database: {Describe(exception)}", exception);
        }
    }

    private static string Describe(Exception exception) => exception switch
    {
        { InnerException: not null } => $"{exception.Message}: {exception.GetBaseException().Message}",
        NpgsqlException and not PostgresException when exception.Message.Contains("SSL", StringComparison.Ordinal) =>
            $"{exception.Message} Where it has no encryption, the source has to say sslmode=disable, as the old server's had to.",
        _ => exception.Message,
    };
}
