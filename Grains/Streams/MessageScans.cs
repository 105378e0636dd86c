using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Replication;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Streams;

/// <summary>Reads the pages of a <see cref="MessageScan"/>. Runs on a silo that has confirmed that it leads.</summary>
internal static class MessageScans
{
    private const int TargetBytes = 512 * 1024;
    private const int OverheadBytes = 64;

    /// <summary>Messages of other subjects that are read in a row before the index is asked for the next match, which costs a look at each subject.</summary>
    private const int MaxMisses = 4096;

    /// <summary>How often the newest messages are looked up when one of them is replaced and trimmed before it is read.</summary>
    private const int MaxTries = 8;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <exception cref="ReplicaUnavailableException">This replica cannot answer now.</exception>
    public static Task<ScanPage> ReadAsync(ChannelReplica channel, MessageScan scan)
    {
        var filter = scan.Filters.Contains(ChannelPattern.All) ? null : SubjectFilter.Of(scan.Filters);
        if (channel.Stream is null && filter?.Matches(channel.Subjects.Default) == false)
        {
            return Task.FromResult(new ScanPage([], 0));
        }

        // All messages of a channel of NATS Streaming have the same subject.
        filter = channel.Stream is null ? null : filter;
        return scan.IsNewestOnly ? ReadNewestAsync(channel, scan, filter ?? SubjectFilter.All) : ReadNextAsync(channel, scan, filter);
    }

    private static async Task<ScanPage> ReadNextAsync(ChannelReplica channel, MessageScan scan, SubjectFilter? filter)
    {
        using var page = new Page(channel, scan.Count);
        var (after, last) = (Math.Max(1, scan.Since != 0 ? FirstSince(channel, scan.Since) : scan.From) - 1, channel.LastSequence);
        for (var misses = 0; page.HasRoom && after < last && channel.NextHeld(after + 1) is var next && next <= last;)
        {
            misses = page.TryAdd(next, filter) ? 0 : misses + 1;
            after = next;
            if (misses >= MaxMisses && filter is not null)
            {
                after = await channel.QueryStreamAsync(stream => stream.Subjects.TryFindNext(filter, next, out var match) ? match - 1 : last);
                misses = 0;
            }
        }

        var pending = filter is null ? channel.CountAfter(after) : (ulong)await channel.QueryStreamAsync(stream => stream.Subjects.CountAfter(filter, after));
        return new ScanPage([.. page.Messages], pending);
    }

    private static async Task<ScanPage> ReadNewestAsync(ChannelReplica channel, MessageScan scan, SubjectFilter filter)
    {
        var limit = scan.Before != 0 ? FirstSince(channel, scan.Before) - 1 : scan.UpTo > 0 ? scan.UpTo : ulong.MaxValue;
        for (var tries = 1; ; tries++)
        {
            var stored = channel.LastSequence;
            var newest = channel.Stream is not null ? await channel.QueryStreamAsync(stream => FindNewest(stream.Subjects, filter, limit))
                : Math.Min(limit, stored) is var only && only >= channel.FirstSequence ? [only] : [];
            if (newest.Count is 0 or > MessageScan.MaxSubjects)
            {
                return new ScanPage([], 0, AreTooMany: newest.Count > 0);
            }

            newest.Sort();
            if (!await channel.ReachesAsync(newest[^1], Patience))
            {
                throw new ReplicaUnavailableException("The messages are not committed yet.") { Reason = ReplicaUnavailability.Unknown };
            }

            using var page = new Page(channel, scan.Count);
            var wanted = new Queue<ulong>(newest.Where(sequence => sequence >= scan.From));
            var isComplete = true;
            while (page.HasRoom && wanted.TryDequeue(out var sequence))
            {
                isComplete &= page.TryAdd(sequence, filter: null);
            }

            if (isComplete || tries == MaxTries)
            {
                return new ScanPage([.. page.Messages], (ulong)wanted.Count, limit < ulong.MaxValue ? limit : Math.Max(stored, newest[^1]));
            }
        }
    }

    /// <summary>The newest message up to a sequence of each matching subject. Stops at one subject more than may be selected.</summary>
    private static List<ulong> FindNewest(SubjectIndex index, SubjectFilter filter, ulong limit)
    {
        var found = new List<ulong>();
        var subjects = index.Subjects(filter);
        while (found.Count <= MessageScan.MaxSubjects && subjects.MoveNext())
        {
            if (subjects.OldestSequence <= limit)
            {
                found.Add(subjects.NewestSequence <= limit
                    ? subjects.NewestSequence
                    : index.MatchingMessages(new SubjectFilter(subjects.Subject.ToArray()), limit + 1).Max(static message => message.Sequence));
            }
        }

        return found;
    }

    private static ulong FirstSince(ChannelReplica channel, long time) => channel.TryFindByTime(time, out var first) ? first : channel.LastSequence + 1;

    private sealed class Page(ChannelReplica channel, long count) : IDisposable
    {
        private readonly RecordReader _reader = new(channel.OpenReader());
        private int _bytes;

        public List<StoredMessage> Messages { get; } = [];

        public bool HasRoom => Messages.Count < count && _bytes < TargetBytes;

        public bool TryAdd(ulong sequence, SubjectFilter? filter)
        {
            if (!_reader.TryRead(sequence, out var record) || filter?.Matches(channel.Subjects.Of(record)) == false
                || channel.HasExpired(record.Headers, record.Timestamp))
            {
                return false;
            }

            Messages.Add(StreamExcerpts.ToMessage(record, channel.Subjects));
            _bytes += OverheadBytes + record.Subject.Length + record.Headers.Length + record.Payload.Length;
            return true;
        }

        public void Dispose() => _reader.Dispose();
    }
}
