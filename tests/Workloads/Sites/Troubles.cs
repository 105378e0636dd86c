namespace Bayou.Workloads.Sites;

/// <summary>The times in which a process of a site was held, or the lines between its processes were faulty. Some promises hold only outside them.</summary>
public sealed class Troubles
{
    private readonly List<(TimeSpan From, TimeSpan To)> _times = [];
    private int _open;

    public void Begin(TimeSpan now)
    {
        if (_open++ == 0)
        {
            _times.Add((now, TimeSpan.MaxValue));
        }
    }

    public void End(TimeSpan now)
    {
        if (--_open == 0)
        {
            _times[^1] = (_times[^1].From, now);
        }
    }

    public bool AreBetween(TimeSpan from, TimeSpan to) => _times.Exists(time => time.From <= to && time.To >= from);
}
