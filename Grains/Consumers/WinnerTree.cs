using System.Runtime.CompilerServices;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Holds numbers at places from 0 on, and finds the lowest without a scan: each node of a binary tree holds the lower number of its two children.
/// </summary>
internal sealed class WinnerTree
{
    /// <summary>The number of an empty place.</summary>
    public const long None = long.MaxValue;

    /// <summary>The root is at index 1, and the children of node n are at 2n and 2n + 1. The second half of the array holds the places.</summary>
    private long[] _nodes = [None, None];

    /// <summary>The lowest number; <see cref="None"/> if all places are empty.</summary>
    public long Lowest => _nodes[1];

    /// <summary>Nodes that were looked at, for tests.</summary>
    internal long Steps { get; private set; }

    private int Width => _nodes.Length / 2;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Set(int place, long number)
    {
        while (place >= Width)
        {
            Grow();
        }

        var node = Width + place;
        while (_nodes[node] != number)
        {
            Steps++;
            _nodes[node] = number;
            if (node == 1)
            {
                return;
            }

            number = Math.Min(number, _nodes[node ^ 1]);
            node /= 2;
        }
    }

    /// <summary>The place of the lowest number. Among ties, the first place from <paramref name="start"/> on, wrapping around.</summary>
    public int FirstFrom(int start)
    {
        var node = Width + start;
        if (_nodes[node] == Lowest)
        {
            return start;
        }

        // Climb until the right sibling holds the lowest number, then descend to its place.
        while (node > 1 && (node % 2 == 1 || _nodes[node + 1] != Lowest))
        {
            Steps++;
            node /= 2;
        }

        node = node > 1 ? node + 1 : 1;
        while (node < Width)
        {
            Steps++;
            node *= 2;
            node += _nodes[node] == Lowest ? 0 : 1;
        }

        return node - Width;
    }

    private void Grow()
    {
        var places = _nodes.AsSpan(Width).ToArray();
        _nodes = new long[2 * _nodes.Length];
        Array.Fill(_nodes, None);
        for (var place = 0; place < places.Length; place++)
        {
            Set(place, places[place]);
        }
    }
}
