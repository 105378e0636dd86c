using Xunit;

namespace Bayou.Unit.Tidy;

/// <summary>
/// The folders of a project form no cycle, however long, so that they have an order in which they can be read. That holds at every depth. The files beside the
/// folders count as none: they hold what a project offers to others, which its folders both implement and use.
/// </summary>
public sealed class FolderTests
{
    public static TheoryData<string> Projects => [.. ProjectTests.Names.Where(static project => FoldersOf(project).Count > 1)];

    [Theory]
    [MemberData(nameof(Projects))]
    public void FoldersOfAProject_FormNoCycle(string project)
    {
        foreach (var siblings in FoldersOf(project).GroupBy(static folder => folder[..folder.LastIndexOf('.')], StringComparer.Ordinal))
        {
            var uses = CompiledUses.Of(project).Select(use => new FolderUse(FolderOf(use.User), FolderOf(use.Used), use)).ToList();

            // A folder whose namespace has another name would escape the check.
            Assert.Empty(siblings.Except(uses.Select(static use => use.User)));
            var cycle = FindCycle(uses.Where(static use => use.User != use.Used && use is { User: not "", Used: not "" }));
            Assert.True(cycle.Count == 0, string.Join('\n', cycle.Select(static use => $"{use.Types.User} uses {use.Types.Used}")));

            string FolderOf(string type) => siblings.FirstOrDefault(folder => type.StartsWith(folder + ".", StringComparison.Ordinal)) ?? "";
        }
    }

    [Theory]
    [InlineData("ab bc ac", "")]
    [InlineData("ab ba", "ab ba")]
    [InlineData("xa ab bc cd da by", "ab bc cd da")]
    [InlineData("ab bc ca cb", "bc cb")]
    public void ShortestCycle_IsNamed(string uses, string expected)
    {
        var cycle = FindCycle(uses.Split(' ').Select(static use => new FolderUse(use[..1], use[1..], default)));
        Assert.Equal(expected, string.Join(' ', cycle.Select(static use => use.User + use.Used)));
    }

    /// <summary>The folders with code, at any depth, by their namespaces.</summary>
    private static HashSet<string> FoldersOf(string project)
    {
        var root = ProjectTests.PathOf(project)[..^$"{project}.csproj".Length];
        return SourceTree.Files(".cs").Where(path => path.StartsWith(root, StringComparison.Ordinal)).Select(path => path[root.Length..].Split('/'))
            .SelectMany(parts => Enumerable.Range(1, parts.Length - 1).Select(depth => $"Bayou.{project}.{string.Join('.', parts[..depth])}"))
            .ToHashSet(StringComparer.Ordinal);
    }

    /// <summary>The shortest cycle, which is the easiest to cut; empty if there is none.</summary>
    private static List<FolderUse> FindCycle(IEnumerable<FolderUse> uses)
    {
        var byUser = uses.DistinctBy(static use => (use.User, use.Used)).ToLookup(static use => use.User, StringComparer.Ordinal);
        var paths = new Queue<List<FolderUse>>(byUser.SelectMany(static group => group).Select(static use => new List<FolderUse> { use }));
        var reached = new HashSet<(string From, string To)>();
        while (paths.TryDequeue(out var path))
        {
            if (path[0].User == path[^1].Used)
            {
                return path;
            }

            foreach (var next in reached.Add((path[0].User, path[^1].Used)) ? byUser[path[^1].Used] : [])
            {
                paths.Enqueue([.. path, next]);
            }
        }

        return [];
    }

    private sealed record FolderUse(string User, string Used, TypeUse Types);
}
