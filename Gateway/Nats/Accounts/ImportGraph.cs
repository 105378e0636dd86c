using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Records;

namespace Bayou.Gateway.Accounts;

/// <summary>
/// Finds cycles among the imports of all accounts. An import leads on to those imports of its exporter whose subjects overlap its own; a message on a path that
/// returns to its start would circle for ever. There may be thousands of imports, so each account has a tree of their subjects.
/// </summary>
internal sealed class ImportGraph
{
    private readonly Dictionary<(string Account, bool IsService), Node> _trees = [];

    public void Add(string importer, ImportOptions import)
    {
        if (!_trees.TryGetValue((importer, import.IsService), out var tree))
        {
            _trees[(importer, import.IsService)] = tree = new Node();
        }

        tree.Add(LocalTokens(import), import);
    }

    /// <summary>Whether an import leads back to itself through the imports in the graph. The import itself need not have been added.</summary>
    public bool IsInCycle(string importer, ImportOptions import)
    {
        var local = string.Join('.', LocalTokens(import));
        var seen = new HashSet<ImportOptions>(ReferenceEqualityComparer.Instance);
        var ahead = new Stack<ImportOptions>([import]);
        while (ahead.TryPop(out var next))
        {
            if (next.Account == importer && Wildcards.Intersect(local, next.Subject) is not null)
            {
                return true;
            }

            foreach (var further in FindNext(next))
            {
                if (seen.Add(further))
                {
                    ahead.Push(further);
                }
            }
        }

        return false;
    }

    /// <summary>Finds the exporter's own imports whose local subjects overlap the subject of this import.</summary>
    private List<ImportOptions> FindNext(ImportOptions import)
    {
        var found = new List<ImportOptions>();
        if (_trees.TryGetValue((import.Account, import.IsService), out var tree))
        {
            tree.Find(import.Subject.Split('.'), found);
        }

        return found;
    }

    /// <summary>Tokens of the subject in the importer's account, with placeholders such as <c>$1</c> turned into wildcards.</summary>
    private static string[] LocalTokens(ImportOptions import) =>
        [.. import.LocalSubject.Split('.').Select(static token => SubjectRenaming.IsPlace(token) ? "*" : token)];

    private sealed class Node
    {
        private readonly List<ImportOptions> _imports = [];
        private Dictionary<string, Node>? _children;

        public void Add(ReadOnlySpan<string> tokens, ImportOptions import)
        {
            if (tokens.IsEmpty)
            {
                _imports.Add(import);
                return;
            }

            _children ??= new Dictionary<string, Node>(StringComparer.Ordinal);
            if (!_children.TryGetValue(tokens[0], out var child))
            {
                _children[tokens[0]] = child = new Node();
            }

            child.Add(tokens[1..], import);
        }

        /// <summary>Finds the imports below this node whose subjects overlap a pattern.</summary>
        public void Find(ReadOnlySpan<string> tokens, List<ImportOptions> found)
        {
            if (tokens.IsEmpty)
            {
                found.AddRange(_imports);
                return;
            }

            foreach (var (token, child) in ChildrenLike(tokens[0]))
            {
                // A ">" on either side matches all remaining tokens of the other side.
                if (tokens[0] == ">" || token == ">")
                {
                    child.AddAll(found);
                }
                else
                {
                    child.Find(tokens[1..], found);
                }
            }
        }

        private void AddAll(List<ImportOptions> found)
        {
            found.AddRange(_imports);
            foreach (var (_, child) in ChildrenLike(">"))
            {
                child.AddAll(found);
            }
        }

        private IEnumerable<KeyValuePair<string, Node>> ChildrenLike(string token)
        {
            if (_children is not { } children)
            {
                return [];
            }

            return token is "*" or ">"
                ? children
                : new[] { token, "*", ">" }.Where(children.ContainsKey).Select(key => KeyValuePair.Create(key, children[key]));
        }
    }
}
