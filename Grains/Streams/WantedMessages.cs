using Bayou.Grains.Channels;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Streams;

/// <summary>Which messages of a channel a consumer gets, one after the other. In the turns of its delivery.</summary>
internal sealed class WantedMessages : IDisposable
{
    private readonly IChannelView _channel;
    private readonly SubjectFilter? _filter;
    private readonly MatchCount? _matches;
    private readonly RecordReader _reader;

    private readonly NewestMessages _newest;

    /// <param name="channel">Whose messages.</param>
    /// <param name="filter">Subjects; null for all.</param>
    /// <param name="matches">Knows which messages these are; null where each has to be looked at.</param>
    /// <param name="newest">What alone is wanted at first; null for no such rule.</param>
    public WantedMessages(IChannelView channel, SubjectFilter? filter, MatchCount? matches = null, NewestMessages? newest = null)
    {
        _channel = channel;
        _filter = filter;
        _matches = matches;
        _newest = newest ?? new([], Until: 0);
        _reader = new RecordReader(channel.OpenReader());
    }

    /// <summary>The next message that is wanted, up to <paramref name="limit"/>; if there is none, everything up to there can be passed over.</summary>
    public bool TryFindNext(ulong after, ulong limit, out ulong sequence)
    {
        if (after < _newest.Until)
        {
            foreach (var newest in _newest.After(after))
            {
                sequence = newest;
                if (sequence > limit || !_channel.IsDeleted(sequence))
                {
                    return sequence <= limit;
                }
            }

            after = _newest.Until;
        }

        for (sequence = Next(after + 1); sequence <= limit; sequence = Next(sequence + 1))
        {
            if (_matches is not null ? !_channel.IsDeleted(sequence) : _filter is null || IsWanted(sequence))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// How many of the newest messages of each subject are still to come; <paramref name="after"/> is moved to where all others begin. It may be too large
    /// when some are gone, but never where none is left.
    /// </summary>
    public int CountNewest(ref ulong after)
    {
        if (after >= _newest.Until)
        {
            return 0;
        }

        var rest = _newest.After(after);
        after = _newest.Until;
        foreach (var sequence in rest)
        {
            if (!_channel.IsDeleted(sequence))
            {
                return rest.Length;
            }
        }

        return 0;
    }

    /// <summary>How many messages are wanted behind one sequence, up to another. Of those that are still to come it may be each.</summary>
    public ulong Count(ulong after, ulong until)
    {
        if (until <= after)
        {
            return 0;
        }

        var last = Math.Max(after, _channel.LastSequence);
        var coming = until > last ? until - last : 0;
        until = Math.Min(until, last);
        var newest = _newest.After(after).Length - _newest.After(until).Length;
        after = Math.Max(Math.Max(after, _newest.Until), _channel.FirstSequence - 1);
        var others = after >= until ? 0 : _matches?.CountIn(after + 1, until) ?? _channel.CountBetween(after, until);
        return (ulong)newest + others + coming;
    }

    /// <summary>The sequence up to which so many messages are wanted behind another one.</summary>
    public ulong Ahead(ulong after, ulong count)
    {
        if (count == 0)
        {
            return after;
        }

        var last = Math.Max(after, _channel.LastSequence);
        if (Count(after, last) is var known && known <= count)
        {
            return last + (count - known);
        }

        // Between the two there are too few up to the first, and enough up to the second.
        var (few, enough) = (after, last);
        while (enough - few > 1)
        {
            var middle = few + ((enough - few) / 2);
            (few, enough) = Count(after, middle) < count ? (middle, enough) : (few, middle);
        }

        return enough;
    }

    public void Dispose() => _reader.Dispose();

    private ulong Next(ulong sequence) => _matches?.Next(Math.Max(sequence, _channel.FirstSequence)) ?? _channel.NextHeld(sequence);

    private bool IsWanted(ulong sequence) => _reader.TryRead(sequence, out var record) && _filter!.Matches(_channel.Subjects.Of(record));
}

/// <summary>The newest message of each subject, as things were when a consumer began.</summary>
/// <param name="Sequences">In order.</param>
/// <param name="Until">The consumer gets no others up to here, and all that come behind.</param>
internal sealed record NewestMessages(ulong[] Sequences, ulong Until)
{
    public ReadOnlySpan<ulong> After(ulong sequence)
    {
        var place = Array.BinarySearch(Sequences, sequence + 1);
        return Sequences.AsSpan(place < 0 ? ~place : place);
    }
}
