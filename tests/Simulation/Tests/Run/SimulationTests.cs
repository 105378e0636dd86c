using Bayou.Simulation.Command;
using Bayou.Simulation.Formation;
using Bayou.Simulation.Leases;
using Bayou.Simulation.Run;
using Xunit;

namespace Bayou.Simulation.Tests.Run;

/// <summary>A few runs with faults, which notice when all runs fail. The command line runs many.</summary>
[Trait("Features", "D40 S1")]
public sealed class SimulationTests(ITestOutputHelper output)
{
    private const int Seeds = 25;

    /// <summary>The other stages run these seeds among their 200.</summary>
    [Fact]
    [Trait("Stage", "long")]
    public void FirstSeeds_AreClean()
    {
        var report = new SimulationBatch(CommonOptions.DefaultEvents).Execute(firstSeed: 1, Seeds, Environment.ProcessorCount);
        output.WriteLine(report.ToTable());
        Assert.Empty(report.Failures.Select(static result =>
            $"{result.Failure!.Message}\ndotnet run --project tests/Simulation -c Release -- replay --seed {result.Seed} --trace"));
        Assert.Empty(report.Missing);
    }

    /// <summary>
    /// A new letter ends the pause after a refused one; a full disk refuses a client's batch; the ordered consumer is created only after the faults have
    /// ended; a link breaks while a follower relays messages.
    /// </summary>
    [Theory]
    [InlineData(296670942)]
    [InlineData(296671401)]
    [InlineData(296672013)]
    [InlineData(296674678)]
    public void SeedWithARareCourse_IsClean(int seed) => Assert.Null(SimulationRun.Execute(seed, CommonOptions.DefaultEvents).Failure);

    [Fact]
    public void FirstSeeds_OfReadsUnderALease_AreClean()
    {
        var batch = new SimulationBatch(CommonOptions.DefaultEvents) { Step = LeaseRun.Period };
        var report = batch.Execute(LeaseRun.FirstFrom(Seeds), count: 12, Environment.ProcessorCount);
        Assert.Empty(report.Failures.Select(static result => $"Seed {result.Seed}: {result.Failure!.Message}"));
        Assert.All(
            [Happening.ReadUnderLease, Happening.Transferred, Happening.TransferFailed, Happening.JointMembership, Happening.StoreRecovered],
            happening => Assert.NotEqual(0, report.Statistics[happening]));
    }

    [Fact]
    public void FirstSeeds_OfFormationByRoutes_AreClean() => Assert.Empty(FormationRun.FailuresOf(firstSeed: 1, seeds: 40));
}
