namespace Bayou.Workloads.Sites;

/// <summary>The times in which a process of a site was held, or the lines between its processes were faulty. Some promises hold only outside them.</summary>
public sealed class Troubles
{
    private readonly List<TimeSpan> _beginnings = [];
    private readonly List<TimeSpan> _ends = [];

    public TimeSpan? LastPowerCut { get; set; }

    public void Begin(TimeSpan now) => _beginnings.Add(now);

    public void End(TimeSpan now) => _ends.Add(now);

    public int CountBetween(TimeSpan from, TimeSpan to) => _beginnings.Count(time => time <= to) - _ends.Count(time => time < from);

    public bool AreBetween(TimeSpan from, TimeSpan to) => CountBetween(from, to) > 0;
}
