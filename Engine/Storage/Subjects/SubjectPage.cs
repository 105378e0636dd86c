using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;

namespace Bayou.Storage.Subjects;

/// <summary>
/// Sorted subjects, each with a small value, in one array: the shared prefix; then for each subject the length of its suffix, the suffix and the value;
/// then free space; and at the end each subject's offset, for binary search. An object or a string per subject would cost more than its content; here a
/// subject takes its suffix plus six bytes. The caller splits a page before moving its bytes becomes slow.
/// </summary>
internal sealed class SubjectPage
{
    private byte[] _bytes;
    private int _prefixLength;
    private int _used;

    public SubjectPage(ReadOnlySpan<byte> prefix = default)
    {
        _prefixLength = _used = prefix.Length;
        _bytes = new byte[Align(_used)];
        prefix.CopyTo(_bytes);
    }

    public int Count { get; private set; }

    /// <summary>Bytes in use, without the free space.</summary>
    public int Bytes => _used + (Count * sizeof(int));

    private ReadOnlySpan<byte> Prefix => _bytes.AsSpan(0, _prefixLength);

    private Span<int> Starts => MemoryMarshal.Cast<byte, int>(_bytes.AsSpan(_bytes.Length - (Count * sizeof(int))));

    /// <summary>The value stored with a subject. Valid until the page changes.</summary>
    public ReadOnlySpan<byte> ValueOf(int index) => _bytes.AsSpan(ValueStart(index)..EndOf(index));

    /// <summary>Index of a subject; the complement of its insertion point if it is missing.</summary>
    public int Find(ReadOnlySpan<byte> subject)
    {
        if (!subject.StartsWith(Prefix))
        {
            return subject.SequenceCompareTo(Prefix) < 0 ? ~0 : ~Count;
        }

        var rest = subject[_prefixLength..];
        var starts = Starts;
        var low = 0;
        var high = starts.Length - 1;
        while (low <= high)
        {
            var middle = (low + high) >>> 1;
            var order = RestAt(starts[middle]).SequenceCompareTo(rest);
            if (order == 0)
            {
                return middle;
            }

            if (order < 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle - 1;
            }
        }

        return ~low;
    }

    /// <summary>
    /// As <see cref="Find"/>, if the subject is at an index, or is missing between that entry and the one before; otherwise null. The index may be out of
    /// range. A subject before the first entry or behind the last may belong to another page.
    /// </summary>
    public int? FindAt(int index, ReadOnlySpan<byte> subject)
    {
        if ((uint)index >= (uint)Count || !subject.StartsWith(Prefix))
        {
            return null;
        }

        var rest = subject[_prefixLength..];
        var order = RestAt(Starts[index]).SequenceCompareTo(rest);
        return order == 0 ? index : order > 0 && index > 0 && RestAt(Starts[index - 1]).SequenceCompareTo(rest) < 0 ? ~index : null;
    }

    /// <summary>Writes a subject to a buffer, which grows if it must.</summary>
    public ReadOnlySpan<byte> CopySubject(int index, ref byte[] buffer)
    {
        var rest = RestAt(Starts[index]);
        var length = _prefixLength + rest.Length;
        if (buffer.Length < length)
        {
            buffer = new byte[length * 2];
        }

        Prefix.CopyTo(buffer);
        rest.CopyTo(buffer.AsSpan(_prefixLength));
        return buffer.AsSpan(0, length);
    }

    /// <summary>The shortest text that sorts after the previous subject and not after this one.</summary>
    public byte[] BorderBefore(int index)
    {
        var rest = RestAt(Starts[index]);
        return [.. Prefix, .. rest[..(rest.CommonPrefixLength(RestAt(Starts[index - 1])) + 1)]];
    }

    public void Insert(int index, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> value)
    {
        if (!subject.StartsWith(Prefix))
        {
            var copy = Copy(0, Count, Prefix.CommonPrefixLength(subject));
            (_bytes, _prefixLength, _used) = (copy._bytes, copy._prefixLength, copy._used);
        }

        Insert(index, default, subject[_prefixLength..], value);
    }

