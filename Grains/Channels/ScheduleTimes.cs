using Bayou.Grains.Channels.Log;

namespace Bayou.Grains.Channels;

/// <summary>
/// The next time of each schedule that has fired, as the channel's log knows it. The copies of a schedule cannot tell a new leader that: they may be gone.
/// </summary>
internal sealed class ScheduleTimes
{
    private static readonly Comparer<(ulong Sequence, long Next)> BySequence =
        Comparer<(ulong Sequence, long Next)>.Create(static (one, other) => one.Sequence.CompareTo(other.Sequence));

    private readonly List<(ulong Sequence, long Next)> _times = [];

    /// <summary>The next time of the schedule at a sequence, in Unix nanoseconds; null if it has not fired yet.</summary>
    public long? Find(ulong sequence) => _times.BinarySearch((sequence, 0), BySequence) is >= 0 and var place ? _times[place].Next : null;

    public void Set(ScheduleTime time)
    {
        var place = _times.BinarySearch((time.Sequence, 0), BySequence);
        if (place >= 0)
        {
            _times[place] = (time.Sequence, time.Next);
        }
        else
        {
            _times.Insert(~place, (time.Sequence, time.Next));
        }
    }

    /// <summary>Forgets the schedules between two sequences, both included.</summary>
    public void Remove(ulong first, ulong last)
    {
        if (_times.Count > 0)
        {
            var start = PlaceOf(first);
            _times.RemoveRange(start, PlaceOf(last + 1) - start);
        }
    }

    public IEnumerable<ScheduleTime> ToRecords() => _times.Select(static time => new ScheduleTime { Sequence = time.Sequence, Next = time.Next });

    private int PlaceOf(ulong sequence) => _times.BinarySearch((sequence, 0), BySequence) is var place && place < 0 ? ~place : place;
}
