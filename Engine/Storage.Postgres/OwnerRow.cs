using System.Data;
using Npgsql;

namespace Bayou.Storage.Postgres;

/// <summary>The owner's row as another server sees it, with what the database knows of the owner's session.</summary>
internal sealed record OwnerRow
{
    public const string Query = """
        SELECT Epoch, Batch, Server, coalesce(Claim::text, '') AS Claim, Owner.tableoid AS OwnTable, Backend = 0 AS IsReleased, pid IS NOT NULL AS IsConnected,
            coalesce(state, '') = 'active' AND wait_event_type IS DISTINCT FROM 'Client' AS IsBusy, History NOT IN ('', DatabaseHistory()) AS HasOtherHistory,
            current_setting('transaction_read_only')::boolean AS OnlyReads, current_setting('fsync')::boolean AS Syncs, Silo
        FROM Owner LEFT JOIN pg_stat_activity ON pid = Backend AND pid <> pg_backend_pid() AND application_name LIKE 'bayou%'
        """;

    public required Guid Silo { get; init; }

    public required long Epoch { get; init; }

    /// <summary>The number of the owner's last transaction.</summary>
    public required long Batch { get; init; }

    /// <summary>The name that the owner gives itself.</summary>
    public required string Server { get; init; }

    /// <summary>Only this tells owners apart: after a restore, an epoch is given again.</summary>
    public required string Claim { get; init; }

    /// <summary>The id of the table that has the row. A restore creates new tables.</summary>
    public required uint Table { get; init; }

    /// <summary>Whether the owner has stopped in good order.</summary>
    public required bool IsReleased { get; init; }

    public required bool IsConnected { get; init; }

    /// <summary>Whether the database is running a statement of the owner.</summary>
    public required bool IsBusy { get; init; }

    /// <summary>Whether the database has had a failover, or is another one, since the owner last connected.</summary>
    public required bool HasOtherHistory { get; init; }

    /// <summary>Whether the database takes no writes.</summary>
    public required bool OnlyReads { get; init; }

    /// <summary>Whether the database forces its commits to the disk.</summary>
    public required bool Syncs { get; init; }

    public static OwnerRow Read(NpgsqlDataReader reader) => new()
    {
        Silo = reader.GetGuid(nameof(Silo)),
        Epoch = reader.GetInt64(nameof(Epoch)),
        Batch = reader.GetInt64(nameof(Batch)),
        Server = reader.GetString(nameof(Server)),
        Claim = reader.GetString(nameof(Claim)),
        Table = reader.GetFieldValue<uint>("OwnTable"),
        IsReleased = reader.GetBoolean(nameof(IsReleased)),
        IsConnected = reader.GetBoolean(nameof(IsConnected)),
        IsBusy = reader.GetBoolean(nameof(IsBusy)),
        HasOtherHistory = reader.GetBoolean(nameof(HasOtherHistory)),
        OnlyReads = reader.GetBoolean(nameof(OnlyReads)),
        Syncs = reader.GetBoolean(nameof(Syncs)),
    };

    /// <summary>Whether it is of a later epoch than another row, or of a later transaction in the same one.</summary>
    public bool IsAfter(OwnerRow other) => (Epoch, Batch).CompareTo((other.Epoch, other.Batch)) > 0;

    /// <summary>Whether it is of the same owner as another row, and of a later transaction.</summary>
    public bool IsAheadOf(OwnerRow other) => Epoch == other.Epoch && Claim == other.Claim && Batch > other.Batch;
}
