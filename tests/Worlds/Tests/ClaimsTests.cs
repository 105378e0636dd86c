using Bayou.TestKit;
using Xunit;

namespace Bayou.Worlds.Tests;

/// <summary>Simulated worlds take the thread pool over, so this test starts the program again.</summary>
[Trait("Kind", "Process")]
public sealed class ClaimsTests
{
    /// <summary>The storm of an ordinary world has time for only a few rounds.</summary>
    [Fact]
    public async Task ThroughManyRoundsOfChanges_ClientsHaveTheRightsOfTheLastClaims()
    {
        var (_, output) = await Programs.TryAsync(
            ["dotnet", typeof(ClaimsTests).Assembly.Location, "run", "--seeds", "6", "--only", "Claims", "--storm", "300"], timeout: TimeSpan.FromMinutes(5));

        Assert.True(output.Contains("6 worlds, 0 failed", StringComparison.Ordinal), output);
        Assert.Contains("older connections that are closed", output, StringComparison.Ordinal);
        Assert.Contains("guests that are let in", output, StringComparison.Ordinal);
    }
}