    /// <summary>Replaces a subject's value. The new value must come from outside the page, or be a prefix of the old value.</summary>
    public void SetValue(int index, ReadOnlySpan<byte> value)
    {
        var start = ValueStart(index);
        Resize(index, start, EndOf(index) - start, value.Length);
        value.CopyTo(_bytes.AsSpan(start));
    }

    public void RemoveAt(int index)
    {
        var start = Starts[index];
        Resize(index, start, EndOf(index) - start, 0);
        var starts = Starts;
        starts[..index].CopyTo(starts[1..]);
        Count--;
        if (_bytes.Length > 2 * Align(Bytes))
        {
            Reallocate(Bytes);
        }
    }

    /// <summary>Copies a range of the subjects to a new page, with their longest shared prefix.</summary>
    public SubjectPage Copy(int from, int to) => from == to
        ? new SubjectPage()
        : Copy(from, to, _prefixLength + RestAt(Starts[from]).CommonPrefixLength(RestAt(Starts[to - 1])));

    private static int Align(int length) => (length + 7) & ~7;

    private SubjectPage Copy(int from, int to, int prefixLength)
    {
        var shared = Math.Min(prefixLength, _prefixLength);
        var cut = prefixLength - shared;
        var copy = new SubjectPage([.. Prefix[..shared], .. cut == 0 ? default : RestAt(Starts[from])[..cut]]);
        copy.Reserve(from == to ? 0 : EndOf(to - 1) - Starts[from] + ((to - from) * sizeof(int)));
        for (var i = from; i < to; i++)
        {
            copy.Insert(copy.Count, Prefix[shared..], RestAt(Starts[i])[cut..], ValueOf(i));
        }

        return copy;
    }

    private ReadOnlySpan<byte> RestAt(int start)
    {
        var length = (int)Varint.Read(_bytes, ref start);
        return _bytes.AsSpan(start, length);
    }

    private int ValueStart(int index)
    {
        var start = Starts[index];
        var length = (int)Varint.Read(_bytes, ref start);
        return start + length;
    }

    private int EndOf(int index) => index + 1 < Count ? Starts[index + 1] : _used;

    private void Insert(int index, ReadOnlySpan<byte> restHead, ReadOnlySpan<byte> restTail, ReadOnlySpan<byte> value)
    {
        Span<byte> length = stackalloc byte[Varint.MaxBytes];
        length = length[..Varint.Write(length, (ulong)(restHead.Length + restTail.Length))];
        var start = index < Count ? Starts[index] : _used;
        Reserve(sizeof(int));
        Count++;
        var starts = Starts;
        starts[1..(index + 1)].CopyTo(starts);
        starts[index] = start;
        Resize(index, start, 0, length.Length + restHead.Length + restTail.Length + value.Length);
        var target = _bytes.AsSpan(start);
        length.CopyTo(target);
        restHead.CopyTo(target = target[length.Length..]);
        restTail.CopyTo(target = target[restHead.Length..]);
        value.CopyTo(target[restTail.Length..]);
    }

    /// <summary>Grows or shrinks a part of a subject's bytes, and moves the bytes that follow.</summary>
    private void Resize(int index, int start, int length, int newLength)
    {
        var change = newLength - length;
        if (change == 0)
        {
            return;
        }

        Reserve(change);
        _bytes.AsSpan((start + length).._used).CopyTo(_bytes.AsSpan(start + newLength));
        _used += change;
        var later = Starts[(index + 1)..];
        for (; later.Length >= Vector128<int>.Count; later = later[Vector128<int>.Count..])
        {
            (Vector128.Create<int>(later) + Vector128.Create(change)).CopyTo(later);
        }

        foreach (ref var next in later)
        {
            next += change;
        }
    }

    private void Reserve(int bytes)
    {
        var needed = Bytes + bytes;
        if (needed > _bytes.Length)
        {
            Reallocate(needed + (needed / 4));
        }
    }

    private void Reallocate(int length)
    {
        var bytes = new byte[Align(length)];
        _bytes.AsSpan(0, _used).CopyTo(bytes);
        MemoryMarshal.AsBytes(Starts).CopyTo(bytes.AsSpan(bytes.Length - (Count * sizeof(int))));
        _bytes = bytes;
    }
}
