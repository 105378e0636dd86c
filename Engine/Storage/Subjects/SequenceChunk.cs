using System.Buffers;
using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;

namespace Bayou.Storage.Subjects;

/// <summary>
/// A set of numbers within a range of 65,536, stored as two bytes per number, four bytes per run, or a bitmap; or a row of full chunks, stored as one run.
/// A chunk changes its form only when another form is much smaller, so that it does not switch back and forth. A single number counts as a run whose end is
/// not stored, so the same code reads both kinds of list. Other threads may read while the only writer changes the chunk: setting bits and growing runs
/// happen in place, with one write each; every other change creates a new chunk.
/// </summary>
internal sealed class SequenceChunk
{
    public const int Size = 1 << 16;
    private const int Mask = Size - 1;
    private const int BitmapBytes = Size / 8;
    private const int BitmapWords = BitmapBytes / sizeof(ulong);
    private const int FormShift = 14;

    private readonly Form _form;
    private readonly ushort[] _data;
    private int _count;
    private int _runs;

    private SequenceChunk(ulong first, ulong last, Form form, ushort[] data, int count, int runs)
    {
        (First, Last) = (first, last);
        (_form, _data, _count, _runs) = (form, data, count, runs);
    }

    /// <summary>For the two list forms, the value is the number of words per run.</summary>
    private enum Form
    {
        Bitmap = 0,
        Numbers = 1,
        Runs = 2,

        /// <summary>Only in the serialised form: a row of full chunks, stored as its last number.</summary>
        Whole = 3,
    }

    /// <summary>First number of the chunk's range.</summary>
    public ulong First { get; }

    /// <summary>Last number of the chunk's range.</summary>
    public ulong Last { get; }

    public bool IsFull => _count == Size;

    public ulong Count => IsFull ? Last - First + 1 : (ulong)_count;

    private Span<ulong> Bits => MemoryMarshal.Cast<ushort, ulong>(_data.AsSpan());

    public static ulong FirstOf(ulong sequence) => sequence & ~(ulong)Mask;

    /// <summary>Creates a chunk for a run that lies within one chunk's range, or spans any number of full chunks.</summary>
    public static SequenceChunk Of(ulong first, ulong last)
    {
        var (from, to) = ((int)(first & Mask), (int)(last & Mask));
        return new SequenceChunk(FirstOf(first), last | Mask, Form.Runs, [(ushort)from, (ushort)to], to - from + 1, runs: 1);
    }

    /// <summary>Reads a chunk written by <see cref="WriteTo"/>; null for invalid bytes. A returned chunk is consistent, whatever the input.</summary>
    public static SequenceChunk? Read(ulong header, ReadOnlySpan<byte> source, out ReadOnlySpan<byte> rest)
    {
        var first = FirstOf(header);
        var form = (Form)((header & Mask) >> FormShift);
        var length = (int)(header & ((1 << FormShift) - 1));
        var bytes = form == Form.Whole ? sizeof(ulong) : length * sizeof(ushort);
        rest = source;
        if (source.Length < bytes || bytes > BitmapBytes || (form == Form.Bitmap && bytes != BitmapBytes))
        {
            return null;
        }

        rest = source[bytes..];
        if (form == Form.Whole)
        {
            var last = BinaryPrimitives.ReadUInt64LittleEndian(source);
            return last > first && (last & Mask) == Mask && last != ulong.MaxValue ? Of(first, last) : null;
        }

        var data = new ushort[length];
        source[..bytes].CopyTo(MemoryMarshal.AsBytes(data.AsSpan()));
        for (var i = 0; form == Form.Runs && i < length; i += 2)
        {
            if (i + 1 == length || data[i] > data[i + 1])
            {
                return null;
            }
        }

        Span<ulong> bits = stackalloc ulong[BitmapWords];
        new SequenceChunk(first, first | Mask, form, data, 0, 0).CopyTo(bits);
        var chunk = Smallest(first, bits);
        return chunk._count is 0 or Size ? null : chunk;
    }

