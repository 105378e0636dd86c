using Bayou.Gateway.JetStream.Events;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Gateway.JetStream.Consumers;

/// <summary>Answers API requests about consumers, and forwards pull requests.</summary>
internal sealed class ConsumerRequests(
    StreamRequests streams, IGrainFactory grains, PassedPulls pulls, IReadOnlyDictionary<string, ConsumerPolicy> policies, LetterChecks letters,
    TimeProvider time, Advisories advisories)
{
    private const int NameLength = 8;
    private const string NameCharacters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

    /// <summary>A change that meets others is made again from their result. The last try replaces whatever is there, so that each request ends.</summary>
    private const int MaxTries = 8;

    /// <summary>How long a consumer's configuration is cached for checking pull requests.</summary>
    private static readonly TimeSpan ConfigLife = TimeSpan.FromSeconds(2);

    /// <summary>The prefixes of the metadata by which a source or mirror names itself in its consumer.</summary>
    private static readonly string[] CopyKinds = ["_nats.src", "_nats.mirror"];

    private readonly RecentlyUsed<(string Stream, string Consumer), (ConsumerConfig Config, string Channel, long Read)> _configs = new(time);
    private readonly ConsumerChanges _changes = new(grains, streams.Account.KeyOf, time);

    public async Task<byte[]> HandleAsync(ApiSubject subject, ReadOnlyMemory<byte> body, WriteRights? rights)
    {
        var answer = subject.Operation is ApiOperation.ConsumerCreate or ApiOperation.ConsumerDurableCreate
            ? await PutAsync(subject, body, rights)
            : await OnStreamAsync(subject.Stream, stream => HandleAsync(subject, stream, body));
        return ApiAnswer.Write(subject.Operation, answer);
    }

    /// <summary>The error that an operator's request to create or update a consumer would get; null for none. Changes nothing.</summary>
    public async Task<ApiError?> CheckAsync(ApiSubject subject, ReadOnlyMemory<byte> body, WriteRights? rights) =>
        await OnCreationAsync(subject, body, async (request, stream) =>
        {
            var settled = await SettleAsync(request, stream, await streams.ReadConsumersAsync(stream, name: null), rights);
            return settled.Error ?? (object)new Done();
        }) as ApiError;

    /// <summary>Forwards a pull request. Returns the status headers to reply with at once, or null if the consumer will reply.</summary>
    public async Task<ReadOnlyMemory<byte>?> PullAsync(string stream, string consumer, ReadOnlyMemory<byte> body, string inbox)
    {
        if (await ReadConfigAsync(stream, consumer) is not var (config, channel))
        {
            return ServerWriter.NoResponders.ToArray();
        }

        if (PullRequest.Read(body.Span, config, out var request) is { } refusal)
        {
            return refusal;
        }

        var isTaken = await pulls.PassAsync(new ChannelName(channel), consumer, request.ToOrder(inbox), config.MaxWaiting);
        return isTaken ? default(ReadOnlyMemory<byte>?) : ServerWriter.NoResponders.ToArray();
    }

    private async Task<object> OnStreamAsync(string name, Func<StreamSettings, Task<object>> handle) =>
        await streams.FindAsync(name) is { } stream ? await streams.UnlessAbsentAsync(stream, () => handle(stream)) : ApiErrors.StreamNotFound;

    private async Task<object> HandleAsync(ApiSubject subject, StreamSettings stream, ReadOnlyMemory<byte> body)
    {
        var grain = () => grains.GetStream(stream.Channel);
        switch (subject.Operation)
        {
            case not (ApiOperation.ConsumerNames or ApiOperation.ConsumerList or ApiOperation.ConsumerInfo) when !stream.Allows(StreamUse.Read):
                return ApiErrors.StreamNotOpen(stream.Phase);
            case ApiOperation.ConsumerNames or ApiOperation.ConsumerList:
                return await ListAsync(subject.Operation, stream, body);
            case ApiOperation.ConsumerInfo:
                return await LeaderCalls.RetryAsync(time, () => grain().InspectConsumersAsync(subject.Consumer)) is [var found, ..]
                    ? Describe(found)
                    : ApiErrors.ConsumerNotFound;
            case ApiOperation.ConsumerDelete:
                _configs.Remove((stream.Name, subject.Consumer));
                if (await LeaderCalls.AtMostOnceAsync(time, grain, leader => leader.DeleteConsumerAsync(subject.Consumer, RequestDeadline.Left)) != true)
                {
                    return ApiErrors.ConsumerNotFound;
                }

                advisories.Tell(AdvisoryAction.Delete, stream.Name, subject.Consumer);
                return new Done();
            default:
                return await LeaderCalls.RetryAsync(time, () => grain().InspectConsumersAsync(subject.Consumer)) is [var consumer, ..]
                    ? await SteerAsync(subject.Operation, stream, consumer.Settings, body)
                    : ApiErrors.ConsumerNotFound;
        }
    }

    private Task<object> SteerAsync(ApiOperation operation, StreamSettings stream, ConsumerSettings consumer, ReadOnlyMemory<byte> body) => operation switch
    {
        ApiOperation.ConsumerPause => PauseAsync(stream, consumer, body),
        ApiOperation.ConsumerUnpin => UnpinAsync(stream, consumer, body),
        ApiOperation.ConsumerReset => ResetAsync(stream, consumer, body),
        ApiOperation.ConsumerLeaderStepdown => streams.StepDownAsync(stream, body),
        _ => throw new NotSupportedException($"{operation} is no request about a consumer."),
    };

    private async Task<object> PauseAsync(StreamSettings stream, ConsumerSettings consumer, ReadOnlyMemory<byte> body, int tries = 1)
    {
        var request = ApiJson.Read<PauseRequest>(body.Span);
        var config = SettingsCodec.ConfigOf(consumer) with { PauseUntil = request.PauseUntil };
        if (await RequireLevelAsync(config) is { } obstacle)
        {
            return obstacle;
        }

        var settings = SettingsCodec.ToSettings(config, consumer.Name, consumer.Stream, consumer.Created) with
        {
            IsVolatile = consumer.IsVolatile,
            Replaces = tries < MaxTries ? consumer.Config : null,
        };
        var change = await _changes.PutAsync(stream, settings, ConsumerIntent.Update);
        if (FindNewer(change, settings) is { } newer)
        {
            return await PauseAsync(stream, newer, body, tries + 1);
        }

        var remaining = PauseLeftOf(settings);
        return change?.Outcome == ConsumerOutcome.Done
            ? new PauseResult(remaining > TimeSpan.Zero, config.PauseUntil ?? default, remaining)
            : ApiErrors.ConsumerNotFound;
    }

    /// <summary>The consumer's settings if a change was refused because it was made from earlier ones; null otherwise.</summary>
    private static ConsumerSettings? FindNewer(ConsumerChange? change, ConsumerSettings sent) =>
        change is { Outcome: ConsumerOutcome.Exists, Consumer.Settings: { } found } && sent.Replaces?.SequenceEqual(found.Config) == false ? found : null;

    private async Task<object> UnpinAsync(StreamSettings stream, ConsumerSettings consumer, ReadOnlyMemory<byte> body) =>
        SettingsCodec.ConfigOf(consumer).PriorityGroups?.Contains(ApiJson.Read<UnpinRequest>(body.Span).Group) != true ? ApiErrors.ConsumerInvalidPriorityGroup
        : await LeaderCalls.AtMostOnceAsync(time, () => grains.GetStream(stream.Channel).UnpinAsync(consumer.Name, RequestDeadline.Left)) == true ? new Done()
        : ApiErrors.ConsumerNotFound;

    private async Task<object> ResetAsync(StreamSettings stream, ConsumerSettings consumer, ReadOnlyMemory<byte> body)
    {
        var request = ApiJson.Read<ResetRequest>(body.Span);
        if (request.Sequence > 0 && await FindWrongResetAsync(stream, SettingsCodec.ConfigOf(consumer), request.Sequence) is { } reason)
        {
            return ApiErrors.ConsumerInvalidReset(reason);
        }

        if (await streams.Account.RequireCurrentLevelAsync() is { } obstacle)
        {
            return obstacle;
        }

        var change = await LeaderCalls.AtMostOnceAsync(
            time, () => grains.GetStream(stream.Channel).ResetConsumerAsync(consumer.Name, request.Sequence, RequestDeadline.Left));
        return change switch
        {
            { Consumer: { } reset } => Describe(reset) with { ResetSequence = reset.LastDelivered + 1 },
            { Outcome: ConsumerOutcome.Unavailable } => ApiErrors.ConsumerInvalidReset(change.Reason),
            _ => ApiErrors.ConsumerNotFound,
        };
    }

    /// <summary>A reset must not bring a consumer messages that its deliver policy leaves out.</summary>
    private async Task<string?> FindWrongResetAsync(StreamSettings stream, ConsumerConfig config, ulong sequence) => config.DeliverPolicy switch
    {
        DeliverPolicy.All => null,
        DeliverPolicy.ByStartSequence => sequence < config.StartSequence ? "below start seq" : null,
        DeliverPolicy.ByStartTime => (await streams.ReadAsync(stream, new MessageGetRequest { Sequence = sequence, NextOf = ChannelPattern.All }))?.Timestamp
            < UnixTime.ToNanoseconds(config.StartTime!.Value.Time) ? "below start time" : null,
        _ => "not allowed",
    };

    private async Task<ApiError?> RequireLevelAsync(ConsumerConfig config) =>
        ConsumerMetadata.OrderOf(config) != "" || ConsumerMetadata.DeadLettersOf(config) != ""
            ? await streams.Account.RequireLevelAsync(FormatLevels.KeysAndLetters)
        : config.ApiLevel > 0 ? await streams.Account.RequireCurrentLevelAsync()
        : null;

    private async Task<ApiError?> CheckMetadataAsync(
        ConsumerConfig requested, ConsumerConfig completed, ConsumerConfig? current, string stream, WriteRights? rights)
    {
        var mistake = ConsumerMetadataRules.FindMistake(requested, completed, current, stream);
        if (mistake is null && await letters.CheckAsync(requested, completed, current, rights) is { } obstacle)
        {
            mistake = $"metadata key \"{ConsumerMetadata.DeadLetters}\" {obstacle}";
        }

        return mistake is null ? null : ApiErrors.ConsumerCreate(mistake) with { Code = 400 };
    }

    private TimeSpan PauseLeftOf(ConsumerSettings consumer) =>
        TimeSpan.FromTicks(Math.Max(0, consumer.PausedUntil - UnixTime.ToNanoseconds(time.GetUtcNow())) / TimeSpan.NanosecondsPerTick);

    /// <summary>A stream that is being filled gets its lasting consumers from its origin. One that is made meanwhile would do their work twice.</summary>
    private static StreamUse UseOf(ConsumerConfig config) =>
        config is { DurableName: null, AckPolicy: AckPolicy.None, Direct: false } ? StreamUse.Read : StreamUse.Change;

    private async Task<object> OnCreationAsync(
        ApiSubject subject, ReadOnlyMemory<byte> body, Func<ConsumerCreateRequest, StreamSettings, Task<object>> handle) =>
        ConsumerCreateRequest.Read(subject, body.Span, out var request)
        ?? (request.Config.Replicas > 1 && streams.Account.ServerCount == 1 && streams.Account.FindInCatalog(subject.Stream) is not { Replicas: > 1 }
            ? ApiErrors.StreamReplicasNotSupported
            : null)
        ?? await OnStreamAsync(subject.Stream, stream =>
            stream.Allows(UseOf(request.Config)) ? handle(request, stream) : Task.FromResult<object>(ApiErrors.StreamNotOpen(stream.Phase)));

    private Task<object> PutAsync(ApiSubject subject, ReadOnlyMemory<byte> body, WriteRights? rights) => OnCreationAsync(subject, body, (request, stream) =>
        request.Config is { Direct: true, Sourcing: true, Name: { } name }
            ? PutSourcingAsync(request, name, stream, rights)
            : PutAsync(request, stream, rights));

    /// <summary>
    /// Serves a server that copies the stream, and that names the same consumer after each interruption. Where acks remove messages the consumer lasts, and
    /// starts again behind what that server has stored.
    /// </summary>
    private async Task<object> PutSourcingAsync(ConsumerCreateRequest request, string name, StreamSettings stream, WriteRights? rights)
    {
        if (stream.Retention == StreamRetention.Limits)
        {
            var unique = $"{name}-{Chance.SecretText(NameCharacters, NameLength)}";
            return await PutAsync(request with { Config = request.Config with { Name = unique, MemoryStorage = true } }, stream, rights);
        }

        var known = await streams.ReadConsumersAsync(stream, name);
        var start = known.GetValueOrDefault(name) ?? request.Config;
        var config = request.Config with
        {
            Direct = false,
            DurableName = name,
            AckPolicy = AckPolicy.FlowControl,
            AckWait = default,
            MaxDeliveries = 0,
            InactiveThreshold = default,
            DeliverPolicy = start.DeliverPolicy,
            StartSequence = start.StartSequence,
            StartTime = start.StartTime,
        };
        var answer = await PutAsync(request with { Config = config }, stream, known, rights);
        if (ApiErrors.ConsumerWQConsumerNotUnique.Equals(answer) && await TryDeletePredecessorAsync(stream, config))
        {
            answer = await PutAsync(request with { Config = config }, stream, known, rights);
        }

        return answer is ApiError || known.Count == 0 ? answer
            : await _changes.RewindAsync(stream, name) is { Consumer: { } reset } ? Describe(reset)
            : ApiErrors.ConsumerNotFound;
    }

    /// <summary>
    /// Deletes an idle consumer of a work queue that a copy of the same name and filters has made, if neither has a domain. A leaf without one may name its
    /// consumer differently after the loss of its disk, and would be kept out for ever. The queue keeps its jobs.
    /// </summary>
    private async Task<bool> TryDeletePredecessorAsync(StreamSettings stream, ConsumerConfig config)
    {
        var grain = () => grains.GetStream(stream.Channel);
        var former = CopyOf(config) is not { } copy ? null : (await LeaderCalls.RetryAsync(time, () => grain().InspectConsumersAsync(null)))?
            .FirstOrDefault(one => !one.IsBound && SettingsCodec.ConfigOf(one.Settings) is { Sourcing: true } other && CopyOf(other) == copy
                && other.Filters.SequenceEqual(config.Filters));
        if (former?.Settings.Name is not { } name
            || await LeaderCalls.AtMostOnceAsync(time, grain, leader => leader.DeleteConsumerAsync(name, RequestDeadline.Left)) != true)
        {
            return false;
        }

        advisories.Tell(AdvisoryAction.Delete, stream.Name, name);
        return true;

        static string? CopyOf(ConsumerConfig consumer) => CopyKinds
            .Where(kind => consumer.Metadata is { } keys && keys.ContainsKey($"{kind}.stream") && !keys.ContainsKey($"{kind}.domain"))
            .Select(kind => $"{consumer.Metadata![$"{kind}.stream"]} {consumer.Metadata.GetValueOrDefault($"{kind}.acc")}").FirstOrDefault();
    }

    private async Task<object> PutAsync(ConsumerCreateRequest request, StreamSettings stream, WriteRights? rights)
    {
        var known = request.Config.GivenName is { } name ? await streams.ReadConsumersAsync(stream, name) : [];
        var dependsOnOthers = stream.Retention == StreamRetention.WorkQueue && !FitsWorkQueue(request.Config, known.Values.FirstOrDefault());
        return await PutAsync(request, stream, dependsOnOthers ? await streams.ReadConsumersAsync(stream, name: null) : known, rights);
    }

    /// <summary>
    /// Whether a work queue's other consumers need not be read, of which there may be thousands: the consumer keeps its filters, or it is new and can only be
    /// refused by the leader, for their number or their filters.
    /// </summary>
    private static bool FitsWorkQueue(ConsumerConfig config, ConsumerConfig? current) =>
        current?.Filters.SequenceEqual(config.Filters) ?? config is { Filters.Count: > 0, AckPolicy: AckPolicy.Explicit, DeliverPolicy: DeliverPolicy.All };

    /// <summary>Completes and checks a configuration, and changes nothing.</summary>
    private async Task<Settled> SettleAsync(ConsumerCreateRequest request, StreamSettings stream, Dictionary<string, ConsumerConfig> known, WriteRights? rights)
    {
        var limits = streams.Account.Narrow(streams.Limits, stream.Replicas);
        var current = known.GetValueOrDefault(request.Config.GivenName ?? "");
        if (SizeRules.Check(request.Config, current) is { } tooLarge)
        {
            return new(request.Config, request.Config, request.Config, tooLarge);
        }

        var filled = ConsumerMetadataRules.Complete(request, current, stream.Name, policies);
        var completed = request with { Config = await letters.CheckPolicyAsync(request.Config, filled, current, rights) };
        var error = ConsumerRules.Settle(completed, SettingsCodec.ConfigOf(stream), known, limits, out var config)
            ?? (TargetChecks.CheckConsumer(streams, config, current, rights) is { } reason ? ApiErrors.ConsumerDeliverRefused(reason) : null)
            ?? await CheckMetadataAsync(request.Config, config, current, stream.Name, rights)
            ?? (current is null && !config.Direct && await IsAtDefaultLimitAsync(stream) ? ApiErrors.MaximumConsumersLimit : null);
        return new(filled, completed.Config, config, error);
    }

    private async Task<object> PutAsync(
        ConsumerCreateRequest request, StreamSettings stream, Dictionary<string, ConsumerConfig> known, WriteRights? rights, byte[]? read = null, int tries = 1)
    {
        var current = known.GetValueOrDefault(request.Config.GivenName ?? "");
        var (filled, completed, config, error) = await SettleAsync(request, stream, known, rights);
        if ((error ?? await RequireLevelAsync(config)) is { } refusal)
        {
            return refusal;
        }

        var name = config.GivenName ?? Chance.SecretText(NameCharacters, NameLength);
        var settings = SettingsCodec.ToSettings(config, name, streams.Account.KeyOf(stream.Name), UnixTime.ToNanoseconds(time.GetUtcNow())) with
        {
            DeadLettersChoice = await letters.FindChoiceAsync(request.Config, filled, config, rights),
            Replaces = current is not null && tries < MaxTries && request.Action != ConsumerAction.Create ? read ?? ApiJson.Write(current) : null,
        };
        var intent = known.ContainsKey(name) ? (ConsumerIntent)request.Action : ConsumerIntent.Create;
        var change = await _changes.PutAsync(stream, settings, intent);
        if (change is { Outcome: ConsumerOutcome.Exists, Consumer.Settings: { } other }
            && (intent != (ConsumerIntent)request.Action || FindNewer(change, settings) is not null))
        {
            // Another request has created, changed or paused the consumer meanwhile. Try again against its config, because only some settings may change.
            known = stream.Retention == StreamRetention.WorkQueue ? await streams.ReadConsumersAsync(stream, name: null) : known;
            known[name] = SettingsCodec.ConfigOf(other);
            return await PutAsync(request, stream, known, rights, other.Config, tries + 1);
        }

        if (change?.Outcome == ConsumerOutcome.Unavailable && current is not null && ConsumerMetadata.KeyWaits(current)
            && LetterChecks.IsChangedByPolicy(request.Config, completed, current))
        {
            // Keys wait for letters in the former stream. The client has not asked for another, so its update goes through without that change.
            return await PutAsync(request with { Config = LetterChecks.KeepLetters(request.Config, completed, current) }, stream, known, rights, read, tries);
        }

        _configs.Remove((stream.Name, name));
        if (change is { Outcome: ConsumerOutcome.Done, Consumer.Settings.Created: var created } && created == settings.Created)
        {
            advisories.Tell(AdvisoryAction.Create, stream.Name, name);

            // In nats-server such a consumer has a group of its own, whose first election is announced.
            if (config is { DurableName: not null, Replicas: not 1 } && change.Consumer.Group is { Followers.Length: > 0 } group)
            {
                advisories.TellLeadership(stream.Name, name, group, isLost: false);
            }
        }

        return change switch
        {
            null => ApiErrors.StreamNotFound,
            { Consumer: { } consumer, Outcome: ConsumerOutcome.Done } => Describe(consumer),
            { Outcome: ConsumerOutcome.Exists } => request.Action == ConsumerAction.Create ? ApiErrors.ConsumerAlreadyExists : ApiErrors.ConsumerNameExist,
            { Outcome: ConsumerOutcome.NotFound } => ApiErrors.ConsumerDoesNotExist,
            { Outcome: ConsumerOutcome.TooMany } => ApiErrors.MaximumConsumersLimit,
            { Outcome: ConsumerOutcome.FiltersTaken } => ApiErrors.ConsumerWQConsumerNotUnique,
            _ => ApiErrors.ConsumerCreate(change.Reason),
        };
    }

    /// <summary>The limit is a setting of this server, which the stream's leader does not know. So requests at the same moment may all pass.</summary>
    private async Task<bool> IsAtDefaultLimitAsync(StreamSettings stream) =>
        streams.Limits.DefaultMaxConsumers is > 0 and var limit && stream.MaxConsumers <= 0
        && streams.Account.FindLimits(stream.Replicas)?.MaxConsumers is null && (await ReadPageAsync(stream, offset: 0, limit: 1)).Count >= limit;

    /// <summary>All consumers of a stream, by name.</summary>
    public async Task<IReadOnlyList<ConsumerInfo>> DescribeAllAsync(StreamSettings stream, bool withProgress = false) =>
        [.. (await LeaderCalls.RetryAsync(time, () => grains.GetStream(stream.Channel).InspectConsumersAsync(null, withProgress)) ?? [])
            .OrderBy(static consumer => consumer.Settings.Name, StringComparer.Ordinal).Select(Describe)];

    private async Task<object> ListAsync(ApiOperation operation, StreamSettings stream, ReadOnlyMemory<byte> body)
    {
        var page = ApiJson.Read<PageRequest>(body.Span);
        var limit = operation == ApiOperation.ConsumerNames ? PageRequest.MaxNames : PageRequest.MaxDetails;
        var (count, shown) = await ReadPageAsync(stream, page.Offset, limit);
        return operation == ApiOperation.ConsumerNames
            ? new ConsumerNames(count, page.OffsetIn(count), limit, [.. shown.Select(static consumer => consumer.Settings.Name)])
            : new ConsumerList(count, page.OffsetIn(count), limit, [.. shown.Select(Describe)]);
    }

    private async Task<(int Count, ConsumerStats[] Shown)> ReadPageAsync(StreamSettings stream, int offset, int limit)
    {
        var grain = () => grains.GetStream(stream.Channel);
        var question = new StreamQuestion(ConsumerOffset: offset, ConsumerLimit: limit);
        if (await LeaderCalls.RetryAsync(time, () => grain().InspectAsync(question)) is { Consumers: { } shown } figures)
        {
            return (figures.ConsumerCount, shown);
        }

        // A server of an older version cannot page: it describes all consumers or none.
        var all = await LeaderCalls.RetryAsync(time, () => grain().InspectConsumersAsync(null)) ?? [];
        return (all.Length, [.. all.OrderBy(static consumer => consumer.Settings.Name, StringComparer.Ordinal).Skip(offset).Take(limit)]);
    }

    private ConsumerInfo Describe(ConsumerStats consumer) => new()
    {
        Stream = ChannelKey.Parse(consumer.Settings.Stream).Name,
        Name = consumer.Settings.Name,
        Created = UnixTime.FromNanoseconds(consumer.Settings.Created),
        Config = SettingsCodec.ConfigOf(consumer.Settings) is { GivenName: null } unnamed
            ? unnamed with { Name = consumer.Settings.Name, IsShown = true }
            : SettingsCodec.ConfigOf(consumer.Settings) with { IsShown = true },
        Delivered = SequenceOf(consumer.DeliveryCount, consumer.LastDelivered, consumer.LastDeliveryTime),
        AckFloor = SequenceOf(
            consumer.ShownFloor?.Deliveries ?? consumer.AckFloorCount, consumer.ShownFloor?.Sequence ?? consumer.AckFloor, consumer.LastAckTime),
        Position = new(consumer.AckFloorCount, consumer.AckFloor, consumer.FirstGivenUp <= consumer.AckFloor ? consumer.FirstGivenUp : 0),
        Progress = consumer.Progress,
        EarlierPending = consumer.EarlierPending,
        AckPendingCount = consumer.AckPendingCount,
        RedeliveredCount = consumer.RedeliveredCount,
        WaitingCount = consumer.WaitingCount,
        PendingCount = consumer.PendingCount,
        PushBound = consumer.IsBound,
        Cluster = streams.DescribeCluster(consumer.Group ?? GroupStats.Of(consumer.Leader, consumer.Followers)),
        Paused = PauseLeftOf(consumer.Settings) > TimeSpan.Zero,
        PauseRemaining = PauseLeftOf(consumer.Settings),
        Time = time.GetUtcNow(),
        PriorityGroups = SettingsCodec.ConfigOf(consumer.Settings).PriorityGroups?.Select(group => consumer.Pin is { } pin && pin.Group == group
            ? new PriorityGroupInfo(group, pin.Id, UnixTime.FromNanoseconds(pin.Since))
            : new PriorityGroupInfo(group, PinnedClientId: null, PinnedTime: null)).ToList(),
        Order = consumer.Order is { } order ? OrderInfo.Of(order) : null,
        DeadLetters = consumer.DeadLetters is { } dead
            ? new(consumer.Settings.DeadLetters, dead.UnstoredCount, dead.Refusal, dead.ResentLetters?.Length)
            {
                NumSkipped = dead.SkippedCount,
                Unchecked = consumer.Settings.DeadLettersChoice == LetterChoice.Unchecked,
            }
            : null,
    };

    private static SequenceInfo SequenceOf(ulong consumer, ulong stream, long lastActive) => new()
    {
        Consumer = consumer,
        Stream = stream,
        LastActive = lastActive == 0 ? null : UnixTime.FromNanoseconds(lastActive),
    };

    private async ValueTask<(ConsumerConfig Config, string Channel)?> ReadConfigAsync(string stream, string consumer)
    {
        if (_configs.TryGetValue((stream, consumer), out var known) && time.GetElapsedTime(known.Read) < ConfigLife)
        {
            return (known.Config, known.Channel);
        }

        var found = await streams.FindAsync(stream) is { } settings && settings.Allows(StreamUse.Read) ? settings : null;
        ConsumerStats[]? consumers;
        try
        {
            var read = () => grains.GetStream(found!.Channel).InspectConsumersAsync(consumer);
            consumers = found is null ? null : await streams.UnlessAbsentAsync(found, known.Config is null ? () => LeaderCalls.RetryAsync(time, read) : read);
        }
        catch (Exception exception) when (known.Config is not null && exception.IsPassing() && !exception.IsAbsence())
        {
            // A silo is being replaced. The pull does not wait for that, and goes by the limits that were read last.
            return (known.Config, found!.Channel);
        }

        if (found is null || consumers is not [var figures, ..])
        {
            _configs.Remove((stream, consumer));
            return null;
        }

        var config = SettingsCodec.ConfigOf(figures.Settings);
        _configs.Set((stream, consumer), (config, found.Channel, time.GetTimestamp()));
        return (config, found.Channel);
    }

    /// <param name="Filled">The request with all values of the policy.</param>
    /// <param name="Completed">The same without a stream for letters that would refuse them.</param>
    /// <param name="Config">The configuration to store.</param>
    /// <param name="Error">The first error; null for none.</param>
    private sealed record Settled(ConsumerConfig Filled, ConsumerConfig Completed, ConsumerConfig Config, ApiError? Error);
}
