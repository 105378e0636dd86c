using Bayou.Fuzz.Runs;

namespace Bayou.Fuzz.Answers;

/// <summary>The differential test: a round plays some transcripts of nats-server on Bayou.</summary>
internal sealed class Comparison(Func<Dice, Task<List<Transcript>>> transcripts) : ITrial
{
    private const int ScriptsPerRound = 10;

    public int RoundsPerSeed => 100;

    /// <summary>A comparison with a running nats-server.</summary>
    public static Comparison Live(Script script) => new(dice => Recorder.RecordAsync(script, dice, ScriptsPerRound));

    public ServerSetup SetupOf(int seed) => ServerSetup.Plain;

    public async Task<RoundResult> PlayAsync(Servers servers, Dice dice, RunPlan plan)
    {
        List<Finding?> findings = [];
        List<KeyValuePair<string, int>> counts = [];
        foreach (var transcript in await transcripts(dice))
        {
            await using var conversation = new Conversation(await servers.ConnectAsync(dice.Between(0, servers.Count - 1)));
            var player = new Player(conversation, transcript, plan, dice.Fork());
            findings.Add(await player.PlayAsync());
            counts.AddRange(player.Counts);
        }

        return new([.. findings.OfType<Finding>(), .. await servers.JudgeAsync()], counts);
    }
}
