using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Metadata;

/// <summary>
/// Records which stream owns which subjects, in a token tree per account, so that checking whether a subject is taken costs no more with many streams than with
/// few. No two subjects in a tree overlap, unless they belong to the same stream.
/// </summary>
internal sealed class StreamSubjects
{
    private readonly Dictionary<string, Node> _accounts = new(StringComparer.Ordinal);

    public void Add(IEnumerable<string> subjects, string owner)
    {
        foreach (var subject in subjects)
        {
            var node = RootOf(owner);
            foreach (var token in subject.Split('.'))
            {
                node.Children ??= new Dictionary<string, Node>(StringComparer.Ordinal);
                if (!node.Children.TryGetValue(token, out var child))
                {
                    node.Children.Add(token, child = new Node());
                }

                node = child;
            }

            node.Owner = owner;
        }
    }

    public void Remove(IEnumerable<string> subjects, string owner)
    {
        foreach (var subject in subjects)
        {
            Remove(RootOf(owner), subject.Split('.'));
        }
    }

    public void Clear() => _accounts.Clear();

    /// <summary>Another stream of the owner's account whose subjects overlap these; null if there is none.</summary>
    public string? FindOther(IEnumerable<string> subjects, string owner) =>
        subjects.Select(subject => FindOther(RootOf(owner), subject.Split('.'), owner)).FirstOrDefault(static other => other is not null);

    private Node RootOf(string owner)
    {
        var account = ChannelKey.Parse(owner).Account;
        return _accounts.TryGetValue(account, out var root) ? root : _accounts[account] = new Node();
    }

    private static void Remove(Node node, ReadOnlySpan<string> tokens)
    {
        if (tokens.IsEmpty)
        {
            node.Owner = null;
        }
        else if (node.Children?.TryGetValue(tokens[0], out var child) == true)
        {
            Remove(child, tokens[1..]);
            if (child.Owner is null && child.Children is null or { Count: 0 })
            {
                node.Children.Remove(tokens[0]);
            }
        }
    }

    private static string? FindOther(Node node, ReadOnlySpan<string> tokens, string owner)
    {
        if (tokens.IsEmpty)
        {
            return node.Owner == owner ? null : node.Owner;
        }

        if (node.Children is not { } children)
        {
            return null;
        }

        if (tokens[0] == ">")
        {
            return children.Values.Select(child => child.AnyOther(owner)).FirstOrDefault(static other => other is not null);
        }

        if (children.TryGetValue(">", out var all) && all.Owner != owner)
        {
            return all.Owner;
        }

        if (tokens[0] != "*")
        {
            return (children.TryGetValue(tokens[0], out var same) ? FindOther(same, tokens[1..], owner) : null)
                ?? (children.TryGetValue("*", out var any) ? FindOther(any, tokens[1..], owner) : null);
        }

        foreach (var child in children.Values)
        {
            if (FindOther(child, tokens[1..], owner) is { } other)
            {
                return other;
            }
        }

        return null;
    }

    private sealed class Node
    {
        public Dictionary<string, Node>? Children { get; set; }

        /// <summary>The stream that owns the subject ending at this node.</summary>
        public string? Owner { get; set; }

        public string? AnyOther(string owner) => Owner is not null && Owner != owner
            ? Owner
            : Children?.Values.Select(child => child.AnyOther(owner)).FirstOrDefault(static other => other is not null);
    }
}
