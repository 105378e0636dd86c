using System.Text.Json;
using Bayou.Import.Blocks;

namespace Bayou.Import.JetStream;

/// <summary>Takes the records of a stream, in the order of their sequences. A message that is gone may still be in its block.</summary>
public delegate void MessageHandler(in BlockRecord record, bool isGone);

/// <summary>
/// The messages in the folder of one stream. A block keeps deleted messages until it is compacted. Which ones they are is in the index if that is current;
/// otherwise a <see cref="BlockSurvey"/> finds out. Only a few blocks are in memory at a time.
/// </summary>
public sealed class StreamMessages
{
    /// <summary>How far the time of a file may lie before that of an earlier message: it may have whole seconds, or be of another clock.</summary>
    private const long MaxSkewNanoseconds = 1_000_000_000;

    private const string SubjectLimit = "max_msgs_per_subject";

    private readonly (NatsFolder Folder, Description Description) _settings;
    private readonly NatsFolder _folder;
    private readonly string _stream;
    private readonly StoreKeys _keys;
    private readonly List<BlockFile> _blocks;
    private readonly StreamIndex _index;
    private readonly bool _hasStagedBatches;

    /// <summary>Whether the files are of nats-server 2.9, which has an index beside each block, and removes that before the block.</summary>
    private readonly bool _hasBlockIndexes;
    private readonly List<Damage> _damage = [];
    private readonly List<(ulong First, ulong Last)> _vanished = [];
    private bool _isIndexCurrent;
    private JsonElement _config;

    /// <summary>The sequence of the newest message if it is of an atomic batch, and not its last one; else 0.</summary>
    private ulong _inBatchAt;

    internal StreamMessages(NatsFolder folder, string stream, StoreKeys keys, Description description)
    {
        _settings = (folder, description);

        // A purge makes the new folder first, and then puts it in the place of the old one.
        _folder = folder.Open("__new_msgs__") is var purged && BlockFile.AllIn(purged, stream, keys).Count > 0 ? purged : folder.Open("msgs");
        (_stream, _keys, _hasStagedBatches) = (stream, keys, folder.Open("batches").Folders.Any());
        _blocks = BlockFile.AllIn(_folder, stream, keys);
        _index = StreamIndex.Read(_folder.Read(StreamIndex.File), stream, description.Key) ?? new StreamIndex();
        var indexed = BlockFile.AllIn(_folder, stream, keys, BlockFile.IndexExtension);
        _hasBlockIndexes = indexed.Count > 0;
        foreach (var block in _index.End is null ? indexed : [])
        {
            _index.AddBlock(block.Number, block.ReadIndex());
        }

        FindEnd();
        Sources = SavedSources.Read(folder, _damage.Add);
    }

    public SavedSources Sources { get; }

    /// <summary>The highest sequence that the stream has given, whether or not its message is still there.</summary>
    public ulong LastSequence { get; private set; }

    public long LastTimestamp { get; private set; }

    /// <summary>Number of messages, those that have grown too old since the server stopped included.</summary>
    public long Count { get; private set; }

    /// <summary>Their bytes as limits count them.</summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// The messages of the blocks that <see cref="Read"/> has missed in a stream that was written after its index. That is no sign of damage: a purge, a
    /// deletion or a former limit empties a block without a trace.
    /// </summary>
    public IReadOnlyList<(ulong First, ulong Last)> Vanished => _vanished;

    /// <inheritdoc cref="BlockSurvey.DroppedInDoubt"/>
    public (ulong First, ulong Last)? DroppedInDoubt { get; private set; }

    /// <summary>The time that the files have for the last sequence itself; 0 if it was erased with its message.</summary>
    internal long TimeOfLastSequence { get; private set; }

    /// <summary>Whether records may have been written since the index.</summary>
    private bool HasNewerWrites => _index.End is { } end ? !_isIndexCurrent && _blocks.Exists(block => block.Number >= end.Block) : !_hasBlockIndexes;

