using Bayou.Workloads;
using Bayou.Workloads.Ledgers;
using Bayou.Worlds.Simulated;
using Xunit;

namespace Bayou.Worlds.Tests;

public sealed class ShrinkerTests
{
    private const string Symptom = "queue: lost";

    private int _runs;

    [Fact]
    public void Story_KeepsOnlyWhatTheSymptomNeeds()
    {
        var small = new Shrinker(Execute(new WorldOptions(1)), Symptom, mostRuns: 100, Execute).Shrink();

        Assert.Equal(["Jobs", "Nemesis"], small.Workloads);
        Assert.Equal(["Jobs#3", "Nemesis#7"], small.Story.Steps);
        Assert.Equal(TimeSpan.FromSeconds(10), small.Storm);
    }

    [Fact]
    public void Shrinking_EndsAfterItsRunsWithAWorldThatStillFails()
    {
        var failed = Execute(new WorldOptions(1));

        Assert.True(new Shrinker(failed, Symptom, mostRuns: 3, Execute).Shrink().Shows(Symptom));
        Assert.Equal(1 + 3, _runs);
    }

    /// <summary>A world whose workloads take one step a second, and which fails if two certain steps are taken.</summary>
    private WorldRun Execute(WorldOptions options)
    {
        _runs++;
        var (story, storm) = (new Story(static () => TimeSpan.Zero), options.Storm ?? TimeSpan.FromSeconds(20));
        var workloads = ((string[])["Buckets", "Jobs", "Mqtt", "Nemesis"]).Except(options.Without).ToList();
        story.Steps.AddRange(
            workloads.SelectMany(name => Enumerable.Range(1, (int)storm.TotalSeconds).Select(step => $"{name}#{step}")).Except(options.Without));
        Finding[] findings = story.Steps.Contains("Jobs#3") && story.Steps.Contains("Nemesis#7") ? [new Finding(Symptom, "")] : [];
        return new WorldRun(options, story, findings, new Dictionary<string, long>(), workloads) { Storm = storm };
    }
}
