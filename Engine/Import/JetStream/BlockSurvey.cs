using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Bayou.Import.Blocks;

namespace Bayou.Import.JetStream;

/// <summary>
/// Finds the deleted messages of a stream whose index is out of date. It takes the blocks from the newest to the oldest, since all that deletes a message
/// comes after it: a tombstone, a purge, a rollup, or newer messages that push it over a limit.
/// </summary>
internal sealed class BlockSurvey
{
    private readonly SequenceBits _deleted;
    private readonly List<Purge> _purges;
    private readonly long _maxMessages;
    private readonly long _maxBytes;
    private readonly long _maxPerSubject;
    private readonly ulong _loggedTo;
    private readonly bool _discardsNew;
    private readonly bool _refusesPerSubject;
    private readonly bool _hasRollups;
    private readonly bool _isMirror;
    private readonly Dictionary<string, long> _perSubject = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Rollup> _rolledUp = new(StringComparer.Ordinal);

    /// <summary>By subject: the newest deleted message and those before it that are kept. They were all in the stream at one moment.</summary>
    private readonly Dictionary<string, long> _heldTogether = new(StringComparer.Ordinal);
    private readonly List<(ulong Sequence, long Length)> _returned = [];
    private char[] _text = [];
    private Rollup _allRolledUp;
    private ulong _cutBatchAt;
    private byte[]? _cutBatch;
    private ulong _previous = ulong.MaxValue;
    private bool _isFull;

    /// <summary>Whether a message that takes room may have been gone without a trace, so that an older one had its place.</summary>
    private bool _mayKeepGone;

    /// <param name="config">The settings of the stream.</param>
    /// <param name="deleted">The messages that are known to be deleted; the survey adds those that it finds.</param>
    /// <param name="changes">Changes in the Raft log.</param>
    /// <param name="cutBatchAt">The last sequence, if a kill or a stop has cut an atomic batch short there; else 0.</param>
    public BlockSurvey(JsonElement config, SequenceBits deleted, LoggedChanges? changes, ulong cutBatchAt)
    {
        (_deleted, _purges, _cutBatchAt) = (deleted, changes?.Purges.ConvertAll(static purge => purge.Copy()) ?? [], cutBatchAt);
        (_refusesPerSubject, _hasRollups) = (config.Flag("discard_new_per_subject"), config.Flag("allow_rollup_hdrs"));
        (_maxMessages, _maxBytes, _maxPerSubject) = (config.Number("max_msgs"), config.Number("max_bytes"), config.Number("max_msgs_per_subject"));
        (_discardsNew, _loggedTo) = (config.Text("discard") == "new", changes?.LastSequence ?? 0);
        _isMirror = config.TryGetProperty("mirror", out var mirror) && mirror.ValueKind == JsonValueKind.Object;
        changes?.Deleted.ForEach(deleted.Add);
    }

    /// <summary>The evidence for the newer rollups that cover a message.</summary>
    private enum Rollup
    {
        None,

        /// <summary>The rollup counts only if the message before it is deleted.</summary>
        Unproven,
        Proven,
    }

    /// <summary>Takes each message that goes over a limit at which <c>discard: new</c> refuses the newer message instead.</summary>
    public Action<BlockRecord>? PushedOut { get; init; }

    /// <summary>Takes each message that the stream has, and those that <see cref="End"/> keeps if there is room.</summary>
    public Action<BlockRecord>? Kept { get; init; }

    /// <summary>Takes the sequence of each record that is no tombstone, whether or not its message is gone.</summary>
    public Action<ulong>? Seen { get; init; }

    /// <summary>Whether another replica shows that a message was removed. It has still replaced the older ones of its subject.</summary>
    public Func<ulong, bool>? IsRemoved { get; init; }

    /// <summary>Messages after this sequence are passed over.</summary>
    public ulong UpTo { get; init; } = ulong.MaxValue;

