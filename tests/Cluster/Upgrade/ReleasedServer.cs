using System.Collections.Concurrent;
using Bayou.TestKit;
using Xunit;

namespace Bayou.ClusterTests.Upgrade;

/// <summary>The servers as they were released. Each is built from the history of this repository once, and kept in <c>artifacts/released</c>.</summary>
public static class ReleasedServer
{
    public const string First = "92f1e50";
    public const string Second = "ea8adc9";
    public const string Third = "6c03ba55";
    public const string Fourth = "706cf279";

    private static readonly TimeSpan BuildBudget = TimeSpan.FromMinutes(10);

    /// <summary>Tests that run side by side may need the same release.</summary>
    private static readonly ConcurrentDictionary<string, Lazy<Task>> Builds = new(StringComparer.Ordinal);

    /// <summary>Executable of the released server. Skips the test where the history does not go back so far, as in a shallow clone.</summary>
    public static async Task<string> GetProgramAsync(string commit = First)
    {
        Assert.SkipUnless(Programs.Have("git"), "git is not installed; upgrades from the released server are not tested here.");
        var (exitCode, _) = await Programs.TryAsync(["git", "cat-file", "-e", commit + "^{commit}"], Sources.Folder);
        TestData.Require(exitCode == 0, $"This clone lacks the released commit {commit}; upgrades from it are not tested here. Fetch the whole history.");

        var root = (await Programs.RunAsync(["git", "rev-parse", "--show-toplevel"], Sources.Folder)).Trim();
        var kept = Path.Combine(root, "artifacts", "released", commit);
        if (!Directory.Exists(kept))
        {
            await Builds.GetOrAdd(commit, new Lazy<Task>(() => BuildAsync(root, commit, kept))).Value;
        }

        return Path.Combine(kept, "bayou");
    }

    /// <summary>The folder gets its name last, so that a build that breaks off is not taken for a whole one.</summary>
    private static async Task BuildAsync(string root, string commit, string kept)
    {
        using var sources = new TemporaryDirectory();
        var unfinished = kept + ".unfinished";
        await Programs.RunAsync(["git", "archive", "--output", sources.File("sources.tar"), commit], root);
        await Programs.RunAsync(["tar", "-xf", "sources.tar"], sources.Path);

        // A release names an older SDK and runtime than this machine needs to have. So this SDK builds it, and it gets its own runtime from NuGet.
        File.Delete(sources.File("global.json"));
        string[] build =
        [
            "dotnet", "build", "Silo/Silo.csproj", "-c", "Release", "-v", "quiet", "--use-current-runtime", "--self-contained",
            "-p:RunAnalyzers=false", "-p:TreatWarningsAsErrors=false", "-o", unfinished,
        ];
        await Programs.RunAsync(build, sources.Path, BuildBudget);
        Directory.Move(unfinished, kept);
    }
}
