using System.Buffers.Binary;
using System.Threading.Channels;

namespace Bayou.Links;

/// <summary>
/// Frames that wait to be written to one lane: any thread adds, and one writer takes all of them at once. Two buffers are swapped, so frames that gather during
/// a write go out with a single call, and nothing is allocated per frame.
/// </summary>
/// <param name="maxBytes">How many bytes may wait.</param>
/// <param name="isWrittenByFlush">Whether <see cref="Flush"/> runs the writer on the calling thread, which saves a thread switch.</param>
public sealed class OutboundFrames(int maxBytes, bool isWrittenByFlush = false)
{
    /// <summary>A buffer that grew beyond this in a busy moment is not kept.</summary>
    private const int KeptBytes = 1 << 20;

    private readonly Lock _gate = new();
    private readonly Channel<bool> _filled = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite, AllowSynchronousContinuations = isWrittenByFlush });

    private byte[] _filling = [];
    private byte[] _writing = [];
    private int _length;

    private bool IsEmpty => Volatile.Read(ref _length) == 0;

    /// <summary>Adds a frame of two parts for the next <see cref="Flush"/>. False if too much waits already: the frame is dropped.</summary>
    public bool TryAdd(ReadOnlySpan<byte> head, ReadOnlySpan<byte> content = default)
    {
        lock (_gate)
        {
            var needed = (long)_length + sizeof(uint) + head.Length + content.Length;
            if (needed > maxBytes && _length > 0)
            {
                return false;
            }

            Reserve(checked((int)needed));
            BinaryPrimitives.WriteInt32LittleEndian(_filling.AsSpan(_length), head.Length + content.Length);
            head.CopyTo(_filling.AsSpan(_length + sizeof(uint)));
            content.CopyTo(_filling.AsSpan(_length + sizeof(uint) + head.Length));
            Volatile.Write(ref _length, (int)needed);
            return true;
        }
    }

    /// <summary>Wakes the writer to send the added frames. To be called without holding a lock.</summary>
    public void Flush()
    {
        if (!IsEmpty)
        {
            _filled.Writer.TryWrite(true);
        }
    }

    /// <summary>Writes flushed frames to the stream, until a write fails or is cancelled.</summary>
    internal async Task WriteToAsync(Stream stream, CancellationToken cancellation)
    {
        while (true)
        {
            var writing = stream.WriteAsync(await TakeAsync(cancellation), cancellation);
            var hasWaited = !writing.IsCompleted;
            await writing;
            if (isWrittenByFlush ? hasWaited || !IsEmpty : !Thread.CurrentThread.IsThreadPoolThread)
            {
                // The thread is borrowed, from a caller of Flush or from the socket event loop, and there may be much to send: move to the pool.
                await Task.Yield();
            }
        }
    }

    /// <summary>Waits for flushed frames and takes all of them; the bytes are valid until the next call.</summary>
    public async ValueTask<ReadOnlyMemory<byte>> TakeAsync(CancellationToken cancellation)
    {
        while (true)
        {
            await _filled.Reader.ReadAsync(cancellation);
            lock (_gate)
            {
                if (_length == 0)
                {
                    continue;
                }

                (_filling, _writing) = (_writing.Length <= KeptBytes ? _writing : [], _filling);
                var taken = _writing.AsMemory(0, _length);
                _length = 0;
                return taken;
            }
        }
    }

    /// <summary>Drops the waiting frames, which were meant for a connection that is gone.</summary>
    public void Clear()
    {
        lock (_gate)
        {
            _length = 0;
        }
    }

    private void Reserve(int bytes)
    {
        if (_filling.Length < bytes)
        {
            Array.Resize(ref _filling, Math.Max(bytes, Math.Max(4096, _filling.Length * 2)));
        }
    }
}
