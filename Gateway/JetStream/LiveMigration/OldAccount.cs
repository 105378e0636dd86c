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
        var pages = stream.ConsumerCount == 0 ? [] : await ReadPagesAsync($"CONSUMER.LIST.{stream.Name}", end);
        if (pages.SelectMany(static page => page.Missing).FirstOrDefault() is { } silent)
        {
            throw new IOException($"consumer {silent} of stream {stream.Name} does not answer");
        }

        var consumers = pages.SelectMany(static page => page.Consumers).Select(static info => (Info: info, Config: MovingStreams.ReadConsumer(info)))
            .Where(consumer => Lasts(consumer.Config) && !IsOfLocalCopy(consumer.Config, stream, all)).ToList();

        // A copy that has caught up is at the end of its origin, even if no message is left that shows it.
        var sources = (MovingStreams.ReadStream(stream.Config).Sources ?? []).Select(static source => source.ToSource())
            .Where(source => source is { IsLocal: true, StartSequence: 0, StartTime: 0 } && !stream.OriginsAhead.Contains(source.Name))
            .Select(source => new SourceOffset(source.Key, all.GetValueOrDefault(source.Name)?.State.Last ?? 0));
        return new StreamHandover(
            [.. consumers.Select(one => here.ToSettings(stream, one.Info, one.Config))], [.. sources.Where(static one => one.Sequence > 0)])
        {
            Config = stream.Config,
            InUse = [.. consumers.Where(static one => !one.Config.Sourcing && (one.Info.PushBound || one.Info.WaitingCount > 0))
                .Select(static one => one.Info.Name)],
            Repeating = [.. consumers.Where(one => Repeats(one.Info, stream)).Select(static one => one.Info.Name)],
        };
    }

    public ValueTask DisposeAsync() => api.DisposeAsync();

    /// <summary>Whether a consumer is worth copying. Clients recreate their ordered consumers and watchers themselves.</summary>
    private static bool Lasts(ConsumerConfig config) => config is not { DurableName: null, AckPolicy: AckPolicy.None, MemoryStorage: true };

    /// <summary>Whether acknowledged messages may be delivered again, since only the ack floor can be read. A work queue has removed those above it.</summary>
    private static bool Repeats(RemoteConsumer consumer, OldStream stream) => consumer.AckPendingCount > 0
        && consumer.Delivered.Stream - consumer.AckFloor.Stream > consumer.AckPendingCount
        && MovingStreams.ReadStream(stream.Config).Retention != RetentionPolicy.WorkQueue;

    private static OldStream ToOld(RemoteStream info)
    {
        var (config, state) = (RemoteApi.Read<StreamConfig>(info.Config), info.State);
        string[] origins = [.. config.Origins.Where(static origin => origin.External is null).Select(static origin => origin.Name)];
        var held = new OldState(state.Messages, state.FirstSequence, state.LastSequence, Math.Max(0, UnixTime.ToNanoseconds(state.LastTime)));
        return new OldStream(config.Name, UnixTime.ToNanoseconds(info.Created), info.Config.GetRawText(), held)
        {
            Origins = origins,
            OriginsAhead = [.. origins.Where(origin => !HasCaughtUp(info, origin))],
            RemovesAcknowledged = config.Retention != RetentionPolicy.Limits,
            ConsumerCount = state.ConsumerCount,
            Bytes = long.CreateSaturating(state.Bytes),
        };
    }

    private static bool HasCaughtUp(RemoteStream info, string origin) =>
        info.Sources.Where(source => source.Name == origin && source.External is null).ToList() is { Count: > 0 } sources
        && sources.TrueForAll(static source => source is { Lag: 0, Active: >= 0, Error: null });

    /// <summary>Whether nats-server made the consumer for a mirror or source of the same account. Here it would only keep every message.</summary>
    private bool IsOfLocalCopy(ConsumerConfig config, OldStream stream, IReadOnlyDictionary<string, OldStream?> all) => config.Sourcing
        && Array.Exists(["_nats.src", "_nats.mirror"], kind => config.Metadata?.GetValueOrDefault($"{kind}.acc") == account
            && all.GetValueOrDefault(config.Metadata.GetValueOrDefault($"{kind}.stream", ""))?.Origins.Contains(stream.Name) == true);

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
