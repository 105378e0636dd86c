using Bayou.Storage.Postgres;
using Npgsql;

namespace Bayou.Silo.Postgres;

/// <summary>
/// The tables of Orleans' database providers, in a schema of their own. The providers issue only the statements in <c>OrleansQuery</c>. Keys, parameters and
/// result columns are Orleans' contract; the tables behind them are ours.
/// </summary>
internal static class PostgresSchema
{
    /// <summary>Name of the schema, which lets the database hold other tables and other Orleans applications, too.</summary>
    public const string Name = "bayou";

    /// <summary>Migration steps, each from one version of the tables to the next. A released step is never changed.</summary>
    private static readonly string[] Steps =
    [
        """
        CREATE TABLE OrleansQuery (
            QueryKey text PRIMARY KEY,
            QueryText text NOT NULL);
        CREATE TABLE Cluster (
            DeploymentId text PRIMARY KEY,
            Version integer NOT NULL DEFAULT 0);
        CREATE TABLE Member (
            DeploymentId text NOT NULL REFERENCES Cluster,
            Address text NOT NULL,
            Port integer NOT NULL,
            Generation integer NOT NULL,
            SiloName text NOT NULL,
            HostName text NOT NULL,
            Status integer NOT NULL,
            ProxyPort integer,
            SuspectTimes text,
            StartTime timestamptz(3) NOT NULL,
            IAmAliveTime timestamptz(3) NOT NULL,
            PRIMARY KEY (DeploymentId, Address, Port, Generation));
        CREATE TABLE GrainState (
            ServiceId text NOT NULL,
            GrainTypeString text NOT NULL,
            GrainIdN0 bigint NOT NULL,
            GrainIdN1 bigint NOT NULL,
            GrainIdExtensionString text NOT NULL,
            PayloadBinary bytea,
            ModifiedOn timestamptz NOT NULL,
            Version integer NOT NULL,
            PRIMARY KEY (ServiceId, GrainTypeString, GrainIdN0, GrainIdN1, GrainIdExtensionString));
        """,
    ];

    /// <summary>Creates what is missing, and brings the rest up to date.</summary>
    public static async Task PrepareAsync(NpgsqlDataSource database, CancellationToken cancellation)
    {
        await using var connection = await database.OpenConnectionAsync(cancellation);
        await DatabaseSchema.PrepareAsync(connection, Name, Steps, () => PutQueriesAsync(connection, cancellation), cancellation);
    }

    private static async Task PutQueriesAsync(NpgsqlConnection connection, CancellationToken cancellation)
    {
        foreach (var (key, text) in PostgresQueries.ByKey)
        {
            await using var put = new NpgsqlCommand(
                "INSERT INTO OrleansQuery VALUES ($1, $2) ON CONFLICT (QueryKey) DO UPDATE SET QueryText = excluded.QueryText", connection)
            {
                Parameters = { new() { Value = key }, new() { Value = text } },
            };
            await put.ExecuteNonQueryAsync(cancellation);
        }
    }
}
