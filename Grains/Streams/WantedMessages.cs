using Bayou.Grains.Channels;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Streams;

/// <summary>Finds the messages of a channel that a consumer gets, one after the other. Used in the turns of its delivery.</summary>
internal sealed class WantedMessages : IDisposable
{
    private readonly IChannelView _channel;
    private readonly SubjectFilter? _filter;
    private readonly MatchCount? _matches;
    private readonly RecordReader _reader;

    /// <param name="channel">The channel to read.</param>
    /// <param name="filter">Subjects; null for all.</param>
    /// <param name="matches">Lists the matching messages; null if each message has to be read and matched.</param>
    /// <param name="newest">The newest message of each subject, delivered first; null if the consumer does not start that way.</param>
    public WantedMessages(IChannelView channel, SubjectFilter? filter, MatchCount? matches = null, NewestMessages? newest = null)
    {
        _channel = channel;
        _filter = filter;
        _matches = matches;
        Newest = newest ?? new([], Until: 0);
        _reader = new RecordReader(channel.OpenReader());
    }

    public NewestMessages Newest { get; }

    /// <summary>Finds the next wanted message up to <paramref name="limit"/>; if there is none, all messages up to there can be skipped.</summary>
    public bool TryFindNext(ulong after, ulong limit, out ulong sequence)
    {
        if (after < Newest.Until)
        {
            foreach (var newest in Newest.After(after))
            {
                sequence = newest;
                if (sequence > limit || !_channel.IsDeleted(sequence))
                {
                    return sequence <= limit;
                }
            }

            after = Newest.Until;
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
    /// Counts the newest-per-subject messages that are still to be delivered, and moves <paramref name="after"/> to where the other messages begin. The count
    /// may include removed messages, but is 0 when none is left.
    /// </summary>
    public int CountNewest(ref ulong after)
    {
        if (after >= Newest.Until)
        {
            return 0;
        }

        var rest = Newest.After(after);
        after = Newest.Until;
        foreach (var sequence in rest)
        {
            if (!_channel.IsDeleted(sequence))
            {
                return rest.Length;
            }
        }

        return 0;
    }

    /// <summary>Counts the wanted messages after one sequence, up to another. Sequences that are not stored yet all count as wanted.</summary>
    public ulong Count(ulong after, ulong until)
    {
        if (until <= after)
        {
            return 0;
        }

        var last = Math.Max(after, _channel.LastSequence);
        var coming = until > last ? until - last : 0;
        until = Math.Min(until, last);
        var newest = Newest.After(after).Length - Newest.After(until).Length;
        after = Math.Max(Math.Max(after, Newest.Until), _channel.FirstSequence - 1);
        var others = after >= until ? 0 : _matches?.CountIn(after + 1, until) ?? _channel.CountBetween(after, until);
        return (ulong)newest + others + coming;
    }

    /// <summary>The sequence reached after <c>count</c> more wanted messages.</summary>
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

        // Binary search: up to the lower bound there are too few wanted messages, up to the upper bound enough.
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
/// <param name="Sequences">The sequences of these messages, ascending.</param>
/// <param name="Until">Up to this sequence the consumer gets only these messages; after it, all that match its filter.</param>
internal sealed record NewestMessages(ulong[] Sequences, ulong Until)
{
    public ReadOnlySpan<ulong> After(ulong sequence)
    {
        var place = Array.BinarySearch(Sequences, sequence + 1);
        return Sequences.AsSpan(place < 0 ? ~place : place);
    }
}
