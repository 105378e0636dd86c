using System.Runtime.InteropServices;
using Bayou.Records;

namespace Bayou.Storage.Segments;

/// <summary>The newest batches of a channel, oldest first. Guarded by the channel's lock.</summary>
internal sealed class TailRing
{
    private const int SmallestRing = 4;

    private TailBatch[] _ring = [];
    private int _head;

    public int Count { get; private set; }

    public TailBatch this[int index] => _ring[(_head + index) & (_ring.Length - 1)];

    public void Add(in TailBatch batch)
    {
        if (Count == _ring.Length)
        {
            var larger = new TailBatch[Math.Max(SmallestRing, _ring.Length * 2)];
            for (var i = 0; i < Count; i++)
            {
                larger[i] = this[i];
            }

            _ring = larger;
            _head = 0;
        }

        _ring[(_head + Count) & (_ring.Length - 1)] = batch;
        Count++;
    }

    /// <summary>Releases the stored form of the newest batches, now that they are in the file.</summary>
    public void DropStored(int count)
    {
        for (var i = Count - count; i < Count; i++)
        {
            _ring[(_head + i) & (_ring.Length - 1)] = this[i] with { Stored = default };
        }
    }

    public TailBatch RemoveOldest()
    {
        var batch = this[0];
        _ring[_head] = default;
        _head = (_head + 1) & (_ring.Length - 1);
        if (--Count == 0)
        {
            // Free the array, so that thousands of idle channels do not keep the large rings of their busy times.
            _ring = [];
            _head = 0;
        }

        return batch;
    }

    /// <summary>Index of the first batch that ends at or after <paramref name="sequence"/>.</summary>
    public int IndexOf(ulong sequence)
    {
        var (low, high) = (0, Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = this[middle].Batch.LastSequence < sequence ? (middle + 1, high) : (low, middle);
        }

        return low;
    }
}

/// <summary>A recent batch in memory, and where its frame lies in the active segment or its predecessor.</summary>
internal readonly record struct TailBatch(RecordBatch Batch, ulong LogIndex, long Offset)
{
    /// <summary>Estimated bytes of bookkeeping per cached batch.</summary>
    public const int Overhead = 96;

    /// <summary>The content of the batch's frame, which may be compressed; empty once the frame is written.</summary>
    public ReadOnlyMemory<byte> Stored { get; init; } = Batch.Bytes;

    /// <summary>Bytes that the batch counts in the cache. A batch with its own array keeps the whole array alive, which may be much longer.</summary>
    public int CachedBytes =>
        Overhead + (MemoryMarshal.TryGetArray(Batch.Bytes, out var part) && part.Offset == 0 ? part.Array!.Length : Batch.Bytes.Length);
}
