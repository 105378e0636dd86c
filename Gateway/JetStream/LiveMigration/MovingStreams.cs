using System.Text;
using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Gateway.JetStream.Snapshots;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Grains.Shared.Loading;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.LiveMigration;

/// <summary>Has a loader create and open the streams of one account that move in from the old server, under the rules for a client's streams.</summary>
internal sealed class MovingStreams(StreamRequests streams, IGrainFactory grains, TimeProvider time)
{
    private const string NoCopy = "its copy was deleted or finished meanwhile";

    /// <exception cref="IOException">The JSON is no configuration.</exception>
    public static StreamConfig ReadStream(string json) =>
        ApiJson.TryRead<StreamConfig>(Encoding.UTF8.GetBytes(json), out var config) ? config : throw new IOException("its configuration cannot be read");

    /// <exception cref="IOException">The consumer has a setting that would be lost.</exception>
    public static ConsumerConfig ReadConsumer(RemoteConsumer consumer) =>
        RequestBodies.Check<ConsumerConfig>(Encoding.UTF8.GetBytes(consumer.Config.GetRawText()), isStrict: true) is { } error
            ? throw new IOException($"consumer {consumer.Name}: {error.Description}")
            : RemoteApi.Read<ConsumerConfig>(consumer.Config);

    /// <summary>
    /// The sequence up to which a consumer needs nothing. One that began at the last message, and shows no floor yet, has got every message since unless it
    /// has a filter. So it began no earlier than its deliveries and the stream's gaps allow.
    /// </summary>
    public static ulong FloorOf(OldStream stream, RemoteConsumer consumer, ConsumerConfig config)
    {
        var (delivered, gaps) = (consumer.Delivered, GapsOf(stream));
        return consumer.AckPendingCount == 0 ? delivered.Stream
            : consumer.AckFloor.Stream > 0 || config is not { DeliverPolicy: DeliverPolicy.Last, Filters: [] or [">"] } ? consumer.AckFloor.Stream
            : delivered.Stream - Math.Min(delivered.Stream, delivered.Consumer + gaps);
    }

    /// <inheritdoc cref="IOldAccount.PutCopyAsync"/>
    public async Task<string?> PutAsync(OldStream old, bool dryRun)
    {
        if (ReadStream(old.Config).Metadata?.ContainsKey(ChannelMetadataKeys.Copying) == true)
        {
            return "the stream is a copy there too: mirror.servers may name this server";
        }

        var (config, problem) = await SettleAsync(old.Config);
        var known = await streams.Account.FindAsync(old.Name);
        if (problem is not null || known is { Phase: not StreamPhase.Migrating })
        {
            return problem;
        }

        try
        {
            return known is null ? await BeginAsync(old, config, dryRun) : dryRun ? null : await ChangeAsync(known, ToCopy(config, known.Channel, old.Created));
        }
        catch (InvalidDataException exception)
        {
            return exception.Message;
        }
    }

    /// <inheritdoc cref="IOtherHomes.CheckAsync"/>
    public async Task<string?> CheckAsync(StreamSettings stream) =>
        (await SettleAsync(Encoding.UTF8.GetString(ApiJson.Write(SettingsCodec.ConfigOf(stream))))).Problem;

    /// <summary>A consumer of the old server, beginning behind what it has acknowledged there.</summary>
    public ConsumerSettings ToSettings(OldStream stream, RemoteConsumer consumer, ConsumerConfig config)
    {
        config = config with { Name = config.Name ?? config.DurableName };
        var settings = SettingsCodec.ToSettings(config, consumer.Name, streams.Account.KeyOf(stream.Name), UnixTime.ToNanoseconds(consumer.Created)) with
        {
            TakesOver = string.Empty,
            IsVolatile = false,
        };

        // Some versions show no position before the first delivery, and no floor before the first ack. The last message must not be chosen
        // again, which would pass over those that have come since.
        var done = consumer.AckPendingCount == 0 ? consumer.Delivered : consumer.AckFloor;

        // A consumer is ahead of its stream where it waits for a sequence, or where a crash took the last messages. Their sequences will be given again.
        var after = Math.Min(FloorOf(stream, consumer, config), Math.Max(stream.State.Last, settings.StartAfter));
        return (done.Stream, settings.Start) switch
        {
            (0, ConsumerStart.New) => settings with { Start = ConsumerStart.Time, StartTime = settings.Created },
            (0, ConsumerStart.Time or ConsumerStart.Sequence) => settings,
            _ => settings with { Start = ConsumerStart.Sequence, StartAfter = after, StartDeliveries = done.Consumer },
        };
    }

