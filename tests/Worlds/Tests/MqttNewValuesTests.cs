using Bayou.TestKit;
using Xunit;

namespace Bayou.Worlds.Tests;

/// <summary>Simulated worlds take the thread pool over, so this test starts the program again.</summary>
[Trait("Kind", "Process")]
public sealed class MqttNewValuesTests
{
    [Fact]
    public async Task Subscriptions_AtEachServer_GetARetainedValueThatIsBeingStored()
    {
        var (_, output) = await Programs.TryAsync(
            ["dotnet", typeof(MqttNewValuesTests).Assembly.Location, "run", "--seeds", "2", "--only", "MqttNewValues", "--storm", "30"],
            timeout: TimeSpan.FromMinutes(3));
        Assert.True(output.Contains("2 worlds, 0 failed", StringComparison.Ordinal), output);
        Assert.Contains("retained values that meet new subscriptions", output, StringComparison.Ordinal);
    }
}
