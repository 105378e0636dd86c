using Bayou.Workloads;

namespace Bayou.Worlds.Simulated;

/// <summary>
/// Leaves out of a failed world whatever its symptom does not need: first workloads, then time, then steps. Each change moves all later events, so a symptom
/// that needs lucky timing keeps more steps than it strictly needs.
/// </summary>
internal sealed class Shrinker(WorldRun failed, string symptom, int mostRuns, Func<WorldOptions, WorldRun> execute)
{
    private WorldRun _smallest = failed;
    private int _runs;

    public WorldRun Shrink()
    {
        LeaveOut(_smallest.Workloads);
        foreach (var share in (double[])[0.25, 0.5, 0.75])
        {
            if (Try(_smallest.Options with { Storm = TimeSpan.FromSeconds(Math.Ceiling(_smallest.Storm.TotalSeconds * share)) }))
            {
                break;
            }
        }

        LeaveOut([.. _smallest.Story.Steps]);
        return _smallest;
    }

    /// <summary>Tries halves, quarters and so on of some parts, down to single ones.</summary>
    private void LeaveOut(IReadOnlyList<string> parts)
    {
        var needed = parts.ToList();
        for (var size = (needed.Count + 1) / 2; size > 0; size = size == 1 ? 0 : (size + 1) / 2)
        {
            foreach (var group in needed.Chunk(size).Reverse())
            {
                if (Try(_smallest.Options with { Without = [.. _smallest.Options.Without, .. group] }))
                {
                    needed.RemoveAll(group.Contains);
                }
            }
        }
    }

    private bool Try(WorldOptions options)
    {
        if (_runs++ < mostRuns && execute(options) is var run && run.Shows(symptom))
        {
            _smallest = run;
            return true;
        }

        return false;
    }
}
