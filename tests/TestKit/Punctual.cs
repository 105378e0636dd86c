namespace Bayou.TestKit;

/// <summary>Checks a short time limit that a protocol sets. A busy machine can make any one try late, but only a slow server makes all of them late.</summary>
public static class Punctual
{
    private const int Tries = 5;

    /// <summary>Runs <paramref name="measure"/> until it returns a time within the limit. Its exceptions end the test at once.</summary>
    /// <exception cref="TimeoutException">All tries were late.</exception>
    public static async Task WithinAsync(TimeSpan limit, Func<Task<TimeSpan>> measure)
    {
        List<TimeSpan> times = [];
        while (times.Count < Tries)
        {
            times.Add(await measure());
            if (times[^1] <= limit)
            {
                return;
            }
        }

        throw new TimeoutException($"No try was within {limit}: {string.Join(", ", times)}.");
    }
}