    /// <summary>The last sequence in the files. Later messages are of a Raft log, and nats-server may not have acted on them yet.</summary>
    public required ulong StoredTo { get; init; }

    /// <summary>The last sequence in the index, which shows all that earlier messages have removed.</summary>
    public required ulong IndexedTo { get; init; }

    /// <summary>
    /// Messages up to this time may have been stored under another <c>max_msgs_per_subject</c>; the least value if the index shows all that this has removed.
    /// </summary>
    public required long ChangedAt { get; init; }

    /// <summary>Whether the files are of nats-server 2.9. It notes all deletions beside its blocks, and its rollups may have left older messages.</summary>
    public bool HasBlockIndexes { get; init; }

    public long Count { get; private set; }

    public long Bytes { get; private set; }

    /// <summary>
    /// The range of the messages for which a limit leaves no room, if the stream may have had some of them in the place of newer ones; else null. The files
    /// do not show which, and a restart of nats-server drops them too.
    /// </summary>
    public (ulong First, ulong Last)? DroppedInDoubt { get; private set; }

    /// <summary>
    /// Whether the limits of the whole stream remove messages. With <c>discard: new</c> they do not, even if they were lowered. Messages that only a log has
    /// still take the room of expired and consumed ones; its replay has made sure that they push out no others, except in a mirror. nats-server 2.9
    /// does remove them at its start. That is not followed, since the messages that a kill has brought back would push out those that are wanted.
    /// </summary>
    private bool DropsOldest => !_discardsNew || (_loggedTo > StoredTo && !_isMirror);

    private bool HasTotalLimit => DropsOldest && (_maxMessages > 0 || _maxBytes > 0);

    /// <param name="block">The block before the one that was taken last.</param>
    /// <param name="first">Its records before this sequence are deleted.</param>
    public void Take(LoadedBlock block, ulong first)
    {
        // A compaction may have moved a tombstone in front of its message.
        for (var place = 0; place < block.Count; place++)
        {
            if (block[place] is { IsTombstone: true } tombstone)
            {
                _deleted.Add(tombstone.Sequence);
            }
            else
            {
                Seen?.Invoke(block[place].Sequence);
            }
        }

        for (var place = block.Count - 1; place >= 0; place--)
        {
            var record = block[place];
            if (!record.IsMessage || record.Sequence < first || record.Sequence > UpTo || record.Sequence == _previous)
            {
                continue;
            }

            _previous = record.Sequence;
            if (_deleted.Contains(record.Sequence))
            {
                // A rollup holds even if its own message is gone.
                _ = IsRolledUp(record, isDeleted: true);
                NoteDeleted(record);
            }
            else if (IsOfCutBatch(record) || IsRolledUp(record, isDeleted: false) || IsPurged(record) || IsOverSubjectLimit(record))
            {
                _deleted.Add(record.Sequence);
            }
            else
            {
                Keep(record);
            }
        }
    }

    /// <summary>Ends the survey. Messages that may have come back get the room that all others have left, so that they push out none.</summary>
    public void End()
    {
        foreach (var (sequence, length) in _returned)
        {
            if (HasRoomFor(length))
            {
                (Count, Bytes) = (Count + 1, Bytes + length);
            }
            else
            {
                _deleted.Add(sequence);
            }
        }
    }

    /// <summary>Subjects need not be UTF-8, so each byte stands for one character.</summary>
    private ref T EntryOf<T>(Dictionary<string, T> entries, scoped ReadOnlySpan<byte> subject, bool adds)
        where T : struct
    {
        _text = _text.Length < subject.Length ? new char[2 * subject.Length] : _text;
        ReadOnlySpan<char> text = _text.AsSpan(0, Encoding.Latin1.GetChars(subject, _text));
        var lookup = entries.GetAlternateLookup<ReadOnlySpan<char>>();
        return ref adds ? ref CollectionsMarshal.GetValueRefOrAddDefault(lookup, text, out _) : ref CollectionsMarshal.GetValueRefOrNullRef(lookup, text);
    }

