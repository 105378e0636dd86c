namespace Bayou.Grains.Consumers;

/// <summary>
/// Numbers at places from 0 on, and the lowest of them without a look at all: each node of a binary tree has the lower number of the two below it.
/// </summary>
internal sealed class WinnerTree
{
    /// <summary>The number of a place that does not count.</summary>
    public const long None = long.MaxValue;

    /// <summary>The root is at 1, and those below a node are at twice its index; the second half are the places.</summary>
    private long[] _nodes = [None, None];

    /// <summary>The lowest number; <see cref="None"/> if no place counts.</summary>
    public long Lowest => _nodes[1];

    /// <summary>Nodes that were looked at, for tests.</summary>
    internal long Steps { get; private set; }

    private int Width => _nodes.Length / 2;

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

    /// <summary>Where the lowest number is: of several places the first one from <paramref name="start"/> on, or else the first of all.</summary>
    public int FirstFrom(int start)
    {
        var node = Width + start;
        if (_nodes[node] == Lowest)
        {
            return start;
        }

        // Up to where there is one to the right, and down to it.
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
