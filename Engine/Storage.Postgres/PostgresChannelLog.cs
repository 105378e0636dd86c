using Bayou.Records;
using Bayou.Storage.Segments;
using Bayou.Storage.Subjects;

namespace Bayou.Storage.Postgres;

/// <summary>
/// The messages of one channel. They are already in the database when they are acknowledged, so appending only extends the channel's range and caches the
/// newest batches.
/// </summary>
/// <param name="group">The channel's group.</param>
/// <param name="messages">The channel's initial range of messages.</param>
/// <param name="table">Reads the messages from the database.</param>
/// <param name="tails">Bounds what is kept in memory.</param>
/// <param name="ordered">Called when a compaction is ordered or a pin frees rows, with whether it is urgent.</param>
internal sealed class PostgresChannelLog(GroupId group, MessageRange messages, MessageTable table, TailCache tails, Action<bool> ordered) : IChannelLog, ITail
{
    /// <summary>Deleted messages are removed once they exceed this percentage of the stored bytes.</summary>
    private const int DeadPercent = 40;

    /// <summary>Batches that a reader takes over from memory at a time.</summary>
    private const int RunLength = 64;

    private readonly Lock _gate = new();
    private readonly TailRing _tail = new();
    private readonly Queue<CompactionOrder> _orders = new();

    /// <summary>A pin holds up only the trims and compactions that came after it, so that pins which overlap do not stop them for ever.</summary>
    private readonly List<PinnedRows> _pins = [];

    /// <summary>The generation of the newest compaction that was ordered.</summary>
    private ulong _newestOrder;

    /// <summary>Where the kept rows would begin without pins.</summary>
    private ulong _keptWithoutPins;
    private double _deadBytes;
    private MessageRange _messages = messages;
    private bool _isDeleted;
    private WeakReference<ITail>? _self;

    public GroupId Group => group;

    public ChannelLog? Files => null;

    /// <summary>Messages that the channel has now.</summary>
    public MessageRange Messages
    {
        get
        {
            lock (_gate)
            {
                return _messages;
            }
        }
    }

    /// <summary>The compactions that are still to be done, oldest first.</summary>
    public IReadOnlyList<CompactionOrder> Orders
    {
        get
        {
            lock (_gate)
            {
                return [.. _orders];
            }
        }
    }

    public ulong LastSequence => Messages.Last;

    /// <summary>Whether the channel was deleted.</summary>
    public bool IsDeleted
    {
        get
        {
            lock (_gate)
            {
                return _isDeleted;
            }
        }
    }

    public void Append(in RecordBatch batch, ulong logIndex)
    {
        var added = new TailBatch(batch, logIndex, Offset: 0);
        lock (_gate)
        {
            if (_isDeleted || batch.Count == 0 || batch.BaseSequence != _messages.Last + 1 || logIndex <= _messages.LastLogIndex)
            {
                throw new InvalidOperationException(
                    $"Batch {batch.BaseSequence}..{batch.LastSequence} at log index {logIndex} does not follow {_messages.Last} at {_messages.LastLogIndex} "
                        + $"in group {group}.");
            }

            _messages = _messages with { Last = batch.LastSequence, LastLogIndex = logIndex };
            _tail.Add(added);
        }

        tails.Add(_self ??= new(this), batch.LastSequence, added.CachedBytes);
    }

    public IBatchReader OpenReader() => new PostgresBatchReader(this);

    public IBatchReader OpenTrimmed(long timestampNanoseconds)
    {
        // If the first visible message is older than the time, the trimmed messages before it are too.
        var (first, last, _, kept) = Messages;
        var found = TryFindByTime(timestampNanoseconds, out var sequence) ? sequence : last + 1;
        var reader = new PostgresBatchReader(this, withTrimmed: true);
        reader.Seek(found > first ? found : kept);
        return reader;
    }

    public IPinnedMessages Pin()
    {
        lock (_gate)
        {
            var pin = new PinnedRows(this, _messages.First, Math.Max(_messages.Kept, _keptWithoutPins), _newestOrder);
            _pins.Add(pin);
            return pin;
        }
    }

