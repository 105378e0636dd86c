using System.Text;

namespace Bayou.Records;

/// <summary>
/// Items filed under patterns, found by a subject or by another pattern according to <see cref="Wildcards"/>. It is a tree of the patterns' tokens, so
/// patterns that do not match cost nothing. Clients choose its depth, so nothing here recurses. One thread at a time.
/// </summary>
public sealed class PatternTree<T>
    where T : class
{
    private const char Separator = '.';

    private readonly Node _root = new();

    /// <summary>The branches that a search still has to follow, each with the start of its next token. Kept so that a search allocates nothing.</summary>
    private readonly Stack<(Node Node, int Start)> _branches = new();

    public bool IsEmpty => _root.IsEmpty;

    public void Add(ReadOnlySpan<char> pattern, T item)
    {
        var node = _root;
        foreach (var token in pattern.Split(Separator))
        {
            node = node.GetOrAddChild(pattern[token]);
        }

        node.Add(item);
    }

    /// <summary>Removes an item from a pattern, together with the nodes that only this pattern needed.</summary>
    public void Remove(ReadOnlySpan<char> pattern, T item)
    {
        // The deepest node that another pattern shares, and the token under which this pattern branches off.
        var (node, shared, branch) = (_root, _root, default(Range));
        foreach (var token in pattern.Split(Separator))
        {
            if (node == _root || node.HasItems || node.ChildCount > 1)
            {
                (shared, branch) = (node, token);
            }

            if (node.FindChild(pattern[token]) is not { } child)
            {
                return;
            }

            node = child;
        }

        node.Remove(item);
        if (node.IsEmpty)
        {
            shared.RemoveChild(pattern[branch]);
        }
    }

    /// <summary>Adds the items whose patterns match a subject in UTF-8 to a list, once for each such pattern.</summary>
    public void Find(ReadOnlySpan<byte> subject, List<T> found)
    {
        if (!IsEmpty)
        {
            Span<char> text = stackalloc char[256];
            text = subject.Length <= text.Length ? text : new char[subject.Length];
            Find(text[..Encoding.UTF8.GetChars(subject, text)], found);
        }
    }

    /// <summary>Adds the items whose patterns match a subject to a list, once for each such pattern.</summary>
    /// <param name="subject">A wildcard in it is an ordinary token.</param>
    /// <param name="found">Receives the items.</param>
    /// <param name="skipsLeadingWildcards">Leaves out the patterns that begin with a wildcard.</param>
    public void Find(ReadOnlySpan<char> subject, List<T> found, bool skipsLeadingWildcards = false)
    {
        _branches.Push((_root, 0));
        while (_branches.TryPop(out var branch))
        {
            var (node, start) = branch;
            if (start > subject.Length)
            {
                node.AddItemsTo(found);
                continue;
            }

            var token = TokenAt(subject, start);
            var next = start + token.Length + 1;
            if (node.FindLiteral(token) is { } same)
            {
                _branches.Push((same, next));
            }

            if (start > 0 || !skipsLeadingWildcards)
            {
                node.Rest?.AddItemsTo(found);
                if (node.One is { } one)
                {
                    _branches.Push((one, next));
                }
            }
        }
    }

    /// <summary>The items whose patterns have a subject in common with this one, once for each such pattern. The tree must not change meanwhile.</summary>
    public IEnumerable<T> FindOverlapping(string pattern)
    {
        var branches = new Stack<(Node Node, int Start)>([(_root, 0)]);
        while (branches.TryPop(out var branch))
        {
            var (node, start) = branch;
            if (start <= pattern.Length)
            {
                PushOverlapping(node, pattern, start, branches);
                continue;
            }

            foreach (var item in node.Items)
            {
                yield return item;
            }
        }
    }

    /// <summary>Pushes the children that overlap with the token at <paramref name="start"/>. A start beyond the pattern's end marks a result.</summary>
    private static void PushOverlapping(Node node, ReadOnlySpan<char> pattern, int start, Stack<(Node Node, int Start)> branches)
    {
        var token = TokenAt(pattern, start);
        var (next, end, isRest) = (start + token.Length + 1, pattern.Length + 1, token is ">");
        Push(node.One);
        if (token is "*" or ">")
        {
            foreach (var child in node.Literals)
            {
                Push(child);
            }
        }
        else
        {
            Push(node.FindLiteral(token));
        }

        if (node.Rest is { } rest)
        {
            branches.Push((rest, end));
        }

        void Push(Node? child)
        {
            if (child is null)
            {
                return;
            }

            // A ">" may end at the child, or go on below it.
            if (isRest)
            {
                branches.Push((child, start));
            }

            branches.Push((child, next));
        }
    }

    private static ReadOnlySpan<char> TokenAt(ReadOnlySpan<char> text, int start) =>
        text[start..].IndexOf(Separator) is >= 0 and var length ? text.Slice(start, length) : text[start..];

    private sealed class Node
    {
        private Dictionary<string, Node>? _literals;

        /// <summary>Most patterns have one item, which needs no set.</summary>
        private T? _first;

        private HashSet<T>? _others;

        /// <summary>The child for <c>*</c>.</summary>
        public Node? One { get; private set; }

        /// <summary>The child for <c>&gt;</c>.</summary>
        public Node? Rest { get; private set; }

        public IEnumerable<Node> Literals => _literals?.Values ?? Enumerable.Empty<Node>();

        public int ChildCount => (_literals?.Count ?? 0) + (One is null ? 0 : 1) + (Rest is null ? 0 : 1);

        /// <summary>The items whose pattern ends at this node.</summary>
        public IEnumerable<T> Items => (_first is null ? [] : (IEnumerable<T>)[_first]).Concat(_others ?? []);

        public bool HasItems => _first is not null || _others is { Count: > 0 };

        public bool IsEmpty => !HasItems && ChildCount == 0;

        public Node? FindLiteral(ReadOnlySpan<char> token) =>
            _literals is not null && _literals.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(token, out var child) ? child : null;

        public Node? FindChild(ReadOnlySpan<char> token) => token switch
        {
            "*" => One,
            ">" => Rest,
            _ => FindLiteral(token),
        };

        public Node GetOrAddChild(ReadOnlySpan<char> token) => FindChild(token) ?? token switch
        {
            "*" => One = new Node(),
            ">" => Rest = new Node(),
            _ => (_literals ??= new(StringComparer.Ordinal))[token.ToString()] = new Node(),
        };

        public void RemoveChild(ReadOnlySpan<char> token)
        {
            switch (token)
            {
                case "*":
                    One = null;
                    break;
                case ">":
                    Rest = null;
                    break;
                default:
                    _literals?.GetAlternateLookup<ReadOnlySpan<char>>().Remove(token);
                    break;
            }
        }

        public void Add(T item)
        {
            if (!HasItems)
            {
                _first = item;
            }
            else if (!item.Equals(_first))
            {
                (_others ??= []).Add(item);
            }
        }

        public void Remove(T item)
        {
            if (item.Equals(_first))
            {
                _first = null;
            }

            _others?.Remove(item);
        }

        public void AddItemsTo(List<T> found)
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
