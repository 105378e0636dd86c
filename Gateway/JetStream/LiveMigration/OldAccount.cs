using System.Runtime.CompilerServices;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.JetStream.OtherServers;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Loading;
using Bayou.Import.Blocks;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.LiveMigration;

/// <inheritdoc/>
internal sealed class OldAccount(string account, RemoteApi api, MovingStreams here, StoredMessages stored) : IOldAccount
{
    /// <summary>The other server lists deleted sequences in one answer. If there are more than this, its messages are walked through instead.</summary>
    private const int MaxListed = 500_000;

    /// <summary>Clients are away while a copy is compared, so of a large stream only the newest messages are: this many, or about these bytes.</summary>
    private const ulong MaxCompared = 10_000;

    private const ulong MaxComparedBytes = 16 << 20;

    private readonly RemoteLists _lists = new(api);

    public Task<Dictionary<string, OldStream?>> ListAsync(CancellationToken end) => _lists.ListAsync(end);

    public Task<OldStream?> FindAsync(string name, CancellationToken end) => _lists.FindAsync(name, end);

    public IAsyncEnumerable<StoredMessage[]> ReadAsync(OldStream stream, ulong after, CancellationToken end) =>
        RemoteMessages.ReadAsync(api, stream, after, needsPayloads: true, end).Select(messages => messages.Select(stored.Seal).ToArray());

    public async IAsyncEnumerable<SequenceRange> ListRemovedAsync(OldStream stream, [EnumeratorCancellation] CancellationToken end)
    {
        if (stream.State.Last + 1 - stream.State.First - stream.State.Messages <= MaxListed
            && RemoteApi.Require(await api.AskAsync<RemoteStream>($"STREAM.INFO.{stream.Name}", """{"deleted_details":true}""", end)) is var info
            && (info.State.Deleted ?? []) is var deleted && deleted.Count >= info.State.DeletedCount)
        {
            yield return UnixTime.ToNanoseconds(info.Created) == stream.Created
                ? new SequenceRange(1, Math.Max(1, info.State.FirstSequence) - 1)
                : throw new IOException("the stream was created again");
            foreach (var sequence in deleted.Order())
            {
                yield return new SequenceRange(sequence, sequence);
            }

            yield break;
        }

        var after = 0UL;
        await foreach (var messages in RemoteMessages.ReadAsync(api, stream, after, needsPayloads: false, end))
        {
            foreach (var sequence in messages.Select(static message => message.Sequence))
            {
                if (sequence > after + 1)
                {
                    yield return new SequenceRange(after + 1, sequence - 1);
                }

                after = sequence;
            }
        }

        yield return new SequenceRange(after + 1, stream.State.Last);
    }

    public Task<string?> PutCopyAsync(OldStream stream, bool dryRun) => here.PutAsync(stream, dryRun);

    public Task<string?> CompareCopyAsync(OldStream stream, CancellationToken end)
    {
        var (state, bytes) = (stream.State, (ulong)stream.Bytes);
        var count = Math.Clamp(MaxComparedBytes / Math.Max(1, bytes / Math.Max(1, state.Messages)), 1, MaxCompared);
        var comparison = new MessageComparison(
            MessageComparison.ReaderOf(api, stream, end), (after, last) => here.ReadCopyAsync(stream, after, last).Select(stored.Open), api.Time);
        return comparison.FindDifferenceAsync(state.Messages <= count ? 0 : state.Last - Math.Min(state.Last, count), state.Last, end);
    }

    public Task<Dictionary<string, byte[]>> ReadProgressAsync(OldStream stream, CancellationToken end) => OldProgress.ReadAsync(api, stream, end);