    public bool TryFindByTime(long timestampNanoseconds, out ulong sequence)
    {
        // Time never goes back within a channel.
        var (low, high) = (Messages.First, Messages.Last);
        sequence = 0;
        while (low <= high)
        {
            var middle = low + ((high - low) / 2);
            if (table.Locate(group, middle) is not { } batch)
            {
                // The message was trimmed during the search, or is lost.
                low = Messages.First > middle ? Messages.First : throw Missing(middle);
                continue;
            }

            if (batch.StoredAt >= timestampNanoseconds)
            {
                sequence = Math.Max(batch.First, Messages.First);
                high = batch.First - 1;
            }
            else
            {
                low = batch.Last + 1;
            }
        }

        return sequence != 0;
    }

    public void TrimTo(ulong firstSequence, ulong kept = 0)
    {
        lock (_gate)
        {
            if (!_isDeleted)
            {
                var first = Math.Max(_messages.First, Math.Min(firstSequence, _messages.Last + 1));
                kept = Math.Max(_messages.Kept, Math.Min(kept == 0 ? firstSequence : kept, first));
                _keptWithoutPins = Math.Max(_keptWithoutPins, kept);
                _messages = _messages with { First = first, Kept = FindKept() };
                Evict(first - 1);
            }
        }
    }

    public bool HoldsTrimmed => Messages is var (first, _, _, kept) && kept < first;

    public void SkipTo(ulong firstSequence)
    {
        lock (_gate)
        {
            if (!_isDeleted && firstSequence > _messages.Last + 1)
            {
                Evict(_messages.Last);
                _messages = _messages with { First = firstSequence, Last = firstSequence - 1, Kept = firstSequence };
            }
        }
    }

    /// <inheritdoc/>
    public bool HasOrders
    {
        get
        {
            lock (_gate)
            {
                return _orders.Count > 0;
            }
        }
    }

    /// <inheritdoc/>
    public void ForgetDeleted()
    {
        lock (_gate)
        {
            _deadBytes = 0;
        }
    }

    /// <inheritdoc/>
    public void CountDeleted(ulong first, ulong last, double bytes)
    {
        lock (_gate)
        {
            _deadBytes += bytes;
        }
    }

    /// <summary>Plans one compaction for the whole channel, since only rows with deleted messages are rewritten.</summary>
    public (ulong First, ulong Last)? PlanCompaction(ulong messageBytes, Func<ulong, ulong, bool> maySpare)
    {
        lock (_gate)
        {
            var (first, last) = (_messages.First, _messages.Last);
            if (_orders.Count > 0 || _deadBytes * 100 <= (_deadBytes + messageBytes) * DeadPercent)
            {
                return null;
            }

            // The messages to be spared are among the newest, so the range is shortened from its end.
            while (first < last && maySpare(first, last))
            {
                last = first + ((last - first) / 2);
            }

            return first < last ? (first, last) : null;
        }
    }

    public (ulong First, ulong Last)? PlanErasure(ulong sequence) => (sequence, sequence);

    public IBatchReader OpenScan() => OpenReader();

    /// <inheritdoc/>
    public void Compact(ulong logIndex, ulong first, ulong last, ulong floor, SequenceSet dead, bool isErasure)
    {
        lock (_gate)
        {
            AddOrder(CompactionOrder.Of(logIndex, first, last, floor, dead, isErasure));
            _deadBytes = isErasure ? _deadBytes : 0;
        }

        ordered(isErasure);
    }

    internal void AddOrder(CompactionOrder order)
    {
        lock (_gate)
        {
            _orders.Enqueue(order);
            _newestOrder = order.Generation;
        }
    }

    /// <summary>The oldest compaction order, once a checkpoint covers its log entry and a restart no longer needs the dead rows; otherwise null.</summary>
    internal CompactionOrder? NextOrder(ulong appliedIndex)
    {
        lock (_gate)
        {
            return _orders.TryPeek(out var order) && order.Generation <= appliedIndex && _pins.TrueForAll(pin => pin.NewestOrder >= order.Generation)
                ? order
                : null;
        }
    }

