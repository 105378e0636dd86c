using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Gateway.JetStream.SuperClusters;

/// <summary>
/// All streams of the super-cluster, as one cluster sees them at one moment. Where two have one name or a subject in common, the cluster's clients get its own
/// stream, or else the older one. Immutable.
/// </summary>
public sealed class DirectoryView
{
    private static readonly Comparer<DirectoryEntry> ByAge = Comparer<DirectoryEntry>.Create(
        static (one, other) => one.Created != other.Created ? one.Created.CompareTo(other.Created) : string.CompareOrdinal(one.Home, other.Home));

    private readonly Dictionary<string, DirectoryEntry> _chosen = new(StringComparer.Ordinal);
    private readonly Dictionary<string, List<DirectoryEntry>> _preferred = new(StringComparer.Ordinal);
    private readonly List<DirectoryConflict> _conflicts = [];
    private readonly ILookup<string, DirectoryEntry> _accounts;
    private readonly ILookup<string, DirectoryEntry> _mirrors;
    private readonly ILookup<string, DirectoryEntry> _moved;

    /// <param name="own">The name of the cluster that looks.</param>
    /// <param name="listed">The entries in the lists of all clusters.</param>
    internal DirectoryView(string own, IEnumerable<DirectoryEntry> listed)
    {
        Own = own;

        // While a stream moves, both of its homes may list it.
        Entries =
        [
            .. listed.GroupBy(static entry => (entry.Key, entry.Created))
                .SelectMany(static same => same.Where(entry => !same.Any(other => other.Succeeds(entry))))
                .DistinctBy(static entry => (entry.Key, entry.Home))
                .OrderBy(static entry => entry.Key, StringComparer.Ordinal).ThenBy(static entry => entry, ByAge),
        ];
        foreach (var namesakes in Entries.GroupBy(static entry => entry.Key, StringComparer.Ordinal))
        {
            var oldest = namesakes.First();
            _chosen[oldest.Key] = namesakes.FirstOrDefault(entry => entry.Home == own) ?? oldest;
            _conflicts.AddRange(namesakes.Skip(1).Select(younger => new DirectoryConflict(oldest, younger)));
        }

        _accounts = Entries.ToLookup(static entry => entry.Account, StringComparer.Ordinal);
        _moved = Entries.Where(static entry => entry.Generation > 0).ToLookup(static entry => entry.Key, StringComparer.Ordinal);
        _mirrors = Chosen.Where(static entry => entry.Mirror is not null)
            .ToLookup(static entry => ChannelKey.PrefixOf(entry.Account) + entry.Mirror, StringComparer.Ordinal);
        foreach (var account in _accounts.Where(static entries => entries.Any(entry => entry.Home != entries.First().Home)))
        {
            FindOverlaps(account);
        }
    }

    /// <summary>The name of the cluster that looks.</summary>
    public string Own { get; }

    /// <summary>The streams of all clusters, by key and age.</summary>
    public IReadOnlyList<DirectoryEntry> Entries { get; }

    public IReadOnlyList<DirectoryConflict> Conflicts => _conflicts;

    /// <summary>The stream that this cluster's clients see under each key.</summary>
    internal IEnumerable<DirectoryEntry> Chosen => _chosen.Values;

    /// <summary>Finds the stream that this cluster's clients see under a key; null for none.</summary>
    public DirectoryEntry? Find(string key) => _chosen.GetValueOrDefault(key);

    /// <summary>Finds the moved streams with a key, including those that are hidden from this cluster's clients.</summary>
    internal IEnumerable<DirectoryEntry> FindMoved(string key) => _moved[key];

    /// <summary>Finds the streams of an account in the other clusters, including those that are hidden from this cluster's clients.</summary>
    internal IEnumerable<DirectoryEntry> FindElsewhere(string account) => _accounts[account].Where(entry => entry.Home != Own);

    internal IEnumerable<DirectoryEntry> FindMirrors(string key) => _mirrors[key];

    /// <summary>
    /// Why one of this cluster's streams cannot move; null if it can. A work queue or interest stream tracks a mirror or source in its own cluster differently
    /// from a remote one, and during the move would drop messages that are not copied yet.
    /// </summary>
    internal string? FindObstacleToMove(string key)
    {
        var copying =
            from copy in _accounts[ChannelKey.Parse(key).Account]
            from name in (copy.Sources ?? []).Select(static source => source.Name).Append(copy.Mirror).OfType<string>()
            let origin = Find(ChannelKey.PrefixOf(copy.Account) + name)
            where origin is { RemovesAcknowledged: true } && (copy.Key == key || origin.Key == key)
            select $"stream {copy.Name} copies stream {origin.Name}, whose acks remove messages";
        return _conflicts.Find(conflict => conflict.Older.Key == key || conflict.Younger.Key == key)?.ToString() ?? copying.FirstOrDefault();
    }

    /// <summary>Finds the subjects of other streams that overlap this one's and take precedence over it.</summary>
    internal IEnumerable<string> FindPreferredSubjects(string key) => _preferred.GetValueOrDefault(key, []).SelectMany(static entry => entry.Subjects);

    private void FindOverlaps(IEnumerable<DirectoryEntry> entries)
    {
        var index = new SubjectIndex<DirectoryEntry>();
        foreach (var younger in entries.Order(ByAge))
        {
            var overlapping = younger.Subjects.SelectMany(index.FindOverlapping).Distinct();
            foreach (var older in overlapping.Where(older => older.Home != younger.Home && older.Key != younger.Key))
            {
                _conflicts.Add(new DirectoryConflict(older, younger));
                var (winner, loser) = younger.Home == Own ? (younger, older) : (older, younger);
                if (Find(winner.Key) == winner && Find(loser.Key) == loser)
                {
                    _preferred[loser.Key] = [.. _preferred.GetValueOrDefault(loser.Key, []), winner];
                }
            }

            foreach (var subject in younger.Subjects)
            {
                index.Add(subject, younger);
            }
        }
    }

    /// <summary>A tree of patterns, so that the search for overlaps does not compare each stream with every other.</summary>
    private sealed class SubjectIndex<T>
    {
        private readonly Dictionary<string, SubjectIndex<T>> _children = new(StringComparer.Ordinal);
        private readonly List<T> _owners = [];

        public void Add(string subject, T owner)
        {
            var node = this;
            foreach (var token in subject.Split('.'))
            {
                node = node._children.TryGetValue(token, out var child) ? child : node._children[token] = new();
            }

            node._owners.Add(owner);
        }

        public List<T> FindOverlapping(string subject)
        {
            // No recursion, since a subject may have thousands of tokens.
            var (tokens, found, due) = (subject.Split('.'), new List<T>(), new Stack<(SubjectIndex<T> Node, int Depth)>([(this, 0)]));
            while (due.TryPop(out var next))
            {
                var (node, depth) = next;
                var token = depth < tokens.Length ? tokens[depth] : tokens[^1] == ">" ? ">" : null;
                found.AddRange(depth >= tokens.Length ? node._owners : []);
                found.AddRange(token is not null && node._children.TryGetValue(">", out var rest) ? rest._owners : []);
                var children = token switch
                {
                    null => [],
                    "*" or ">" => node._children.Where(static child => child.Key != ">").Select(static child => child.Value),
                    _ => new[] { node._children.GetValueOrDefault(token), node._children.GetValueOrDefault("*") }.OfType<SubjectIndex<T>>(),
                };
                foreach (var child in children)
                {
                    due.Push((child, depth + 1));
                }
            }

            return found;
        }
    }
}