    public async Task<StreamHandover> ReadHandoverAsync(
        OldStream stream, IReadOnlyDictionary<string, OldStream?> all, Func<Task<Dictionary<string, byte[]>>> readProgress, CancellationToken end)
    {
        var origins = await new OldOrigins(account, api, _lists.ListConsumersAsync).ReadAsync(stream, all, end);
        var consumers = (await _lists.ListConsumersAsync(stream, end)).Select(static info => (Info: info, Config: MovingStreams.ReadConsumer(info)))
            .Where(consumer => Lasts(consumer.Config) && !IsOfMqttServer(stream, consumer.Info) && !IsOfLocalCopy(consumer.Config, stream, all)).ToList();

        // The reader of a consumer that a mirror or source names is the old server itself.
        var named = all.Values.Where(copy => copy?.Origins.Contains(stream.Name) == true)
            .SelectMany(static copy => MovingStreams.ReadStream(copy!.Config).Origins)
            .Where(origin => origin.External is null && origin.Name == stream.Name).Select(static origin => origin.Consumer?.Name).ToList();
        var ofClients = consumers.FindAll(one => !named.Contains(one.Info.Name));
        var unsure = ofClients.FindAll(one => MayOweMoreThanItsFloorShows(stream, one.Info, one.Config));
        var files = unsure is [] ? [] : await readProgress();

        // A cluster may save floors in place of the lists, or a replica that lags. In a work queue any consumer may inherit a job of another.
        var listed = (MovingStreams.ReadStream(stream.Config).Retention == RetentionPolicy.WorkQueue ? ofClients : unsure)
            .Where(one => files.TryGetValue(one.Info.Name, out var file) && ConsumerFile.Read(file) is var saved
                && (ulong)saved.Pending.Count >= one.Info.AckPendingCount && (ulong)saved.Redeliveries.Count >= one.Info.RedeliveredCount)
            .Select(static one => one.Info.Name).ToHashSet(StringComparer.Ordinal);
        var byFloor = ofClients.FindAll(one => !listed.Contains(one.Info.Name));
        var doubtful = unsure.Select(static one => one.Info.Name).Except(listed, StringComparer.Ordinal).ToHashSet(StringComparer.Ordinal);
        var (carried, rewound) = (new List<ConsumerSettings>(), new HashSet<string>(StringComparer.Ordinal));
        List<string> lacking = [], unlisted = [];
        foreach (var (info, config) in consumers)
        {
            // A leader may ignore the progress, and a later try keeps the consumer that it has made. So the start has to be right too.
            var settings = here.ToSettings(stream, info, config);
            if (await here.TryRewindAsync(stream, info, config, settings) is { } earlier)
            {
                settings = earlier;
                rewound.Add(info.Name);
            }

            if (doubtful.Contains(info.Name) && !await here.SelectsAsync(stream, settings, info.PendingCount + info.AckPendingCount))
            {
                lacking.Add(info.Name);
            }
            else if (doubtful.Contains(info.Name) && !await IsFloorEnoughAsync(stream, info, config))
            {
                unlisted.Add(info.Name);
            }

            carried.Add(listed.Contains(info.Name) ? settings with { StartProgress = files[info.Name] } : settings);
        }

        return origins with
        {
            Marks = [.. origins.Marks.Concat(await MarkShortenedAsync(stream, all)).DistinctBy(static mark => mark.Key)],
            Consumers = [.. carried],
            Config = stream.Config,
            Bytes = stream.Bytes,
            InUse = [.. ofClients.Where(static one => !one.Config.Sourcing && (one.Info.PushBound || one.Info.WaitingCount > 0))
                .Select(static one => one.Info.Name)],
            Unlisted = [.. unlisted],
            Lacking = [.. lacking],
            Repeating = [.. byFloor.Where(one => Repeats(stream, one.Info, one.Config)).Select(static one => one.Info.Name)],
            Rewinding = [.. byFloor.Where(one => rewound.Contains(one.Info.Name) || Rewinds(stream, one.Info, one.Config))
                .Select(static one => one.Info.Name)],
        };
    }

    public ValueTask DisposeAsync() => api.DisposeAsync();

    /// <summary>Whether a consumer is worth copying. Clients recreate their ordered consumers and watchers themselves.</summary>
    private static bool Lasts(ConsumerConfig config) => !SettingsCodec.IsVolatile(config);

