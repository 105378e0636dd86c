using System.Buffers;
using System.Runtime.CompilerServices;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;

namespace Bayou.Gateway.Routing;

/// <summary>
/// Bytes waiting to be written to one connection. Publishers on many threads encode messages straight into the queue's slabs under a short lock;
/// whole slabs are written, by one writer at a time.
/// </summary>
/// <remarks>
/// Writing is decoupled from appending. The first append after the writer went idle owes a <see cref="Flush"/>; its caller flushes once, at the end of the read
/// it is processing, so that one write carries everything that a publisher sent together. Appends while a write is under way owe nothing, because the writer
/// looks again before it goes idle. The caller that flushes writes on its own thread; only when the socket does not take the bytes at once does the writing
/// move to <see cref="RunAsync"/>.
/// </remarks>
internal sealed class OutboundQueue : IThreadPoolWorkItem, IDisposable
{
    private const int MinSlabBytes = 4 * 1024;
    private const int MaxSlabBytes = 256 * 1024;

    private readonly Lock _gate = new();
    private readonly IOutboundTransport _transport;
    private readonly WriteDeadline _deadline;
    private readonly AsyncSignal _resume = new();
    private readonly long _maxPendingBytes;
    private readonly TimeProvider _time;
    private readonly List<DrainWaiter> _drainWaiters = [];

    // Guarded by _gate.
    private List<OutboundSlab> _filled = [];
    private byte[]? _tail;
    private int _tailLength;
    private int _slabBytes = MinSlabBytes;
    private long _pendingBytes;
    private long _takenMessageCount;
    private bool _isWriting;
    private bool _isFlushOwed;
    private bool _isClosed;
    private bool _refusesMessages;
    private ValueTask _unfinishedWrite;

    // Owned by the current writer.
    private List<OutboundSlab> _writing = [];
    private int _nextToWrite;
    private int _settledCount;

    /// <param name="transport">Takes the bytes.</param>
    /// <param name="deadline">Watches writes that do not complete at once.</param>
    /// <param name="maxPendingBytes">More than this makes an append fail with <see cref="AppendResult.Overflow"/>.</param>
    /// <param name="time">Clock for the time of the last delivery.</param>
    public OutboundQueue(IOutboundTransport transport, WriteDeadline deadline, long maxPendingBytes, TimeProvider time)
    {
        _transport = transport;
        _deadline = deadline;
        _maxPendingBytes = maxPendingBytes;
        _time = time;
    }

    /// <summary>Whether the queue takes nothing more.</summary>
    public bool IsClosed => Volatile.Read(ref _isClosed);

    /// <summary>Bytes appended and not yet written.</summary>
    public long PendingBytes => Volatile.Read(ref _pendingBytes);

    /// <summary>How long the current write has been waiting for the peer; zero if no write is waiting.</summary>
    public TimeSpan WaitingFor => _deadline.Elapsed;

    /// <summary>When the last message left, by the monotonic clock.</summary>
    public TimeSpan LastDelivery { get; private set; }

    /// <summary>Messages delivered, and the bytes of their headers and payloads. Guarded by the queue's lock.</summary>
    public long DeliveredMessageCount { get; private set; }

    /// <inheritdoc cref="DeliveredMessageCount"/>
    public long DeliveredBytes { get; private set; }

