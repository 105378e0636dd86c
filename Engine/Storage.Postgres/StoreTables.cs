using Npgsql;

namespace Bayou.Storage.Postgres;

/// <summary>
/// Tells a whole store from one that is being restored. A restore without a transaction drops the tables, creates them, fills them one by one, and adds their
/// keys last. A server that took what it finds meanwhile for the store would lose messages.
/// </summary>
internal static class StoreTables
{
    /// <summary>Gives null if the schema has none of the tables, and otherwise whether all of them are there with their keys.</summary>
    public const string AreWhole = """
        SELECT CASE WHEN count(*) > 0 THEN count(indrelid) = 4 END
        FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace LEFT JOIN pg_index ON indrelid = pg_class.oid AND indisprimary
        WHERE nspname = current_schema() AND relname IN ('owner', 'replicatedgroup', 'entry', 'messagebatch')
        """;

    /// <summary>Counts as a database that is away, so it is waited for.</summary>
    public static NpgsqlException Incomplete() => new(
        "The tables of the store are missing or incomplete, as while a dump is being restored. If the schema is another program's, change search_path");
}