    /// <summary>Whether the other chunk lies after this one, and the two are not adjacent full chunks that should have been merged.</summary>
    public bool MayStandBefore(SequenceChunk next) => Last < next.First && !(IsFull && next.IsFull && Last + 1 == next.First);

    public void WriteTo(IBufferWriter<byte> target)
    {
        if (IsFull)
        {
            var whole = target.GetSpan(2 * sizeof(ulong));
            BinaryPrimitives.WriteUInt64LittleEndian(whole, First | ((ulong)Form.Whole << FormShift));
            BinaryPrimitives.WriteUInt64LittleEndian(whole[sizeof(ulong)..], Last);
            target.Advance(2 * sizeof(ulong));
            return;
        }

        var chunk = this;
        if (_form != SmallestForm(_count, _runs))
        {
            Span<ulong> bits = stackalloc ulong[BitmapWords];
            CopyTo(bits);
            chunk = Smallest(First, bits);
        }

        var header = target.GetSpan(sizeof(ulong));
        BinaryPrimitives.WriteUInt64LittleEndian(header, First | ((ulong)chunk._form << FormShift) | (uint)chunk._data.Length);
        target.Advance(sizeof(ulong));
        target.Write(MemoryMarshal.AsBytes(chunk._data.AsSpan()));
    }

    public bool Contains(ulong sequence)
    {
        var value = (int)(sequence & Mask);
        if (_form == Form.Bitmap)
        {
            return ((_data[value >> 4] >> (value & 15)) & 1) != 0;
        }

        var run = FindRun(value);
        return run >= 0 && value <= LastOf(run);
    }

    /// <summary>Counts the chunk's numbers from first to last; the bounds may lie outside the chunk.</summary>
    public ulong CountIn(ulong first, ulong last)
    {
        (first, last) = (Math.Max(first, First), Math.Min(last, Last));
        if (first > last)
        {
            return 0;
        }

        if (IsFull)
        {
            return last - first + 1;
        }

        var (from, to) = ((int)(first & Mask), (int)(last & Mask));
        if (_form == Form.Bitmap)
        {
            return (ulong)CountBits(Bits, from, to);
        }

        var count = 0;
        for (var run = Math.Max(0, FindRun(from)); run < RunsOf(_data) && FirstOf(run) <= to; run++)
        {
            count += Math.Max(0, Math.Min(to, LastOf(run)) - Math.Max(from, FirstOf(run)) + 1);
        }

        return (ulong)count;
    }

    /// <summary>The first number from the given one on that the chunk does not hold; one past its range if there is none.</summary>
    public ulong NextOutside(ulong sequence)
    {
        if (IsFull)
        {
            return Last + 1;
        }

        var value = (int)(sequence & Mask);
        if (_form == Form.Bitmap)
        {
            return First + (ulong)NextBit(Bits, value, flip: ulong.MaxValue);
        }

        for (var run = FindRun(value); run >= 0 && run < RunsOf(_data) && FirstOf(run) <= value && value <= LastOf(run); run++)
        {
            value = LastOf(run) + 1;
        }

        return First + (ulong)value;
    }

    /// <summary>The first number from the given one on that the chunk holds; one past its range if there is none.</summary>
    public ulong NextInside(ulong sequence)
    {
        if (IsFull)
        {
            return sequence;
        }

        var value = (int)(sequence & Mask);
        if (_form == Form.Bitmap)
        {
            return First + (ulong)NextBit(Bits, value, flip: 0);
        }

        var run = FindRun(value);
        return run >= 0 && value <= LastOf(run) ? sequence : First + (ulong)(run + 1 < RunsOf(_data) ? FirstOf(run + 1) : Size);
    }

    /// <summary>Adds a run of numbers; returns this chunk or its replacement.</summary>
    public SequenceChunk Add(ulong first, ulong last)
    {
        var (from, to) = ((int)(first & Mask), (int)(last & Mask));
        var isThere = from == to ? Contains(first) : IsFull;
        return isThere ? this
            : _form == Form.Runs ? AddRun(from, to).InFittingForm()
            : from == to ? AddNumber(from).InFittingForm()
            : AddBits(from, to);
    }

