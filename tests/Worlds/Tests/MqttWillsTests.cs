using Bayou.TestKit;
using Xunit;

namespace Bayou.Worlds.Tests;

/// <summary>Simulated worlds take the thread pool over, so this test starts the program again.</summary>
[Trait("Kind", "Process")]
public sealed class MqttWillsTests
{
    [Fact]
    public async Task Wills_AreStoredOnce_ThroughPausesAndCrashes()
    {
        var (_, output) = await Programs.TryAsync(
            ["dotnet", typeof(MqttWillsTests).Assembly.Location, "run", "--seeds", "1", "--only", "MqttWills", "--storm", "150"],
            timeout: TimeSpan.FromMinutes(3));

        Assert.True(output.Contains("1 worlds, 0 failed", StringComparison.Ordinal), output);
        Assert.Contains("wills that meet a fault", output, StringComparison.Ordinal);
    }
}