    /// <summary>
    /// A consumer that shows no position begins by its settings or its creation time. Both can lie behind messages that it is owed: nats-server takes a start
    /// beyond the end for the next message, and older versions renew that time when a consumer is updated after a restart.
    /// </summary>
    /// <returns>The consumer with a start that is early enough; null if it has one.</returns>
    public async Task<ConsumerSettings?> TryRewindAsync(OldStream stream, RemoteConsumer consumer, ConsumerConfig config, ConsumerSettings settings)
    {
        var (done, owed) = (consumer.AckPendingCount == 0 ? consumer.Delivered : consumer.AckFloor, consumer.PendingCount + consumer.AckPendingCount);
        if (done.Stream > 0 || config.DeliverPolicy is DeliverPolicy.All or DeliverPolicy.Last or DeliverPolicy.LastPerSubject
            || await SelectsAsync(stream, settings, owed))
        {
            return null;
        }

        var span = settings.Filters is [] ? consumer.PendingCount + consumer.Delivered.Consumer + GapsOf(stream) : ulong.MaxValue;
        return settings with { Start = ConsumerStart.Sequence, StartAfter = stream.State.Last - Math.Min(stream.State.Last, span) };
    }

    /// <summary>Whether the copy has so many messages for a consumer from its start on. True if the copy is gone, since it cannot be finished then.</summary>
    public async Task<bool> SelectsAsync(OldStream stream, ConsumerSettings consumer, ulong wanted)
    {
        var copy = await streams.Account.FindAsync(stream.Name);
        var request = new ExcerptRequest(consumer.StartAfter, consumer.Start == ConsumerStart.Time ? consumer.StartTime : 0, consumer.Filters, string.Empty);
        var count = 0UL;
        while (count < wanted && copy is not null && await LeaderCalls.RetryAsync(time, () => grains.GetStream(copy.Channel).CopyAsync(request)) is { } excerpt)
        {
            count += (ulong)excerpt.Messages.Length;
            if (consumer.Filters is [] || excerpt.PendingCount == 0)
            {
                return count + excerpt.PendingCount >= wanted;
            }

            request = request with { After = excerpt.Last, Since = 0 };
        }

        return true;
    }

