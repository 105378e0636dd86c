using System.Collections.Concurrent;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Streams;

/// <summary>The streams of the cluster, by name and in the order of their changes. The metadata's worker writes; any thread reads.</summary>
internal sealed class StreamTable
{
    /// <summary>Removals that are remembered for gateways. A gateway that is further behind gets all streams, once for all these removals.</summary>
    private const int MaxRemoved = 16;

    private readonly ConcurrentDictionary<string, StreamSettings> _byName = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, StreamSettings> _withFeeds = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, StreamSettings> _moving = new(StringComparer.Ordinal);

    /// <summary>Gateways ask for the changes after each change, so finding them must not take a walk over all streams.</summary>
    private readonly SortedSet<(ulong Version, string Name)> _byVersion = new(Comparer<(ulong Version, string Name)>.Create(
        static (one, other) => one.Version != other.Version ? one.Version.CompareTo(other.Version) : string.CompareOrdinal(one.Name, other.Name)));

    private readonly Queue<StreamVersion> _removed = [];
    private readonly Lock _gate = new();
    private StreamSettings[]? _sorted;
    private ulong _newest;
    private ulong _complete;

    /// <summary>All streams, in order of their names. The array is shared until the next change, since a list asks for it with every page.</summary>
    public StreamSettings[] All
    {
        get
        {
            lock (_gate)
            {
                return _sorted ??= [.. _byName.Values.OrderBy(static stream => stream.Name, StringComparer.Ordinal)];
            }
        }
    }

    /// <summary>The streams that mirror or source others.</summary>
    public IEnumerable<StreamSettings> WithFeeds => _withFeeds.Select(static entry => entry.Value);

    /// <summary>The streams that move from or to another cluster.</summary>
    public IEnumerable<StreamSettings> Moving => _moving.Select(static entry => entry.Value);

    public StreamSettings? Find(string name) => _byName.GetValueOrDefault(name);

    public void Put(StreamSettings stream)
    {
        lock (_gate)
        {
            if (Find(stream.Name) is { } former)
            {
                _byVersion.Remove((former.Version, former.Name));
            }

            _byName[stream.Name] = stream;
            _sorted = null;
            _byVersion.Add((stream.Version, stream.Name));
            _newest = Math.Max(_newest, stream.Version);
            List(_withFeeds, stream, StreamCopiers.Copies(stream));
            List(_moving, stream, stream.Move is not null);
        }
    }

    /// <summary>Removes a stream, unless another one has taken its name.</summary>
    public void Remove(StreamSettings? stream)
    {
        lock (_gate)
        {
            if (stream is not null && _byName.TryRemove(KeyValuePair.Create(stream.Name, stream)))
            {
                _byVersion.Remove((stream.Version, stream.Name));
                _withFeeds.TryRemove(stream.Name, out _);
                _moving.TryRemove(stream.Name, out _);
                _sorted = null;
                _removed.Enqueue(new StreamVersion(stream.Name, stream.Version));
                if (_removed.Count > MaxRemoved)
                {
                    _removed.Dequeue();
                }
            }
        }
    }

    /// <summary>The streams that were removed last; null if not that many are remembered.</summary>
    public StreamVersion[]? LastRemoved(int count)
    {
        lock (_gate)
        {
            return count <= _removed.Count ? [.. _removed.Skip(_removed.Count - count)] : null;
        }
    }

    /// <summary>Ends a round of changes. Within a round the streams are not put in the order of their versions.</summary>
    public void Complete()
    {
        lock (_gate)
        {
            _complete = _newest;
        }
    }

    /// <summary>The streams that are newer than a version, the number of all streams, and the version up to which no change is missing.</summary>
    public (StreamSettings[] Changed, int Count, ulong Version) Since(ulong version)
    {
        lock (_gate)
        {
            StreamSettings[] changed = _byVersion.Count == 0 || _byVersion.Max.Version <= version
                ? []
                : [.. _byVersion.GetViewBetween((version + 1, ""), _byVersion.Max).Select(entry => _byName[entry.Name])];
            return (changed, _byVersion.Count, Math.Max(version, _complete));
        }
    }

    private static void List(ConcurrentDictionary<string, StreamSettings> list, StreamSettings stream, bool belongs)
    {
        if (belongs)
        {
            list[stream.Name] = stream;
        }
        else
        {
            list.TryRemove(stream.Name, out _);
        }
    }
}
