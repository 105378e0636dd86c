using System.Text.Json;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Loading;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.LiveMigration;

/// <summary>Finds out where a mirror or source on the old server stands in the streams of its account. In doubt it copies a message again.</summary>
internal sealed class OldOrigins(string account, RemoteApi api, Func<OldStream, CancellationToken, Task<List<RemoteConsumer>>> listConsumers)
{
    /// <summary>nats-server accepts no larger message.</summary>
    private const long MaxMessageBytes = 64 << 20;

    /// <summary>How far the clock of an origin's leader may be ahead of that of the copy's.</summary>
    private const long MaxSkewNanoseconds = 1_000_000_000;

    /// <summary>Within this time nats-server offers a refused message again.</summary>
    private static readonly TimeSpan RetryTime = TimeSpan.FromSeconds(3);

    /// <summary>The mirror or source of an account for which nats-server has made a consumer; null for other consumers.</summary>
    public static string? FindCopy(ConsumerConfig config, string account) =>
        config.Sourcing && Array.Find(["_nats.src", "_nats.mirror"], kind => config.Metadata?.GetValueOrDefault($"{kind}.acc") == account) is { } found
            ? config.Metadata!.GetValueOrDefault($"{found}.stream")
            : null;

    /// <summary>The part of a stream's handover that concerns its origins.</summary>
    public async Task<StreamHandover> ReadAsync(OldStream stream, IReadOnlyDictionary<string, OldStream?> all, CancellationToken end)
    {
        var config = MovingStreams.ReadStream(stream.Config);
        var origins = config.Origins.Select(static origin => origin.ToSource()).Where(static origin => origin.IsLocal).ToList();
        var info = config.Mirror is null && origins.Count > 0 ? await InspectAsync(stream, config, end) : null;
        var (positions, marks, unplaced) = (new List<SourceOffset>(), new List<OriginMark>(), new List<string>());
        foreach (var source in origins)
        {
            var key = config.Mirror is null ? source.Key : OriginGroups.MirrorKey;

            // A mirror finds a replaced origin by the times of its messages.
            if (config.Mirror is null && (!all.TryGetValue(source.Name, out var listed) || (listed is not null && IsNewer(listed, stream))))
            {
                marks.Add(new OriginMark(source.Name, key, OriginGroups.Lost, PassedTo: 0));
            }
            else if (all.GetValueOrDefault(source.Name) is { } origin)
            {
                var floor = origin.RemovesAcknowledged || source.Consumer.Length > 0 ? await FindFloorAsync(stream, source, origin, end) : null;
                if (origin.RemovesAcknowledged && floor is { } passed)
                {
                    marks.Add(new OriginMark(source.Name, key, new StreamIncarnation(OriginGroups.Restored, origin.Created), passed));
                }

                if (config.Mirror is null && origin.State.Last >= Math.Max(1, source.StartSequence) && origin.State.LastTimestamp >= source.StartTime)
                {
                    var position = info is null ? 0 : await FindPositionAsync(info, config, source, origin, floor, end);
                    positions.AddRange(position > 0 ? [new SourceOffset(key, position)] : []);
                    unplaced.AddRange(position == 0 && stream.State.Messages < stream.State.Last ? [source.Name] : []);
                }
            }
        }

        return new StreamHandover([], [.. positions]) { Marks = [.. marks], Unplaced = [.. unplaced] };
    }

    /// <summary>Whether an origin and all its messages are newer than the last message of its copy. The old server may not have noticed that yet.</summary>
    private static bool IsNewer(OldStream origin, OldStream copy) =>
        copy.State.LastTimestamp is > 0 and var copied && origin.Created > copied && (origin.State.Messages == 0 || origin.FirstTimestamp > copied);

    private static bool MayBeFull(StreamConfig config, ulong messages, ulong bytes) => config.Discard == DiscardPolicy.New && messages > 0
        && ((config.MaxMessages > 0 && messages >= (ulong)config.MaxMessages)
            || (config.MaxBytes > 0 && config.MaxBytes - long.CreateSaturating(bytes) < MaxMessageBytes)
            || (config.DiscardNewPerSubject && messages >= (ulong)config.MaxMessagesPerSubject));

    private static IEnumerable<string> FiltersOf(RemoteOrigin source) =>
        source.FilterSubject is { Length: > 0 } filter ? [filter] : source.SubjectTransforms?.Select(static transform => transform.Source) ?? [];

    private static bool AreSame(IEnumerable<string> filters, IEnumerable<string> others) =>
        filters.Except(["", ">"], StringComparer.Ordinal).ToHashSet(StringComparer.Ordinal).SetEquals(others.Except(["", ">"], StringComparer.Ordinal));

