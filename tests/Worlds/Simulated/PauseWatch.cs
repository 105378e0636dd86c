using Bayou.Grains.Replicas;
using Bayou.Simulation.Engine;

namespace Bayou.Worlds.Simulated;

/// <summary>
/// Measures how long backups stop the streams of one server. A client could not tell that from the faults of its world. Pauses add up if no publish has time
/// to pass between them.
/// </summary>
internal sealed class PauseWatch(EventLoop loop, BackupPins pins, Action<TimeSpan> tooLong)
{
    private static readonly TimeSpan Promised = TimeSpan.FromMilliseconds(100);

    /// <summary>Time for a publish to be stored on a slow disk, and acknowledged.</summary>
    private static readonly TimeSpan PublishTime = TimeSpan.FromMilliseconds(50);

    private TimeSpan? _begunAt;
    private TimeSpan _endedAt;
    private TimeSpan _sum;

    /// <summary>Leaves the present pause out. A process that is frozen holds its publishers up by itself.</summary>
    public void Forget() => (_begunAt, _sum) = (null, TimeSpan.Zero);

    /// <summary>Called after each event of the server.</summary>
    public void Look()
    {
        if (pins.IsPausing && _begunAt is null)
        {
            (_begunAt, _sum) = (loop.Now, loop.Now - _endedAt < PublishTime ? _sum : TimeSpan.Zero);
        }
        else if (!pins.IsPausing && _begunAt is { } begun)
        {
            (_begunAt, _endedAt, _sum) = (null, loop.Now, _sum + loop.Now - begun);
            if (_sum > Promised)
            {
                tooLong(_sum);
            }
        }
    }
}
