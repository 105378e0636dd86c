using System.Buffers;
using System.Buffers.Binary;

namespace Bayou.Storage.Subjects;

/// <summary>
/// A set of sequences, such as a channel's deleted messages, in the manner of Roaring bitmaps: a sorted array of chunks of 65,536 numbers, each in its
/// smallest form, so that no number ever costs more than a bit. Adjacent full chunks merge into one of any length, so a bucket that keeps one old message
/// below billions of dead ones pays nothing for them. One thread writes. Other threads may read concurrently without a lock: they see every number added
/// before their call, and may see one that is being added. That works because a chunk either changes word by word or is replaced as a whole, as the array
/// of chunks is. Only the lowest numbers are ever removed, and readers no longer ask for those. Counts are exact for the writer.
/// </summary>
public sealed class SequenceSet
{
    private const int HeaderBytes = sizeof(ulong);

    private volatile SequenceChunk[] _chunks = [];
    private ulong _count;

    /// <summary>How many numbers the set holds.</summary>
    public ulong Count => Volatile.Read(ref _count);

    public bool IsEmpty => Count == 0;

    /// <summary>A set that was written by <see cref="WriteTo(IBufferWriter{byte})"/>.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a valid set.</exception>
    public static SequenceSet Read(ReadOnlySpan<byte> source)
    {
        var set = new SequenceSet();
        var chunks = new List<SequenceChunk>();
        while (!source.IsEmpty)
        {
            var chunk = source.Length < HeaderBytes
                ? null
                : SequenceChunk.Read(BinaryPrimitives.ReadUInt64LittleEndian(source), source[HeaderBytes..], out source);
            if (chunk is null || (chunks.Count > 0 && !chunks[^1].MayStandBefore(chunk)))
            {
                throw new InvalidDataException("This is not a set of sequences.");
            }

            chunks.Add(chunk);
            set._count += chunk.Count;
        }

        set._chunks = [.. chunks];
        return set;
    }

    /// <summary>Adds all numbers from first to last. <see cref="ulong.MaxValue"/> is never in a set.</summary>
    public void Add(ulong first, ulong last)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(last, first);
        ArgumentOutOfRangeException.ThrowIfEqual(last, ulong.MaxValue);
        var begin = SequenceChunk.FirstOf(first);
        var end = SequenceChunk.FirstOf(last);
        if (begin == end)
        {
            AddToChunk(first, last);
            return;
        }

        AddToChunk(first, begin + SequenceChunk.Size - 1);
        if (end - begin > SequenceChunk.Size)
        {
            AddWhole(begin + SequenceChunk.Size, end - 1);
        }