    /// <summary>Removes the numbers below one that lies in the chunk's range. Returns what remains: nothing, this chunk or its replacements.</summary>
    public SequenceChunk[] From(ulong first)
    {
        if (IsFull)
        {
            var end = first | Mask;
            return (first & Mask) == 0 ? [Of(first, Last)] : end == Last ? [Of(first, end)] : [Of(first, end), Of(end + 1, Last)];
        }

        var from = (int)(first & Mask);
        if (_form == Form.Bitmap)
        {
            ClearBelow(Bits, from);
            (_count, _runs) = Measure(Bits);
            return _count == 0 ? [] : [InFittingForm()];
        }

        Span<ulong> bits = stackalloc ulong[BitmapWords];
        CopyTo(bits);
        ClearBelow(bits, from);
        var rest = Smallest(First, bits);
        return rest._count == 0 ? [] : [rest];
    }

    private static Form SmallestForm(int count, int runs) =>
        BytesOf(Form.Runs, count, runs) <= Math.Min(BytesOf(Form.Numbers, count, runs), BitmapBytes) ? Form.Runs
        : BytesOf(Form.Numbers, count, runs) <= BitmapBytes ? Form.Numbers
        : Form.Bitmap;

    private static int BytesOf(Form form, int count, int runs) => form switch
    {
        Form.Numbers => count * sizeof(ushort),
        Form.Runs => runs * 2 * sizeof(ushort),
        _ => BitmapBytes,
    };

    private static SequenceChunk Smallest(ulong first, ReadOnlySpan<ulong> bits)
    {
        var (count, runs) = Measure(bits);
        var form = SmallestForm(count, runs);
        var data = new ushort[BytesOf(form, count, runs) / sizeof(ushort)];
        if (form == Form.Bitmap)
        {
            MemoryMarshal.Cast<ulong, ushort>(bits).CopyTo(data);
            return new SequenceChunk(first, first | Mask, form, data, count, runs);
        }

        var length = 0;
        for (var at = NextBit(bits, 0, flip: 0); at < Size;)
        {
            var end = NextBit(bits, at, flip: ulong.MaxValue);
            if (form == Form.Runs)
            {
                data[length++] = (ushort)at;
                data[length++] = (ushort)(end - 1);
            }
            else
            {
                for (; at < end; at++)
                {
                    data[length++] = (ushort)at;
                }
            }

            at = NextBit(bits, end, flip: 0);
        }

        return new SequenceChunk(first, first | Mask, form, data, count, runs);
    }

    private static (int Count, int Runs) Measure(ReadOnlySpan<ulong> bits)
    {
        var (count, runs, before) = (0, 0, 0UL);
        foreach (var word in bits)
        {
            count += BitOperations.PopCount(word);
            runs += BitOperations.PopCount(word & ~((word << 1) | before));
            before = word >> 63;
        }

        return (count, runs);
    }

    private static int CountBits(ReadOnlySpan<ulong> bits, int from, int to)
    {
        var count = -BitOperations.PopCount(bits[from >> 6] & ~(ulong.MaxValue << from)) - BitOperations.PopCount(bits[to >> 6] & ~(ulong.MaxValue >> ~to));
        foreach (var word in bits[(from >> 6)..((to >> 6) + 1)])
        {
            count += BitOperations.PopCount(word);
        }

        return count;
    }

    private static int NextBit(ReadOnlySpan<ulong> bits, int from, ulong flip)
    {
        if (from >= Size)
        {
            return Size;
        }

        var at = from >> 6;
        var word = (bits[at] ^ flip) & (ulong.MaxValue << from);
        while (word == 0)
        {
            if (++at == bits.Length)
            {
                return Size;
            }

            word = bits[at] ^ flip;
        }

        return (at << 6) + BitOperations.TrailingZeroCount(word);
    }

