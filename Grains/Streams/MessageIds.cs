using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;
using Bayou.Storage;

namespace Bayou.Grains.Streams;

/// <summary>
/// The publishers' ids of a stream's newest messages, for the length of its duplicate window. Only the leader holds them. The messages stay on the disk for the
/// whole window, so a new leader reads the ids from there. Ids are kept as hashes, since they may be long.
/// </summary>
/// <remarks>
/// A queue in blocks, and a hash table of places in it. Unlike a dictionary it takes millions of ids in a moment, and gives its memory back when they expire.
/// </remarks>
internal sealed class MessageIds(int capacity = MessageIds.MaxCount)
{
    /// <summary>Most ids that are remembered, which take some 200 MB; the oldest go first.</summary>
    public const int MaxCount = 4_000_000;

    private const int BlockLength = 4096;
    private const int MinSlots = 16;
    private const int PrefetchDistance = 16;

    /// <summary>Places in the queue count up, and wrap around after this value. No two remembered ids share a place.</summary>
    private const int PlaceMask = int.MaxValue;

    private readonly List<Entry[]> _blocks = [];

    /// <summary>Open addressing: the low bits of a hash in the upper half, the place plus one in the lower; 0 for a free slot.</summary>
    private ulong[] _slots = [];

    /// <summary>Place of the first entry of the first block.</summary>
    private int _origin;

    /// <summary>Entries of the first block that are forgotten.</summary>
    private int _start;

    /// <summary>Ids older than all in this instance, loaded by another thread; null once they are forgotten.</summary>
    private MessageIds? _older;
    private int _count;

    public int Count => _count + (_older?.Count ?? 0);

    /// <summary>Sequence of the oldest message whose id is remembered; <c>ulong.MaxValue</c> if there is none.</summary>
    public ulong FirstSequence => _older?.FirstSequence ?? (_count > 0 ? At(_start).Sequence : ulong.MaxValue);

    /// <summary>When the newest message with an id was stored, in Unix nanoseconds.</summary>
    public long NewestTimestamp { get; private set; }

    /// <summary>The newest message of an id; false if there is none in the window.</summary>
    public bool TryFind(ReadOnlySpan<byte> id, out ulong sequence)
    {
        var slot = _slots.Length == 0 ? 0 : _slots[SlotOf(Hash128.Of(id))];
        sequence = slot == 0 ? 0 : EntryOf(slot).Sequence;
        return slot != 0 || _older?.TryFind(id, out sequence) == true;
    }

    public void Add(ReadOnlySpan<byte> id, ulong sequence, long timestamp)
    {
        Load(Hash128.Of(id), sequence, timestamp);
        if (_count > _slots.Length / 2)
        {
            BuildTable();
        }
        else
        {
            Enter(_start + _count - 1);
        }
    }

    /// <summary>Adds an id during a bulk load, several times as fast as <c>Add</c>. It can be found only after <see cref="BuildTable"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Load(Hash128 hash, ulong sequence, long timestamp)
    {
        if (Count >= capacity)
        {
            ForgetOldest();
        }

        var (block, index) = Math.DivRem(_start + _count, BlockLength);
        if (block == _blocks.Count)
        {
            // Most streams have few ids, so the first block begins small.
            _blocks.Add(GC.AllocateUninitializedArray<Entry>(block == 0 ? MinSlots : BlockLength));
        }
        else if (index == _blocks[block].Length)
        {
            var grown = _blocks[block];
            Array.Resize(ref grown, 2 * index);
            _blocks[block] = grown;
        }

        _blocks[block][index] = new Entry(hash, sequence, timestamp);
        (_count, NewestTimestamp) = (_count + 1, timestamp);
    }

