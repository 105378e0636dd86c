using Bayou.Records;
using Bayou.Storage.Subjects;

namespace Bayou.Storage;

/// <summary>
/// The messages of one channel, in whole batches. One thread at a time appends and trims, after the store has made the batch durable and the group
/// has committed it; any thread reads.
/// </summary>
public interface IChannelLog
{
    /// <summary>This log as segment files, which can be copied to other replicas and repaired; null for a database store.</summary>
    ChannelLog? Files { get; }

    /// <summary>Last message ever appended; 0 before the first.</summary>
    ulong LastSequence { get; }

    /// <summary>
    /// Appends a committed, stamped batch, whose memory is kept and must not change. It must begin where the last one ended, and
    /// its log index must be higher: <see cref="InvalidOperationException"/> otherwise.
    /// </summary>
    void Append(in RecordBatch batch, ulong logIndex);

    /// <summary>Opens a cursor for one reader, at the first message.</summary>
    IBatchReader OpenReader();

    /// <summary>Opens a cursor for scanning the whole channel. The caller must be done with each batch before it reads the next.</summary>
    IBatchReader OpenScan();

    /// <summary>
    /// Opens a cursor that also returns trimmed messages that are still kept. It starts at a message not much older than
    /// <paramref name="timestampNanoseconds"/>.
    /// </summary>
    IBatchReader OpenTrimmed(long timestampNanoseconds);

    /// <summary>Keeps the present messages readable until the result is disposed, whatever is trimmed or compacted. On the thread that appends.</summary>
    IPinnedMessages Pin();

    /// <summary>Finds the first message that is not older than <paramref name="timestampNanoseconds"/> (Unix time); false if all are older.</summary>
    bool TryFindByTime(long timestampNanoseconds, out ulong sequence);

    /// <summary>
    /// Hides all messages before <paramref name="firstSequence"/>; their space is reclaimed later. Hidden messages from <paramref name="kept"/> on (0 for
    /// none) stay stored until a later trim, because deduplication needs their ids. Never moves backwards.
    /// </summary>
    void TrimTo(ulong firstSequence, ulong kept = 0);

    /// <summary>Whether trimmed messages are still stored.</summary>
    bool HoldsTrimmed { get; }

    /// <summary>
    /// Drops all messages and skips ahead over sequences that were never stored here: the next batch begins at <paramref name="firstSequence"/>. Never
    /// moves backwards.
    /// </summary>
    void SkipTo(ulong firstSequence);

    /// <summary>
    /// Orders a compaction for a log entry: the segments between two sequences are to be rewritten as one, without the messages that are dead now (those
    /// below <paramref name="floor"/> and those in <paramref name="dead"/>). An erasure leaves no copy of the dead messages.
    /// </summary>
    void Compact(ulong logIndex, ulong first, ulong last, ulong floor, SequenceSet dead, bool isErasure);

    /// <summary>Whether an order given to <see cref="Compact"/> is still pending.</summary>
    bool HasOrders { get; }

    /// <summary>Resets the counts of <see cref="CountDeleted"/>, before the caller reports the deleted messages again.</summary>
    void ForgetDeleted();

    /// <summary>Records that the messages between two sequences, of the given total size, were deleted. Any thread.</summary>
    void CountDeleted(ulong first, ulong last, double bytes);

    /// <summary>
    /// Chooses the sequences to <see cref="Compact"/>, from this replica's counts; null unless enough of the stored data was deleted.
    /// <paramref name="messageBytes"/> is the accounted size of all live messages. A segment is left alone if <paramref name="maySpare"/> is true for its
    /// first and last sequence.
    /// </summary>
    (ulong First, ulong Last)? PlanCompaction(ulong messageBytes, Func<ulong, ulong, bool> maySpare);

    /// <summary>Chooses the sequences to <see cref="Compact"/> to erase one message from the disk; null if the erasure has to wait.</summary>
    (ulong First, ulong Last)? PlanErasure(ulong sequence);

    /// <summary>Deletes all messages. Readers see the end of the channel.</summary>
    void Delete();
}

/// <summary>The messages that a channel had when it was pinned. Readers may also find later ones. Any thread.</summary>
public interface IPinnedMessages : IDisposable
{
    /// <summary>Whether space would be freed without this pin.</summary>
    bool KeepsSpace { get; }

    /// <inheritdoc cref="IChannelLog.OpenReader"/>
    IBatchReader OpenReader();

    /// <inheritdoc cref="IChannelLog.OpenTrimmed"/>
    IBatchReader OpenTrimmed(long timestampNanoseconds);
}

/// <summary>A cursor over the messages of a channel. One thread at a time uses it; appends and trims may run concurrently.</summary>
public interface IBatchReader : IDisposable
{
    /// <summary>The message that the next read looks for.</summary>
    ulong NextSequence { get; }

    /// <summary>Moves to a sequence, whose message need not exist yet or any more.</summary>
    void Seek(ulong sequence);

    /// <summary>
    /// Reads the batch that holds the wanted message or, if that sequence has no message, the next later batch. False at the end; a later call may find
    /// more. A batch may begin before the wanted message. An exception leaves this reader's position unchanged and does not affect other readers.
    /// </summary>
    /// <exception cref="UnreadableException">The batch cannot be read now: it is damaged, or the store is unreachable.</exception>
    bool TryRead(out RecordBatch batch);
}
