using System.Buffers.Binary;
using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace Bayou.Storage.Subjects;

/// <summary>
/// Loads the messages of a whole log into an index. Many messages at a time are grouped by subject and sorted, so that the pages are filled one after the
/// other. In publish order, nearly every message would need a page that is no longer in the processor's cache.
/// </summary>
/// <param name="add">Takes messages of one subject, oldest first, as <see cref="SubjectIndex.AddRange"/> does.</param>
/// <param name="capacity">Number of messages sorted at a time.</param>
public sealed class SubjectLoader(Action<ReadOnlySpan<byte>, ReadOnlySpan<(ulong Sequence, uint Size)>> add, int capacity = 1 << 17)
{
    private readonly List<Subject> _subjects = [];
    private readonly List<Message> _messages = [];
    private readonly List<(ulong Sequence, uint Size)> _ofSubject = [];
    private byte[] _names = [];
    private int _nameBytes;

    /// <summary>A hash table of places in <see cref="_subjects"/>, plus one; at most half full.</summary>
    private int[] _slots = new int[16];

    /// <summary>Adds a message, which must be newer than all before it. It is sure to be in the index only after <see cref="Flush"/>.</summary>
    public void Add(ReadOnlySpan<byte> subject, ulong sequence, uint size)
    {
        ref var slot = ref SlotOf(subject);
        if (slot == 0)
        {
            if (_names.Length - _nameBytes < subject.Length)
            {
                Array.Resize(ref _names, Math.Max(2 * _names.Length, _nameBytes + subject.Length));
            }

            subject.CopyTo(_names.AsSpan(_nameBytes));
            _subjects.Add(new Subject(_nameBytes, subject.Length, Newest: -1));
            (slot, _nameBytes) = (_subjects.Count, _nameBytes + subject.Length);
        }

        ref var known = ref CollectionsMarshal.AsSpan(_subjects)[slot - 1];
        _messages.Add(new Message(sequence, size, Before: known.Newest));
        known.Newest = _messages.Count - 1;
        if (_messages.Count >= capacity)
        {
            Flush();
        }
        else if (2 * _subjects.Count > _slots.Length)
        {
            _slots = new int[4 * _slots.Length];
            for (var i = 0; i < _subjects.Count; i++)
            {
                SlotOf(NameOf(_subjects[i])) = i + 1;
            }
        }
    }

    /// <summary>Adds all buffered messages to the index.</summary>
    public void Flush()
    {
        var places = new ulong[_subjects.Count];
        var shared = SharedLength();
        for (var i = 0; i < places.Length; i++)
        {
            places[i] = PlaceOf(NameOf(_subjects[i])[shared..]);
        }

        if (places is [var first, ..] && places.AsSpan().ContainsAnyExcept(first))
        {
            places.AsSpan().Sort(CollectionsMarshal.AsSpan(_subjects));
        }

        foreach (var subject in _subjects)
        {
            _ofSubject.Clear();
            for (var at = subject.Newest; at >= 0; at = _messages[at].Before)
            {
                _ofSubject.Add((_messages[at].Sequence, _messages[at].Size));
            }

            _ofSubject.Reverse();
            add(NameOf(subject), CollectionsMarshal.AsSpan(_ofSubject));
        }

        _subjects.Clear();
        _messages.Clear();
        Array.Clear(_slots);
        _nameBytes = 0;
    }

    /// <summary>The first bytes of a subject as a number that sorts like the subjects.</summary>
    private static ulong PlaceOf(ReadOnlySpan<byte> rest)
    {
        if (rest.Length >= sizeof(ulong))
        {
            return BinaryPrimitives.ReadUInt64BigEndian(rest);
        }

        Span<byte> padded = stackalloc byte[sizeof(ulong)];
        padded.Clear();
        rest.CopyTo(padded);
        return BinaryPrimitives.ReadUInt64BigEndian(padded);
    }

    /// <summary>Length of the prefix that all buffered subjects share.</summary>
    private int SharedLength()
    {
        var shared = int.MaxValue;
        foreach (var subject in _subjects)
        {
            shared = Math.Min(shared, NameOf(subject).CommonPrefixLength(NameOf(_subjects[0])));
        }

        return shared;
    }

    /// <summary>The slot of a subject, or the free one that would take it.</summary>
    private ref int SlotOf(ReadOnlySpan<byte> subject)
    {
        var at = (int)XxHash3.HashToUInt64(subject) & (_slots.Length - 1);
        while (_slots[at] != 0 && !NameOf(_subjects[_slots[at] - 1]).SequenceEqual(subject))
        {
            at = (at + 1) & (_slots.Length - 1);
        }

        return ref _slots[at];
    }

    private ReadOnlySpan<byte> NameOf(in Subject subject) => _names.AsSpan(subject.Start, subject.Length);

    /// <summary>A buffered subject: the position of its name, and the index of its newest message in <see cref="_messages"/>.</summary>
    private record struct Subject(int Start, int Length, int Newest);

    /// <summary>A buffered message. <paramref name="Before"/> is the index of the previous message of the same subject; -1 for none.</summary>
    private readonly record struct Message(ulong Sequence, uint Size, int Before);
}
