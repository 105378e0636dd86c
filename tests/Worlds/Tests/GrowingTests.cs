using Bayou.TestKit;
using Xunit;

namespace Bayou.Worlds.Tests;

/// <summary>Simulated worlds take the thread pool over, so this test starts the program again.</summary>
[Trait("Kind", "Process")]
public sealed class GrowingTests
{
    /// <summary>The real way would replace the program that runs the worlds.</summary>
    [Fact]
    public async Task ServerThatJoinsAnotherCluster_RestartsOnlyItself()
    {
        var (_, output) = await Programs.TryAsync(
            ["dotnet", typeof(GrowingTests).Assembly.Location, "run", "--seeds", "1", "--only", "Growing", "--storm", "10"], timeout: TimeSpan.FromMinutes(3));

        Assert.True(output.Contains("1 worlds, 0 failed", StringComparison.Ordinal), output);
        Assert.Contains("a server restarts itself to join", output, StringComparison.Ordinal);
    }
}