    internal void EndOrder()
    {
        lock (_gate)
        {
            _orders.TryDequeue(out _);
        }
    }

    public void Delete()
    {
        lock (_gate)
        {
            _isDeleted = true;
            _orders.Clear();
            Evict(_messages.Last);
            _messages = _messages with { First = _messages.Last + 1, Kept = _messages.Last + 1 };
        }
    }

    void ITail.EvictThrough(ulong last)
    {
        lock (_gate)
        {
            Evict(last);
        }
    }

    /// <summary>Adds batches from the one that holds <paramref name="wanted"/> or, if that was trimmed, a later one; false at the end.</summary>
    internal bool Read(ulong wanted, bool withTrimmed, List<RecordBatch> run, ref int averageBytes)
    {
        while (true)
        {
            MessageRange range;
            lock (_gate)
            {
                range = _messages;
                wanted = Math.Max(wanted, FirstOf(range));
                if (wanted > range.Last)
                {
                    return false;
                }

                if (_tail.Count > 0 && wanted >= _tail[0].Batch.BaseSequence)
                {
                    var start = _tail.IndexOf(wanted);
                    for (var i = start; i < Math.Min(_tail.Count, start + RunLength); i++)
                    {
                        run.Add(_tail[i].Batch);
                    }

                    return true;
                }
            }

            if (table.Read(group, wanted, range.Last, run, ref averageBytes) is var first && first != 0 && first <= wanted)
            {
                return true;
            }

            run.Clear();
            if (FirstOf(Messages) <= wanted)
            {
                throw Missing(wanted);
            }
        }

        ulong FirstOf(in MessageRange range) => withTrimmed ? range.Kept : range.First;
    }

    /// <summary>A reader may meet the empty table of a restore before the writer has noticed that.</summary>
    private Exception Missing(ulong sequence) => table.IsWhole()
        ? new StorageCorruptException("MessageBatch", (long)sequence, $"group {group} has lost this message")
        : new DatabaseAwayException(StoreTables.Incomplete());

    private void Evict(ulong last)
    {
        var bytes = 0L;
        while (_tail.Count > 0 && _tail[0].Batch.LastSequence <= last)
        {
            bytes += _tail.RemoveOldest().CachedBytes;
        }

        tails.Remove(bytes);
    }

    /// <summary>Under the lock: the first row that the channel or a pin needs.</summary>
    private ulong FindKept()
    {
        var kept = _keptWithoutPins;
        foreach (var pin in _pins)
        {
            kept = Math.Min(kept, pin.Kept);
        }

        return Math.Max(_messages.Kept, kept);
    }

    private void Unpin(PinnedRows pin)
    {
        bool hasRowsToRemove;
        lock (_gate)
        {
            if (!_pins.Remove(pin))
            {
                return;
            }

            var kept = FindKept();
            hasRowsToRemove = _orders.Count > 0 || kept > _messages.Kept;
            _messages = _messages with { Kept = kept };
        }

        // The sweeper follows the last checkpoint, and an idle channel would get no further one.
        if (hasRowsToRemove)
        {
            ordered(false);
        }
    }

    /// <summary>Reads the rows from the sequences on at which the channel began when it was pinned. They do not outlast the channel's deletion.</summary>
    private sealed class PinnedRows(PostgresChannelLog log, ulong first, ulong kept, ulong newestOrder) : IPinnedMessages
    {
        public ulong Kept => kept;

        public ulong NewestOrder => newestOrder;

        public bool KeepsSpace => log.HasOrders || log.Messages.First > first;

        public IBatchReader OpenReader() => OpenAt(first);

        public IBatchReader OpenTrimmed(long timestampNanoseconds) => OpenAt(kept);

        public void Dispose() => log.Unpin(this);

        private PostgresBatchReader OpenAt(ulong sequence)
        {
            var reader = new PostgresBatchReader(log, withTrimmed: true);
            reader.Seek(sequence);
            return reader;
        }
    }
}
