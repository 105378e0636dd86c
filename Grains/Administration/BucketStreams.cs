using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;

namespace Bayou.Grains.Administration;

/// <summary>Reads the streams behind buckets of one kind, each from its leader.</summary>
/// <param name="grains">Gives access to the streams' grains.</param>
/// <param name="time">The clock.</param>
/// <param name="mark">The prefix of the streams' names; the rest is the bucket's name.</param>
/// <param name="isBucket">Whether a stream with that prefix really is a bucket.</param>
internal sealed class BucketStreams(IGrainFactory grains, TimeProvider time, string mark, Func<StreamSettings, bool> isBucket)
{
    private IStreamsGrain Streams => grains.GetGrain<IStreamsGrain>(0);

    /// <summary>Finds the stream of a bucket, named as in <see cref="ListAsync"/>; null if there is none.</summary>
    public async Task<StreamSettings?> FindAsync(string bucket)
    {
        var key = ChannelKey.Parse(bucket);
        var stream = await LeaderCalls.RetryAsync(time, () => Streams.FindAsync(key.Beside(mark + key.Name).ToString()));
        return stream is not null && IsBucket(stream) ? stream : null;
    }

    /// <summary>The bucket's name as it appears in its subjects. A mirror has the subjects of its original.</summary>
    public string NameIn(StreamSettings stream) =>
        (stream.Mirror is { } original && original.Name.StartsWith(mark, StringComparison.Ordinal) ? original.Name : ChannelKey.Parse(stream.Name).Name)
            [mark.Length..];

    /// <summary>A page of the buckets, sorted by name. Buckets in accounts are named like <c>EAST/config</c>.</summary>
    /// <param name="offset">Number of buckets to skip.</param>
    /// <param name="limit">Maximum number of buckets.</param>
    /// <param name="entries">Gives the pattern of the subjects that count as entries; null if all subjects do.</param>
    public async Task<StatsPage<BucketSummary>> ListAsync(int offset, int limit, Func<StreamSettings, string>? entries = null)
    {
        var all = (await Streams.ListAsync()).Where(IsBucket).ToList();
        return new(all.Count, await Task.WhenAll(all.Skip(offset).Take(limit).Select(async stream =>
        {
            // The huge offset counts the subjects without listing any.
            var stats = await TryInspectAsync(stream, entries is null ? new StreamQuestion() : new StreamQuestion(entries(stream), Offset: int.MaxValue));
            return new BucketSummary
            {
                Name = NameOf(ChannelKey.Parse(stream.Name)),
                Entries = entries is null ? stats?.SubjectCount : stats?.FoundSubjectCount,
                Bytes = stats?.Bytes,
                History = LimitOf(stream.MaxMessagesPerSubject),
                MaxAge = LimitOf((long)Math.Ceiling(stream.MaxAge.TotalSeconds)),
                MaxBytes = LimitOf(stream.MaxBytes),
                MaxValueBytes = LimitOf(stream.MaxMessageBytes),
                Replicas = Math.Max(1, stream.Replicas),
            };
        })));
    }

    /// <summary>The newest message of each subject, a page at a time; null if the stream has ended.</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="prefix">The beginning that all subjects share.</param>
    /// <param name="pattern">The pattern that the rest of a subject must match.</param>
    /// <param name="after">The last subject of the previous page, without the prefix; null for the first page.</param>
    /// <param name="limit">Maximum number of subjects.</param>
    /// <param name="show">Converts a message to an entry; returns null to leave it out.</param>
    public async Task<EntryPage<T>?> ReadNewestAsync<T>(
        StreamSettings stream, string prefix, string pattern, string? after, int limit, Func<StoredMessage, T?> show)
        where T : class
    {
        var question = new StreamQuestion(prefix + pattern, Behind: after is null ? null : prefix + after, Limit: limit);
        if (await InspectAsync(stream, question) is not { } stats)
        {
            return null;
        }

        var subjects = stats.Subjects.Keys.Order(StringComparer.Ordinal).ToList();
        var entries = new List<T>();
        foreach (var subject in subjects)
        {
            // Read one at a time: each message may be a megabyte, of which only the beginning is kept.
            if (await ReadAsync(stream, new MessageQuery(0, subject)) is { } message && show(message) is { } entry)
            {
                entries.Add(entry);
            }
        }

        return new EntryPage<T>(stream.Channel, stats.FoundSubjectCount > limit ? subjects[^1][prefix.Length..] : null, entries);
    }

    /// <summary>Reads one message as it is stored; null if none matches.</summary>
    public async Task<StoredMessage?> ReadAsync(StreamSettings stream, MessageQuery query) =>
        await LeaderCalls.RetryAsync(time, () => grains.GetStream(stream.Channel).ReadAsync(query)) is { Sequence: > 0 } message ? message : null;

    private static long? LimitOf(long value) => value > 0 ? value : null;

    private string NameOf(ChannelKey stream) => stream.Beside(stream.Name[mark.Length..]).ToString();

    private bool IsBucket(StreamSettings stream) =>
        stream.IsCapturing && ChannelKey.Parse(stream.Name).Name.StartsWith(mark, StringComparison.Ordinal) && isBucket(stream);

    private Task<StreamStats?> InspectAsync(StreamSettings stream, StreamQuestion question) =>
        LeaderCalls.RetryAsync(time, () => grains.GetStream(stream.Channel).InspectAsync(question));

    private async Task<StreamStats?> TryInspectAsync(StreamSettings stream, StreamQuestion question)
    {
        try
        {
            return await InspectAsync(stream, question);
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            // This stream has no majority; the other buckets can still be listed.
            return null;
        }
    }
}
