using Bayou.Fuzz.Runs;
using Xunit;

namespace Bayou.Fuzz.Retention;

/// <summary>The quick form of the model.</summary>
[Trait("Stage", "extended")]
public sealed class RetentionTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(1, 1, 2)]
    [InlineData(3, 2, 1, Traits = ["Stage", "long"])]
    public async Task RandomHistories_LoseNoMessageAndLeaveNoConsumerWaiting(int servers, int seed, int rounds)
    {
        var run = new Run(new RetentionModel(), new RunPlan(seed, servers, TimeSpan.FromSeconds(15)) { Rounds = rounds }, output.WriteLine);
        var reports = await run.RunAsync(TestContext.Current.CancellationToken);

        Assert.True(reports.Count == 0, string.Join('\n', reports));
        Assert.True(run.Counts["acknowledged"] > 0 && run.Counts["owed and got"] > 0);
    }
}
