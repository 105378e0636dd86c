using Bayou.TestKit;
using Xunit;

namespace Bayou.ClusterTests.Upgrade;

/// <summary>The servers as they were released, each built from the history of this repository once for all tests.</summary>
public sealed class ReleasedServer : IDisposable
{
    public const string First = "92f1e50";
    public const string Second = "ea8adc9";
    public const string Third = "6c03ba55";

    private static readonly TimeSpan BuildBudget = TimeSpan.FromMinutes(10);

    private readonly TemporaryDirectory _directory = new();
    private readonly Dictionary<string, string> _programs = [];

    /// <summary>Executable of the released server. Skips the test where the history does not go back so far, as in a shallow clone.</summary>
    public async Task<string> GetProgramAsync(string commit = First)
    {
        if (!_programs.TryGetValue(commit, out var program))
        {
            Assert.SkipUnless(Programs.Have("git"), "git is not installed; upgrades from the released server are not tested here.");
            var (exitCode, _) = await Programs.TryAsync(["git", "cat-file", "-e", commit + "^{commit}"], Sources.Folder);
            TestData.Require(exitCode == 0, $"This clone lacks the released commit {commit}; upgrades from it are not tested here. Fetch the whole history.");

            var root = (await Programs.RunAsync(["git", "rev-parse", "--show-toplevel"], Sources.Folder)).Trim();
            var folder = Directory.CreateDirectory(_directory.File(commit)).FullName;
            await Programs.RunAsync(["git", "archive", "--output", Path.Combine(folder, "sources.tar"), commit], root);
            await Programs.RunAsync(["tar", "-xf", "sources.tar"], folder);
            string[] build = ["dotnet", "build", "Silo/Silo.csproj", "-c", "Release", "-v", "quiet", "-p:RunAnalyzers=false", "-o", "server"];
            await Programs.RunAsync(build, folder, BuildBudget);
            _programs[commit] = program = Path.Combine(folder, "server", "bayou");
        }

        return program;
    }

    public void Dispose() => _directory.Dispose();
}
