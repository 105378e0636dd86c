using Bayou.TestKit;
using Xunit;

namespace Bayou.Worlds.Tests;

/// <summary>Simulated worlds take the thread pool over, so this test starts the program again.</summary>
[Trait("Kind", "Process")]
public sealed class MqttLongJobsTests
{
    [Fact]
    public async Task Clients_BeyondMaxWaiting_LoseNothingIfTheyAreInTime_AndDoNotHoldTheLog()
    {
        var (_, output) = await Programs.TryAsync(
            ["dotnet", typeof(MqttLongJobsTests).Assembly.Location, "run", "--seeds", "4", "--only", "MqttLongJobs", "--storm", "150"],
            timeout: TimeSpan.FromMinutes(5));
        Assert.True(output.Contains("4 worlds, 0 failed", StringComparison.Ordinal), output);
        Assert.Contains("long jobs beyond max_waiting", output, StringComparison.Ordinal);
    }
}
