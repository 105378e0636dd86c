using Bayou.Records;
using Bayou.Storage.Segments;

namespace Bayou.Storage;

/// <summary>
/// The messages of one channel: whole batches in segment files, the newest of them also in memory. One thread at a time appends
/// and trims, after the journal has made the batch durable and the group has committed it; any thread reads.
/// </summary>
public sealed partial class ChannelLog : IChannelLog, ITail
{
    private readonly SegmentServices _services;
    private readonly Lock _gate = new();
    private readonly List<ChannelSegment> _segments;
    private readonly TailRing _tail = new();
    private readonly SegmentWriter _writer;
    private int _unwrittenCount;
    private ulong _first;

    /// <summary>
    /// Segments are kept from the one that holds this sequence on. Those before <see cref="_first"/> stay for a while, for the ids of trimmed messages.
    /// </summary>
    private ulong _kept;
    private ulong _last;
    private ulong _lastLogIndex;
    private bool _isDeleted;
    private WeakReference<ITail>? _self;

    internal ChannelLog(GroupId group, RecoveredChannel recovered, SegmentServices services)
    {
        Group = group;
        _services = services;
        _writer = new SegmentWriter(services.Files, services.Options.ReadChunkBytes);
        _segments = [.. recovered.Manifest.Segments.Select(info => ChannelSegment.From(group, info))];
        _orders = [.. recovered.Manifest.Orders];
        (_first, _last, _lastLogIndex) = (recovered.Manifest.FirstSequence, recovered.Manifest.LastSequence, recovered.Manifest.LastLogIndex);
        _kept = OldestStored;
        foreach (var fault in recovered.Faults)
        {
            _segments.Find(segment => segment.Key.First == fault.SegmentFirst)!.Fault = fault;
        }
    }

    public GroupId Group { get; }

    /// <summary>First message that readers see; one more than <see cref="LastSequence"/> when there is none.</summary>
    public ulong FirstSequence
    {
        get
        {
            lock (_gate)
            {
                return _first;
            }
        }
    }

    /// <inheritdoc/>
    public ulong LastSequence
    {
        get
        {
            lock (_gate)
            {
                return _last;
            }
        }
    }

    /// <summary>Log index of the last batch appended; 0 before the first.</summary>
    public ulong LastLogIndex
    {
        get
        {
            lock (_gate)
            {
                return _lastLogIndex;
            }
        }
    }

    /// <summary>Bytes of the channel's segments, those still in memory included.</summary>
    public long Bytes
    {
        get
        {
            lock (_gate)
            {
                return _segments.Sum(segment => segment.Length);
            }
        }
    }

    /// <inheritdoc/>
    public void Append(in RecordBatch batch, ulong logIndex) => Append(batch, logIndex, stored: batch.Bytes);

    /// <summary>Appends a batch whose log entry was <paramref name="stored"/>: its own bytes, or those of a <see cref="CompressedBatch"/>.</summary>
    public void Append(in RecordBatch batch, ulong logIndex, ReadOnlyMemory<byte> stored)
    {
        TailBatch added;
        lock (_gate)
        {
            RequireNext(batch, logIndex);
            var segment = ActiveFor(SegmentLayout.FrameHeaderBytes + batch.Bytes.Length, batch.BaseSequence, batch.Timestamp);
            var early = TakeEarly(segment, logIndex, batch.Term);
            if (early is { } frame)
            {
                WriteTail();
                _writer.AdvanceOver(segment, frame, stored.Span);
            }

            added = new TailBatch(batch, logIndex, segment.Length) { Stored = early is null ? stored : default };
            Extend(segment, batch, logIndex, stored.Length);
            _tail.Add(added);
            _unwrittenCount += early is null ? 1 : 0;
            if (segment.Length - segment.Written >= _services.Options.SegmentWriteBytes)
            {
                WriteTail();
            }
        }

        _services.Tails.Add(_self ??= new(this), added.Batch.LastSequence, added.CachedBytes);
    }

    /// <inheritdoc cref="IChannelLog.OpenReader"/>
    public ChannelLogReader OpenReader() => new(this, _services);

    IBatchReader IChannelLog.OpenReader() => OpenReader();

