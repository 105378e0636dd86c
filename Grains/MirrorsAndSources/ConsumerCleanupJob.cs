using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Jobs;
using Bayou.Grains.Metadata;
using Bayou.Grains.Streams;
using Bayou.Records.Jobs;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.MirrorsAndSources;

/// <summary>
/// Notes in a stream's log which consumers it has at external origins, and deletes those that its settings no longer name. Left there, they would keep messages
/// for ever, or block their successors. An origin may be gone for good, so this job does not count as standing while it waits for one.
/// The log goes with backups and moves. A row of the metadata repeats the list, since only that outlasts the stream: see <see cref="DeletedCopyJob"/>.
/// </summary>
/// <param name="channel">The copying stream's replica.</param>
/// <param name="stream">Its settings.</param>
/// <param name="elsewhereCount">The number of its origins that are in other clusters, each of which needs a consumer.</param>
/// <param name="services">The services of the feeds.</param>
internal sealed partial class ConsumerCleanupJob(ChannelReplica channel, StreamSettings stream, int elsewhereCount, FeedServices services)
    : ChannelJob(channel, new(JobKind.Source, stream.Name, Place: -1), (stream.Version, elsewhereCount), peer: null)
{
    /// <summary>A successor that does not exist after this time, although its origin answers, is being refused.</summary>
    private static readonly TimeSpan SuccessorTime = TimeSpan.FromSeconds(10);

    private readonly Backoff _pauses = CreatePauses(services.Time);

    /// <summary>Since when each consumer has waited for its successors.</summary>
    private Dictionary<OriginConsumer, long> _waiting = [];

    public static Backoff CreatePauses(TimeProvider time) => new(CallTimes.Of(time).JobPause, CallTimes.Of(time).JobPause * 30);

    /// <summary>False while the consumer waits for its successors, and null if its origin cannot be asked.</summary>
    public static async Task<bool?> TryRemoveAsync(
        FeedServices services, string stream, OriginConsumer consumer, string[] successors, bool isOverdue, CancellationToken end)
    {
        try
        {
            return await services.Remote.TryRemoveConsumerAsync(stream, consumer, successors, isOverdue, end);
        }
        catch (IOException exception)
        {
            LogKept(services.Logger, stream, consumer.Name, consumer.Origin, exception.Message);
            return null;
        }
    }

    public override async Task<bool> TryAsync(JobStatus status, CancellationToken end)
    {
        var site = await SiteMark.FindAsync(Channel, stream, services);
        var named = services.Remote.NameConsumers(stream, site);
        var known = await Channel.QueryAsync(machine => ConsumerMarks.Read(machine.Sources, named.Owner));

        // Earlier versions and nats-server keep no marks, and may have left a consumer under its other name. The row may be a deleted stream's.
        var unknown = named.Former.Union(services.Host.Metadata.Consumers.Read(stream.Name, named.Owner).Consumers).Where(one => !known.ContainsKey(one));
        OriginConsumer[] added = [.. named.Used.Where(one => !known.GetValueOrDefault(one)).Union(unknown)];
        await MarkAsync(named.Owner, added, mayExist: true);
        OriginConsumer[] possible = [.. known.Where(static one => one.Value).Select(static one => one.Key).Union(added)];
        await TryListAsync(named.Owner, possible);

        var stale = possible.Except(named.Used).Except(named.Idle).ToList();
        var successors = named.Used.GroupBy(static one => (one.Api, one.Origin), static one => one.Name)
            .ToDictionary(static names => names.Key, static names => names.ToArray());
        var results = await Task.WhenAll(
            stale.Select(one => TryRemoveAsync(services, stream.Name, one, successors.GetValueOrDefault((one.Api, one.Origin), []), IsOverdue(one), end)));
        var outcomes = stale.Zip(results).ToLookup(static one => one.Second, static one => one.First);
        await MarkAsync(named.Owner, [.. outcomes[true]], mayExist: false);
        _waiting = outcomes[false].ToDictionary(static one => one, one => _waiting.GetValueOrDefault(one, services.Time.GetTimestamp()));
        var isListed = await TryListAsync(named.Owner, [.. possible.Except(outcomes[true])]);
        return await SiteMark.TryRaiseLevelAsync(site, services) && isListed && outcomes[true].Count() == stale.Count;
    }

    public override Task PauseAsync(TimeSpan usual, TimeProvider time, CancellationToken end) => Task.Delay(_pauses.Next(), time, end);

    public override void LogStanding(string reason) => LogTrouble(services.Logger, stream.Name, reason);

    [LoggerMessage(2041, LogLevel.Warning, "Stream {Stream} cannot note its consumers at other streams, retrying: {Trouble}")]
    public static partial void LogTrouble(ILogger logger, string stream, string trouble);

    private bool IsOverdue(OriginConsumer consumer) => _waiting.TryGetValue(consumer, out var since) && services.Time.GetElapsedTime(since) >= SuccessorTime;

    /// <summary>Makes the stream's row list these consumers; false if this server's copy of the row was not the newest.</summary>
    private async Task<bool> TryListAsync(string owner, OriginConsumer[] consumers)
    {
        var metadata = services.Host.Metadata;
        var (version, listed) = metadata.Consumers.Read(stream.Name, owner);
        return (consumers is [] ? version == 0 : consumers.ToHashSet().SetEquals(listed) && metadata.Consumers.ReadWaitedHours(stream.Name) == 0)
            || await ConsumerRows.TryWriteAsync(metadata, stream.Name, version, owner, consumers);
    }

    private async Task MarkAsync(string owner, OriginConsumer[] consumers, bool mayExist)
    {
        if (consumers.Length > 0)
        {
            await Channel.LogSourcesAsync(tail => tail.Sources.Restore(Array.ConvertAll(consumers, one => ConsumerMarks.Write(owner, one, mayExist))));
        }
    }

    [LoggerMessage(2042, LogLevel.Debug, "Stream {Stream} cannot delete its former consumer {Consumer} of {Origin} yet: {Trouble}")]
    private static partial void LogKept(ILogger logger, string stream, string consumer, string origin, string trouble);
}
