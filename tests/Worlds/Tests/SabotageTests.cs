using Bayou.TestKit;
using Bayou.Worlds.Surface;
using Xunit;

namespace Bayou.Worlds.Tests;

/// <summary>Simulated worlds take the thread pool over, so these tests start the program again.</summary>
[Trait("Kind", "Process")]
public sealed class SabotageTests
{
    [Fact]
    public async Task EachBuiltInFault_IsAFinding()
    {
        var (_, output) = await Programs.TryAsync(["dotnet", typeof(SabotageTests).Assembly.Location, Sabotage.Verb], timeout: TimeSpan.FromMinutes(3));

        Assert.Equal(
            [
                "sound: nothing",
                "quits: server: ends by itself, It stops without a reason.",
                "start: server: ends by itself, FormatException Start is broken",
                "stop: server: logs FormatException Stop is broken",
                "early stop: server: ends by itself, FormatException EarlyStop is broken",
                "disposal: server: ends by itself, FormatException Disposal is broken",
                "forgets: process: leaves FormatException in a task that nothing awaits",
                "keeps: process: leaves FormatException in a task that nothing awaits",
                "last moment: nothing",
                "kept world: world: is kept after its end",
                "late finalizer: nothing",
                "killed while its silo stops: nothing",
                "service: server: logs FormatException The loop is broken",
                "exit codes of run: 0, 1",
                "removal: server: ends by itself, It stops for a removal.",
                "second removal: server: ends by itself, It stops for a removal.",
                "copy: operator: /healthz is never 200 after a restore",
                "backup in Restores: backup of a stream: fails after the faults",
                "backup in Buckets: backup of a stream: fails after the faults",
                "backup in Objects: backup of a stream: fails after the faults",
                "backup in Jobs: backup of a stream: fails after the faults",
            ],
            output.Trim().ReplaceLineEndings("\n").Split('\n'));
    }

    [Fact]
    public async Task WorkloadThatNeverFits_EndsTheRun()
    {
        var (exitCode, output) = await Programs.TryAsync(
            ["dotnet", typeof(SabotageTests).Assembly.Location, "run", "--only", "Jobs", "--without", "Jobs"], timeout: TimeSpan.FromMinutes(1));

        Assert.Contains("fits Jobs", output, StringComparison.Ordinal);
        Assert.Equal(1, exitCode);
    }

    /// <summary>Coverlet is given no library to change, since other tests use them meanwhile.</summary>
    [Fact]
    public async Task ExitCodeOfTheWorlds_FailsTheirCoverage()
    {
        using var directory = new TemporaryDirectory();
        var (exitCode, output) = await Programs.TryAsync(
            [
                "dotnet", "msbuild", "tests/Worlds", "-t:Cover", "-nodeReuse:false", "-p:Configuration=Release", "-p:BuildProjectReferences=false",
                "-p:Seeds=none", "-p:Include=[None]*", $"-p:CoverletOutput={directory.File("lines.json")}",
            ],
            ServerSurface.Root);

        Assert.Contains("The worlds have ended with the exit code 1.", output, StringComparison.Ordinal);
        Assert.Equal(1, exitCode);
    }
}
