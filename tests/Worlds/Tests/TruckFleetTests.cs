using Bayou.TestKit;
using Xunit;

namespace Bayou.Worlds.Tests;

/// <summary>Store and forward needs no visit to a truck. Simulated worlds take the thread pool over, so this test starts the program again.</summary>
[Trait("Kind", "Process")]
public sealed class TruckFleetTests
{
    [Fact]
    public async Task Fleet_LivesThroughOutagesReloadsAndAFullHub()
    {
        var (_, output) = await Programs.TryAsync(
            ["dotnet", typeof(TruckFleetTests).Assembly.Location, "run", "--seeds", "1", "--only", "TruckFleet", "--trucks", "4", "--storm", "900"],
            timeout: TimeSpan.FromMinutes(10));

        Assert.True(output.Contains("1 worlds, 0 failed", StringComparison.Ordinal), output);
        Assert.Contains("fleet: photos", output, StringComparison.Ordinal);
    }
}
