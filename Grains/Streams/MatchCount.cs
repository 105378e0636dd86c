using Bayou.Storage.Subjects;

namespace Bayou.Grains.Streams;

/// <summary>
/// Knows which messages of a channel match a consumer's filter, so that the consumer need not search for them. It is told of what is committed and removed on
/// the channel's worker; any thread may ask.
/// </summary>
internal sealed class MatchCount(SubjectFilter filter, Action<MatchCount> onReleased)
{
    /// <summary>Messages between two looks at what the consumer has passed.</summary>
    private const int TidyInterval = 64 * 1024;

    private readonly SequenceSet _found = new();
    private readonly SequenceSet _removed = new();
    private ulong _passed;
    private int _added;

    public SubjectFilter Filter => filter;

    /// <summary>Called on the channel's worker when there is something new. It must not block.</summary>
    public Action Changed { get; set; } = static () => { };

    public void Add(ulong sequence)
    {
        _found.Add(sequence, sequence);
        if (++_added % TidyInterval == 0)
        {
            _found.RemoveBelow(Volatile.Read(ref _passed));
            _removed.RemoveBelow(Volatile.Read(ref _passed));
        }
    }

    /// <summary>False if there is none between the two.</summary>
    public bool Remove(ulong first, ulong last)
    {
        var next = Next(first);
        var isAny = next <= last;
        for (; next <= last; next = Next(next + 1))
        {
            _removed.Add(next, next);
        }

        return isAny;
    }

    /// <summary>The first one from this sequence on, be it removed or not; the largest number of all if there is none. Any thread.</summary>
    public ulong Next(ulong sequence) => _found.NextInside(sequence);

    /// <summary>How many come after a message, which only grows. Any thread.</summary>
    public ulong CountAfter(ulong sequence)
    {
        Volatile.Write(ref _passed, sequence);
        return CountIn(sequence + 1, ulong.MaxValue);
    }

    /// <summary>How many there are from the first sequence to the last. Any thread.</summary>
    public ulong CountIn(ulong first, ulong last)
    {
        // In this order, as every message is found before it is removed.
        var removed = _removed.CountIn(first, last);
        return _found.CountIn(first, last) - removed;
    }

    /// <summary>Ends the counting, when the consumer no longer needs it.</summary>
    public void Release() => onReleased(this);
}
