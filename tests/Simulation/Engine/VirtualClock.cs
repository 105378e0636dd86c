namespace Bayou.Simulation.Engine;

/// <summary>
/// Clock of one machine: it runs a little too fast or too slow, and its wall time may jump. Its timestamp never goes back. A restart of a process does not
/// change it.
/// </summary>
public sealed class VirtualClock(EventLoop loop, DateTimeOffset start, double rate = 1)
{
    /// <summary>Readings at one moment after which a program is taken to spin.</summary>
    private const int SpinReadings = 100_000;

    private TimeSpan _offset;
    private TimeSpan _readAt;
    private int _readings;
    private long _spun;

    /// <summary>Monotonic time in units of 100 ns. It moves for a program that spins on it, as one does that waits for less than a millisecond.</summary>
    public long Timestamp
    {
        get
        {
            (_readings, _readAt) = (_readAt == loop.Now ? _readings + 1 : 0, loop.Now);
            if (_readings > SpinReadings)
            {
                (_readings, _spun) = (0, _spun + TimeSpan.TicksPerMillisecond);
            }

            return (long)(loop.Now.Ticks * rate) + _spun;
        }
    }

    public DateTimeOffset UtcNow => start + _offset + new TimeSpan(Timestamp);

    /// <summary>Moves the wall clock forward, or back.</summary>
    public void Jump(TimeSpan by) => _offset += by;

    /// <summary>Time of the loop for a <paramref name="duration"/> on this clock; never less.</summary>
    public TimeSpan ToLoopTime(TimeSpan duration) => new((long)Math.Ceiling(duration.Ticks / rate));
}
