using Xunit;

namespace Bayou.Unit.Tidy;

/// <summary>
/// The folders of a project form no cycle, however long, so that they have an order in which they can be read. The files in the root of a project are no
/// folder: they hold what it offers to others, which its folders both implement and use.
/// </summary>
public sealed class FolderTests
{
    public static TheoryData<string> Projects => [.. ProjectTests.Names.Where(static project => FoldersOf(project).Count > 1)];

    [Theory]
    [MemberData(nameof(Projects))]
    public void FoldersOfAProject_FormNoCycle(string project)
    {
        var (root, folders) = ($"Bayou.{project}.", FoldersOf(project));
        var uses = CompiledUses.Of(project).Select(use => new FolderUse(FolderOf(use.User), FolderOf(use.Used), use)).ToList();

        // A folder whose namespace has another name would escape the check.
        Assert.Empty(folders.Except(uses.Select(static use => use.User)));
        var cycle = FindCycle(uses.Where(use => use.User != use.Used && folders.Contains(use.User) && folders.Contains(use.Used)));
        Assert.True(cycle.Count == 0, string.Join('\n', cycle.Select(static use => $"{use.User} -> {use.Used}: {use.Types.User} uses {use.Types.Used}")));

        string FolderOf(string type) => type.StartsWith(root, StringComparison.Ordinal) && type[root.Length..].Split('.') is [var name, _, ..] ? name : "";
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

    private static HashSet<string> FoldersOf(string project)
    {
        var root = ProjectTests.PathOf(project)[..^$"{project}.csproj".Length];
        return SourceTree.Files(".cs").Where(path => path.StartsWith(root, StringComparison.Ordinal) && path.IndexOf('/', root.Length) > 0)
            .Select(path => path[root.Length..].Split('/')[0]).ToHashSet(StringComparer.Ordinal);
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