    /// <summary>Reads every block.</summary>
    /// <param name="now">Messages beyond the stream's age limit at this time, in Unix nanoseconds, are gone.</param>
    /// <param name="take">Takes the messages.</param>
    /// <param name="report">Takes what cannot be read.</param>
    /// <returns>The number of messages that are gone only because of their age.</returns>
    public long Read(long now, MessageHandler take, Action<Damage> report)
    {
        _damage.ForEach(report);
        _vanished.Clear();
        var (present, hasNewerWrites) = (NumbersOfBlocks(), HasNewerWrites);
        var lost = new LostMessages(_config, _index, _folder, hasNewerWrites, now);
        foreach (var (number, known) in _index.Blocks.Where(known => !present.Contains(known.Key)))
        {
            ReportIfLost(number, known);
        }

        // With TTLs a message may live for ever or leave a marker, so its age is left to the server.
        var oldest = _config.Number("max_age") is > 0 and var age && !_config.Flag("allow_msg_ttl") ? now - age : long.MinValue;
        var (last, lastTime, expired) = (0UL, 0L, 0L);
        var next = (_index.End?.Block ?? 0) + 1;
        foreach (var (file, block) in LoadAll(_blocks))
        {
            block.Damage.ForEach(report);

            // A block that is newer than the index leaves only a gap in the numbers of its neighbours, and in their sequences.
            if (hasNewerWrites && file.Number > next && Math.Max(last, _index.LastSequence) + 1 is var from && block.FirstSequence is var to && to > from)
            {
                ReportIfLost(next, new IndexedBlock(from, to - 1, to - from, lastTime));
            }

            next = Math.Max(next, file.Number + 1);
            var first = FirstOf(file);
            for (var place = 0; place < block.Count; place++)
            {
                var record = block[place];
                if (record.IsMessage && record.Sequence > last && record.Sequence <= LastSequence)
                {
                    (last, lastTime) = (record.Sequence, record.Timestamp);
                    var isDeleted = last < first || _index.Deleted.Contains(last);
                    var isExpired = !isDeleted && record.Timestamp < oldest;
                    expired += isExpired ? 1 : 0;
                    take(record, isDeleted || isExpired);
                }
            }

            if (_isIndexCurrent && block.Damage.Count == 0 && _index.Blocks.TryGetValue(file.Number, out var known) && known.Last > last
                && lost.AreAmong(known with { First = Math.Max(known.First, last + 1) }, areOldest: false))
            {
                report(file.DamageAt(file.Length, $"it ends before message {known.Last}"));
            }
        }

        return expired;

        void ReportIfLost(long number, IndexedBlock absent)
        {
            if (!lost.AreAmong(absent, areOldest: !present.Any(other => other < number)))
            {
                return;
            }

            if (hasNewerWrites)
            {
                _vanished.Add((absent.First, absent.Last));
            }
            else
            {
                // A purge leaves the same files as a loss, until the next index is written.
                var doubt = _hasBlockIndexes ? "" : "; if they were purged or deleted in the minutes before a kill of nats-server, it is safe to skip it";
                report(_folder.DamageIn(
                    FormattableString.Invariant($"{number}.blk"), $"it is missing, with messages {absent.First} to {absent.Last}{doubt}"));
            }
        }
    }

    /// <summary>The next time of each schedule, by the sequence of its message. They are saved now and then, so after a kill a time may have passed.</summary>
    public IReadOnlyDictionary<ulong, long> ReadSchedules()
    {
        var times = new Dictionary<ulong, long>();
        try
        {
            var reader = new FieldReader(_folder.Read("sched.db"));
            var count = reader.Rest is [1, ..] ? (reader.ReadByte(), Count: reader.ReadUInt64(), reader.ReadUInt64()).Count : 0;
            for (; count > 0; count--)
            {
                reader.Read(reader.ReadUInt16());
                var time = reader.ReadSigned();
                times[reader.ReadNumber()] = time;
            }
        }
        catch (InvalidDataException)
        {
            // The messages themselves say when they are due.
            times.Clear();
        }

        return times;
    }

    /// <summary>Whether a read would report a loss, as far as the names of the blocks show.</summary>
    internal bool SeemsDamaged(JsonElement config)
    {
        var (present, lost) = (NumbersOfBlocks(), new LostMessages(config, _index, _folder, hasNewerWrites: false, now: LastTimestamp));
        return _damage.Count > 0 || (!HasNewerWrites
            && _index.Blocks.Any(block => !present.Contains(block.Key) && lost.AreAmong(block.Value, areOldest: !present.Any(other => other < block.Key))));
    }

    /// <summary>Whether another replica may have what these files have lost. Not if a current index finds all its blocks, or both have the same.</summary>
    internal bool MayLackMessagesOf(StreamMessages other) =>
        !(_isIndexCurrent && NumbersOfBlocks().IsSupersetOf(_index.Blocks.Keys))
        && !_blocks.Select(static block => (block.Number, block.Length)).SequenceEqual(other._blocks.Select(static block => (block.Number, block.Length)));

