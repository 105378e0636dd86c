using System.Buffers;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Gateway.Transports.Sockets;

/// <summary>
/// The memory that sockets read into, in blocks large enough that one read takes what a busy client has sent.
/// </summary>
/// <remarks>
/// Kestrel's own blocks are 4 KiB, which means a system call per few dozen small messages. A connection holds a block only while
/// there is input, so that the size costs nothing on idle ones. Blocks beyond <see cref="MaxIdleCount"/> are left to the collector.
/// </remarks>
public sealed class ReceiveBufferPool : MemoryPool<byte>, IMemoryPoolFactory<byte>
{
    private const int BlockBytes = 64 * 1024;
    private const int MaxIdleCount = 256;

    private readonly Lock _gate = new();

    /// <summary>The block that came back last is still in the processor's cache.</summary>
    private readonly Stack<Block> _idle = new();

    /// <summary>The fewest idle blocks since the last <see cref="Age"/>.</summary>
    private int _unusedCount;

    public override int MaxBufferSize => BlockBytes;

    /// <summary>All listeners of Kestrel share this pool.</summary>
    public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => this;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(minBufferSize, BlockBytes);
        lock (_gate)
        {
            if (_idle.TryPop(out var block))
            {
                (block.IsRented, _unusedCount) = (true, Math.Min(_unusedCount, _idle.Count));
                return block;
            }
        }

        return new Block(this);
    }

    /// <summary>Leaves the idle blocks to the collector. The pool stays in use.</summary>
    public void Release()
    {
        lock (_gate)
        {
            _idle.Clear();
            _unusedCount = 0;
        }
    }

    /// <summary>Gives up as many blocks as were not needed since the last call. One burst fills the pool, and a server may never be at rest.</summary>
    public void Age()
    {
        lock (_gate)
        {
            for (; _unusedCount > 0; _unusedCount--)
            {
                _idle.Pop();
            }

            _unusedCount = _idle.Count;
        }
    }

    protected override void Dispose(bool disposing) => Release();

    private void Return(Block block)
    {
        if (!block.IsRented)
        {
            throw new InvalidOperationException("A receive buffer was returned twice.");
        }

        block.IsRented = false;
        lock (_gate)
        {
            if (_idle.Count < MaxIdleCount)
            {
                _idle.Push(block);
            }
        }
    }

    private sealed class Block(ReceiveBufferPool pool) : IMemoryOwner<byte>
    {
        // Allocated pinned, because the kernel writes into the buffer while the collector may be moving objects.
        private readonly byte[] _bytes = GC.AllocateUninitializedArray<byte>(BlockBytes, pinned: true);

        public bool IsRented { get; set; } = true;

        public Memory<byte> Memory => MemoryMarshal.CreateFromPinnedArray(_bytes, 0, BlockBytes);

        public void Dispose() => pool.Return(this);
    }
}
