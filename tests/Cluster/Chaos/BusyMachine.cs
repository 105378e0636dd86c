using System.Diagnostics;
using Bayou.TestKit;

namespace Bayou.ClusterTests.Chaos;

/// <summary>Takes the processors away from servers, as busy neighbours do: wholly for one to five seconds at a time, and nine tenths in between.</summary>
internal static class BusyMachine
{
    private static readonly TimeSpan Share = TimeSpan.FromMilliseconds(10);

    /// <summary>Has a thread of its own, since the share of a server depends on how well that keeps time.</summary>
    public static Task StarveAsync(ServerProcess server, TimeSpan duration, Random random) => Task.Factory.StartNew(
        () =>
        {
            for (var all = Stopwatch.StartNew(); all.Elapsed < duration;)
            {
                Hold(server, TimeSpan.FromMilliseconds(random.Next(1000, 5001)));
                for (var until = all.Elapsed + TimeSpan.FromMilliseconds(random.Next(2000, 8001)); all.Elapsed < until;)
                {
                    var begun = all.Elapsed;
                    Thread.Sleep(Share);
                    Hold(server, 9 * TimeSpan.FromTicks(Math.Min((all.Elapsed - begun).Ticks, 5 * Share.Ticks)));
                }
            }
        },
        CancellationToken.None,
        TaskCreationOptions.LongRunning,
        TaskScheduler.Default);

    private static void Hold(ServerProcess server, TimeSpan time)
    {
        server.BeginToFreeze();
        Thread.Sleep(time);
        server.Thaw();
    }
}