    /// <summary>A deleted message has still replaced older ones of its subject, unless it may have come and gone under a higher limit.</summary>
    private void NoteDeleted(in BlockRecord record)
    {
        if (record.Timestamp <= ChangedAt)
        {
            return;
        }

        if (_maxPerSubject == 1 && record.Sequence > StoredTo)
        {
            EntryOf(_perSubject, record.Subject, adds: true)++;
        }
        else if (_maxPerSubject > 0 && HasTotalLimit && !_isFull && record.Sequence > IndexedTo)
        {
            ref var held = ref EntryOf(_heldTogether, record.Subject, adds: true);
            held = Math.Max(held, 1);
        }
    }

    private void Keep(in BlockRecord record)
    {
        var mayHaveReturned = !_isFull && _heldTogether.Count > 0 && IsReplacedByDeleted(record);
        _isFull = _isFull || (!mayHaveReturned && HasTotalLimit && !HasRoomFor(record.Length));
        if (_isFull)
        {
            PushedOut?.Invoke(record);
            NoteDropped(record, isInDoubt: _mayKeepGone);
        }

        if (_isFull || IsRemoved?.Invoke(record.Sequence) == true)
        {
            _deleted.Add(record.Sequence);
            return;
        }

        // A successor may have been erased with its subject, and 2.9 notes deletions late.
        _mayKeepGone |= _maxPerSubject > 0 || record.Timestamp <= ChangedAt || HasBlockIndexes;
        Kept?.Invoke(record);
        if (mayHaveReturned)
        {
            _returned.Add((record.Sequence, record.Length));
        }
        else
        {
            (Count, Bytes) = (Count + 1, Bytes + record.Length);
        }
    }

    private void NoteDropped(in BlockRecord record, bool isInDoubt) =>
        DroppedInDoubt = isInDoubt ? (record.Sequence, DroppedInDoubt?.Last ?? record.Sequence) : DroppedInDoubt;

    private bool IsReplacedByDeleted(in BlockRecord record)
    {
        ref var held = ref EntryOf(_heldTogether, record.Subject, adds: false);
        return !Unsafe.IsNullRef(ref held) && held++ >= _maxPerSubject;
    }

    private bool HasRoomFor(long length) => (_maxMessages <= 0 || Count < _maxMessages) && (_maxBytes <= 0 || Bytes + length <= _maxBytes);

    /// <summary>Whether a message belongs to an atomic batch at the end of the stream that lacks its last message. No publisher has an ack for it.</summary>
    private bool IsOfCutBatch(in BlockRecord record)
    {
        if (record.Sequence != _cutBatchAt)
        {
            return false;
        }

        var id = HeaderLines.FindOpenBatch(record.Headers);
        var isOfIt = !id.IsEmpty && id.SequenceEqual(_cutBatch ??= id.ToArray());
        _cutBatchAt = isOfIt ? _cutBatchAt - 1 : 0;
        return isOfIt;
    }

    /// <summary>
    /// Whether a newer rollup covers a message, and notes the message's own. nats-server writes no tombstone for one that a limit had dropped before.
    /// </summary>
    private bool IsRolledUp(in BlockRecord record, bool isDeleted)
    {
        if (!_hasRollups || HasBlockIndexes)
        {
            return false;
        }

        // The message that a rollup has replaced as its subject's only one has no tombstone, and so proves nothing.
        if (_allRolledUp == Rollup.Unproven && (isDeleted || _maxPerSubject != 1 || EntryOf(_perSubject, record.Subject, adds: true) == 0))
        {
            _allRolledUp = isDeleted ? Rollup.Proven : Rollup.None;
        }

        if (_allRolledUp == Rollup.Proven)
        {
            return true;
        }

        var rollup = HeaderLines.Find(record.Headers, "Nats-Rollup"u8);
        var own = rollup.IsEmpty ? Rollup.None : Judge(record);
        var isOfSubject = own != Rollup.None && Ascii.EqualsIgnoreCase(rollup, "sub"u8);
        _allRolledUp = own > _allRolledUp && Ascii.EqualsIgnoreCase(rollup, "all"u8) ? own : _allRolledUp;
        ref var newer = ref EntryOf(_rolledUp, record.Subject, adds: isOfSubject);
        if (Unsafe.IsNullRef(ref newer))
        {
            return false;
        }

        var isCovered = newer == Rollup.Proven || (newer == Rollup.Unproven && isDeleted);
        newer = isCovered || (isOfSubject && _maxPerSubject == 1) ? Rollup.Proven : isOfSubject ? own : Rollup.None;
        return isCovered;
    }

