using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Routing;

/// <summary>
/// Limits the rate at which some connections together publish to this server, in messages or in bytes. A burst of one second's worth is free, and any excess
/// is paid for with a pause. Any thread.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="isExact">Whether every excess is paid for. Otherwise no pause is longer than a minute.</param>
internal sealed class PublishPace(TimeProvider time, bool isExact = false)
{
    private static readonly TimeSpan Burst = TimeSpan.FromSeconds(1);

    /// <summary>Limit on a pause. The server must still read from a client now and then, or each side would take the other for dead.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();

    /// <summary>When everything counted so far would have arrived at the permitted rate.</summary>
    private TimeSpan _due;

    /// <summary>The time until a whole burst is free again; not positive if it is.</summary>
    public TimeSpan Debt
    {
        get
        {
            lock (_gate)
            {
                return _due - Moment.ReadMonotonic(time);
            }
        }
    }

    /// <summary>Counts what a connection publishes, and returns how long to pause reading from it.</summary>
    public TimeSpan Take(long count, long perSecond)
    {
        var now = Moment.ReadMonotonic(time);
        lock (_gate)
        {
            var due = (_due > now ? _due : now) + TimeSpan.FromSeconds((double)count / Math.Max(1, perSecond));
            var latest = now + Burst + LongestPause;
            _due = isExact || due < latest ? due : latest;
            return _due > now + Burst ? _due - now - Burst : TimeSpan.Zero;
        }
    }

    /// <summary>Drops the pauses that are owed, because the rate has changed.</summary>
    public void Forgive()
    {
        var latest = Moment.ReadMonotonic(time) + Burst;
        lock (_gate)
        {
            _due = _due < latest ? _due : latest;
        }
    }
}
