using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>Reads the pages of a <see cref="MessageScan"/>. Runs on a silo that has confirmed that it leads.</summary>
internal static class MessageScans
{
    private const int TargetBytes = 512 * 1024;
    private const int OverheadBytes = 64;

    /// <summary>One subject more than may be selected, which shows that there are too many.</summary>
    private const int MaxListed = MessageScan.MaxSubjects + 1;

    /// <summary>Messages of other subjects that are read in a row before the index is asked for the next match, which costs a look at each subject.</summary>
    private const int MaxMisses = 4096;

    /// <summary>The largest page of newest messages, well below what one call between servers carries.</summary>
    private const int MaxNewestBytes = 32 << 20;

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
        using var page = new Page(channel, scan.Count, TargetBytes);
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

    /// <summary>The newest message up to a sequence of each matching subject, ascending. A NATS Streaming channel has one subject.</summary>
    public static async Task<List<ulong>> ListNewestAsync(ChannelReplica channel, SubjectFilter filter, ulong until, int maxCount = int.MaxValue) =>
        channel.Stream is not null ? await channel.QueryStreamAsync(stream => stream.Subjects.ListNewest(filter, until, maxCount))
        : await channel.QueryAsync(machine => machine.FindNewest(until)) is > 0 and var only ? [only] : [];

    private static async Task<ScanPage> ReadNewestAsync(ChannelReplica channel, MessageScan scan, SubjectFilter filter)
    {
        var limit = scan.Before != 0 ? FirstSince(channel, scan.Before) - 1 : scan.UpTo > 0 ? scan.UpTo : ulong.MaxValue;
        var stored = channel.LastSequence;
        var newest = await ListNewestAsync(channel, filter, limit, MaxListed);
        if (newest.Count is 0 or > MessageScan.MaxSubjects)
        {
            return new ScanPage([], 0, AreTooMany: newest.Count > 0);
        }

        await ReachAsync(channel, newest[^1]);
        using var page = new Page(channel, scan.Count, BytesOf(scan));
        var pending = page.Fill(newest, scan.From, sequence => page.TryAdd(sequence, filter: null));
        return page.HasMissed && channel.Stream is not null
            ? await ReadNewestAtOnceAsync(channel, scan, filter, limit)
            : new ScanPage([.. page.Messages], pending, limit < ulong.MaxValue ? limit : Math.Max(stored, newest[^1]));
    }

    /// <summary>Finds and reads the messages in one turn of the worker, so that none is replaced in between. Publishers wait meanwhile.</summary>
    private static async Task<ScanPage> ReadNewestAtOnceAsync(ChannelReplica channel, MessageScan scan, SubjectFilter filter, ulong limit)
    {
        var (read, last, tail) = await channel.QueryStreamAsync(stream =>
        {
            var newest = stream.Subjects.ListNewest(filter, limit, MaxListed);
            if (newest.Count is 0 or > MessageScan.MaxSubjects)
            {
                return (new ScanPage([], 0, AreTooMany: newest.Count > 0), 0UL, stream);
            }

            using var page = new Page(channel, scan.Count, BytesOf(scan));
            try
            {
                var pending = page.Fill(newest, scan.From, sequence => stream.Messages.TryRead(sequence, out var record) && page.TryAdd(record));
                return ((ScanPage?)new ScanPage([.. page.Messages], pending, limit < ulong.MaxValue ? limit : newest[^1]), newest[^1], stream);
            }
            catch (UnreadableException)
            {
                // The reader has reported the damage. The request fails below, off the worker.
                return (null, 0UL, stream);
            }
        });

        // Some of the messages may be proposed but not committed. Another leader could have given their sequences to other messages.
        await ReachAsync(channel, last);
        return read is not null && await channel.QueryStreamAsync(stream => stream == tail) ? read : throw NotReadable();
    }

    private static async Task ReachAsync(ChannelReplica channel, ulong sequence)
    {
        if (!await channel.ReachesAsync(sequence, channel.CommitTimeout))
        {
            throw NotReadable();
        }
    }

    private static ReplicaUnavailableException NotReadable() => new("The messages cannot be read yet.") { Reason = ReplicaUnavailability.Unknown };

    private static int BytesOf(MessageScan scan) => (int)Math.Clamp(scan.MaxBytes, TargetBytes, MaxNewestBytes);

    private static ulong FirstSince(ChannelReplica channel, long time) => channel.TryFindByTime(time, out var first) ? first : channel.LastSequence + 1;

    private sealed class Page(ChannelReplica channel, long count, int maxBytes) : IDisposable
    {
        private readonly RecordReader _reader = new(channel.OpenReader());
        private int _bytes;

        public List<StoredMessage> Messages { get; } = [];

        public bool HasRoom => Messages.Count < count && _bytes < maxBytes;

        /// <summary>Whether <see cref="Fill"/> was given a message that is gone.</summary>
        public bool HasMissed { get; private set; }

        /// <summary>Adds the messages from a sequence on while there is room, and returns how many are left.</summary>
        public ulong Fill(List<ulong> sequences, ulong from, Func<ulong, bool> tryAdd)
        {
            var wanted = new Queue<ulong>(sequences.Where(sequence => sequence >= from));
            while (HasRoom && wanted.TryDequeue(out var sequence))
            {
                HasMissed |= !tryAdd(sequence);
            }

            return (ulong)wanted.Count;
        }

        public bool TryAdd(ulong sequence, SubjectFilter? filter) =>
            _reader.TryRead(sequence, out var record) && filter?.Matches(channel.Subjects.Of(record)) != false && TryAdd(record);

        public bool TryAdd(in Record record)
        {
            if (channel.Timers.HasExpired(record.Headers, record.Timestamp))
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