    /// <summary>Finds out which messages the stream has. Called once, before <see cref="Read"/>.</summary>
    /// <param name="config">The settings of the stream.</param>
    /// <param name="changes">Changes in a Raft log that the files may lack.</param>
    /// <param name="isRemoved">Whether another replica shows that a message was removed.</param>
    internal void Settle(JsonElement config, LoggedChanges? changes = null, Func<ulong, bool>? isRemoved = null)
    {
        _config = config;
        var cutBatchAt = _hasStagedBatches && changes is null && _inBatchAt == LastSequence ? _inBatchAt : 0;
        if (cutBatchAt > 0 && ReplacesMessages(config))
        {
            // nats-server stores the rest of the batch at its next start. Without that, a subject could have neither its old message nor its new one.
            _damage.Add(_blocks[^1].DamageAt(
                _blocks[^1].Length, "it ends in the middle of an atomic batch, which may have replaced messages. Start nats-server once more, and stop it"));
        }

        // A lower limit removes messages without a write. They must be gone before the limits of the whole stream count them.
        var isLowered = config.Number(SubjectLimit) is > 0 and var limit && _index.MostOfOneSubject > (ulong)limit;
        if (_isIndexCurrent && !isLowered && cutBatchAt == 0 && isRemoved is null && changes is null or { IsEmpty: true })
        {
            (Count, Bytes) = (_index.Messages, _index.Bytes);
            return;
        }

        var survey = new BlockSurvey(config, _index.Deleted, changes, cutBatchAt)
        {
            StoredTo = LastSequence,
            IndexedTo = _index.LastSequence,
            ChangedAt = FindChange(config),
            HasBlockIndexes = _hasBlockIndexes,
            IsRemoved = isRemoved,
        };
        if (changes is not null)
        {
            _blocks.Add(BlockFile.Of(changes.Records, _folder, _stream, _keys));
            Raise(changes.LastSequence, changes.LastTimestamp);
        }

        foreach (var (file, block) in LoadAll(Enumerable.Reverse(_blocks)))
        {
            survey.Take(block, FirstOf(file));
        }

        survey.End();
        (Count, Bytes, DroppedInDoubt) = (survey.Count, survey.Bytes, survey.DroppedInDoubt);
    }

    /// <summary>Tries out whether the messages of a log would push a message that matters over a limit. Changes nothing.</summary>
    /// <param name="config">The settings of the stream.</param>
    /// <param name="changes">Changes in a Raft log that the files may lack.</param>
    /// <param name="upTo">The last sequence of the log that is tried.</param>
    /// <param name="matters">Judges a message.</param>
    internal bool PushesOut(JsonElement config, LoggedChanges changes, ulong upTo, Func<BlockRecord, bool> matters)
    {
        var isPushedOut = false;
        TryOut(changes, new BlockSurvey(config, CopyOfDeleted(), changes, cutBatchAt: 0)
        {
            PushedOut = record => isPushedOut = isPushedOut || matters(record),
            UpTo = upTo,
            StoredTo = LastSequence,
            IndexedTo = _index.LastSequence,
            ChangedAt = FindChange(config),
        });
        return isPushedOut;
    }

    /// <summary>
    /// The sum of the sequences of the messages that matter. A loss lowers it even where an older message takes the place of the lost one. Changes nothing.
    /// </summary>
    /// <param name="config">The settings of the stream.</param>
    /// <param name="changes">Changes in a Raft log that the files may lack.</param>
    /// <param name="matters">Judges a message.</param>
    /// <param name="isRemoved">Whether another replica shows that a message was removed.</param>
    /// <returns>The sum, and the same test for these files. A message that has left no trace in them may be lost, and does not count as removed.</returns>
    internal (UInt128 Weight, Func<ulong, bool> IsRemoved) Weigh(
        JsonElement config, LoggedChanges changes, Func<BlockRecord, bool> matters, Func<ulong, bool>? isRemoved)
    {
        var (weight, deleted, seen, kept) = (UInt128.Zero, CopyOfDeleted(), new SequenceBits(), new SequenceBits());
        TryOut(changes, new BlockSurvey(config, deleted, changes, cutBatchAt: 0)
        {
            Seen = seen.Add,
            Kept = record =>
            {
                kept.Add(record.Sequence);
                weight += matters(record) ? record.Sequence : 0;
            },
            IsRemoved = isRemoved,
            StoredTo = LastSequence,
            IndexedTo = _index.LastSequence,
            ChangedAt = FindChange(config),
            HasBlockIndexes = _hasBlockIndexes,
        });
        return (weight, sequence => !kept.Contains(sequence) && (sequence < _index.FirstSequence || deleted.Contains(sequence) || seen.Contains(sequence)));
    }

    /// <summary>Whether a new message can remove an older one.</summary>
    private static bool ReplacesMessages(JsonElement config) => config.Flag("allow_rollup_hdrs") || config.Number(SubjectLimit) > 0
        || (config.Text("discard") != "new" && (config.Number("max_msgs") > 0 || config.Number("max_bytes") > 0));