    /// <summary>
    /// The position that the old server reports or, if a source has caught up, the end of its origin; 0 if it is not known. The lag leaves out a message that
    /// was refused, and those behind it, so it only counts for a stream that would have taken any. Nor does it grow while a consumer is paused. So where there
    /// is a <paramref name="floor"/>, the guess ends at it: the origin removes what lies between the two.
    /// </summary>
    private async Task<ulong> FindPositionAsync(
        RemoteStream info, StreamConfig config, StreamSource source, OldStream origin, ulong? floor, CancellationToken end)
    {
        var namesakes = info.Sources.Where(one => one.Name == source.Name && one.External is null).ToList();
        if (namesakes.Where(one => AreSame(FiltersOf(one), source.Filters)).Min(static one => (ulong?)one.Sequence) is > 0 and ulong reported)
        {
            return reported <= origin.State.Last ? reported : 0;
        }

        // A newer message in the origin shows any refusal, also one for the limit of the account, if the source selects it.
        var copied = Math.Max(0, UnixTime.ToNanoseconds(info.State.LastTime));
        var lead = origin.State.LastTimestamp - copied;
        var mayBeRefused = (lead > 0 && (config.MaxMessageBytes > 0 || config.Sealed))
            || (lead > MaxSkewNanoseconds && (AreSame(source.Filters, []) || await SelectsNewerAsync(source, copied + MaxSkewNanoseconds, end)));
        return namesakes.Count > 0 && namesakes.TrueForAll(static one => one is { Lag: 0, Active: >= 0, Error: null })
            && !mayBeRefused && !MayBeFull(config, info.State.Messages, info.State.Bytes)
                ? Math.Min(origin.State.Last, floor ?? ulong.MaxValue)
                : 0;
    }

    /// <summary>Whether an origin has a message that is newer than a time and matches one of the source's filters.</summary>
    private async Task<bool> SelectsNewerAsync(StreamSource source, long time, CancellationToken end)
    {
        foreach (var filter in source.Filters)
        {
            var answer = await api.AskAsync<RemoteGet>($"STREAM.MSG.GET.{source.Name}", $$"""{"last_by_subj":"{{JsonEncodedText.Encode(filter)}}"}""", end);
            if (answer.Error?.ErrorCode != ApiErrors.NoMessageFound.ErrorCode && RemoteApi.Require(answer).Message?.ToStored().Timestamp > time)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The figures of a stream with sources; null if it has got messages since it was listed, which the copy may lack.</summary>
    private async Task<RemoteStream?> InspectAsync(OldStream stream, StreamConfig config, CancellationToken end)
    {
        var info = await AskAsync();
        if (MayBeFull(config, ulong.MaxValue, ulong.MaxValue) && !MayBeFull(config, info.State.Messages, info.State.Bytes)
            && info.Sources.Any(static source => source is { Sequence: 0, External: null }))
        {
            // It may have been full a moment ago.
            await Task.Delay(RetryTime, api.Time, end);
            info = await AskAsync();
        }

        return info.State.LastSequence == stream.State.Last && UnixTime.ToNanoseconds(info.Created) == stream.Created ? info : null;

        async Task<RemoteStream> AskAsync() => RemoteApi.Require(await api.AskAsync<RemoteStream>($"STREAM.INFO.{stream.Name}", "", end));
    }

    /// <summary>
    /// The ack floor of the consumer through which a copy reads; null if it has none. nats-server acknowledges a message some time after it has stored it, so
    /// the copy has to report those behind the floor here, or they would stay for ever.
    /// </summary>
    private async Task<ulong?> FindFloorAsync(OldStream stream, StreamSource source, OldStream origin, CancellationToken end)
    {
        var consumers = (await listConsumers(origin, end)).Select(static info => (Info: info, Config: RemoteApi.Read<ConsumerConfig>(info.Config)));
        return consumers
            .Where(one => source.Consumer.Length > 0
                ? one.Info.Name == source.Consumer
                : FindCopy(one.Config, account) == stream.Name && AreSame(one.Config.Filters, source.Filters))
            .Max(static one => (ulong?)HighestFloorOf(one.Info, one.Config));

        // Some versions show no floor before the first ack. A client's consumer then gets the lowest that is possible, so that it misses nothing. Here that
        // would remove messages from before the start, which were not copied.
        static ulong HighestFloorOf(RemoteConsumer info, ConsumerConfig config) => info.AckFloor.Stream > 0 || config.DeliverPolicy == DeliverPolicy.All
            ? info.AckFloor.Stream
            : info.Delivered.Stream - Math.Min(info.Delivered.Stream, info.AckPendingCount);
    }
}
