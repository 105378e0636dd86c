using System.Text;

namespace Bayou.Storage.Subjects;

/// <summary>
/// Finds the items whose filters match a subject. It is a tree of the patterns' tokens, so filters that do not match cost nothing. One thread at a time.
/// </summary>
public sealed class FilterTree<T>
    where T : notnull
{
    private const char Separator = '.';

    private readonly Node _root = new();

    public void Add(SubjectFilter filter, T item)
    {
        foreach (var pattern in filter.Patterns)
        {
            var node = _root;
            foreach (var token in Encoding.UTF8.GetString(pattern).Split(Separator))
            {
                node.Children ??= new Dictionary<string, Node>(StringComparer.Ordinal);
                if (!node.Children.TryGetValue(token, out var child))
                {
                    node.Children.Add(token, child = new Node());
                }

                node = child;
            }

            node.Items.Add(item);
        }
    }

    public void Remove(SubjectFilter filter, T item)
    {
        foreach (var pattern in filter.Patterns)
        {
            Remove(_root, Encoding.UTF8.GetString(pattern).Split(Separator), item);
        }
    }

    /// <summary>Adds the items whose filters match the subject to a list, once per matching pattern.</summary>
    public void Find(ReadOnlySpan<byte> subject, List<T> found)
    {
        if (_root.Children is null)
        {
            return;
        }

        Span<char> text = stackalloc char[256];
        text = subject.Length <= text.Length ? text : new char[subject.Length];
        Find(_root, text[..Encoding.UTF8.GetChars(subject, text)], found);
    }

    /// <summary>The items whose filters have a subject in common with this filter, once per pair of overlapping patterns.</summary>
    public IEnumerable<T> FindOverlapping(SubjectFilter filter) =>
        filter.Patterns.SelectMany(pattern => FindOverlapping(_root, Encoding.UTF8.GetString(pattern).Split(Separator), place: 0));

    private static IEnumerable<T> FindOverlapping(Node node, string[] tokens, int place)
    {
        if (place == tokens.Length)
        {
            return node.Items;
        }

        var children = node.Children ?? [];
        if (tokens[place] == ">")
        {
            return children.Values.SelectMany(child => child.Items.Concat(FindOverlapping(child, tokens, place)));
        }

        var names = tokens[place] == "*" ? children.Keys : (IEnumerable<string>)[tokens[place], "*", ">"];
        return names.Where(children.ContainsKey).SelectMany(name => name == ">" ? children[name].Items : FindOverlapping(children[name], tokens, place + 1));
    }

    private static void Remove(Node node, ReadOnlySpan<string> tokens, T item)
    {
        if (tokens.IsEmpty)
        {
            node.Items.Remove(item);
        }
        else if (node.Children?.TryGetValue(tokens[0], out var child) == true)
        {
            Remove(child, tokens[1..], item);
            if (child.Items.Count == 0 && child.Children is null or { Count: 0 })
            {
                node.Children.Remove(tokens[0]);
            }
        }
    }

    private static void Find(Node node, ReadOnlySpan<char> subject, List<T> found)
    {
        if (node.Children is not { } children)
        {
            return;
        }

        if (children.TryGetValue(">", out var rest))
        {
            found.AddRange(rest.Items);
        }

        var dot = subject.IndexOf(Separator);
        var token = dot < 0 ? subject : subject[..dot];
        Follow(children.GetValueOrDefault("*"), subject, dot, found);
        if (children.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(token, out var same))
        {
            Follow(same, subject, dot, found);
        }
    }

    private static void Follow(Node? node, ReadOnlySpan<char> subject, int dot, List<T> found)
    {
        if (node is not null && dot >= 0)
        {
            Find(node, subject[(dot + 1)..], found);
        }
        else if (node is not null)
        {
            found.AddRange(node.Items);
        }
    }

    private sealed class Node
    {
        public Dictionary<string, Node>? Children { get; set; }

        /// <summary>Items with a pattern that ends at this node.</summary>
        public HashSet<T> Items { get; } = [];
    }
}
