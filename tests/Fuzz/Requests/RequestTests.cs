using Bayou.Fuzz.Runs;
using Xunit;

namespace Bayou.Fuzz.Requests;

/// <summary>The quick form of the fuzzer.</summary>
public sealed class RequestTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(1, 15, 12, 40)]
    [InlineData(3, 16, 3, 20, Traits = ["Stage", "long"])]
    public async Task RandomRequests_EndNoServerStopNoStreamAndAreAnswered(int servers, int seed, int rounds, int seconds)
    {
        var run = new Run(new RequestFuzzer(), new RunPlan(seed, servers, TimeSpan.FromSeconds(seconds)) { Rounds = rounds }, output.WriteLine);
        var reports = await run.RunAsync(TestContext.Current.CancellationToken);

        Assert.True(reports.Count == 0, string.Join('\n', reports));
        Assert.True(run.Counts["stored"] > 0);
    }
}
