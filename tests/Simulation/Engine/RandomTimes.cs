namespace Bayou.Simulation.Engine;

/// <summary>Random times of a run.</summary>
public static class RandomTimes
{
    /// <summary>Random time until an event without memory, <paramref name="mean"/> on average.</summary>
    public static TimeSpan Exponential(this Random random, TimeSpan mean) => mean * -Math.Log(1 - random.NextDouble());
}