        AddToChunk(end, last);
    }

    public bool Contains(ulong sequence)
    {
        var chunks = _chunks;
        var at = Find(chunks, sequence);
        return at >= 0 && sequence <= chunks[at].Last && chunks[at].Contains(sequence);
    }

    /// <summary>How many from the first to the last are in the set.</summary>
    public ulong CountIn(ulong first, ulong last)
    {
        var chunks = _chunks;
        var count = 0UL;
        for (var i = Math.Max(0, Find(chunks, first)); i < chunks.Length && chunks[i].First <= last; i++)
        {
            count += chunks[i].CountIn(first, last);
        }

        return count;
    }

    /// <summary>The first number from this one on that is not in the set.</summary>
    public ulong NextOutside(ulong sequence)
    {
        var chunks = _chunks;
        for (var i = Math.Max(0, Find(chunks, sequence)); i < chunks.Length && chunks[i].First <= sequence && sequence <= chunks[i].Last; i++)
        {
            var next = chunks[i].NextOutside(sequence);
            if (next <= chunks[i].Last)
            {
                return next;
            }

            sequence = next;
        }

        return sequence;
    }

    /// <summary>The first number from the given one on that is in the set; <c>ulong.MaxValue</c> if there is none.</summary>
    public ulong NextInside(ulong sequence)
    {
        var chunks = _chunks;
        for (var i = Math.Max(0, Find(chunks, sequence)); i < chunks.Length; i++)
        {
            // Past the very last chunk the numbers wrap around to 0, so the result is checked against both bounds.
            if (sequence <= chunks[i].Last
                && chunks[i].NextInside(Math.Max(sequence, chunks[i].First)) is var next && next >= sequence && next <= chunks[i].Last)
            {
                return next;
            }
        }

        return ulong.MaxValue;
    }

    /// <summary>Removes all numbers below the given one. They may be added again later.</summary>
    public void RemoveBelow(ulong first)
    {
        var removed = first == 0 ? 0 : CountIn(0, first - 1);
        if (removed == 0)
        {
            return;
        }

        var chunks = _chunks;
        var at = 0;
        while (at < chunks.Length && chunks[at].Last < first)
        {
            at++;
        }

        if (at == chunks.Length || chunks[at].First >= first)
        {
            _chunks = chunks[at..];
        }
        else
        {
            var rest = chunks[at].From(first);
            if (at > 0 || rest is not [var same] || same != chunks[at])
            {
                _chunks = [.. rest, .. chunks.AsSpan(at + 1)];
            }
        }

        Volatile.Write(ref _count, _count - removed);
    }

    /// <summary>Content of the set, in order, as ranges that do not touch.</summary>
    public IEnumerable<(ulong First, ulong Last)> Ranges()
    {
        for (var first = NextInside(0); first < ulong.MaxValue;)
        {
            var end = NextOutside(first);
            // The range is empty if the writer has removed it meanwhile.
            if (end > first)
            {
                yield return (first, end - 1);
            }

            first = NextInside(end);
        }
    }

    /// <summary>
    /// Serialises the set. The bytes depend only on its numbers, not on how they were added, because replicas compare their hashes. For the writing thread
    /// only.
    /// </summary>
    public void WriteTo(IBufferWriter<byte> target)
    {
        foreach (var chunk in _chunks)
        {
            chunk.WriteTo(target);
        }
    }

    /// <summary>Serialises the part of the set from first to last, possibly with some neighbouring numbers.</summary>
    public void WriteTo(IBufferWriter<byte> target, ulong first, ulong last)
    {
        foreach (var chunk in _chunks)
        {
            if (chunk.First <= last && chunk.Last >= first)
            {
                chunk.WriteTo(target);
            }
        }
    }

    /// <summary>The last chunk that begins at or before a number, or -1.</summary>
    private static int Find(SequenceChunk[] chunks, ulong sequence)
    {
        var low = 0;
        var high = chunks.Length - 1;
        while (low <= high)
        {
            var middle = (low + high) >>> 1;
            if (chunks[middle].First <= sequence)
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

    private void AddToChunk(ulong first, ulong last)
    {
        var chunks = _chunks;
        var at = Find(chunks, first);
        if (at < 0 || chunks[at].Last < first)
        {
            var added = SequenceChunk.Of(first, last);
            Replace(at + 1, at + 1, added);
            Volatile.Write(ref _count, _count + added.Count);
            at++;
        }
        else
        {
            var before = chunks[at].Count;
            var changed = chunks[at].Add(first, last);
            if (changed != chunks[at])
            {
                chunks[at] = changed;
            }

            Volatile.Write(ref _count, _count + changed.Count - before);
            if (changed.Count == before)
            {
                return;
            }
        }

        if (_chunks[at].IsFull)
        {
            AddWhole(_chunks[at].First, _chunks[at].Last);
        }
    }

    /// <summary>Adds full chunks, merging them with adjacent full chunks.</summary>
    private void AddWhole(ulong first, ulong last)
    {
        var chunks = _chunks;
        var from = first == 0 ? -1 : Find(chunks, first - 1);
        if (from < 0 || !chunks[from].IsFull || chunks[from].Last + 1 < first)
        {
            from++;
        }

        var to = from;
        var count = _count;
        while (to < chunks.Length && (chunks[to].First <= last || (chunks[to].IsFull && chunks[to].First == last + 1)))
        {
            count -= chunks[to].Count;
            first = Math.Min(first, chunks[to].First);
            last = Math.Max(last, chunks[to].Last);
            to++;
        }

        var whole = SequenceChunk.Of(first, last);
        Replace(from, to, whole);
        Volatile.Write(ref _count, count + whole.Count);
    }

    private void Replace(int from, int to, SequenceChunk chunk) => _chunks = [.. _chunks.AsSpan(0, from), chunk, .. _chunks.AsSpan(to)];
}
