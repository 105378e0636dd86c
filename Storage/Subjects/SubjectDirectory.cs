using System.Runtime.InteropServices;

namespace Bayou.Storage.Subjects;

/// <summary>
/// Parts of an index in the order of their subjects, with the borders between them, and for each between which sequences its messages lie. These may be
/// too wide, where messages were deleted, and never too narrow: a search for messages of some age skips the other parts.
/// </summary>
internal sealed class SubjectDirectory<T>
{
    private readonly List<Part> _parts;
    private readonly SubjectPage _borders;

    public SubjectDirectory(Part first)
        : this([first], new SubjectPage())
    {
    }

    private SubjectDirectory(List<Part> parts, SubjectPage borders) => (_parts, _borders) = (parts, borders);

    /// <summary>At least one.</summary>
    public int Count => _parts.Count;

    public ref Part this[int index] => ref CollectionsMarshal.AsSpan(_parts)[index];

    /// <summary>The part where a subject is, if it is anywhere.</summary>
    public int Find(ReadOnlySpan<byte> subject)
    {
        var border = _borders.Find(subject);
        return border >= 0 ? border + 1 : ~border;
    }

    /// <summary>Puts in a part behind another one: what is not before the border is in it.</summary>
    public void InsertAfter(int index, ReadOnlySpan<byte> border, Part part)
    {
        _borders.Insert(index, border, default);
        _parts.Insert(index + 1, part);
    }

    /// <summary>Takes out a part, not the only one; its subjects would now be in the one before.</summary>
    public void RemoveAt(int index)
    {
        _borders.RemoveAt(Math.Max(0, index - 1));
        _parts.RemoveAt(index);
    }

    /// <summary>Gives away the second half, and the border before it.</summary>
    public SubjectDirectory<T> Split(out byte[] border)
    {
        var half = Count / 2;
        var buffer = Array.Empty<byte>();
        border = _borders.CopySubject(half - 1, ref buffer).ToArray();
        var other = new SubjectDirectory<T>(_parts[half..], _borders.Copy(half, _borders.Count));
        _parts.RemoveRange(half, Count - half);
        while (_borders.Count >= half)
        {
            _borders.RemoveAt(_borders.Count - 1);
        }

        return other;
    }

    /// <summary>Between which sequences the messages of all parts lie.</summary>
    public (ulong Oldest, ulong Newest) Measure()
    {
        var (oldest, newest) = (ulong.MaxValue, 0UL);
        foreach (ref readonly var part in CollectionsMarshal.AsSpan(_parts))
        {
            (oldest, newest) = (Math.Min(oldest, part.Oldest), Math.Max(newest, part.Newest));
        }

        return (oldest, newest);
    }

    public record struct Part(T Content, ulong Oldest, ulong Newest);
}
