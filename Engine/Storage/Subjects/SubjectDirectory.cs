using System.Runtime.InteropServices;

namespace Bayou.Storage.Subjects;

/// <summary>
/// The parts of an index in subject order, with the borders between them and each part's range of sequences. After deletions a range may be too wide, but
/// it is never too narrow, so a search by sequence can skip the other parts.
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

    /// <summary>Number of parts, at least one.</summary>
    public int Count => _parts.Count;

    public ref Part this[int index] => ref CollectionsMarshal.AsSpan(_parts)[index];

    /// <summary>Index of the part that a subject belongs in.</summary>
    public int Find(ReadOnlySpan<byte> subject)
    {
        var border = _borders.Find(subject);
        return border >= 0 ? border + 1 : ~border;
    }

    /// <summary>Inserts a part after another one; subjects from the border on belong to the new part.</summary>
    public void InsertAfter(int index, ReadOnlySpan<byte> border, Part part)
    {
        _borders.Insert(index, border, default);
        _parts.Insert(index + 1, part);
    }

    /// <summary>Removes a part, which must not be the only one; its subjects then belong to the previous part.</summary>
    public void RemoveAt(int index)
    {
        _borders.RemoveAt(Math.Max(0, index - 1));
        _parts.RemoveAt(index);
    }

    /// <summary>Splits off the second half, and returns it with the border before it.</summary>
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

    /// <summary>The range of sequences over all parts.</summary>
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
