namespace Bayou.Workloads;

/// <summary>Draws that workloads make of their random numbers.</summary>
public static class Draws
{
    public static bool Chance(this Random random, double share) => random.NextDouble() < share;

    public static T Pick<T>(this Random random, params IReadOnlyList<T> choices) => choices[random.Next(choices.Count)];

    /// <summary>A time from a range in which each order of magnitude is as likely as the others.</summary>
    public static TimeSpan Seconds(this Random random, double least, double most) => TimeSpan.FromSeconds(least * Math.Pow(most / least, random.NextDouble()));

    /// <summary>A size from a range in which each order of magnitude is as likely as the others.</summary>
    public static int Size(this Random random, int least, int most) => (int)(least * Math.Pow((double)most / least, random.NextDouble()));

    /// <summary>Random numbers for one part of a world. They stay the same when other parts are left out.</summary>
    public static Random For(int seed, string part) =>
        new(part.Aggregate(seed * -1640531535, static (hash, sign) => int.RotateLeft((hash ^ sign) * 16777619, 13)));
}