    /// <summary>Appends a control line.</summary>
    public AppendResult Append(ReadOnlySpan<byte> bytes)
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return AppendResult.Refused;
            }

            bytes.CopyTo(Reserve(bytes.Length));
            return Commit(bytes.Length);
        }
    }

    /// <summary>Appends a message, which the receiver's encoder writes straight into a slab.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public AppendResult Append<TEncoder>(scoped in PublishedMessage message, scoped ref TEncoder encoder)
        where TEncoder : struct, IMessageEncoder, allows ref struct
    {
        var length = encoder.Measure(message);
        lock (_gate)
        {
            if (_refusesMessages || !encoder.TryTake())
            {
                return AppendResult.Refused;
            }

            var written = encoder.Write(Reserve(length), message);
            if (written != length)
            {
                throw new InvalidOperationException($"A message of {length} bytes took {written}.");
            }

            DeliveredMessageCount++;
            DeliveredBytes += message.Payload.Length + (encoder.WithHeaders ? message.Headers.Length : 0);
            return Commit(length);
        }
    }

    /// <summary>Takes no more messages, also from a publisher that has found this receiver already. The pending bytes are still written.</summary>
    public void RefuseMessages()
    {
        lock (_gate)
        {
            _refusesMessages = true;
        }
    }

    /// <summary>Stops deliveries to a subscription at once, or after <paramref name="maxDeliveries"/> in total.</summary>
    /// <returns>Whether the subscription has ended.</returns>
    public bool EndSubscription(ClientSubscription subscription, long maxDeliveries)
    {
        lock (_gate)
        {
            subscription.MaxDeliveries = maxDeliveries;
            if (maxDeliveries == 0 || subscription.DeliveredCount >= maxDeliveries)
            {
                subscription.IsActive = false;
            }

            return !subscription.IsActive;
        }
    }

    /// <summary>Performs the flush owed after <see cref="AppendResult.FlushOwed"/>: writes the pending bytes, or leaves them to the writer loop.</summary>
    public void Flush()
    {
        lock (_gate)
        {
            _isFlushOwed = false;
            if (_isWriting || _isClosed || !TakeFilled())
            {
                return;
            }

            _isWriting = true;
        }

        if (!WriteTaken())
        {
            _resume.Set();
        }
    }

    /// <summary>
    /// Performs the owed flush on the thread pool. For lines that are not urgent and arrive one by one from any thread, so that they share a write.
    /// </summary>
    public void FlushSoon() => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);

    void IThreadPoolWorkItem.Execute() => Flush();

    /// <summary>Writes what <see cref="Flush"/> could not write at once, until the queue is closed.</summary>
    public async Task RunAsync()
    {
        while (true)
        {
            await _resume.WaitAsync();
            do
            {
                ValueTask unfinished;
                lock (_gate)
                {
                    if (_isClosed)
                    {
                        return;
                    }

                    (unfinished, _unfinishedWrite) = (_unfinishedWrite, default);
                }

                if (!unfinished.IsCompletedSuccessfully)
                {
                    _deadline.Start();
                    try
                    {
                        await unfinished;
                    }
                    finally
                    {
                        _deadline.Stop();
                    }
                }

                // Settle even if the write completed before it was awaited: the next write may take long.
                lock (_gate)
                {
                    Settle();
                }

                // The socket event thread serves all sockets, and there may be much to write, so leave it.
                if (!Thread.CurrentThread.IsThreadPoolThread)
                {
                    await Task.Yield();
                }
            }
            while (!WriteTaken());
        }
    }

    /// <summary>Completes when fewer bytes than this are pending, or the queue is closed.</summary>
    public async Task WaitUntilDrainedAsync(long belowBytes, CancellationToken cancellationToken)
    {
        var waiter = new DrainWaiter(belowBytes, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        lock (_gate)
        {
            if (_isClosed || _pendingBytes < belowBytes)
            {
                return;
            }

            _drainWaiters.Add(waiter);
        }

        try
        {
            await waiter.Completion.Task.WaitAsync(cancellationToken);
        }
        finally
        {
            lock (_gate)
            {
                _drainWaiters.Remove(waiter);
            }
        }
    }

    /// <summary>Closes the queue once all pending bytes are written. False if it was already closed, or the time ran out.</summary>
    public async Task<bool> FinishAsync(CancellationToken timeout)
    {
        while (true)
        {
            await WaitUntilDrainedAsync(1, timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (_gate)
            {
                if (_isClosed || timeout.IsCancellationRequested)
                {
                    return false;
                }

                if (_pendingBytes == 0)
                {
                    Close();
                    return true;
                }
            }
        }
    }

    /// <summary>Drops the pending bytes and refuses further appends.</summary>
    public void Close()
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return;
            }

            _isClosed = _refusesMessages = true;
            foreach (var slab in _filled)
            {
                ArrayPool<byte>.Shared.Return(slab.Buffer);
            }

            _filled.Clear();
            if (_tail is not null)
            {
                ArrayPool<byte>.Shared.Return(_tail);
            }

            _tail = null;
            _pendingBytes = 0;
            CompleteDrainWaiters();
            DropWriteIfClosed();
        }

        _resume.Set();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Close();
        _deadline.Dispose();
    }

    /// <summary>Writes the slabs that were taken. False when a write is unfinished or more is to be written by the loop.</summary>
    private bool WriteTaken()
    {
        for (; _nextToWrite < _writing.Count; _nextToWrite++)
        {
            var slab = _writing[_nextToWrite];
            var write = _transport.WriteAsync(slab.Buffer.AsMemory(0, slab.Length));
            if (!write.IsCompletedSuccessfully)
            {
                lock (_gate)
                {
                    _unfinishedWrite = write;
                    DropWriteIfClosed();
                }

                _nextToWrite++;
                return false;
            }

            write.GetAwaiter().GetResult();
        }

        return !FinishTaken();
    }

    /// <summary>Under the lock. The writer loop no longer awaits the last write, whose failure the runtime would report as lost.</summary>
    private void DropWriteIfClosed()
    {
        if (_isClosed)
        {
            _unfinishedWrite.AsTask().Ignore();
            _unfinishedWrite = default;
        }
    }

    /// <summary>Returns the written slabs to the pool and takes the next ones. False if there are none and the writer is now idle.</summary>
    private bool FinishTaken()
    {
        long writtenBytes = 0;
        foreach (var slab in _writing)
        {
            writtenBytes += slab.Length;
            ArrayPool<byte>.Shared.Return(slab.Buffer);
        }

        lock (_gate)
        {
            Settle();
            _writing.Clear();
            _nextToWrite = 0;
            _settledCount = 0;
            if (_isClosed)
            {
                return _isWriting = false;
            }

            if (writtenBytes < _slabBytes / 4)
            {
                _slabBytes = Math.Max(MinSlabBytes, _slabBytes / 2);
            }

            return _isWriting = TakeFilled();
        }
    }

    /// <summary>Marks the slabs written so far as no longer pending, even if others taken with them are still unwritten.</summary>
    private void Settle()
    {
        if (_isClosed)
        {
            return;
        }

        for (; _settledCount < _nextToWrite; _settledCount++)
        {
            _pendingBytes -= _writing[_settledCount].Length;
        }

        if (_drainWaiters.Count > 0)
        {
            CompleteDrainWaiters();
        }
    }

    private bool TakeFilled()
    {
        if (_pendingBytes == 0)
        {
            return false;
        }

        if (_takenMessageCount < DeliveredMessageCount)
        {
            _takenMessageCount = DeliveredMessageCount;
            LastDelivery = Moment.ReadMonotonic(_time);
        }

        if (_tailLength > 0)
        {
            _filled.Add(new OutboundSlab(_tail!, _tailLength));
            _tail = null;
            _tailLength = 0;
        }

        (_filled, _writing) = (_writing, _filled);
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private Span<byte> Reserve(int length)
    {
        if (_tail is null || _tail.Length - _tailLength < length)
        {
            StartSlab(length);
        }

        return _tail.AsSpan(_tailLength, length);
    }

    private void StartSlab(int length)
    {
        if (_tail is not null)
        {
            if (_tailLength > 0)
            {
                _filled.Add(new OutboundSlab(_tail, _tailLength));
            }
            else
            {
                ArrayPool<byte>.Shared.Return(_tail);
            }

            _slabBytes = Math.Min(MaxSlabBytes, _slabBytes * 4);
        }

        _tail = ArrayPool<byte>.Shared.Rent(Math.Max(length, _slabBytes));
        _tailLength = 0;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private AppendResult Commit(int length)
    {
        _tailLength += length;
        _pendingBytes += length;
        if (_pendingBytes > _maxPendingBytes)
        {
            return AppendResult.Overflow;
        }

        if (_isWriting || _isFlushOwed)
        {
            return AppendResult.Queued;
        }

        _isFlushOwed = true;
        return AppendResult.FlushOwed;
    }

    private void CompleteDrainWaiters()
    {
        for (var i = _drainWaiters.Count - 1; i >= 0; i--)
        {
            if (!_isClosed && _pendingBytes >= _drainWaiters[i].BelowBytes)
            {
                continue;
            }

            _drainWaiters[i].Completion.TrySetResult();
            _drainWaiters.RemoveAt(i);
        }
    }

    private readonly record struct DrainWaiter(long BelowBytes, TaskCompletionSource Completion);
}

/// <summary>A pooled buffer and how much of it is filled.</summary>
internal readonly record struct OutboundSlab(byte[] Buffer, int Length);

/// <summary>Results of an append to an <see cref="OutboundQueue"/>.</summary>
internal enum AppendResult
{
    /// <summary>Nothing was queued: the connection is closed or the subscription has ended.</summary>
    Refused,

    /// <summary>The bytes are queued, and the caller need not flush: a flush is already owed or a write is under way.</summary>
    Queued,

    /// <summary>The bytes are queued, and the caller owes a <see cref="OutboundQueue.Flush"/>.</summary>
    FlushOwed,

    /// <summary>The bytes are queued beyond the limit: the client is a slow consumer and must be closed.</summary>
    Overflow,
}
