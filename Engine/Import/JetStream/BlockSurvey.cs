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
    private readonly HashSet<string> _rolledUp = new(StringComparer.Ordinal);
    private bool _isAllRolledUp;
    private ulong _cutBatchAt;
    private byte[]? _cutBatch;
    private ulong _previous = ulong.MaxValue;
    private bool _isFull;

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

    /// <summary>Takes each message that goes over a limit at which <c>discard: new</c> refuses the newer message instead.</summary>
    public Action<BlockRecord>? PushedOut { get; init; }

    /// <summary>Takes each message that the stream has.</summary>
    public Action<BlockRecord>? Kept { get; init; }

    /// <summary>Takes the sequence of each record that is no tombstone, whether or not its message is gone.</summary>
    public Action<ulong>? Seen { get; init; }

    /// <summary>Whether another replica shows that a message was removed. It has still replaced the older ones of its subject.</summary>
    public Func<ulong, bool>? IsRemoved { get; init; }

    /// <summary>Messages after this sequence are passed over.</summary>
    public ulong UpTo { get; init; } = ulong.MaxValue;

    /// <summary>The last sequence in the files. Later messages are of a Raft log, and nats-server may not have acted on them yet.</summary>
    public required ulong StoredTo { get; init; }

    /// <summary>Whether the files are of nats-server 2.9. It notes all deletions beside its blocks, and its rollups may have left older messages.</summary>
    public bool HasBlockIndexes { get; init; }

    public long Count { get; private set; }

    public long Bytes { get; private set; }

    /// <summary>
    /// Whether the limits of the whole stream remove messages. With <c>discard: new</c> they do not, even if they were lowered. Messages that only a log has
    /// still take the room of expired and consumed ones; its replay has made sure that they push out no others, except in a mirror. nats-server 2.9
    /// does remove them at its start. That is not followed, since the messages that a kill has brought back would push out those that are wanted.
    /// </summary>
    private bool DropsOldest => !_discardsNew || (_loggedTo > StoredTo && !_isMirror);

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
                _ = IsRolledUp(record);

                // So does the replacement of a subject's only message. But one in the files may have come and gone under a higher limit.
                if (_maxPerSubject == 1 && record.Sequence > StoredTo)
                {
                    CountSubject(record.Subject);
                }
            }
            else if (IsOfCutBatch(record) || IsRolledUp(record) || IsPurged(record) || IsOverLimit(record) || IsRemoved?.Invoke(record.Sequence) == true)
            {
                _deleted.Add(record.Sequence);
            }
            else
            {
                (Count, Bytes) = (Count + 1, Bytes + record.Length);
                Kept?.Invoke(record);
            }
        }
    }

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
    private bool IsRolledUp(in BlockRecord record)
    {
        if (!_hasRollups || HasBlockIndexes || _isAllRolledUp)
        {
            return _isAllRolledUp;
        }

        var text = record.Subject.Length <= 256 ? stackalloc char[record.Subject.Length] : new char[record.Subject.Length];
        Encoding.Latin1.GetChars(record.Subject, text);
        var subjects = _rolledUp.GetAlternateLookup<ReadOnlySpan<char>>();
        var rollup = HeaderLines.Find(record.Headers, "Nats-Rollup"u8);

        // A published rollup is refused while rollups are off, but a copied one is stored without effect. Only its tombstones show whether it had one.
        if (!rollup.IsEmpty && record.Sequence <= StoredTo && (_isMirror || !HeaderLines.Find(record.Headers, "Nats-Stream-Source"u8).IsEmpty))
        {
            rollup = [];
        }

        _isAllRolledUp = Ascii.EqualsIgnoreCase(rollup, "all"u8);
        return Ascii.EqualsIgnoreCase(rollup, "sub"u8) ? !subjects.Add(text) : subjects.Contains(text);
    }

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

    private bool IsOverLimit(in BlockRecord record)
    {
        if (!_isFull && _maxPerSubject > 0 && CountSubject(record.Subject) > _maxPerSubject)
        {
            if (_refusesPerSubject)
            {
                PushedOut?.Invoke(record);
            }

            return true;
        }

        _isFull = _isFull || (DropsOldest && ((_maxMessages > 0 && Count >= _maxMessages) || (_maxBytes > 0 && Bytes + record.Length > _maxBytes)));
        if (_isFull)
        {
            PushedOut?.Invoke(record);
        }

        return _isFull;
    }

    /// <summary>Subjects need not be UTF-8, so each byte stands for one character.</summary>
    private long CountSubject(ReadOnlySpan<byte> subject)
    {
        var text = subject.Length <= 256 ? stackalloc char[subject.Length] : new char[subject.Length];
        Encoding.Latin1.GetChars(subject, text);
        return ++CollectionsMarshal.GetValueRefOrAddDefault(_perSubject.GetAlternateLookup<ReadOnlySpan<char>>(), text, out _);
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
