using Bayou.Workloads;
using Bayou.Worlds.Simulated;
using Xunit;

namespace Bayou.Worlds.Tests;

public sealed class LogWatchTests
{
    [Theory]
    [InlineData("Leafnode Error Stale Connection", false)]
    [InlineData("Leafnode connection refused: the account has max_leafnodes already", false)]
    [InlineData("Leafnode Error Unknown Protocol Operation", true)]
    [InlineData("Leafnode Error Maximum Payload Violation", true)]
    [InlineData("Permissions Violation for Publish to \"orders\"", true)]
    [InlineData("Route Error Stale Connection", false)]
    [InlineData("Route Error Unknown Protocol Operation", true)]
    [InlineData("Gateway Error Maximum Payload Violation", true)]
    public void ErrorOfAPeer_IsAFinding_UnlessAFaultExplainsIt(string error, bool isFinding)
    {
        using var stage = new SimulatedStage(seed: 1, pool: null);
        var world = new World(stage, new WorldOptions(1));
        world.Main.Servers[0].Machine.Logged!($"[ERR] 198.18.0.11:7422 - lid:5 - {error}");
        Assert.Equal(isFinding, world.Ledger.Findings.Count > 0);
    }
}