    private static void SetBits(Span<ulong> bits, int from, int to)
    {
        var (head, tail) = (ulong.MaxValue << from, ulong.MaxValue >> ~to);
        if (from >> 6 == to >> 6)
        {
            bits[from >> 6] |= head & tail;
            return;
        }

        bits[from >> 6] |= head;
        bits[((from >> 6) + 1)..(to >> 6)].Fill(ulong.MaxValue);
        bits[to >> 6] |= tail;
    }

    private static void ClearBelow(Span<ulong> bits, int from)
    {
        bits[..(from >> 6)].Clear();
        bits[from >> 6] &= ulong.MaxValue << from;
    }

    private int RunsOf(ushort[] list) => list.Length / (int)_form;

    private int FirstOf(int run) => _data[run * (int)_form];

    private int LastOf(int run) => _data[(run * (int)_form) + (int)_form - 1];

    /// <summary>The last run of a list that begins at or before a value, or -1.</summary>
    private int FindRun(int value)
    {
        var low = 0;
        var high = RunsOf(_data) - 1;
        while (low <= high)
        {
            var middle = (low + high) >>> 1;
            if (FirstOf(middle) <= value)
            {
                low = middle + 1;
            }
            else
            {
                high = middle - 1;
            }
        }

        return high;
    }

    private void CopyTo(Span<ulong> bits)
    {
        if (_form == Form.Bitmap)
        {
            Bits.CopyTo(bits);
            return;
        }

        bits.Clear();
        for (var run = 0; run < RunsOf(_data); run++)
        {
            SetBits(bits, FirstOf(run), LastOf(run));
        }
    }

    private SequenceChunk AddRun(int from, int to)
    {
        // Runs that overlap or touch the new run are merged with it.
        var begin = FindRun(from);
        begin = begin >= 0 && LastOf(begin) >= from - 1 ? begin : begin + 1;
        var end = FindRun(to + 1) + 1;
        var count = _count;
        for (var run = begin; run < end; run++)
        {
            count -= LastOf(run) - FirstOf(run) + 1;
            (from, to) = (Math.Min(from, FirstOf(run)), Math.Max(to, LastOf(run)));
        }

        count += to - from + 1;
        if (end - begin == 1)
        {
            _data[begin * 2] = (ushort)from;
            _data[(begin * 2) + 1] = (ushort)to;
            _count = count;
            return this;
        }

        // Three parts: the compiler builds an array of more in a list, element by element.
        ReadOnlySpan<ushort> merged = [(ushort)from, (ushort)to];
        ushort[] data = [.. _data.AsSpan(0, begin * 2), .. merged, .. _data.AsSpan(end * 2)];
        return new SequenceChunk(First, Last, _form, data, count, data.Length / 2);
    }

    private SequenceChunk AddNumber(int value)
    {
        var touching = (value > 0 && Contains((ulong)value - 1) ? 1 : 0) + (value < Mask && Contains((ulong)value + 1) ? 1 : 0);
        var runs = _runs + 1 - touching;
        if (_form == Form.Bitmap)
        {
            _data[value >> 4] |= (ushort)(1 << (value & 15));
            (_count, _runs) = (_count + 1, runs);
            return this;
        }

        var at = FindRun(value) + 1;
        ushort[] data = [.. _data.AsSpan(0, at), (ushort)value, .. _data.AsSpan(at)];
        return new SequenceChunk(First, Last, _form, data, _count + 1, runs);
    }

    private SequenceChunk AddBits(int from, int to)
    {
        if (_form == Form.Bitmap)
        {
            SetBits(Bits, from, to);
            (_count, _runs) = Measure(Bits);
            return InFittingForm();
        }

        Span<ulong> bits = stackalloc ulong[BitmapWords];
        CopyTo(bits);
        SetBits(bits, from, to);
        return Smallest(First, bits);
    }

    private SequenceChunk InFittingForm()
    {
        var bytes = BytesOf(_form, _count, _runs);
        var least = BytesOf(SmallestForm(_count, _runs), _count, _runs);
        if (bytes <= BitmapBytes && bytes <= least + (least / 2) + 32)
        {
            return this;
        }

        Span<ulong> bits = stackalloc ulong[BitmapWords];
        CopyTo(bits);
        return Smallest(First, bits);
    }
}