    /// <summary>Makes a table for the ids that are remembered, at most half full.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void BuildTable()
    {
        _slots = _count == 0 ? [] : GC.AllocateUninitializedArray<ulong>((int)BitOperations.RoundUpToPowerOf2((uint)Math.Max(MinSlots, 2 * _count)));

        // Fresh pages that are read before they are written cost two faults each.
        Array.Clear(_slots);
        for (var (index, end) = (_start, _start + _count); index < end; index++)
        {
            Prefetch(Math.Min(index + PrefetchDistance, end - 1));
            Enter(index);
        }
    }

    /// <summary>Takes over the ids of messages that are older than all in this instance.</summary>
    public void Follow(MessageIds older)
    {
        NewestTimestamp = Math.Max(NewestTimestamp, older.NewestTimestamp);
        if (_older is not null)
        {
            _older.Follow(older);
        }
        else if (older.Count > 0)
        {
            _older = older;
        }
    }

    /// <summary>Forgets the ids of messages that are older than this, in Unix nanoseconds.</summary>
    public void ForgetBefore(long timestamp)
    {
        _older?.ForgetBefore(timestamp);
        _older = _older?.Count > 0 ? _older : null;
        if (_count > 0 && NewestTimestamp < timestamp)
        {
            _blocks.Clear();
            (_slots, _start, _count) = ([], 0, 0);
        }

        while (_count > 0 && At(_start).Timestamp < timestamp)
        {
            ForgetOldest();
        }

        if (_slots.Length > BlockLength && _count < _slots.Length / 16)
        {
            BuildTable();
        }
    }

    private ref Entry At(int index) => ref _blocks[(int)((uint)index / BlockLength)][(uint)index % BlockLength];

    private ref Entry EntryOf(ulong slot) => ref At((int)((uint)slot - 1 - (uint)_origin) & PlaceMask);

    private ulong SlotFor(int index) => ((ulong)(uint)At(index).Hash.Lower << 32) | ((uint)((_origin + index) & PlaceMask) + 1);

    /// <summary>Enters an id into the table. In a copy of another stream an id may repeat; the newest message then replaces the older one.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Enter(int index) => _slots[SlotOf(At(index).Hash)] = SlotFor(index);

    /// <summary>Prefetches an id's slot. A large table does not fit in the processor's cache, so each id would otherwise wait for memory.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private unsafe void Prefetch(int index)
    {
        if (Sse.IsSupported)
        {
            Sse.Prefetch0(Unsafe.AsPointer(ref _slots[(int)(uint)At(index).Hash.Lower & (_slots.Length - 1)]));
        }
    }

    /// <summary>The slot that holds a hash, or the free one that would take it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int SlotOf(Hash128 hash)
    {
        var (slots, mask) = (_slots, _slots.Length - 1);
        var at = (int)(uint)hash.Lower & mask;
        while (slots[at] is not 0 and var slot && ((uint)(slot >> 32) != (uint)hash.Lower || EntryOf(slot).Hash != hash))
        {
            at = (at + 1) & mask;
        }

        return at;
    }

    private void ForgetOldest()
    {
        if (_older is { } older)
        {
            older.ForgetOldest();
            _older = older.Count > 0 ? older : null;
            return;
        }

        if (_slots.Length > 0 && SlotOf(At(_start).Hash) is var at && _slots[at] == SlotFor(_start))
        {
            Free(at);
        }

        _count--;
        if (++_start == BlockLength)
        {
            _blocks.RemoveAt(0);
            (_start, _origin) = (0, (_origin + BlockLength) & PlaceMask);
        }
    }

    /// <summary>Frees a slot, and moves up the ones behind it that a search would no longer reach.</summary>
    private void Free(int free)
    {
        var mask = _slots.Length - 1;
        for (var at = (free + 1) & mask; _slots[at] != 0; at = (at + 1) & mask)
        {
            var home = (int)(_slots[at] >> 32) & mask;
            if (((at - home) & mask) >= ((at - free) & mask))
            {
                (_slots[free], free) = (_slots[at], at);
            }
        }

        _slots[free] = 0;
    }

    private readonly record struct Entry(Hash128 Hash, ulong Sequence, long Timestamp);
}
