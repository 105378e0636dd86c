using Bayou.Fuzz.Runs;
using Xunit;

namespace Bayou.Fuzz.Answers;

/// <summary>The quick form of the differential test.</summary>
public sealed class AnswerTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData("settings", 1, 100)]
    [InlineData("sequences", 1, 60)]
    [InlineData("sequences", 3, 15, Traits = ["Stage", "extended"])]
    public async Task RecordedRequests_GetTheAnswersOfNatsServer(string recording, int servers, int scripts)
    {
        var comparison = new Comparison(async _ => [.. (await Recordings.ReadAsync(recording)).Take(scripts)]);
        var plan = new RunPlan(1, servers, TimeSpan.FromMinutes(1)) { Rounds = 1, Timeout = TimeSpan.FromSeconds(20) };
        var run = new Run(comparison, plan, output.WriteLine);
        var reports = await run.RunAsync(TestContext.Current.CancellationToken);

        Assert.True(reports.Count == 0, string.Join('\n', reports));
        Assert.True(run.Counts["steps"] > 20 * scripts, "Allowed differences end too many scripts early.");
        Assert.Equal(servers > 1, run.Counts.ContainsKey("new leaders"));
    }

    [Fact]
    public void AllowedDifference_HasItsRowInTheManual()
    {
        var manual = File.ReadAllText(Path.Combine(Repository.Root, "docs", "reference", "compatibility.md"));
        Assert.All(AllowedDifferences.All, allowed => Assert.Contains($"\n| {allowed.Row} |", manual, StringComparison.Ordinal));
    }
}
