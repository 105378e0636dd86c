using Bayou.Records;

namespace Bayou.Storage.Postgres;

/// <summary>
/// The tables of a store that this server has claimed: in PostgreSQL, or in the memory of a simulation. Each call blocks, and throws what
/// <see cref="DatabaseAwayException.IsCauseOf"/> knows while the database is away. Any thread.
/// </summary>
internal interface IStoreDatabase : IDisposable
{
    /// <summary>A read of batches ends with the one that reaches so many bytes.</summary>
    const int ReadBytes = 256 * 1024;

    /// <summary>The only connection that writes, for the writer's thread.</summary>
    IStoreConnection Connection { get; }

    /// <summary>Reads all groups, and the entries after their checkpoints, as of one moment. Both are in the order of their keys.</summary>
    (List<GroupRow> Groups, List<StoredEntry> Entries) ReadGroups();

    /// <summary>Reads some batches whose last sequence is between two others, each with the first sequence that its row covers.</summary>
    List<(byte[] Data, ulong First)> ReadBatches(GroupId group, ulong from, ulong to, int limit);

    /// <summary>Lists some rows, from the one that covers <paramref name="from"/> to the one that covers <paramref name="to"/>.</summary>
    List<(ulong First, ulong Last, long StoredAt)> ListBatches(GroupId group, ulong from, ulong to, int limit);

    /// <summary>Replaces the batch that ends with a sequence.</summary>
    void ReplaceBatch(GroupId group, ulong last, ReadOnlyMemory<byte> data);

    /// <summary>Removes rows and lets others cover their sequences, in one transaction. A row is named by its last sequence.</summary>
    void RemoveBatches(GroupId group, List<long> removed, List<(long Last, long First)> widened);

    /// <summary>Removes some rows of each group that its checkpoint does not need, and returns the count.</summary>
    int Sweep(GroupId[] groups, int limit);

    /// <summary>False while a dump is being restored.</summary>
    bool IsWhole();
}

/// <summary>The writer's connection. <see cref="StoreConnection"/> says what each step guarantees.</summary>
internal interface IStoreConnection : IDisposable
{
    bool IsAttached { get; }

    long Attach(Func<IEnumerable<(GroupId Group, ulong Sequence)>> newest);

    void Detach();

    void RenewSessions();

    void Settle();

    void Report(IEnumerable<(GroupId Group, ulong Sequence)> newest, long number);

    void Commit(StoreBatch batch);

    void Beat(long number);

    void Release();
}