    ChannelLog IChannelLog.Files => this;

    /// <inheritdoc/>
    public IBatchReader OpenScan() => new ChannelLogReader(this, _services, reusesChunks: true);

    /// <summary>
    /// Hides all messages before <paramref name="firstSequence"/> and gives up the segments that hold only hidden messages, stopping at the segment that
    /// holds <paramref name="kept"/>. Their files are removed after the next checkpoint, which no longer names them. Never moves backwards.
    /// </summary>
    public void TrimTo(ulong firstSequence, ulong kept = 0)
    {
        lock (_gate)
        {
            if (_isDeleted)
            {
                return;
            }

            _first = Math.Max(_first, Math.Min(firstSequence, _last + 1));
            kept = Math.Min(kept == 0 ? firstSequence : kept, _first);
            if (kept > _kept)
            {
                _kept = kept;
                GiveUpTrimmed();
            }
        }
    }

    /// <inheritdoc/>
    public bool HoldsTrimmed
    {
        get
        {
            lock (_gate)
            {
                // While a compaction is pending, trimmed segments do not count: they are given up after it, if need be.
                return _orders.Count == 0 && _segments.Count > 0 && _segments[0].Last < _first;
            }
        }
    }

    /// <inheritdoc/>
    public void SkipTo(ulong firstSequence)
    {
        lock (_gate)
        {
            if (_isDeleted || firstSequence <= _last + 1)
            {
                return;
            }

            TrimTo(_last + 1);
            (_first, _kept, _last) = (firstSequence, firstSequence, firstSequence - 1);
        }
    }

    /// <summary>Deletes all messages; the files are removed after the next checkpoint. Readers see the end of the channel.</summary>
    public void Delete()
    {
        lock (_gate)
        {
            _isDeleted = true;
            _first = _last + 1;
            _services.Tails.Remove(ClearTail());
            GiveUp(_segments.Count);
            _orders.Clear();
            _services.Condemned.Add(new SegmentKey(Group, First: 0));
            (_import, _isInstalling) = (null, false);
            RemoveStaged();
        }
    }

    /// <summary>Closes the log without marking its files for removal, because they are being moved to quarantine.</summary>
    internal void Close()
    {
        lock (_gate)
        {
            _services.Tails.Remove(ClearTail());
            (_isDeleted, _isMovedAway) = (true, true);
            (_import, _isInstalling) = (null, false);
            _first = _last + 1;
            _segments.ForEach(segment => _services.Files.Forget(segment.Key));
            _segments.Clear();
            _orders.Clear();
            RemoveStaged();
        }
    }

    /// <summary>Whether the channel was deleted or closed.</summary>
    internal bool IsDeleted
    {
        get
        {
            lock (_gate)
            {
                return _isDeleted;
            }
        }
    }

    /// <summary>The current manifest, without flushing: the checkpoint that asks for it flushes later.</summary>
    internal ChannelManifest ToManifest()
    {
        lock (_gate)
        {
            return Manifest();
        }
    }

    /// <summary>Writes all buffered batches to the operating system.</summary>
    internal void Flush()
    {
        lock (_gate)
        {
            WriteTail();
        }
    }

    void ITail.EvictThrough(ulong last)
    {
        var bytes = 0L;
        lock (_gate)
        {
            while (_tail.Count > 0 && _tail[0].Batch.LastSequence <= last)
            {
                if (_unwrittenCount == _tail.Count)
                {
                    WriteTail();
                }

                bytes += _tail.RemoveOldest().CachedBytes;
            }
        }

        _services.Tails.Remove(bytes);
    }

