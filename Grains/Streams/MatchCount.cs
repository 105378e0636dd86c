using Bayou.Storage.Subjects;

namespace Bayou.Grains.Streams;

/// <summary>
/// Knows which messages of a channel match a consumer's filter, so that the consumer need not search for them. Updated on the channel's worker as messages are
/// committed and removed; any thread may read.
/// </summary>
internal sealed class MatchCount(SubjectFilter filter, Action<MatchCount> onReleased)
{
    /// <summary>Number of added messages after which the sequences that the consumer has passed are dropped.</summary>
    private const int TidyInterval = 64 * 1024;

    private readonly SequenceSet _found = new();
    private readonly SequenceSet _removed = new();
    private ulong _passed;
    private int _added;

    public SubjectFilter Filter => filter;

    /// <summary>Called on the channel's worker when matching messages were stored or removed. It must not block.</summary>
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

    /// <summary>Marks the matching messages in a range as removed; false if the range has none.</summary>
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

    /// <summary>The first matching message from this sequence on, even if removed; <c>ulong.MaxValue</c> if there is none. Any thread.</summary>
    public ulong Next(ulong sequence) => _found.NextInside(sequence);

    /// <summary>Counts the matching messages after a sequence, which must not decrease between calls. Any thread.</summary>
    public ulong CountAfter(ulong sequence)
    {
        Volatile.Write(ref _passed, sequence);
        return CountIn(sequence + 1, ulong.MaxValue);
    }

    /// <summary>Counts the matching messages between two sequences, both included. Any thread.</summary>
    public ulong CountIn(ulong first, ulong last)
    {
        // Read the removed count first: every message is found before it is removed, so the difference cannot be negative.
        var removed = _removed.CountIn(first, last);
        return _found.CountIn(first, last) - removed;
    }

    /// <summary>Ends the counting, when the consumer no longer needs it.</summary>
    public void Release() => onReleased(this);
}
