using Bayou.Gateway.JetStream.Events;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Records.Jobs;
using Bayou.Records.Retries;

namespace Bayou.Gateway.JetStream.Streams;

/// <summary>Answers API requests about streams and their messages.</summary>
internal sealed partial class StreamRequests(
    AccountStreams account, IGrainFactory grains, ChannelClient channels, StoredMessages stored, CurrentSettings server, string serverName,
    TimeProvider time, Advisories advisories, ApiCounts counts, IServerReplicas? replicas)
{
    /// <summary>How long a list waits for a stream on another server: clients wait five seconds for the list.</summary>
    private static readonly TimeSpan ListTimeout = TimeSpan.FromSeconds(4);

    private static readonly StreamStats NoMessages = new() { Messages = 0, Bytes = 0, FirstSequence = 0, LastSequence = 0 };

    public AccountStreams Account => account;

    /// <summary>The domain of this JetStream; null for none.</summary>
    public string? Domain => Options.Domain;

    /// <summary>The current limits for the configurations that clients request.</summary>
    public JetStreamLimits Limits =>
        Options.Limits with { MaxReplicas = account.ServerCount, ClusterName = ClusterName, IsInSuperCluster = account.SuperCluster is not null };

    private JetStreamOptions Options => server.Options.JetStream;

    /// <summary>The jobs that stand on this server.</summary>
    public StandingJobs? Standing { get; set; }

    private string? ClusterName => account.SuperCluster?.Name ?? server.Options.Cluster?.Name;

    private DateTimeOffset Now => time.GetUtcNow();

    /// <summary>How long the answer to a change waits for this gateway's catalog to show the change.</summary>
    private TimeSpan CatalogTimeout => CallTimes.Of(time).StepTimeout / 4;

    /// <inheritdoc cref="AccountStreams.FindAsync"/>
    public ValueTask<StreamSettings?> FindAsync(string name) => account.FindAsync(name);

    public async Task<byte[]> HandleAsync(ApiSubject subject, ReadOnlyMemory<byte> body)
    {
        var answer = subject.Operation switch
        {
            ApiOperation.AccountInfo => await DescribeAccountAsync(),
            ApiOperation.StreamCreate => await CreateAsync(subject.Stream, body),
            ApiOperation.StreamNames => await ListNamesAsync(body),
            ApiOperation.StreamList => await ListAsync(body),
            _ => await FindAsync(subject.Stream) is { } stream ? await HandleAsync(subject.Operation, stream, body)
                : subject.Operation == ApiOperation.StreamDelete && account.FindOrphan(subject.Stream) is { } copy ? await DeleteAsync(copy)
                : subject.Operation == ApiOperation.StreamUpdate ? await RefuseUpdateAsync(subject.Stream, ApiJson.Read<StreamConfig>(body.Span))
                : ApiErrors.StreamNotFound,
        };
        return ApiAnswer.Write(subject.Operation, answer);
    }

    private Task<object> HandleAsync(ApiOperation operation, StreamSettings stream, ReadOnlyMemory<byte> body) => operation switch
    {
        ApiOperation.StreamDelete => DeleteAsync(stream),
        ApiOperation.StreamUpdate or ApiOperation.StreamPurge or ApiOperation.StreamMsgDelete when !stream.Allows(StreamUse.Change) =>
            Task.FromResult<object>(ApiErrors.StreamNotOpen(stream.Phase)),
        ApiOperation.StreamMsgGet when !stream.Allows(StreamUse.Read) => Task.FromResult<object>(ApiErrors.StreamNotOpen(stream.Phase)),
        ApiOperation.StreamRemovePeer or ApiOperation.StreamEvacuatePeer => RemovePeerAsync(stream, body),
        _ => UnlessAbsentAsync(stream, () => AskLeaderAsync(operation, stream, body)),
    };

    /// <inheritdoc cref="ChannelClient.UnlessAbsentAsync"/>
    public Task<T> UnlessAbsentAsync<T>(StreamSettings stream, Func<Task<T>> request) => channels.UnlessAbsentAsync(new ChannelName(stream.Channel), request);

    private Task<object> AskLeaderAsync(ApiOperation operation, StreamSettings stream, ReadOnlyMemory<byte> body) => operation switch
    {
        ApiOperation.StreamUpdate => UpdateAsync(stream, body),
        ApiOperation.StreamInfo => InspectAsync(stream, body),
        ApiOperation.StreamPurge => PurgeAsync(stream, body),
        ApiOperation.StreamMsgGet => GetAsync(stream, body),
        ApiOperation.StreamMsgDelete => EraseAsync(stream, body),
        ApiOperation.StreamLeaderStepdown => StepDownAsync(stream, body),
        _ => throw new NotSupportedException($"{operation} is no request about a stream."),
    };

    /// <summary>Describes the account's usage and limits.</summary>
    public async Task<AccountInfo> DescribeAccountAsync(bool withOtherClusters = true)
    {
        var usages = await account.SumAsync(withOtherClusters);
        var tiers = account.Limits.Where(static limits => limits.Replicas > 0).ToDictionary(
            static limits => $"R{limits.Replicas}",
            limits => Describe(new AccountTier { Limits = AccountLimitsInfo.Of(limits) }, Array.FindAll(usages, usage => usage.Replicas == limits.Replicas)));
        var info = new AccountInfo
        {
            Domain = Options.Domain,
            Api = counts.Current,
            Limits = AccountLimitsInfo.Of(account.FindLimits(replicas: 0) ?? new StorageLimits()),
            Tiers = tiers.Count > 0 ? tiers : null,
        };
        return (AccountInfo)Describe(info, usages);
    }

    /// <summary>Fills in a tier's usage. Each replica counts, as with nats-server.</summary>
    private static AccountTier Describe(AccountTier tier, AccountUsage[] usages) => tier with
    {
        Memory = usages.Where(static usage => usage.IsInMemory).Sum(static usage => usage.Bytes * usage.Replicas),
        Storage = usages.Where(static usage => !usage.IsInMemory).Sum(static usage => usage.Bytes * usage.Replicas),
        ReservedMemory = StorageRules.Sum(usages.Where(static usage => usage.IsInMemory).Select(static usage => usage.ReservedBytes)),
        ReservedStorage = StorageRules.Sum(usages.Where(static usage => !usage.IsInMemory).Select(static usage => usage.ReservedBytes)),
        Streams = usages.Sum(static usage => usage.Channels),
        Consumers = usages.Sum(static usage => usage.Consumers),
    };

    private async Task<object> CreateAsync(string name, ReadOnlyMemory<byte> body)
    {
        var requested = ApiJson.Read<StreamConfig>(body.Span);
        var (config, error) = await SettleAsync(name, requested);
        error ??= await CheckHomeAsync(config);
        if (error is not null)
        {
            return error;
        }

        var settings = SettingsCodec.ToSettings(config, ChannelMetadataKeys.ChannelOf(config), UnixTime.ToNanoseconds(Now));
        var change = await account.CreateAsync(OwnWindow.Write(settings, isOwn: true));
        if (change is { Outcome: StreamOutcome.Exists, Stream: { } existing })
        {
            if (existing.IsCapturing)
            {
                // Another client may have created it a moment ago, and this one publishes as soon as it has its answer.
                await account.ReachAsync(name, existing.Version, CatalogTimeout);
            }

            return !existing.Allows(StreamUse.Find) ? ApiErrors.StreamNameExist
                : !existing.Allows(StreamUse.Change) ? ApiErrors.StreamNotOpen(existing.Phase)
                : StreamRules.Repeats(config, SettingsCodec.ConfigOf(existing))
                    ? await UnlessAbsentAsync(existing, () => DescribeAsync(existing)) with { DidCreate = true }
                : existing.IsCapturing && StreamRules.Repeats(config, ConfigOf(existing, config)) ? await UpdateAsync(existing, body)
                : ApiErrors.StreamNameExist;
        }

        if (await FinishAsync(change) is { } refusal)
        {
            return refusal;
        }

        advisories.Tell(AdvisoryAction.Create, name);

        // A cluster names the leader, and a copy tells about its origin. Any other new stream is just empty, and gets its leader when it is first used.
        var isEmpty = account.ServerCount == 1 && config is { Mirror: null, Sources: null } && !ChannelMetadataKeys.HasChannel(change.Stream!);
        return (isEmpty ? Describe(change.Stream!, NoMessages) : await DescribeAsync(change.Stream!)) with { DidCreate = true };
    }

    /// <summary>Applies defaults to a new stream's configuration, and returns it with its first error, if any.</summary>
    /// <param name="name">The name in the request's subject.</param>
    /// <param name="requested">The request.</param>
    /// <param name="former">For a restore, what counts as the stream's stored configuration.</param>
    public async Task<(StreamConfig Config, ApiError? Error)> SettleAsync(string name, StreamConfig requested, StreamConfig? former = null)
    {
        var (config, error) = await CompleteAsync(name, requested, former);
        return (config, error ?? await RequireLevelAsync(config));
    }

    /// <summary>The part of <see cref="SettleAsync"/> that changes nothing: it puts no format level into force.</summary>
    private async Task<(StreamConfig Config, ApiError? Error)> CompleteAsync(string name, StreamConfig requested, StreamConfig? former = null)
    {
        var find = await LookUpAsync(requested);
        var known = find(name);
        var error = StreamRules.Create(name, requested, Limits, out var config, other => other == name ? former ?? known : find(other), known?.Replicas ?? 0)
            ?? await CheckStorageAsync(config)
            ?? (known is null ? CheckOwnTags(config) : null);
        return (config, error ?? (ChannelMetadataKeys.Check(config) is { } reason ? ApiErrors.StreamInvalidConfig(reason) : null));
    }

    /// <summary>Refuses a request to create or update a stream that would send where its sender may not publish, or store an auth callout.</summary>
    public async Task<ApiError?> CheckTargetsAsync(ApiSubject request, byte[] body, WriteRights? rights)
    {
        if (rights is null)
        {
            return null;
        }

        var config = StreamRules.WithDefaults(ApiJson.Read<StreamConfig>(body), Limits);
        if (config is { Republish: null, Origins.Count: 0 } && !rights.IsKeptFromCallout)
        {
            return null;
        }

        var current = await FindAsync(request.Stream) is { } stream ? SettingsCodec.ConfigOf(stream) : null;
        return SizeRules.Check(config, current)
            ?? (TargetChecks.CheckStream(this, config, current, rights) is { } reason ? ApiErrors.StreamInvalidConfig(reason) : null);
    }

    /// <summary>Refuses a new stream for another cluster. Its request would have gone there, if that cluster were known.</summary>
    public async Task<ApiError?> CheckHomeAsync(StreamConfig config) =>
        FindOtherCluster(config) is not null && await FindAsync(config.Name) is null ? ApiErrors.ClusterNoPeers : null;

    private string? FindOtherCluster(StreamConfig config) =>
        account.SuperCluster is { } cluster && config.Placement?.Cluster is { } named && named != cluster.Name ? named : null;

    /// <summary>The metadata of a single server ignore tags, but in a super-cluster they choose among the clusters.</summary>
    private ApiError? CheckOwnTags(StreamConfig config) =>
        account is { SuperCluster: not null, ServerCount: 1 }
        && config.Placement?.Tags?.Where(tag => server.Options.Tags.Contains(tag.TrimStart('!'), StringComparer.OrdinalIgnoreCase) == tag.StartsWith('!'))
            .ToArray() is { Length: > 0 } unmet
            ? ErrorOf(new StreamChange(StreamOutcome.NoServers) { UnmetTags = unmet })
            : null;

    private async Task<ApiError?> RequireLevelAsync(StreamConfig config, bool isPromoted = false) =>
        config.Origins.Any(static origin => origin.External is not null) ? await account.RequireLevelAsync(FormatLevels.RemoteOrigins)
        : ChannelMetadataKeys.NamesSenders(config) ? await account.RequireLevelAsync(FormatLevels.Senders)
        : isPromoted || FeatureRules.NeedsCurrentLevel(config) ? await account.RequireCurrentLevelAsync()
        : null;

    /// <summary>With that level the leader removes a channel's deleted messages, before it applies the new limits of the stream.</summary>
    private async Task<ApiError?> RequireLevelForDeletedAsync(StreamSettings stream) =>
        ChannelMetadataKeys.HasChannel(stream) && await InspectAsync(stream, new StreamQuestion()) is { HasDeleted: true }
            ? await account.RequireLevelAsync(FormatLevels.RemovedTwice)
            : null;

    /// <summary>A stream's configuration, to be compared with a requested one. Features that an earlier version has dropped count as requested.</summary>
    private static StreamConfig ConfigOf(StreamSettings stream, StreamConfig requested) =>
        SettingsCodec.LacksFeatures(stream) ? FeatureRules.WithFeaturesOf(SettingsCodec.ConfigOf(stream), requested) : SettingsCodec.ConfigOf(stream);

    private async Task<ApiError?> CheckStorageAsync(StreamConfig config)
    {
        var limits = account.FindLimits(config.Replicas);
        var others = limits is null or { MaxFileBytes: null, MaxMemoryBytes: null } ? [] : await account.ListAsync();
        var reserving = others.Where(static stream => stream.IsCapturing).Select(static stream => SettingsCodec.ConfigOf(stream))
            .Concat(account.Elsewhere.Select(static entry => entry.ToConfig()));
        return StorageRules.Check(config, limits, reserving.Where(other => other.Name != config.Name))
            ?? (Options is { MaxFileBytes: null, MaxMemoryBytes: null } ? null : await CheckServerAsync(config, await account.ListAllAsync()));
    }

    /// <summary>Checks the server's storage limits. An existing stream keeps the room it has reserved, even if the limits have been lowered since.</summary>
    private async Task<ApiError?> CheckServerAsync(StreamConfig config, IReadOnlyList<StreamSettings> all)
    {
        var key = account.KeyOf(config.Name);
        var error = all.Any(stream => stream.Name == key && Math.Max(0, config.MaxBytes) <= stream.MaxBytes)
            ? null
            : StorageRules.CheckServer(
                config, Options, all.Where(stream => stream.IsCapturing && stream.Name != key).Select(SettingsCodec.ConfigOf), account.ServerCount > 1);

        // The server that is asked need not get a replica.
        if (error is not null && account.ServerCount > 1
            && await account.HasRoomAsync(SettingsCodec.ToSettings(config, ChannelMetadataKeys.ChannelOf(config), created: 0)))
        {
            return null;
        }

        // In a super-cluster even a single server's lack of room is a matter of placement, since another cluster may have some.
        return error is not null && account.SuperCluster is not null ? ApiErrors.ClusterNoStorage : error;
    }

    /// <summary>The server's limit for streams of a storage type; null for none.</summary>
    public long? ServerLimitOf(StorageType storage) => storage == StorageType.Memory ? Options.MaxMemoryBytes : Options.MaxFileBytes;

    /// <summary>The streams that the rules may ask for. Only origins are worth a call: one may have been made at another server a moment ago.</summary>
    private async ValueTask<StreamLookup> LookUpAsync(StreamConfig config)
    {
        var all = config.Origins.Count == 0 ? null : (await account.ListAsync()).ToDictionary(static stream => stream.Name, StringComparer.Ordinal);
        return name => (all is null ? account.FindInCatalog(name) : all.GetValueOrDefault(name)) is { } stream
            ? SettingsCodec.ConfigOf(stream)
            : name == config.Name ? null : account.FindElsewhere(name)?.ToConfig();
    }

    private async Task<ApiError> RefuseUpdateAsync(string name, StreamConfig requested) =>
        StreamRules.RefuseUpdate(name, requested, Limits, await LookUpAsync(requested));

    /// <summary>A stream's configuration as it is and as an update would make it, with the first error of that update, if any.</summary>
    private async Task<(StreamConfig Current, StreamConfig Config, ApiError? Error)> CompleteUpdateAsync(StreamSettings stream, StreamConfig requested)
    {
        var current = ConfigOf(stream, requested);
        if (!stream.IsCapturing && !ChannelMetadataKeys.Captures(requested))
        {
            var reason = $"the stream is a channel of NATS Streaming; \"{ChannelMetadataKeys.Capture}\": \"on\" in its metadata changes that";
            return (current, requested, ApiErrors.StreamUpdate(reason));
        }

        current = stream.IsCapturing ? current : current with { DenyDelete = false, DenyPurge = false };
        var find = await LookUpAsync(requested);
        var problem = StreamRules.Update(current, requested, Limits, await ReadConsumersAsync(stream, name: null), out var config, find);
        return (current, config, problem ?? await CheckStorageAsync(config));
    }

    private async Task<object> UpdateAsync(StreamSettings stream, ReadOnlyMemory<byte> body)
    {
        var (current, config, error) = await CompleteUpdateAsync(stream, ApiJson.Read<StreamConfig>(body.Span));
        if (error is not null)
        {
            return error;
        }

        if (stream.Move is { } move)
        {
            return await UpdateMovingAsync(stream, move, config, body);
        }

        if (FindOtherCluster(config) is { } target && target != current.Placement?.Cluster)
        {
            return await MoveAsync(stream, config, target);
        }

        if (account.SuperCluster is not null && HasNewTags(stream, config) && await CheckServersAsync(stream, config, isDryRun: false) is { } unmet)
        {
            return config.Placement?.Cluster is null ? await MoveToNearestAsync(stream, config, unmet) : unmet;
        }

        var isPromoted = stream.IsPromoted || (current.Mirror is not null && config.Mirror is null);
        if ((await RequireLevelAsync(config, isPromoted) ?? await RequireLevelForDeletedAsync(stream)) is { } obstacle)
        {
            return obstacle;
        }

        var settings = SettingsCodec.ToSettings(config, stream.Channel, stream.Created) with
        {
            IsPromoted = isPromoted,
            FirstSequence = stream.FirstSequence,
            Generation = stream.Generation,
            Fork = stream.Fork,
        };

        // An unchanged configuration keeps its bytes, by which a cluster in the middle of an upgrade recognises it.
        var isSame = stream.IsCapturing && config.IsSameAs(SettingsCodec.ConfigOf(stream));
        var change = await account.UpdateAsync(isSame ? settings with { Config = stream.Config } : OwnWindow.Update(stream, settings, Limits));
        if (await FinishAsync(change) is { } refusal)
        {
            return refusal;
        }

        advisories.Tell(AdvisoryAction.Modify, stream.Name);
        return await DescribeAsync(change.Stream!, new StreamQuestion(FollowsChange: true));
    }

    /// <summary>Takes the placement out of a stream's configuration, and describes the stream.</summary>
    public Task<object> ForgetPlacementAsync(StreamSettings stream) =>
        UpdateAsync(stream, ApiJson.Write(SettingsCodec.ConfigOf(stream) with { Placement = null }));

    public async Task<object> DeleteAsync(StreamSettings stream)
    {
        if (!stream.IsCapturing)
        {
            return ApiErrors.StreamMsgDeleteFailed("the stream is a channel of NATS Streaming, and is deleted by the server's administration");
        }

        if (await account.DeleteAsync(stream.Name) is { Outcome: StreamOutcome.Unavailable } refused)
        {
            return ErrorOf(refused);
        }

        await account.ReachAsync(stream.Name, version: null, CatalogTimeout);
        advisories.Tell(AdvisoryAction.Delete, stream.Name);
        return new Done();
    }

    /// <summary>Moves the leadership of a stream, and with it that of its consumers, to another server.</summary>
    public async Task<object> StepDownAsync(StreamSettings stream, ReadOnlyMemory<byte> body) => account.ServerCount == 1
        ? ApiErrors.ClusterRequired
        : await StepDownRequest.HandleAsync(
            body, GroupOf(await InspectAsync(stream, new StreamQuestion())), ClusterName, placement => account.StepDownAsync(stream.Channel, placement));

    /// <summary>Moves a replica to another server. nats-server removes it even if no other server can take it; here it stays then.</summary>
    private async Task<object> RemovePeerAsync(StreamSettings stream, ReadOnlyMemory<byte> body) =>
        account.ServerCount == 1 ? ApiErrors.ClusterRequired
        : ApiJson.Read<PeerRequest>(body.Span) is not { Named: not null } request ? ApiErrors.BadRequest
        : await account.MoveAsync(stream.Name, request) ?? (object)new Done();

    /// <summary>Reads the configuration of the named consumer, or of all the stream's consumers if the name is null.</summary>
    public async Task<Dictionary<string, ConsumerConfig>> ReadConsumersAsync(StreamSettings stream, string? name) =>
        (await LeaderCalls.RetryAsync(time, () => grains.GetStream(stream.Channel).InspectConsumersAsync(name)) ?? [])
            .ToDictionary(static consumer => consumer.Settings.Name, static consumer => SettingsCodec.ConfigOf(consumer.Settings), StringComparer.Ordinal);

    /// <summary>
    /// Returns the error of a failed change. After a successful change, waits briefly for this gateway's catalog to show it, and returns null.
    /// </summary>
    public async Task<ApiError?> FinishAsync(StreamChange change)
    {
        if (change is { Outcome: StreamOutcome.Done, Stream: { } stream })
        {
            await account.ReachAsync(stream.Name, stream.Version, CatalogTimeout);
            return null;
        }

        return ErrorOf(change);
    }

    public static ApiError ErrorOf(StreamChange change) => change.Outcome switch
    {
        StreamOutcome.Exists => ApiErrors.StreamNameExist,
        StreamOutcome.CaseClash => ApiErrors.StreamNameExist with { Description = "stream name already in use in other upper and lower case" },
        StreamOutcome.SubjectsTaken => ApiErrors.StreamSubjectOverlap,
        StreamOutcome.NotFound => ApiErrors.StreamNotFound,
        StreamOutcome.TooMany => ApiErrors.MaximumStreamsLimit,
        StreamOutcome.NoServers => ApiErrors.ClusterNoPeers with
        {
            Description = ApiErrors.ClusterNoPeers.Description + (change.Reason.Length > 0 ? $", {change.Reason}" : "") + Explain(change.UnmetTags),
        },
        StreamOutcome.NoZones => ApiErrors.ClusterNoZones,
        StreamOutcome.NoMove => ApiErrors.StreamMoveNotInProgress,
        StreamOutcome.Changed => ApiErrors.StreamUpdate("the stream has changed meanwhile, or moves to another cluster"),
        StreamOutcome.NoReplicaThere => ApiErrors.ClusterPeerNotMember,
        _ => ApiErrors.ClusterNotAvail with { Description = change.Reason.Length > 0 ? change.Reason : ApiErrors.ClusterNotAvail.Description },
    };

    private static string Explain(string[]? unmetTags)
    {
        var byExclusion = (unmetTags ?? []).ToLookup(static tag => tag.StartsWith('!'), static tag => $"'{tag.TrimStart('!')}'");
        return Name("not matched", byExclusion[false]) + Name("excluded", byExclusion[true]);

        static string Name(string kind, IEnumerable<string> tags) => tags.Any() ? $", tags {kind} [{string.Join(", ", tags)}]" : "";
    }

    private async Task<object> ListNamesAsync(ReadOnlyMemory<byte> body)
    {
        var page = ApiJson.Read<PageRequest>(body.Span);
        var names = (await MatchAsync(page)).ConvertAll(static stream => stream.Name);
        return new StreamNames(names.Count, page.OffsetIn(names.Count), PageRequest.MaxNames, [.. names.Skip(page.Offset).Take(PageRequest.MaxNames)]);
    }

    private async Task<object> ListAsync(ReadOnlyMemory<byte> body)
    {
        var page = ApiJson.Read<PageRequest>(body.Span);
        var streams = await MatchAsync(page);
        var shown = streams.Skip(page.Offset).Take(PageRequest.MaxDetails).ToList();
        var answers = await TryDescribeAsync(shown);
        var infos = answers.OfType<StreamInfo>().ToArray();

        // A single nats-server names no leader in lists, and tools would show it as a cluster.
        return new StreamList(
            streams.Count, page.OffsetIn(streams.Count), PageRequest.MaxDetails,
            account.ServerCount > 1 ? infos : Array.ConvertAll(infos, static info => info with { Cluster = null }))
        {
            Missing = infos.Length == shown.Count ? null : [.. shown.Where((_, index) => answers[index] is null).Select(static stream => stream.Name)],
        };
    }

    /// <summary>Describes the streams of a list; null for one that does not answer.</summary>
    public async Task<StreamInfo?[]> TryDescribeAsync(List<StreamSettings> shown)
    {
        var led = replicas is null ? null : await replicas.InspectAsync(shown);
        return await Task.WhenAll(shown.Select(async (stream, index) =>
            led?[index] is { } stats ? Describe(stream, stats) : await TryDescribeAsync(stream)));
    }

    private async Task<StreamInfo?> TryDescribeAsync(StreamSettings stream)
    {
        var answer = UnlessAbsentAsync(stream, () => DescribeAsync(stream));
        answer.Ignore();
        try
        {
            return await (account.ServerCount > 1 ? answer.WaitAsync(ListTimeout, time) : answer);
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            return null;
        }
    }

    private async Task<List<StreamSettings>> MatchAsync(PageRequest page) =>
        [.. (await account.ListAsync()).Where(stream => page.Subject is null || SubjectNames.Overlap(stream.Subjects, [page.Subject]))];

    private async Task<object> InspectAsync(StreamSettings stream, ReadOnlyMemory<byte> body)
    {
        var request = ApiJson.Read<StreamInfoRequest>(body.Span);
        var info = await DescribeAsync(stream, new StreamQuestion(request.SubjectsFilter, request.Offset, request.DeletedDetails));
        var origin = stream.Mirror is { IsLocal: true } mirror ? mirror.Name : stream.Name;
        if (account.ServerCount > 1 && account.FindMirrors(origin).Any())
        {
            var names = account.FindMirrors(origin).Order(StringComparer.Ordinal).Prepend(origin);
            info = info with { Alternates = [.. names.Select(name => new Alternate(name, Options.Domain, ClusterName ?? ""))] };
        }

        return info.Total > 0
            ? info with { Offset = request.Offset, Limit = StreamInfoRequest.MaxSubjects }
            : info with { Total = 0, Offset = 0, Limit = 0 };
    }

    public async Task<StreamInfo> DescribeAsync(StreamSettings stream, StreamQuestion? question = null) =>
        Describe(stream, await InspectAsync(stream, question ?? new StreamQuestion()), question);

    public StreamInfo Describe(StreamSettings stream, StreamStats? stats, StreamQuestion? question = null)
    {
        if (stats is { LastSequence: 0 })
        {
            // The entry that sets the first sequence of a new stream may still be on its way.
            stats = stats with { FirstSequence = stream.FirstSequence, LastSequence = Math.Max(1, stream.FirstSequence) - 1 };
        }

        var shown = ShownConfig.Of(stream);
        var config = shown.Value;
        return new StreamInfo
        {
            Total = question?.SubjectFilter is null ? null : (int?)stats?.FoundSubjectCount,
            Shown = shown,
            Created = UnixTime.FromNanoseconds(stream.Created),
            State = stats is null ? new StreamState() : new StreamState
            {
                Messages = (ulong)stats.Messages,
                Bytes = stats.Bytes,
                FirstSequence = stats.FirstSequence,
                FirstTime = UnixTime.FromNanoseconds(stats.FirstTimestamp),
                LastSequence = stats.LastSequence,
                LastTime = UnixTime.FromNanoseconds(stats.LastTimestamp),
                SubjectCount = (int)stats.SubjectCount,
                Subjects = question?.SubjectFilter is null || stats.Subjects.Count == 0
                    ? null
                    : stats.Subjects.ToDictionary(static subject => subject.Key, static subject => (ulong)subject.Value, StringComparer.Ordinal),
                DeletedCount = (int)stats.RemovedCount,
                Deleted = stats.Removed.Length == 0
                    ? null
                    : [.. stats.Removed.SelectMany(static range => Sequences(range.First, range.Last)).Take(StreamInfoRequest.MaxSubjects)],
                ConsumerCount = stats.ConsumerCount,
            },
            Domain = Options.Domain,
            Cluster = DescribeCluster(GroupOf(stats)) ?? new ClusterInfo { Name = ClusterName, Leader = serverName },
            Mirror = config.Mirror is { } mirror ? SourceInfo.Of(mirror, stats?.Origins.FirstOrDefault(), Now, isMirror: true) : null,
            Sources = config.Sources?.Select((source, place) => SourceInfo.Of(source, stats?.Origins.ElementAtOrDefault(place), Now)).ToList(),
            Move = stream.Move is { } move ? MoveInfo.Of(move, stats?.Move) : null,
            StandingJobs = StandingJobInfo.ListOf(ChannelKey.Parse(stream.Channel).Beside(stream.Name), stream.Phase, stats, Standing),
            Time = Now,
        };
    }

    private static IEnumerable<ulong> Sequences(ulong first, ulong last)
    {
        for (var sequence = first; sequence <= last; sequence++)
        {
            yield return sequence;
        }
    }

    /// <summary>Describes the leader and the followers; null for a server alone.</summary>
    public ClusterInfo? DescribeCluster(GroupStats? group) =>
        account.ServerCount == 1 ? null : group is null ? new ClusterInfo { Name = ClusterName } : ClusterInfo.Of(group, ClusterName, Now);

    private static GroupStats? GroupOf(StreamStats? stats) =>
        stats is null ? null : stats.Group ?? GroupStats.Of(stats.Leader, stats.Followers);

    private Task<StreamStats?> InspectAsync(StreamSettings stream, StreamQuestion question) =>
        LeaderCalls.RetryAsync(time, () => grains.GetStream(stream.Channel).InspectAsync(question));

    private async Task<object> PurgeAsync(StreamSettings stream, ReadOnlyMemory<byte> body)
    {
        var request = ApiJson.Read<PurgeRequest>(body.Span);
        switch (SettingsCodec.ConfigOf(stream))
        {
            case { Sealed: true }: return ApiErrors.StreamSealed;
            case { DenyPurge: true }: return ApiErrors.StreamPurgeFailed("stream purge not permitted");
        }

        var purge = new StreamPurge(request.Filter, request.Before, request.Keep);
        var purged = await LeaderCalls.AtMostOnceAsync(
            time, () => grains.GetStream(stream.Channel), grain => grain.PurgeAsync(purge, timeLeft: RequestDeadline.Left));
        return new PurgeResult(Success: true, purged ?? 0);
    }

    private async Task<object> GetAsync(StreamSettings stream, ReadOnlyMemory<byte> body)
    {
        var request = ApiJson.Read<MessageGetRequest>(body.Span);
        return await ReadAsync(stream, request) is not { } message
            ? ApiErrors.NoMessageFound
            : new MessageGetResult(new MessageContent
            {
                Subject = message.Subject,
                Sequence = message.Sequence,
                Headers = request.NoHeaders ? [] : message.Headers,
                Data = message.Payload,
                Time = UnixTime.FromNanoseconds(message.Timestamp),
            });
    }

    /// <summary>Reads the requested message; null if there is none.</summary>
    public async Task<StoredMessage?> ReadAsync(StreamSettings stream, MessageGetRequest request)
    {
        var message = await channels.ReadAsync(new ChannelName(stream.Channel), request.ToQuery());
        return message is null or { Sequence: 0 } ? null : stored.Open(message);
    }

    private async Task<object> EraseAsync(StreamSettings stream, ReadOnlyMemory<byte> body)
    {
        var request = ApiJson.Read<MessageDeleteRequest>(body.Span);
        switch (SettingsCodec.ConfigOf(stream))
        {
            case { Sealed: true }: return ApiErrors.StreamSealed;
            case { DenyDelete: true }: return ApiErrors.StreamMsgDeleteFailed("message delete not permitted");
        }

        var isErased = await LeaderCalls.AtMostOnceAsync(
            time, () => grains.GetStream(stream.Channel), grain => grain.RemoveAsync(request.Sequence, !request.NoErase, RequestDeadline.Left));
        if (isErased == true)
        {
            return new Done();
        }

        var state = await InspectAsync(stream, new StreamQuestion());
        return request.Sequence > state?.LastSequence ? ApiErrors.StreamMsgDeleteFailed("stream store EOF")
            : request.Sequence < state?.FirstSequence ? ApiErrors.StreamMsgDeleteFailed("no message found")
            : ApiErrors.SequenceNotFound(request.Sequence);
    }
}