    /// <summary>
    /// Tells a reader where to continue. Cached batches are copied into <paramref name="run"/>, as many as fit. Otherwise the result is a position in a
    /// segment file, which is <paramref name="offset"/> if the reader is still in <paramref name="current"/>.
    /// </summary>
    internal ReadStep Step(ref ulong wanted, RecordBatch[] run, ChannelSegment? current, long offset, bool withTrimmed)
    {
        lock (_gate)
        {
            wanted = Math.Max(wanted, withTrimmed ? OldestStored : _first);
            if (wanted > _last)
            {
                return default;
            }

            if (_tail.Count > 0 && wanted >= _tail[0].Batch.BaseSequence)
            {
                var start = _tail.IndexOf(wanted);
                var count = Math.Min(run.Length, _tail.Count - start);
                for (var i = 0; i < count; i++)
                {
                    run[i] = _tail[start + i].Batch;
                }

                return new ReadStep(count, Segment: null, 0, 0);
            }

            var segment = _segments[SegmentOf(wanted)];
            var at = segment == current ? offset
                : wanted <= segment.Key.First ? SegmentLayout.HeaderBytes
                : segment.IsSealed ? ReadStep.AskFooter
                : WholeIndex(segment).OffsetOf(wanted);
            return new ReadStep(0, segment, at, segment.Written);
        }
    }

    /// <summary>Sequence of the oldest stored message, trimmed or not.</summary>
    private ulong OldestStored => _segments.Count > 0 ? Math.Min(_first, _segments[0].Key.First) : _first;

    /// <summary>Whether a segment of this plain length takes one more frame. An empty one takes a frame of any size.</summary>
    private bool Fits(long plainLength, int frameBytes) =>
        plainLength == SegmentLayout.HeaderBytes || plainLength + frameBytes <= _services.Options.SegmentBytes;

    private void RequireNext(in RecordBatch batch, ulong logIndex)
    {
        if (_isDeleted || _isInstalling || batch.Count == 0 || batch.BaseSequence != _last + 1 || logIndex <= _lastLogIndex)
        {
            throw NotNext(batch, logIndex);
        }
    }

    private InvalidOperationException NotNext(in RecordBatch batch, ulong logIndex) => new(_isInstalling
        ? $"Group {Group} has an import in place that waits to be installed."
        : $"Batch {batch.BaseSequence}..{batch.LastSequence} at log index {logIndex} does not follow {_last} at {_lastLogIndex} in group {Group}.");

    /// <summary>Counts the frame of the next batch as part of the active segment.</summary>
    private void Extend(ChannelSegment segment, in RecordBatch batch, ulong logIndex, int storedBytes)
    {
        segment.LastTimestamp = batch.Timestamp;
        segment.Index ??= new SparseIndex(segment.Length);
        segment.Index.Add(_last + 1, segment.LastTimestamp, segment.Length);
        segment.Length += SegmentLayout.FrameHeaderBytes + storedBytes;
        segment.SavedBytes += batch.Bytes.Length - storedBytes;
        segment.Last = _last += (ulong)batch.Count;
        segment.LastLogIndex = _lastLogIndex = logIndex;
    }

    private ChannelSegment ActiveFor(int frameBytes, ulong first, long timestamp)
    {
        var active = _segments.Count > 0 ? _segments[^1] : null;
        if (active is { IsSealed: false } && Fits(active.PlainLength, frameBytes))
        {
            return active;
        }

        if (active is { IsSealed: false })
        {
            SealActive(active);
        }

        var segment = new ChannelSegment(new SegmentKey(Group, first)) { FirstTimestamp = timestamp };
        _services.Condemned.Pardon(segment.Key);
        _segments.Add(segment);
        return segment;
    }

    private void SealActive(ChannelSegment active)
    {
        WriteTail();
        if (_writer.Seal(active) is { } damage)
        {
            SealDamaged(active, damage);
        }

        WantIndexes();
    }

    private void WriteTail()
    {
        if (_unwrittenCount > 0)
        {
            _writer.Write(_segments[^1], _tail, _unwrittenCount);
            _tail.DropStored(_unwrittenCount);
            _unwrittenCount = 0;
        }
    }

    private long ClearTail()
    {
        // A running checkpoint may name the batches that are about to leave memory, so they must be in the file.
        WriteTail();
        var bytes = 0L;
        while (_tail.Count > 0)
        {
            bytes += _tail.RemoveOldest().CachedBytes;
        }

        return bytes;
    }

    private void GiveUp(int count)
    {
        foreach (var segment in _segments.Take(count))
        {
            _services.Files.Forget(segment.Key);
            _services.Condemned.Add(segment.Key);
        }

        _segments.RemoveRange(0, count);
    }
}