    /// <summary>
    /// A published rollup is refused while rollups are off, but a copied one is stored without effect, and a promoted mirror looks like any other stream.
    /// So one in the files counts only by its tombstones, and beyond those only if a limit may have dropped messages that the index still has.
    /// </summary>
    private Rollup Judge(in BlockRecord record) => record.Sequence > StoredTo ? Rollup.Proven
        : _isMirror || !HeaderLines.Find(record.Headers, "Nats-Stream-Source"u8).IsEmpty ? Rollup.None
        : record.Sequence >= IndexedTo && (_maxPerSubject > 0 || _maxMessages > 0 || _maxBytes > 0) ? Rollup.Unproven
        : Rollup.None;

    /// <summary>Asks the purges in the order of the log, since one does not count among those that it keeps what an earlier one has removed.</summary>
    private bool IsPurged(in BlockRecord record)
    {
        var isPurged = false;
        foreach (var purge in _purges)
        {
            isPurged = isPurged || purge.Removes(record);
        }

        return isPurged;
    }

    private bool IsOverSubjectLimit(in BlockRecord record)
    {
        var isOver = !_isFull && _maxPerSubject > 0 && ++EntryOf(_perSubject, record.Subject, adds: true) > _maxPerSubject;
        if (isOver && _refusesPerSubject)
        {
            PushedOut?.Invoke(record);
        }

        // The newer message may be one whose deletion 2.9 had yet to note.
        NoteDropped(record, isInDoubt: isOver && HasBlockIndexes);
        return isOver;
    }
}

/// <summary>Finds the few headers that decide which messages a stream has.</summary>
internal static class HeaderLines
{
    /// <summary>The value of a header; empty if there is none.</summary>
    public static ReadOnlySpan<byte> Find(ReadOnlySpan<byte> headers, ReadOnlySpan<byte> name)
    {
        foreach (var range in headers.Split("\r\n"u8))
        {
            if (headers[range].StartsWith(name) && headers[range][name.Length..] is [(byte)':', .. var value])
            {
                return value.Trim((byte)' ');
            }
        }

        return [];
    }

    /// <summary>The id of the atomic batch that goes on after a message; empty if there is none.</summary>
    public static ReadOnlySpan<byte> FindOpenBatch(ReadOnlySpan<byte> headers) =>
        Find(headers, "Nats-Batch-Commit"u8).IsEmpty ? Find(headers, "Nats-Batch-Id"u8) : [];

    /// <summary>A header block without one of its lines; empty if that was the only one.</summary>
    public static ReadOnlySpan<byte> Without(ReadOnlySpan<byte> headers, ReadOnlySpan<byte> name)
    {
        if (headers.IndexOf([.. "\r\n"u8, .. name, (byte)':']) is not (>= 0 and var start)
            || headers[(start + 2)..].IndexOf("\r\n"u8) is not (>= 0 and var length))
        {
            return headers;
        }

        byte[] rest = [.. headers[..start], .. headers[(start + 2 + length)..]];
        return rest.AsSpan().SequenceEqual("NATS/1.0\r\n\r\n"u8) ? [] : rest;
    }
}
