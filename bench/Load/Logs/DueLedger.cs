using Bayou.Load.Reporting;

namespace Bayou.Load.Logs;

/// <summary>
/// Says which publish to send when at a fixed rate, and counts each from when it was due until its first acknowledgement. So a stall counts for every message
/// that fell due in it, sent or not. All times are since the start of the run.
/// </summary>
/// <param name="rate">Messages a second.</param>
/// <param name="count">Messages in all, unless <see cref="EndAt"/> comes first.</param>
public sealed class DueLedger(int rate, long count)
{
    /// <summary>A publish without an answer is repeated after this time, unless the server is still working through earlier ones.</summary>
    private static readonly TimeSpan AnswerWait = TimeSpan.FromSeconds(1);

    /// <summary>A refused publish is repeated after this time.</summary>
    private static readonly TimeSpan RefusalWait = TimeSpan.FromMilliseconds(250);

    /// <summary>The time of the next repetition of each open publish. Entries of <see cref="_repeats"/> that differ from it are outdated.</summary>
    private readonly Dictionary<long, (TimeSpan At, bool IsUnderWay)> _open = [];
    private readonly PriorityQueue<long, (TimeSpan At, long Number)> _repeats = new();
    private readonly LatencyHistogram _latency = new();
    private readonly LatencyHistogram _lateness = new();
    private (long Number, TimeSpan At) _lastAck = (long.MaxValue, TimeSpan.Zero);
    private long _count = count;
    private long _next;
    private long _refused;
    private long _repeated;

    public bool IsComplete => _next == _count && _open.Count == 0;

    public TimeSpan LastDue => DueOf(_count - 1);

    /// <summary>When <see cref="TryTake"/> may have something next.</summary>
    public TimeSpan NextSend() => TimeSpan.FromTicks(Math.Min(NextRepeat().Ticks, _next < _count ? DueOf(_next).Ticks : long.MaxValue));

    /// <summary>Takes a publish that is to be sent now, again or for the first time.</summary>
    public bool TryTake(TimeSpan now, out long number)
    {
        // Repeating what only waits in line would raise the load on a slow server above the rate.
        while (NextRepeat() <= now && _open[_repeats.Peek()].IsUnderWay && _repeats.Peek() > _lastAck.Number && now - _lastAck.At < AnswerWait)
        {
            RepeatAt(_repeats.Dequeue(), now + AnswerWait, isUnderWay: true);
        }

        if (NextRepeat() <= now)
        {
            number = _repeats.Dequeue();
            _repeated++;
        }
        else if (_next < _count && DueOf(_next) <= now)
        {
            number = _next++;
            Record(_lateness, number, now);
        }
        else
        {
            number = -1;
            return false;
        }

        RepeatAt(number, now + AnswerWait, isUnderWay: true);
        return true;
    }

    public void Acknowledge(long number, TimeSpan now)
    {
        if (_open.Remove(number))
        {
            _lastAck = (number, now);
            Record(_latency, number, now);
        }
    }

    public void Refuse(long number, TimeSpan now)
    {
        if (_open.ContainsKey(number))
        {
            _refused++;
            RepeatAt(number, now + RefusalWait, isUnderWay: false);
        }
    }

    /// <summary>Has all open publishes sent again, in their order, as after a lost connection.</summary>
    public void RepeatOpen(TimeSpan now)
    {
        foreach (var number in _open.Keys.ToList())
        {
            RepeatAt(number, now, isUnderWay: false);
        }
    }

    /// <summary>Leaves out the messages that are not due yet.</summary>
    public void EndAt(TimeSpan now) => _count = Math.Clamp((now.Ticks * rate / TimeSpan.TicksPerSecond) + 1, _next, _count);

    /// <summary>The figures of the run. A publish that is not acknowledged counts with the time that it has waited until now.</summary>
    public List<Metric> ToMetrics(TimeSpan now)
    {
        var all = new LatencyHistogram();
        all.Add(_latency);
        foreach (var number in _open.Keys)
        {
            Record(all, number, now);
        }

        for (var number = _next; number < _count; number++)
        {
            Record(all, number, now);
        }

        return
        [
            .. all.ToMetrics(), new("sent late, p99", _lateness.Percentile(0.99), "us"), new("due", _count, "msg"),
            new("refused", _refused, "times"), new("repeated", _repeated, "times"), new("unanswered", _count - _latency.Count, "msg"),
        ];
    }

    private TimeSpan DueOf(long number) => TimeSpan.FromTicks((long)Int128.Min((Int128)number * TimeSpan.TicksPerSecond / rate, long.MaxValue));

    private void Record(LatencyHistogram histogram, long number, TimeSpan now) => histogram.Record((long)(now - DueOf(number)).TotalNanoseconds);

    private void RepeatAt(long number, TimeSpan at, bool isUnderWay)
    {
        _open[number] = (at, isUnderWay);
        _repeats.Enqueue(number, (at, number));
    }

    private TimeSpan NextRepeat()
    {
        for (; _repeats.TryPeek(out var number, out var repeat); _repeats.Dequeue())
        {
            if (_open.TryGetValue(number, out var open) && open.At == repeat.At)
            {
                return repeat.At;
            }
        }

        return TimeSpan.MaxValue;
    }
}