    /// <summary>
    /// A consumer that goes on at its ack floor passes over the pending messages of a former filter, and nothing shows whether it has had one. The floor also
    /// lies behind messages that were given up, which a stream of interest or a work queue has to keep.
    /// </summary>
    private static bool MayOweMoreThanItsFloorShows(OldStream stream, RemoteConsumer consumer, ConsumerConfig config) =>
        (consumer.AckPendingCount > 0 && config.Filters is not ([] or [">"])) || MayHaveGivenUp(stream, consumer, config);

    private static bool MayHaveGivenUp(OldStream stream, RemoteConsumer consumer, ConsumerConfig config) =>
        stream.RemovesAcknowledged && config.MaxDeliveries > 0 && consumer.RedeliveredCount > 0;

    /// <summary>Whether a nats-server follows its retained messages by this consumer, which it does for as long as it runs.</summary>
    private static bool IsOfMqttServer(OldStream stream, RemoteConsumer consumer) =>
        stream.Name == ServerStreams.MqttRetained && consumer.Name.StartsWith($"{ServerStreams.MqttRetained}_", StringComparison.Ordinal);

    /// <summary>Whether acknowledged messages may be delivered again, since only the ack floor can be read. A work queue has removed those above it.</summary>
    private static bool Repeats(OldStream stream, RemoteConsumer consumer, ConsumerConfig config) =>
        GetsMoreThanPending(stream, consumer, config) && MovingStreams.ReadStream(stream.Config).Retention != RetentionPolicy.WorkQueue;

    /// <summary>Whether a consumer began at the last message, and it cannot be told which one that was.</summary>
    private static bool Rewinds(OldStream stream, RemoteConsumer consumer, ConsumerConfig config) => consumer.AckFloor.Stream == 0
        && config.DeliverPolicy is DeliverPolicy.Last or DeliverPolicy.LastPerSubject && GetsMoreThanPending(stream, consumer, config);

    private static bool GetsMoreThanPending(OldStream stream, RemoteConsumer consumer, ConsumerConfig config) =>
        consumer.Delivered.Stream - MovingStreams.FloorOf(stream, consumer, config) > consumer.AckPendingCount;

    /// <summary>Marks the origins that have lost their last messages as restored ones. A source then finds by the times which messages both have.</summary>
    private async Task<IEnumerable<OriginMark>> MarkShortenedAsync(OldStream stream, IReadOnlyDictionary<string, OldStream?> all)
    {
        var config = MovingStreams.ReadStream(stream.Config);
        var shown = config.Mirror is null && stream.Origins is not [] ? await here.ReadPositionsAsync(stream) : [];
        return from source in config.Origins.Select(static origin => origin.ToSource())
               let origin = source.IsLocal ? all.GetValueOrDefault(source.Name) : null
               where Array.Exists(shown, at => (at.Source == source.Key || at.Source == source.Name) && at.Sequence > origin?.State.Last)
               select new OriginMark(source.Name, source.Key, new StreamIncarnation(OriginGroups.Restored, origin!.Created), PassedTo: 0);
    }

    /// <summary>
    /// Whether no pending message can be of a former filter: the present one selects all, or nats-server has made the consumer for a subscription of MQTT.
    /// Equal counts prove nothing, since an acknowledged message that comes again may stand in for one that is missing.
    /// </summary>
    private async Task<bool> IsFloorEnoughAsync(OldStream stream, RemoteConsumer consumer, ConsumerConfig config) =>
        !MayHaveGivenUp(stream, consumer, config) && (ServerStreams.IsOfMqtt(stream.Name) || await here.HasOnlyAsync(stream, config.Filters));

    /// <summary>Whether nats-server made the consumer for a mirror or source of the same account. Here it would only keep every message.</summary>
    private bool IsOfLocalCopy(ConsumerConfig config, OldStream stream, IReadOnlyDictionary<string, OldStream?> all) =>
        OldOrigins.FindCopy(config, account) is { } copy && all.GetValueOrDefault(copy)?.Origins.Contains(stream.Name) == true;
}
