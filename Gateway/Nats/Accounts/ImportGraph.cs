using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Records;

namespace Bayou.Gateway.Accounts;

/// <summary>
/// Finds cycles among the imported services of all accounts. An import leads on to those of its exporter whose subjects overlap its own. Streams form none,
/// since their messages pass one import at most. There may be thousands of imports, so each account has a tree of their subjects.
/// </summary>
internal sealed class ImportGraph
{
    private readonly Dictionary<string, PatternTree<ImportOptions>> _trees = new(StringComparer.Ordinal);

    public void Add(string importer, ImportOptions import)
    {
        if (!import.IsService)
        {
            return;
        }

        if (!_trees.TryGetValue(importer, out var tree))
        {
            _trees[importer] = tree = new PatternTree<ImportOptions>();
        }

        tree.Add(LocalPattern(import), import);
    }

    /// <summary>Whether an import leads back to itself through the imports in the graph. The import itself need not have been added.</summary>
    public bool IsInCycle(string importer, ImportOptions import)
    {
        var local = LocalPattern(import);
        var seen = new HashSet<ImportOptions>(ReferenceEqualityComparer.Instance);
        var ahead = new Stack<ImportOptions>(import.IsService ? [import] : []);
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
    private IEnumerable<ImportOptions> FindNext(ImportOptions import) =>
        _trees.TryGetValue(import.Account, out var tree) ? tree.FindOverlapping(import.Subject) : [];

    /// <summary>The subject in the importer's account, with placeholders such as <c>$1</c> turned into wildcards.</summary>
    private static string LocalPattern(ImportOptions import) =>
        string.Join('.', import.LocalSubject.Split('.').Select(static token => SubjectRenaming.IsPlace(token) ? "*" : token));
}
