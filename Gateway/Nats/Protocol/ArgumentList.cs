using System.Runtime.CompilerServices;

namespace Bayou.Gateway.Protocol;

/// <summary>The words of a control line after its verb.</summary>
internal ref struct ArgumentList
{
    /// <summary>A client's verb takes at most four arguments, so a fifth shows that there are too many. A server's HMSG may use all five.</summary>
    private const int Capacity = 5;

    private readonly ReadOnlySpan<byte> _line;
    private Bounds _bounds;

    public ArgumentList(ReadOnlySpan<byte> line)
    {
        _line = line;
        for (var start = 0; start < line.Length && Count < Capacity;)
        {
            var end = FindBlank(line, start);
            if (end > start)
            {
                (_bounds[2 * Count], _bounds[(2 * Count) + 1]) = (start, end);
                Count++;
            }

            start = end + 1;
        }
    }

    /// <summary>The number of arguments, capped at five.</summary>
    public int Count { get; private set; }

    public readonly ReadOnlySpan<byte> this[int index] => _line[_bounds[2 * index].._bounds[(2 * index) + 1]];

    /// <summary>The first blank from a place on, or the end of the line. Other control characters are part of a word.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int FindBlank(ReadOnlySpan<byte> line, int place)
    {
        place = ControlLine.FindWordEnd(line, place);
        while (place < line.Length && line[place] is not ((byte)' ' or (byte)'\t' or (byte)'\r'))
        {
            place++;
        }

        return place;
    }

    [InlineArray(2 * Capacity)]
    private struct Bounds
    {
        private int _element;
    }
}
