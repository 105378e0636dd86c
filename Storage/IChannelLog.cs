using Bayou.Records;
using Bayou.Storage.Subjects;

namespace Bayou.Storage;

/// <summary>
/// The messages of one channel, in whole batches. One thread at a time appends and trims, after the store has made the batch durable and the group
/// has committed it; any thread reads.
/// </summary>
public interface IChannelLog
{
    /// <summary>The same log as segment files, which can be copied to other replicas and mended; null in a database.</summary>
    ChannelLog? Files { get; }

    /// <summary>Last message ever appended; 0 before the first.</summary>
    ulong LastSequence { get; }

    /// <summary>
    /// Appends a committed, stamped batch, whose memory is kept and must not change. It must begin where the last one ended, and
    /// its log index must be higher: <see cref="InvalidOperationException"/> otherwise.
    /// </summary>
    void Append(in RecordBatch batch, ulong logIndex);

    /// <summary>A cursor of its own for one reader, at the first message.</summary>
    IBatchReader OpenReader();

    /// <summary>The same for a reader that scans a whole channel, and lets go of each batch before it takes the next one.</summary>
    IBatchReader OpenScan();

    /// <summary>
    /// The same for trimmed messages that are kept, and then the others, from one on that is not much older than <paramref name="timestampNanoseconds"/>.
    /// </summary>
    IBatchReader OpenTrimmed(long timestampNanoseconds);

    /// <summary>The first message that is not older than <paramref name="timestampNanoseconds"/> (Unix time); false when all are.</summary>
    bool TryFindByTime(long timestampNanoseconds, out ulong sequence);

    /// <summary>
    /// Hides all messages before <paramref name="firstSequence"/>; what they take is given back later. From <paramref name="kept"/> on they are kept until a
    /// trim says otherwise, since deduplication needs their ids; 0 for none. Never moves backwards.
    /// </summary>
    void TrimTo(ulong firstSequence, ulong kept = 0);

    /// <summary>Whether there are messages that a trim has kept.</summary>
    bool HoldsTrimmed { get; }

    /// <summary>
    /// Gives up all messages, and leaves out some that never were here: the next batch begins at <paramref name="firstSequence"/>. Never moves
    /// backwards.
    /// </summary>
    void SkipTo(ulong firstSequence);

    /// <summary>
    /// Orders a compaction, for an entry of the log: the segments between two sequences are to be rewritten as one, without the messages that are dead as of
    /// now: those below <paramref name="floor"/> and those in <paramref name="dead"/>. An erasure leaves no copy of them.
    /// </summary>
    void Compact(ulong logIndex, ulong first, ulong last, ulong floor, SequenceSet dead, bool isErasure);

    /// <summary>Something that <see cref="Compact"/> was told is still to be done.</summary>
    bool HasOrders { get; }

    /// <summary>Resets the counts of <see cref="CountDeleted"/>, before the caller reports the deleted messages again.</summary>
    void ForgetDeleted();

    /// <summary>Takes note that the messages between two sequences, which count so many bytes together, were deleted. Any thread.</summary>
    void CountDeleted(ulong first, ulong last, double bytes);

    /// <summary>
    /// Which sequences to <see cref="Compact"/>, as far as it is known here; null unless enough of what is stored was deleted. All messages that there are
    /// count <paramref name="messageBytes"/>. Where <paramref name="maySpare"/> is true of the first and last sequence of a segment, that stays.
    /// </summary>
    (ulong First, ulong Last)? PlanCompaction(ulong messageBytes, Func<ulong, ulong, bool> maySpare);

    /// <summary>Which sequences to <see cref="Compact"/> for one message to be gone from the disk; null if that has to wait.</summary>
    (ulong First, ulong Last)? PlanErasure(ulong sequence);

    /// <summary>Gives up everything. Readers see an end.</summary>
    void Delete();
}

/// <summary>A cursor over the messages of a channel. One thread at a time uses it; appends and trims go on beside it.</summary>
public interface IBatchReader : IDisposable
{
    /// <summary>The message that the next read looks for.</summary>
    ulong NextSequence { get; }

    /// <summary>Goes to a message, which need not exist yet or any more.</summary>
    void Seek(ulong sequence);

    /// <summary>
    /// The next batch that holds the wanted message or, if there is none under its sequence, a later one; false at the end, where a later call may
    /// find more. A batch may begin before the wanted message. The reader stays where it is, and others are not concerned, when this throws.
    /// </summary>
    /// <exception cref="UnreadableException">What is there cannot be read now: it is damaged, or out of reach.</exception>
    bool TryRead(out RecordBatch batch);
}
