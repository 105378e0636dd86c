using System.Buffers;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Storage;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// The leader's speculative end of a channel: where it will stand once everything proposed is applied. Sequences, timestamps and
/// retention are decided here, once, and are entries of the log from then on.
/// </summary>
internal sealed class LeaderTail(ChannelStateMachine machine, IChannelLog log, ChannelLimits limits, int nameBytes, TimeSpan deduplicationWindow)
    : ITailMessages
{
    /// <summary>Most messages in one trim, so that a long pause or a lowered limit does not cause a long turn.</summary>
    private const int MaxPerTrim = 10_000;

    private readonly Queue<RecordBatch> _proposed = new();
    private readonly RangeSet _lost = new(machine.Lost);
    private readonly SequenceSet _removed = Copy(machine.Removed);
    private readonly RepeatedMessages? _repeated = deduplicationWindow > TimeSpan.Zero ? new(machine.Recent, deduplicationWindow) : null;
    private RetentionCursor? _oldest;
    private RecordReader? _reader;
    private bool _hasForgotten;
    private ulong _nextSequence = machine.LastSequence + 1;
    private ulong _firstSequence = machine.FirstSequence;
    private long _lastTimestamp = machine.LastTimestamp;
    private ulong _bytes = machine.Bytes;

    private RetentionCursor Oldest => _oldest ??= new RetentionCursor(log, _proposed, nameBytes);

    /// <summary>Rules of a stream for new messages; null for a channel of NATS Streaming.</summary>
    public StreamTail? Stream { get; private set; }

    /// <summary>The stream's rules while only its message ids have been read, and not yet its subjects.</summary>
    public StreamTail? Early { get; set; }

    /// <summary>Null unless the channel is a log of MQTT.</summary>
    public RefusedRuns? RefusedRuns { get; set; }

    /// <summary>The messages of <see cref="DeletionProposal"/>s that are not applied yet.</summary>
    public List<ulong> Deleting => field ??= [];

    /// <summary>The lowest sequence of each erasure that is proposed and not applied yet, oldest first.</summary>
    public Queue<ulong> Erasures => field ??= new();

    public ChannelLimits Limits { get; set; } = limits;

    /// <inheritdoc/>
    public RecordEncryption Encryption { get; init; } = RecordEncryption.None;

    /// <inheritdoc/>
    public Action<StreamEvent> Report { get; init; } = static _ => { };

    public BatchCompressor Compressor => field ??= new();

    /// <summary>Whether old messages are trimmed. In a stream with TTLs the <see cref="StreamTimers"/> remove them.</summary>
    private bool TrimsByAge => Limits.MaxAge > TimeSpan.Zero && Stream is not { Settings.AllowsTtl: true };

    /// <summary>Messages that the channel will have once everything proposed is applied.</summary>
    public ulong Count => _nextSequence - _firstSequence - _lost.Count - _removed.Count;

    /// <summary>Bytes that the channel will have once everything proposed is applied.</summary>
    public ulong Bytes => _bytes;

    /// <summary>Sequence of the next message.</summary>
    public ulong NextSequence => _nextSequence;

    /// <summary>Whether every proposal is applied, so that the tail matches the state machine.</summary>
    public bool IsSettled => _proposed.Count == 0
        && (_firstSequence, _nextSequence, _removed.Count, _bytes) == (machine.FirstSequence, machine.LastSequence + 1, machine.Removed.Count, machine.Bytes);

    /// <summary>Whether the channel mirrors one on another server, and takes messages only from there.</summary>
    public bool IsMirror { get; private set; } = machine.Mirror == MirrorStage.Copying;

    /// <inheritdoc cref="ChannelStateMachine.Hold"/>
    public ulong Hold { get; set; } = machine.Hold;

    /// <summary>Makes the channel a mirror that continues at a sequence. If that skips sequences, the earlier messages are dropped.</summary>
    public void BeginMirror(ulong firstSequence)
    {
        IsMirror = true;
        if (firstSequence > _nextSequence)
        {
            (_firstSequence, _nextSequence, _bytes) = (firstSequence, firstSequence, 0);
            _lost.Clear();
        }
    }

    /// <summary>Takes over the stream's state once it has been read, without the messages that were trimmed meanwhile.</summary>
    public void Begin(StreamTail stream)
    {
        if (Early is { } early)
        {
            stream.TakeOver(early);
        }

        stream.Subjects.TrimBelow(_firstSequence);
        stream.Sources.Load(machine.Sources);
        stream.Messages = this;
        (Stream, Early) = (stream, null);
    }

    /// <summary>Sets the first sequence of a channel that never had a message.</summary>
    public void StartAt(ulong firstSequence) => (_firstSequence, _nextSequence) = (firstSequence, firstSequence);

    /// <summary>The channel stops being a mirror.</summary>
    public void EndMirror() => IsMirror = false;

    /// <summary>Whether a batch need not wait until the stream is read. Limits would count the deleted messages of a channel, which go only then.</summary>
    public bool TakesEarly(in RecordBatch batch) => !IsMirror && Deleting is [] && !machine.CountsDeleted && Early is { } early && early.CanAdmit(batch);

    /// <summary>
    /// Stamps a batch with the next sequences and a timestamp, which never goes back within a channel. Where deduplication is on, repeated messages are left
    /// out, and the result is a new batch, perhaps an empty one. A mirror keeps every message. Placeholders of lost messages count no bytes.
    /// A stream does not judge the messages that its leader has made (<paramref name="isOwn"/>).
    /// </summary>
    public Memory<byte> Stamp(Memory<byte> bytes, ulong term, long now, bool isOwn = false)
    {
        _lastTimestamp = Math.Max(_lastTimestamp, now);

        // A stream has one judge for all reasons. What a second one left out would tear an atomic batch apart.
        var isCopy = IsMirror || isOwn;
        bytes = (Stream ?? Early) is { } stream ? stream.Admit(bytes, _nextSequence, _lastTimestamp, Count, _bytes, isCopy, _repeated, RefusedRuns)
            : isCopy || _repeated is null ? bytes
            : _repeated.LeaveOut(bytes, _lastTimestamp);
        bytes = isOwn ? bytes : RunMark.RemoveAll(bytes);

        RecordBatchStamp.Apply(bytes, _nextSequence, _lastTimestamp, term, accountedBytes: 0);
        var batch = LoggedBatch.Read(bytes);
        var isLost = !IsMirror && batch.IsSkipped && !batch.IsGap;
        var accounted = isLost ? 0 : Accounting.SizeOf(batch, nameBytes);
        RecordBatchStamp.Apply(bytes, _nextSequence, _lastTimestamp, term, accounted, _repeated?.IdSeconds ?? 0);
        if (isLost)
        {
            _lost.Add(new(batch.BaseSequence, batch.LastSequence));
        }

        _nextSequence += (ulong)batch.Count;
        _bytes += accounted;
        _proposed.Enqueue(batch);
        if (batch.IsGap)
        {
            _removed.Add(batch.BaseSequence, batch.LastSequence);
            TryBeginAt(_removed.NextOutside(_firstSequence), removed: 0);
        }

        return bytes;
    }

    /// <summary>The log entry for messages of a stream that were replaced or removed; null for none.</summary>
    public Remove? TakeRemoved()
    {
        if (Stream?.TakeRemoved() is not { } entry)
        {
            return null;
        }

        foreach (var (first, last) in RemovedRuns.Read(entry))
        {
            _removed.Add(first, last);
        }

        if (entry.IsErasure)
        {
            Erasures.Enqueue(RemovedRuns.Read(entry).First().First);
        }

        _bytes -= entry.Bytes;
        TryBeginAt(_removed.NextOutside(_firstSequence), removed: 0);
        entry.Remains = Stream.TakeRemains(_firstSequence);
        return entry;
    }

    /// <summary>Finds the batch that this leader compressed, so that it need not be expanded again.</summary>
    public bool TryFindProposed(in CompressedBatch compressed, out RecordBatch batch) =>
        _proposed.TryPeek(out batch) && batch.Bytes.Span.StartsWith(compressed.Header.Bytes);

    /// <summary>Forgets a proposed batch, which is in the segments now.</summary>
    public void OnApplied(in RecordBatch batch)
    {
        if (_proposed.TryPeek(out var oldest) && oldest.BaseSequence == batch.BaseSequence)
        {
            _proposed.Dequeue();
        }

        _repeated?.OnApplied(batch);
    }

    /// <summary>
    /// Trims messages over the limits on number and size, oldest first; the newest message always stays. A damaged message, and all after it, stay until it is
    /// repaired, because its size is unknown.
    /// </summary>
    public Trim? TakeExcess()
    {
        var last = _lost.LastOutside(_nextSequence - 1);
        var first = _firstSequence;
        var count = Count;
        var removed = 0UL;
        while (first < last && first - _firstSequence < MaxPerTrim
            && Limits.AreExceededBy((long)count, _bytes - removed) && TryMeasure(first, out var size))
        {
            removed += size;
            count -= _lost.Contains(first) || _removed.Contains(first) ? 0UL : 1;
            first++;
        }

        return TrimTo(first, removed);
    }

    /// <summary>Trims messages over the limit on age, oldest first; the newest message goes too.</summary>
    public Trim? TakeExpired(long now)
    {
        if (!TrimsByAge)
        {
            return null;
        }

        var oldestAllowed = now - (Limits.MaxAge.Ticks * 100);
        var first = _firstSequence;
        var removed = 0UL;
        for (; first < _nextSequence && first - _firstSequence < MaxPerTrim; first = _removed.NextOutside(first + 1))
        {
            if (!Oldest.TryFind(first, out var size, out var timestamp) || timestamp >= oldestAllowed)
            {
                break;
            }

            removed += size;
        }

        return TrimTo(first, removed);
    }

    /// <summary>
    /// Trims messages below a sequence, oldest first. If that covers the whole channel, all go at once, damaged ones too, since their total size is known.
    /// </summary>
    public Trim? TakeBelow(ulong wanted)
    {
        if (wanted >= _nextSequence)
        {
            return TrimTo(_nextSequence, _bytes);
        }

        var first = _firstSequence;
        var removed = 0UL;
        while (first < wanted && first - _firstSequence < MaxPerTrim && TryMeasure(first, out var size))
        {
            removed += size;
            first++;
        }

        return TrimTo(first, removed);
    }

    /// <summary>The log entry that releases trimmed messages kept for their ids, once the duplicate window has passed for all of them; null for none.</summary>
    public Trim? TakeForgotten(long now)
    {
        if (_hasForgotten || Stream is null || !log.HoldsTrimmed || Stream.HasIdsBefore(_firstSequence, Math.Max(now, _lastTimestamp)))
        {
            return null;
        }

        _hasForgotten = true;
        return new Trim { FirstSequence = _firstSequence, Remains = Stream.TakeRemains(_firstSequence) };
    }

    /// <summary>How long until <see cref="TakeForgotten"/> returns an entry; null for never.</summary>
    public TimeSpan? UntilForgotten(long now) => _hasForgotten || !log.HoldsTrimmed ? null : Stream?.UntilForgotten(Math.Max(now, _lastTimestamp));

    /// <summary>How long until the oldest message expires; null for never.</summary>
    public TimeSpan? UntilExpiry(long now)
    {
        if (!TrimsByAge || _firstSequence >= _nextSequence)
        {
            return null;
        }

        if (!Oldest.TryFind(_firstSequence, out _, out var timestamp))
        {
            return TimeSpan.Zero;
        }

        var age = new TimeSpan((now - timestamp) / 100);
        return age >= Limits.MaxAge ? TimeSpan.Zero : Limits.MaxAge - age;
    }

    public bool Holds(ulong sequence) => sequence >= _firstSequence && sequence < _nextSequence && !_removed.Contains(sequence);

    /// <inheritdoc/>
    public ulong? NextHeld(ulong sequence) => _removed.NextOutside(Math.Max(sequence, _firstSequence)) is var next && next < _nextSequence ? next : null;

    /// <inheritdoc/>
    public long? FindNextTime(ulong schedule) => machine.Schedules.Find(schedule);

    /// <inheritdoc/>
    public bool TryRead(ulong sequence, out Record message)
    {
        message = default;
        if (!Holds(sequence))
        {
            return false;
        }

        if (sequence <= machine.LastSequence)
        {
            return (_reader ??= new RecordReader(log.OpenReader())).TryRead(sequence, out message);
        }

        foreach (var record in _proposed.First(batch => batch.LastSequence >= sequence))
        {
            if (record.Sequence == sequence)
            {
                message = record;
                return !record.IsSkipped;
            }
        }

        return false;
    }

    /// <summary>Releases the readers when this silo stops leading.</summary>
    public void End()
    {
        _oldest?.Dispose();
        _reader?.Dispose();
        Stream?.KeepAll();
    }

    /// <summary>Measures a message; false while its segment is damaged.</summary>
    private bool TryMeasure(ulong sequence, out uint size)
    {
        size = 0;
        return _removed.Contains(sequence) || Oldest.TryFind(sequence, out size, out _);
    }

    private static SequenceSet Copy(SequenceSet sequences)
    {
        var content = new ArrayBufferWriter<byte>();
        sequences.WriteTo(content);
        return SequenceSet.Read(content.WrittenSpan);
    }

    private Trim? TrimTo(ulong first, ulong removed) => TryBeginAt(_removed.NextOutside(first), removed)
        ? new Trim { FirstSequence = _firstSequence, Bytes = removed, Remains = (Stream ?? Early)?.TakeRemains(_firstSequence) }
        : null;

    private bool TryBeginAt(ulong first, ulong removed)
    {
        if (first == _firstSequence)
        {
            return false;
        }

        (_firstSequence, _hasForgotten) = (first, false);
        _bytes -= removed;
        _lost.Remove(new(0, first - 1));
        _removed.RemoveBelow(first);
        Stream?.Subjects.TrimBelow(first);
        return true;
    }
}