    /// <summary>Loads blocks in turn, each while the caller works on the one before.</summary>
    private static IEnumerable<(BlockFile File, LoadedBlock Block)> LoadAll(IEnumerable<BlockFile> blocks)
    {
        var files = blocks.ToList();
        Task<LoadedBlock>? next = null;
        for (var i = 0; i < files.Count; i++)
        {
            using var block = next?.GetAwaiter().GetResult() ?? files[i].Load();
            next = i + 1 < files.Count ? Task.Run(files[i + 1].Load) : null;
            yield return (files[i], block);
        }
    }

    /// <summary>
    /// See <see cref="BlockSurvey.ChangedAt"/>. No file has former settings, but nats-server writes the description with each change. That of a replica may
    /// still lack the newest one.
    /// </summary>
    private long FindChange(JsonElement config) =>
        _settings.Description.Config.Number(SubjectLimit) != config.Number(SubjectLimit) || _settings.Folder.TimeOf(Description.File) is not { } written
            ? long.MaxValue
            : Math.Min(written, long.MaxValue - MaxSkewNanoseconds) + MaxSkewNanoseconds is var changed && changed >= _index.LastTimestamp ? changed
            : long.MinValue;

    private void TryOut(LoggedChanges changes, BlockSurvey survey)
    {
        foreach (var (file, block) in LoadAll(_blocks.Append(BlockFile.Of(changes.Records, _folder, _stream, _keys)).Reverse()))
        {
            survey.Take(block, FirstOf(file));
        }
    }

    private SequenceBits CopyOfDeleted()
    {
        var deleted = new SequenceBits();
        deleted.Add(_index.Deleted);
        return deleted;
    }

    private HashSet<long> NumbersOfBlocks() => [.. _blocks.Select(static block => block.Number).Where(static number => number > 0)];

    /// <summary>The sequence before which the records of a block are deleted. An older block that a current index lacks has no messages.</summary>
    private ulong FirstOf(BlockFile file) => Math.Max(
        _index.FirstSequence, _index.Blocks.TryGetValue(file.Number, out var known) ? known.First : _isIndexCurrent && file.Number > 0 ? ulong.MaxValue : 0);

    /// <summary>Finds the last sequence, and whether the index knows of everything up to there.</summary>
    private void FindEnd()
    {
        var hasRecord = false;
        for (var i = _blocks.Count - 1; i >= 0 && !hasRecord; i--)
        {
            using var block = _blocks[i].Load();
            if (_settings.Description.Key is not null && !_blocks[i].HasKey && block is { Count: 0, Damage: [], Bytes.Length: > 0 })
            {
                // Its encrypted bytes look like a write that was cut short.
                _damage.Add(_blocks[i].DamageAt(0, "its key file is missing"));
            }

            _isIndexCurrent |= i == _blocks.Count - 1 && _index.End is { } end && end.Block == _blocks[i].Number
                && (end.Hash == block.LastHash || block.Bytes.IsEmpty);
            for (var place = 0; place < block.Count; place++)
            {
                var record = block[place];
                hasRecord |= !record.IsTombstone && record.Sequence > 0;
                Raise(record.Sequence, record.Timestamp);
                if (_hasStagedBatches && record.IsMessage)
                {
                    _inBatchAt = HeaderLines.FindOpenBatch(record.Headers).IsEmpty ? 0 : record.Sequence;
                }
            }
        }

        // nats-server writes the index after the blocks, so no kill explains a message that only the index has.
        var lost = _index.Blocks.Where(known => known.Value is { Messages: > 0 } block && block.Last > LastSequence && !_index.Deleted.Contains(block.Last));
        if ((_index.End is not null || _hasBlockIndexes) && !_isIndexCurrent && _blocks is [.., var newest] && lost.Any(known => known.Key == newest.Number))
        {
            _damage.Add(newest.DamageAt(newest.Length, $"it ends at message {LastSequence}, and the index knows of messages up to {_index.LastSequence}"));
        }

        if (_isIndexCurrent || _index.LastSequence > LastSequence)
        {
            (LastSequence, LastTimestamp) = (Math.Max(LastSequence, _index.LastSequence), _index.LastTimestamp);
            TimeOfLastSequence = LastTimestamp;
        }
    }

    private void Raise(ulong sequence, long timestamp)
    {
        if (sequence > LastSequence || (sequence == LastSequence && TimeOfLastSequence == 0))
        {
            TimeOfLastSequence = timestamp;
        }

        if (sequence > LastSequence)
        {
            (LastSequence, LastTimestamp) = (sequence, timestamp == 0 ? LastTimestamp : timestamp);
        }
    }
}
