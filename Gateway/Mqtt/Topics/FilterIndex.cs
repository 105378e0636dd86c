namespace Bayou.Gateway.Mqtt.Topics;

/// <summary>Finds the owners of the patterns that match a subject, by the rules of <see cref="TopicFilter.Matches"/>. Not thread-safe.</summary>
internal sealed class FilterIndex<T>
    where T : class
{
    private readonly Node _root = new();
    private readonly Stack<(Node Node, int Start)> _open = new();

    public bool IsEmpty => _root.IsEmpty;

    public void Add(string pattern, T owner)
    {
        var node = _root;
        foreach (var token in pattern.Split('.'))
        {
            node.Children ??= new(StringComparer.Ordinal);
            node = node.Children.TryGetValue(token, out var child) ? child : node.Children[token] = new Node();
        }

        node.Add(owner);
    }

    public void Remove(string pattern, T owner)
    {
        var tokens = pattern.Split('.');
        List<Node> path = [_root];
        foreach (var token in tokens)
        {
            if (path[^1].Find(token) is not { } child)
            {
                return;
            }

            path.Add(child);
        }

        path[^1].Remove(owner);
        for (var depth = tokens.Length; depth > 0 && path[depth].IsEmpty; depth--)
        {
            path[depth - 1].Children!.Remove(tokens[depth - 1]);
        }
    }

    /// <summary>Adds the owners to a list, each once for every pattern of it that matches.</summary>
    public void Find(string subject, List<T> found)
    {
        // With a stack of its own, since a client chooses how deep the tree is.
        _open.Push((_root, 0));
        while (_open.TryPop(out var place))
        {
            var (node, start) = place;
            if (start > subject.Length)
            {
                node.AddOwnersTo(found);
                continue;
            }

            var end = subject.IndexOf('.', start) is >= 0 and var dot ? dot : subject.Length;
            Visit(node.Find(subject.AsSpan(start, end - start)), end + 1);
            if (start > 0 || !subject.StartsWith('$'))
            {
                Visit(node.Find("*"), end + 1);
                node.Find(">")?.AddOwnersTo(found);
            }
        }
    }

    private void Visit(Node? node, int start)
    {
        if (node is not null)
        {
            _open.Push((node, start));
        }
    }

    private sealed class Node
    {
        /// <summary>Most patterns have one owner, which needs no set.</summary>
        private T? _first;

        private HashSet<T>? _others;

        public Dictionary<string, Node>? Children { get; set; }

        public bool IsEmpty => Children is not { Count: > 0 } && _first is null && _others is not { Count: > 0 };

        public Node? Find(ReadOnlySpan<char> token) =>
            Children is not null && Children.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(token, out var child) ? child : null;

        public void Add(T owner)
        {
            if (_first is null && _others is null)
            {
                _first = owner;
            }
            else if (!owner.Equals(_first))
            {
                (_others ??= []).Add(owner);
            }
        }

        public void Remove(T owner)
        {
            _first = owner.Equals(_first) ? null : _first;
            _others?.Remove(owner);
        }

        public void AddOwnersTo(List<T> found)
        {
            if (_first is not null)
            {
                found.Add(_first);
            }

            if (_others is not null)
            {
                found.AddRange(_others);
            }
        }
    }
}
