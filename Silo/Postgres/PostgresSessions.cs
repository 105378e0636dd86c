using System.Data.Common;
using System.Net.Sockets;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Sessions;
using Bayou.Hosting;
using Npgsql;

namespace Bayou.Silo.Postgres;

/// <summary>Sessions as Orleans' storage provider writes them into the database.</summary>
internal sealed class PostgresSessions(NpgsqlDataSource database, StreamingOptions streaming) : ISessionRows
{
    private const string Query = """
        SELECT substr(GrainIdExtensionString, length($3) + 1), PayloadBinary FROM GrainState
        WHERE ServiceId = $1 AND GrainTypeString = $2 AND starts_with(GrainIdExtensionString, $3) AND PayloadBinary IS NOT NULL
        """;

    public bool AreInDatabase => true;

    public async Task<IReadOnlyList<KeyValuePair<string, ReadOnlyMemory<byte>>>> ReadAsync()
    {
        try
        {
            await using var command = database.CreateCommand(Query);
            foreach (var value in (string[])[ServerHost.ServiceId, SessionState.Name, ClusterStorage.PrefixOf(streaming.ClusterId)])
            {
                command.Parameters.Add(new() { Value = value });
            }

            await using var reader = await command.ExecuteReaderAsync();
            var rows = new List<KeyValuePair<string, ReadOnlyMemory<byte>>>();
            while (await reader.ReadAsync())
            {
                rows.Add(new(reader.GetString(0), reader.GetFieldValue<byte[]>(1)));
            }

            return rows;
        }
        catch (Exception exception) when (exception is DbException or SocketException)
        {
            // Reported like a silo that does not answer, so that the caller tries again.
#pragma warning disable MA0054 // The driver's exception stays here: Orleans does not carry its type to other processes.
            throw new TimeoutException($"The database does not answer: {exception.Message}");
#pragma warning restore MA0054
        }
    }
}
