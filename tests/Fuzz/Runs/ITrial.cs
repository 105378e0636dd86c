namespace Bayou.Fuzz.Runs;

/// <summary>A way to try servers, round by round. A round depends on its dice alone, and deletes the streams that it has made.</summary>
internal interface ITrial
{
    /// <summary>Rounds on one store. Then the next seed begins with an empty one, which bounds the use of the disk.</summary>
    int RoundsPerSeed { get; }

    ServerSetup SetupOf(int seed) => ServerSetup.Of(seed);

    Task<RoundResult> PlayAsync(Servers servers, Dice dice, RunPlan plan);
}

/// <param name="Findings">Broken promises; none if all is well.</param>
/// <param name="Counts">How often each thing happened, to show that the round did something.</param>
internal sealed record RoundResult(IReadOnlyList<Finding> Findings, IEnumerable<KeyValuePair<string, int>> Counts);
