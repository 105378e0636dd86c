using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Gateway.Peers.Dialing;

/// <summary>The loop that keeps a peer dialed: an attempt, which lasts as long as its connection, then a pause that grows, then the next attempt.</summary>
internal static class Redial
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);

    /// <summary>Makes attempts, at least one, until one gives up or <paramref name="stopping"/> is cancelled.</summary>
    public static async Task RunAsync(Func<Task<NextDial>> attempt, TimeSpan longestPause, TimeProvider time, CancellationToken stopping)
    {
        var backoff = new Backoff(FirstPause, longestPause, Chance.Random);
        try
        {
            while (await attempt() is { GivesUp: false } next)
            {
                if (next.ResetsBackoff)
                {
                    backoff.Reset();
                }

                // Also a pause of no length ends the loop once the server stops.
                await Task.Delay((next.Pause * (1 + (Chance.Random.NextDouble() / 10))) ?? TimerRange.Fit(backoff.Next()), time, stopping);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The server stops, or its configuration no longer names the peer.
        }
    }
}

/// <summary>The verdict of an attempt on the next one.</summary>
/// <param name="ResetsBackoff">Whether pauses begin with the shortest again, as after a connection that has lasted.</param>
/// <param name="Pause">Takes the place of the backoff's next pause. Up to a tenth is added, or servers that have failed together would stay in step.</param>
/// <param name="GivesUp">Whether there is no next attempt.</param>
internal readonly record struct NextDial(bool ResetsBackoff = false, TimeSpan? Pause = null, bool GivesUp = false)
{
    public static NextDial AfterBackoff => default;

    public static NextDial AtOnce => new(Pause: TimeSpan.Zero);

    public static NextDial Never => new(GivesUp: true);
}
