namespace Bayou.Fuzz.Runs;

/// <param name="Seed">The first seed.</param>
/// <param name="Servers">One or three.</param>
/// <param name="Duration">No round begins later than this after the first.</param>
internal sealed record RunPlan(int Seed, int Servers, TimeSpan Duration)
{
    public int FirstRound { get; init; } = 1;

    /// <summary>Most rounds, of all seeds together.</summary>
    public int Rounds { get; init; } = int.MaxValue;

    /// <summary>Rest before each step.</summary>
    public TimeSpan Pause { get; init; }

    /// <summary>Time limit for an answer or a delivery that must come.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Folder for reports and logs; null for none.</summary>
    public string? Logs { get; init; }
}
