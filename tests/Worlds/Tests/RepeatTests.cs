using Bayou.TestKit;
using Xunit;

namespace Bayou.Worlds.Tests;

/// <summary>A seed gives the same world each time. Simulated worlds take the thread pool over, so these tests start the program again.</summary>
[Trait("Kind", "Process")]
public sealed class RepeatTests
{
    [Fact]
    public async Task Seed_GivesTheSameHashInAnotherProcessAndAfterOtherWorlds()
    {
        var (after, alone) = (await RunAsync(firstSeed: 1, seeds: 10), await RunAsync(firstSeed: 5, seeds: 6));

        Assert.Equal(after[4..], alone);
        Assert.Equal(10, after.Select(static line => line.Split(' ')[^1]).Distinct().Count());
    }

    private static async Task<string[]> RunAsync(int firstSeed, int seeds)
    {
        var (_, output) = await Programs.TryAsync(
            ["dotnet", typeof(RepeatTests).Assembly.Location, "run", "--first-seed", $"{firstSeed}", "--seeds", $"{seeds}"], timeout: TimeSpan.FromMinutes(10));
        var verdicts = Array.FindAll(output.Split('\n'), static line => line.StartsWith("seed ", StringComparison.Ordinal));
        Assert.True(verdicts.Length == seeds, output);
        return verdicts;
    }
}