    /// <summary>Whether one of some filters selects every message of the copy.</summary>
    /// <exception cref="IOException">The copy is gone.</exception>
    public async Task<bool> HasOnlyAsync(OldStream stream, IEnumerable<string> filters)
    {
        foreach (var filter in filters)
        {
            // Counts the subjects, and lists none.
            if (await InspectAsync(stream, new StreamQuestion(filter, Offset: int.MaxValue)) is var held && held.FoundSubjectCount == held.SubjectCount)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The positions in its sources that the messages of a copy show.</summary>
    /// <exception cref="IOException">The copy is gone.</exception>
    public async Task<SourceOffset[]> ReadPositionsAsync(OldStream stream) =>
        (await InspectAsync(stream, new StreamQuestion(WantsMemory: true))).Memory?.Sources ?? [];

    /// <summary>The messages of a copy behind one sequence, up to another, as they are stored.</summary>
    /// <exception cref="IOException">The copy is gone.</exception>
    public async IAsyncEnumerable<StoredMessage> ReadCopyAsync(OldStream stream, ulong after, ulong last)
    {
        var copy = await streams.Account.FindAsync(stream.Name) ?? throw new IOException(NoCopy);
        while (after < last)
        {
            var request = new ExcerptRequest(after, Since: 0, Filters: [], Copier: string.Empty);
            var excerpt = await LeaderCalls.RetryAsync(time, () => grains.GetStream(copy.Channel).CopyAsync(request)) ?? throw new IOException(NoCopy);
            foreach (var message in excerpt.Messages.Where(message => message.Sequence <= last))
            {
                yield return message;
            }

            after = excerpt.Last > after ? excerpt.Last : last;
        }
    }

    /// <inheritdoc cref="IRemoteStreams.FinishMoveAsync"/>
    public async Task<string?> FinishAsync(StreamSettings copy, StreamHandover handover, bool dryRun)
    {
        var (config, problem) = await SettleAsync(handover.Config ?? Encoding.UTF8.GetString(ApiJson.Write(SettingsCodec.ConfigOf(copy))));
        if (problem is not null || dryRun)
        {
            // The content is only part of the check, so that force can open a copy whose old server is gone.
            return problem ?? await CopyLosses.FindAsync(
                question => LeaderCalls.RetryAsync(time, () => grains.GetStream(copy.Channel).InspectAsync(question)), config, handover.Bytes);
        }

        try
        {
            var loader = await StreamLoader.TryResumeAsync(streams.Account, grains, time, copy);
            return loader is null ? NoCopy : await OpenAsync(loader, copy, config, handover);
        }
        catch (InvalidDataException exception)
        {
            return exception.Message;
        }
    }

    private static ulong GapsOf(OldStream stream) => stream.State is { Messages: > 0 } state ? state.Last + 1 - state.First - state.Messages : 0;

    private static StreamSettings ToCopy(StreamConfig config, string channel, long created)
    {
        var marked = new Dictionary<string, string>(config.Metadata ?? new Dictionary<string, string>(), StringComparer.Ordinal)
        {
            [ChannelMetadataKeys.Copying] = "on",
        };
        return SettingsCodec.ToSettings(config with { Metadata = marked }, channel, created).ForMove();
    }

    private async Task<StreamStats> InspectAsync(OldStream stream, StreamQuestion question)
    {
        var copy = await streams.Account.FindAsync(stream.Name) ?? throw new IOException(NoCopy);
        return await LeaderCalls.RetryAsync(time, () => grains.GetStream(copy.Channel).InspectAsync(question)) ?? throw new IOException(NoCopy);
    }

    private async Task<string?> BeginAsync(OldStream old, StreamConfig config, bool dryRun)
    {
        var channel = ChannelMetadataKeys.ChannelOf(config);
        var loader = new StreamLoader(streams.Account, grains, time, SettingsCodec.ToSettings(config, channel, old.Created));
        var room = (await RestoreQuota.FindAsync(streams, config)).ForMessages;
        if (dryRun)
        {
            // The copy may have been created a moment ago.
            var check = await loader.CheckAsync(old.Bytes, room);
            return check.Outcome is StreamOutcome.Done or StreamOutcome.Exists ? null : StreamRequests.ErrorOf(check).Description;
        }

        var error = await streams.Account.RequireLevelAsync(FormatLevels.RemoteOrigins)
            ?? await streams.FinishAsync(await loader.BeginCopyAsync(ToCopy(config, channel, old.Created), old.Bytes, room));
        return error?.Description;
    }

    private async Task<string?> ChangeAsync(StreamSettings known, StreamSettings changed)
    {
        if (known.Config.AsSpan().SequenceEqual(changed.Config))
        {
            return null;
        }

        return await StreamLoader.TryResumeAsync(streams.Account, grains, time, known) is { } loader
            ? (await streams.FinishAsync(await loader.ChangeAsync(changed)))?.Description
            : NoCopy;
    }

    private async Task<string?> OpenAsync(StreamLoader loader, StreamSettings copy, StreamConfig config, StreamHandover handover)
    {
        foreach (var consumer in handover.Consumers)
        {
            await loader.CarryConsumerOverAsync(consumer);
        }

        if (handover.Sources is not [])
        {
            await loader.PutSourcesAsync(handover.Sources);
        }

        // Another command may have opened the stream, and a client may have updated it since.
        await loader.RequireClosedAsync();
        var own = SettingsCodec.ToSettings(config, copy.Channel, copy.Created) with { FirstSequence = 0, IsPromoted = config.Mirror is null };
        if (await streams.FinishAsync(await loader.OpenAsync(OwnWindow.Write(own, isOwn: null))) is { } error)
        {
            return error.Description;
        }

        // Answered when the stream takes publishes.
        await LeaderCalls.RetryAsync(time, () => grains.GetStream(copy.Channel).InspectAsync(new StreamQuestion(FollowsChange: true)));
        return null;
    }

    private async Task<(StreamConfig Config, string? Problem)> SettleAsync(string json)
    {
        var given = ReadStream(json);
        if (!streams.Account.AreAllowed)
        {
            return (given, "the account has no JetStream on this server");
        }

        given = given.Name == ServerStreams.MqttRetained ? ImportedSettings.AdaptToMqtt(given.Name, given) : given;

        // Updates can give a stream what a new one must not have: a seal, and the flag that a promoted mirror keeps.
        var requested = given with
        {
            Sealed = false,
            MirrorDirect = given is { MirrorDirect: true, Mirror: not null },
            Metadata = given.Metadata?.Where(static pair => pair.Key != ChannelMetadataKeys.Copying).ToDictionary(StringComparer.Ordinal),
        };
        var former = requested with { Subjects = [.. requested.Subjects.Where(static subject => !StreamSubjectRules.CapturesApi(subject))] };
        var (config, error) = await streams.SettleAsync(given.Name, requested, former);
        error = RequestBodies.Check<StreamConfig>(Encoding.UTF8.GetBytes(json), isStrict: true) ?? error;
        return (config with { Sealed = given.Sealed }, error?.Description);
    }
}
