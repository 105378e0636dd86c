using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Load;

/// <summary>The script that holds two builds against each other, with stand-ins for the servers, for curl and for the load tool.</summary>
[Trait("Kind", "Process")]
[Trait("Stage", "extended")]
public sealed class BesideScriptTests
{
    /// <summary>The new build is twice as fast in the first run of the load tool, and level in the later ones.</summary>
    private const string LoadTool = """
        [ -e "$0.ran" ] && ratio=1 || ratio=2
        touch "$0.ran"
        echo "A: request (request -n 1200 @ server)"
        echo "requests $ratio $ratio $ratio $ratio $ratio $ratio req/s"
        """;

    [Theory]
    [InlineData("", "2.00")]
    [InlineData("1", "1.00")]
    public async Task FirstRun_CountsOnlyOnServersThatNeedNotBeWarm(string warm, string ratio)
    {
        var (exitCode, output) = await RunAsync(LoadTool, $"WARM={warm}", "leaf");

        Assert.True(exitCode == 0, output);
        Assert.Matches($"leaf: request -n 1200 +1 +{ratio}", output);
    }

    [Fact]
    public async Task OrderThatFailsOnce_GivesNoRatio()
    {
        var (exitCode, output) = await RunAsync("""[ -e "$0.ran" ] && echo ordered 1000 || { touch "$0.ran"; exit 1; }""", "ONLY=order", "one");

        Assert.True(exitCode != 0, output);
    }

    private static async Task<(int ExitCode, string Output)> RunAsync(string loadTool, string variable, string setUp)
    {
        using var folder = new TemporaryDirectory();
        foreach (var (name, text) in new[] { ("curl", "true"), ("bayou", "true"), ("load", loadTool) })
        {
            await File.WriteAllTextAsync(folder.File(name), $"#!/bin/sh\n{text}\n", TestContext.Current.CancellationToken);
            await Programs.RunAsync(["chmod", "+x", folder.File(name)]);
        }

        return await Programs.TryAsync(
            [
                "env", $"PATH={folder.Path}:{Environment.GetEnvironmentVariable("PATH")}", variable, "PAIRS=1",
                Path.Combine(RepositoryRoot.Path, "bench", "beside.sh"), "bayou", "bayou", "load", setUp,
            ],
            folder.Path);
    }
}
