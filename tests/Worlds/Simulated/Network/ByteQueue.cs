namespace Bayou.Worlds.Simulated.Network;

/// <summary>Bytes in the order of their writes, in one array that grows.</summary>
internal sealed class ByteQueue
{
    private byte[] _bytes = [];
    private int _start;

    public int Count { get; private set; }

    /// <summary>Bytes that have been removed so far.</summary>
    public long Removed { get; private set; }

    public ReadOnlySpan<byte> Span => _bytes.AsSpan(_start, Count);

    public void Add(ReadOnlySpan<byte> bytes)
    {
        var count = Count + bytes.Length;
        if (_start + count > _bytes.Length)
        {
            var next = 2 * count > _bytes.Length ? GC.AllocateUninitializedArray<byte>(Math.Max(1024, 2 * count)) : _bytes;
            Span.CopyTo(next);
            (_bytes, _start) = (next, 0);
        }

        bytes.CopyTo(_bytes.AsSpan(_start + Count));
        Count = count;
    }

    public void Remove(int count)
    {
        Count -= count;
        Removed += count;
        _start = Count == 0 ? 0 : _start + count;
    }
}
