using System.Globalization;
using System.Runtime.CompilerServices;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.LiveMigration;

/// <inheritdoc/>
internal sealed class OldAccount(string account, RemoteApi api, MovingStreams here, StoredMessages stored) : IOldAccount
{
    /// <summary>The other server lists deleted sequences in one answer. If there are more than this, its messages are walked through instead.</summary>
    private const int MaxListed = 500_000;

    public async Task<Dictionary<string, OldStream?>> ListAsync(CancellationToken end)
    {
        var streams = new Dictionary<string, OldStream?>(StringComparer.Ordinal);
        foreach (var page in await ReadPagesAsync("STREAM.LIST", end))
        {
            foreach (var stream in page.Streams.Select(ToOld))
            {
                streams[stream.Name] = stream;
            }

            foreach (var name in page.Missing)
            {
                streams.TryAdd(name, null);
            }
        }

        return streams;
    }

    public async Task<OldStream?> FindAsync(string name, CancellationToken end) =>
        await api.AskAsync<RemoteStream>($"STREAM.INFO.{name}", "", end) is var info && info.Error?.ErrorCode == ApiErrors.StreamNotFound.ErrorCode
            ? null
            : ToOld(RemoteApi.Require(info));

    public IAsyncEnumerable<StoredMessage[]> ReadAsync(OldStream stream, ulong after, CancellationToken end) =>
        OldMessages.ReadAsync(api, stream, after, needsPayloads: true, end).Select(messages => messages.Select(stored.Seal).ToArray());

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
        await foreach (var messages in OldMessages.ReadAsync(api, stream, after, needsPayloads: false, end))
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

    public async Task<StreamHandover> ReadHandoverAsync(OldStream stream, IReadOnlyDictionary<string, OldStream?> all, CancellationToken end)
    {
        var origins = await new OldOrigins(account, api, ListConsumersAsync).ReadAsync(stream, all, end);
        var consumers = (await ListConsumersAsync(stream, end)).Select(static info => (Info: info, Config: MovingStreams.ReadConsumer(info)))
            .Where(consumer => Lasts(consumer.Config) && !IsOfMqttServer(stream, consumer.Info) && !IsOfLocalCopy(consumer.Config, stream, all)).ToList();

        // The reader of a consumer that a mirror or source names is the old server itself.
        var named = all.Values.Where(copy => copy?.Origins.Contains(stream.Name) == true)
            .SelectMany(static copy => MovingStreams.ReadStream(copy!.Config).Origins)
            .Where(origin => origin.External is null && origin.Name == stream.Name).Select(static origin => origin.Consumer?.Name).ToList();
        var ofClients = consumers.FindAll(one => !named.Contains(one.Info.Name));
        var (carried, rewound) = (new List<ConsumerSettings>(), new HashSet<string>(StringComparer.Ordinal));
        foreach (var (info, config) in consumers)
        {
            var settings = here.ToSettings(stream, info, config);
            if (await here.TryRewindAsync(stream, info, config, settings) is { } earlier)
            {
                settings = earlier;
                rewound.Add(info.Name);
            }

            carried.Add(settings);
        }

        return origins with
        {
            Consumers = [.. carried],
            Config = stream.Config,
            Bytes = stream.Bytes,
            InUse = [.. ofClients.Where(static one => !one.Config.Sourcing && (one.Info.PushBound || one.Info.WaitingCount > 0))
                .Select(static one => one.Info.Name)],
            Repeating = [.. ofClients.Where(one => Repeats(stream, one.Info, one.Config)).Select(static one => one.Info.Name)],
            Rewinding = [.. ofClients.Where(one => rewound.Contains(one.Info.Name) || Rewinds(stream, one.Info, one.Config))
                .Select(static one => one.Info.Name)],
        };
    }

    public ValueTask DisposeAsync() => api.DisposeAsync();

    /// <summary>Whether a consumer is worth copying. Clients recreate their ordered consumers and watchers themselves.</summary>
    private static bool Lasts(ConsumerConfig config) => !SettingsCodec.IsVolatile(config);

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

    private static OldStream ToOld(RemoteStream info)
    {
        var (config, state) = (RemoteApi.Read<StreamConfig>(info.Config), info.State);
        string[] origins = [.. config.Origins.Where(static origin => origin.External is null).Select(static origin => origin.Name)];
        var held = new OldState(state.Messages, state.FirstSequence, state.LastSequence, Math.Max(0, UnixTime.ToNanoseconds(state.LastTime)));
        return new OldStream(config.Name, UnixTime.ToNanoseconds(info.Created), info.Config.GetRawText(), held)
        {
            Origins = origins,
            FirstTimestamp = state.Messages == 0 ? 0 : UnixTime.ToNanoseconds(state.FirstTime),
            RemovesAcknowledged = config.Retention != RetentionPolicy.Limits,
            ConsumerCount = state.ConsumerCount,
            Bytes = long.CreateSaturating(state.Bytes),
        };
    }

    /// <summary>Whether nats-server made the consumer for a mirror or source of the same account. Here it would only keep every message.</summary>
    private bool IsOfLocalCopy(ConsumerConfig config, OldStream stream, IReadOnlyDictionary<string, OldStream?> all) =>
        OldOrigins.FindCopy(config, account) is { } copy && all.GetValueOrDefault(copy)?.Origins.Contains(stream.Name) == true;

    private async Task<List<RemoteConsumer>> ListConsumersAsync(OldStream stream, CancellationToken end)
    {
        var pages = stream.ConsumerCount == 0 ? [] : await ReadPagesAsync($"CONSUMER.LIST.{stream.Name}", end);
        return pages.SelectMany(static page => page.Missing).FirstOrDefault() is { } silent
            ? throw new IOException($"consumer {silent} of stream {stream.Name} does not answer")
            : [.. pages.SelectMany(static page => page.Consumers)];
    }

    private async Task<List<RemotePage>> ReadPagesAsync(string request, CancellationToken end)
    {
        var (pages, offset) = (new List<RemotePage>(), 0);
        do
        {
            var body = string.Create(CultureInfo.InvariantCulture, $$"""{"offset":{{offset}}}""");
            var page = RemoteApi.Require(await api.AskAsync<RemotePage>(request, body, end));
            var count = page.Streams.Count + page.Consumers.Count + page.Missing.Count;
            pages.Add(page);

            // Entries move between the pages when one is added or removed.
            offset += page.Total == pages[0].Total && (count > 0 || page.Total == 0) ? count : throw new IOException($"{request} changed while it was read");
        }
        while (offset < pages[0].Total);
        return pages;
    }
}
