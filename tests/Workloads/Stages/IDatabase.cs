namespace Bayou.Workloads.Stages;

/// <summary>A PostgreSQL for the store of one server. It outlives every fault of that server's machine.</summary>
public interface IDatabase
{
    /// <summary>Text for <c>sql.source</c>.</summary>
    string Source { get; }

    /// <summary>Begins an outage.</summary>
    void Fail(DatabaseFault fault);

    /// <summary>
    /// Begins an outage with one of the next transactions, the more likely the rarer its mixture of commands has been, and completes then. An outage at a
    /// random time would nearly always meet a publish or an ack.
    /// </summary>
    Task FailAtRareWriteAsync(DatabaseFault fault);

    /// <summary>Ends the outage, or the wait for its beginning.</summary>
    void Recover();

    /// <summary>Whether a row of messages has these bytes, as a search with SQL would find them.</summary>
    bool Holds(ReadOnlyMemory<byte> bytes);
}

public enum DatabaseFault
{
    /// <summary>The database ends its connections and refuses new ones, as while it restarts.</summary>
    Down,

    /// <summary>The database does not answer, so each call waits for its timeout.</summary>
    Silent,

    /// <summary>The database has no room for new rows. Reads and heartbeats go on, so the server notices only when it writes.</summary>
    Full,

    /// <summary>The same, but for lack of a right.</summary>
    Forbidden,
}
