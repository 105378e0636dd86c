using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Monitoring;
using Bayou.Grains.Replicas;
using Bayou.Records.Retries;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Concurrency;

namespace Bayou.Grains.Administration;

/// <summary>Lists and changes streams, using this silo's replica of the metadata.</summary>
[Reentrant]
[StatelessWorker(1)]
[GrainType("streams")]
public sealed partial class StreamsGrain(
    ReplicaHost host, IGrainFactory grains, StreamingOptions options, TimeProvider time, IHostApplicationLifetime application,
    IClusterAdministration cluster, SiloCalls silos, ILogger<StreamsGrain> logger) : Grain, IStreamsGrain
{
    /// <summary>How long a watcher waits for news. It then asks again, so that a lost connection is noticed.</summary>
    private static readonly TimeSpan WatchTime = TimeSpan.FromSeconds(1);

    public async Task<StreamChange> CreateAsync(StreamSettings stream, TimeSpan? timeLeft = null)
    {
        using var deadline = RequestDeadline.Continue(timeLeft, time);
        var change = await FindAsync(stream.Name) is { } existing
            ? new StreamChange(StreamOutcome.Exists, existing)
            : await ChangeAsync(stream, stream.IsCapturing ? CreateStreamAsync : created => host.CreateChannelAsync(new ChannelName(created.Channel)));
        if (change is not { Outcome: StreamOutcome.Done or StreamOutcome.Exists, Stream: { } present })
        {
            return change;
        }

        // The metadata answer "done" to each of two requests that create the same name at once.
        var hasLost = stream.IsCapturing && (present.Created, present.Phase) != (stream.Created, stream.Phase);
        var placement = host.Registry.PlacementOf(new ChannelName(present.Channel));
        return change with
        {
            Outcome = hasLost ? StreamOutcome.Exists : change.Outcome,
            Group = placement is not null && (placement.Stream?.Version ?? 0) == present.Version ? placement.Group.Value : 0,
        };
    }

    public async Task<StreamChange> CheckAsync(StreamSettings stream, bool isNew = false, bool isDryRun = false)
    {
        if (isNew && await FindAsync(stream.Name) is { } existing)
        {
            return new StreamChange(StreamOutcome.Exists, existing);
        }

        if (isNew && await host.CheckNewStreamAsync(stream, isDryRun) is { } refusal)
        {
            return new StreamChange(refusal.StreamOutcome, Find(refusal.Stream));
        }

        var needsTags = stream.Tags is not null && host.Services.Peers.Current.Silos.Count > 1;
        if (((needsTags && MayUse(FormatLevels.Placement) ? await CheckTagsAsync(stream) : null) ?? await CheckExcludedAsync(stream)) is { } unmet)
        {
            return unmet;
        }

        var lacksZones = MayUse(FormatLevels.Zones) && !await HasZonesAsync(needsTags ? stream : stream with { Tags = null });
        return new StreamChange(lacksZones ? StreamOutcome.NoZones : StreamOutcome.Done);

        bool MayUse(int level) => !isDryRun || host.Level >= level;
    }

    public Task<bool> HasRoomAsync(StreamSettings stream) => host.Metadata.HasRoomAsync(stream);

    public async Task<StreamChange> UpdateAsync(StreamSettings stream, ulong? loader = null, TimeSpan? timeLeft = null)
    {
        using var deadline = RequestDeadline.Continue(timeLeft, time);
        return await ChangeAsync(stream, changed => host.UpdateStreamAsync(changed, loader));
    }

    public async Task<StreamChange> DeleteAsync(string name, ulong group = 0, TimeSpan? timeLeft = null)
    {
        using var deadline = RequestDeadline.Continue(timeLeft, time);
        if (await FindAsync(name) is not { } stream)
        {
            return new StreamChange(StreamOutcome.NotFound);
        }

        var channel = new ChannelName(stream.Channel);
        var placement = host.Registry.PlacementOf(channel);
        if (group != 0 && placement?.Group.Value != group)
        {
            return new StreamChange(StreamOutcome.NotFound);
        }

        // The deletion begins at the stream's leader, so the check of the metadata's commands would come too late.
        if (RequestDeadline.Passed.IsCancellationRequested)
        {
            throw RequestDeadline.Expired();
        }

        if (placement is not null)
        {
            await ChannelDeletion.DeleteAsync(host, grains, channel, placement.Group);
        }

        return new StreamChange(StreamOutcome.Done, stream);
    }

    public async Task<StreamSettings?> FindAsync(string name, bool withGroup = false)
    {
        try
        {
            await host.Metadata.PassBarrierAsync();
        }
        catch (ReplicaUnavailableException exception) when (host.Metadata.Replica.ReachesMajority)
        {
            // An election is under way, so make the caller retry.
            throw new LeaderMovedException("The metadata have no leader now.", exception);
        }

        var stream = Find(name);
        return withGroup && stream is not null && host.Registry.PlacementOf(new ChannelName(stream.Channel)) is { } placement
            ? stream with { Group = placement.Group.Value }
            : stream;
    }

    public Task<StreamSettings[]> ListAsync()
    {
        // Channels are read before streams, or a channel that is turning into a stream could be in neither list.
        var channels = OfChannels(static _ => true).ToList();
        var streams = host.Registry.Streams.All;
        return Task.FromResult(channels.Count == 0
            ? streams
            : [.. streams.Concat(channels).DistinctBy(static stream => stream.Name).OrderBy(static stream => stream.Name, StringComparer.Ordinal)]);
    }

    public async Task<CatalogUpdate> WatchAsync(ulong version, int count, int wantedLevel = 0, bool takesRemoved = false)
    {
        var isRaised = wantedLevel > host.Level && await host.RequireLevelAsync(wantedLevel) is null;
        if (count < 0)
        {
            await host.Metadata.PassBarrierAsync();
        }

        // End the watch on shutdown, or a stopping server would wait for its watchers.
        var stopping = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var registration = application.ApplicationStopping.Register(() => stopping.TrySetResult());
        var begun = time.GetTimestamp();
        while (true)
        {
            var changed = host.Registry.Changed;
            var (news, total, known) = host.Registry.Streams.Since(version);
            var rest = WatchTime - time.GetElapsedTime(begun);
            if (isRaised || news.Length > 0 || total != count || rest <= TimeSpan.Zero || stopping.Task.IsCompleted)
            {
                var removed = takesRemoved && news.Length == 0 && total < count ? host.Registry.Streams.LastRemoved(count - total) : null;
                var all = news.Length == 0 && total != count && removed is null ? host.Registry.Streams.All : null;

                // Completes the pending WhenAny. Else the task for the next change, which may never come, would keep it in memory.
                stopping.TrySetResult();
                return new CatalogUpdate(
                    known, all ?? news, IsComplete: all is not null, all?.Length ?? total, host.Services.Peers.Current.Silos.Count, host.Level, removed)
                {
                    KnownLevel = host.Services.Level.KnownByAll(host.Services.Peers.Current.Silos.Keys),
                };
            }

            await Task.WhenAny(changed, stopping.Task).EndsWithinAsync(rest + TimeSpan.FromMilliseconds(1), time);
        }
    }

    public Task<string?> RequireLevelAsync(int level) => host.RequireLevelAsync(level);

    public async Task<string?> StepDownAsync(string? channel, string? successor) =>
        await cluster.TransferAsync(channel ?? TransferPlan.Metadata, successor, dryRun: false) is { Outcome: not AdminOutcome.Done } refused
            ? refused.Message
            : null;

    public Task<string[]> ListServersAsync() => Task.FromResult(host.Services.Peers.Current.Silos.Values.Select(static silo => silo.Name).ToArray());

    public async Task<string?> StepDownToAsync(string? channel, string[] tags)
    {
        if (await host.RequireLevelAsync(FormatLevels.Placement) is { } obstacle)
        {
            return obstacle;
        }

        await silos.GatherTagsAsync();
        foreach (var server in await host.Metadata.QueryAsync(machine =>
            machine.Silos.Active.Where(silo => machine.Silos.Suits(silo, tags)).Select(silo => machine.Silos.All[silo].Identity.Name).ToList()))
        {
            if (await StepDownAsync(channel, server) is null)
            {
                return null;
            }
        }

        return "no replacement peer connected";
    }

    public Task<StreamChange> MoveReplicaAsync(string name, string server, TimeSpan? timeLeft = null) => MoveReplicaToAsync(name, server, [], timeLeft);

    public async Task<StreamChange> MoveReplicaToAsync(string name, string? server, string[] tags, TimeSpan? timeLeft = null)
    {
        using var deadline = RequestDeadline.Continue(timeLeft, time);
        return await MoveAsync(name, tags.Length > 0 ? FormatLevels.Zones : FormatLevels.Placement, async placement =>
        {
            if (tags.Length > 0)
            {
                await silos.GatherTagsAsync();
            }

            return await host.Metadata.MoveReplicaAsync(placement.Group, server is null ? default : host.Services.Peers.Current.NumberOf(server), tags);
        });
    }

    public async Task<StreamChange> CancelMoveAsync(string name, TimeSpan? timeLeft = null)
    {
        using var deadline = RequestDeadline.Continue(timeLeft, time);
        var change = await MoveAsync(name, FormatLevels.Zones, async placement =>
        {
            var replicas = (await cluster.DescribeAsync(withDisks: false)).Groups
                .FirstOrDefault(group => group.Group == placement.Group.Value)?.Replicas ?? [];
            return await host.Metadata.CancelMoveAsync(
                placement.Group, replicas.Where(static replica => !replica.Voter).Select(replica => host.Services.Peers.Current.NumberOf(replica.NodeId)));
        });
        return change is not { Outcome: StreamOutcome.Done, Stream: { Tags: { } tags } stream } ? change : change with
        {
            UnmetTags = await host.Metadata.QueryAsync(machine => machine.Channels.GetValueOrDefault(stream.Channel)?.Replicas
                .All(replica => machine.Silos.Suits(new ReplicaId(replica).Silo, tags)) == false ? tags : null),
        };
    }

    public async Task<string?> RemoveServerAsync(string server, TimeSpan? timeLeft = null)
    {
        using var deadline = RequestDeadline.Continue(timeLeft, time);
        var result = await cluster.RemoveAsync(server, dryRun: false);
        return result.Outcome is AdminOutcome.Done or AdminOutcome.Unchanged ? null : result.Message;
    }

    /// <summary>The refusal of a stream for whose replicas too few silos have its tags; null if there are enough, or it is placed so already.</summary>
    private async Task<StreamChange?> CheckTagsAsync(StreamSettings stream)
    {
        if (await host.RequireLevelAsync(FormatLevels.Placement) is { } obstacle)
        {
            return new StreamChange(StreamOutcome.Unavailable, Reason: obstacle);
        }

        await silos.GatherTagsAsync();
        var unmet = await host.Metadata.QueryAsync(machine => machine.IsPlacedAs(stream) ? null : machine.Silos.FindUnmetTags(stream.Tags!, stream.Replicas));
        return unmet is null ? null : new StreamChange(StreamOutcome.NoServers) { UnmetTags = unmet };
    }

    /// <summary>The same for servers with the tag <c>!jetstream</c>. The server's own streams make do with fewer replicas.</summary>
    private async Task<StreamChange?> CheckExcludedAsync(StreamSettings stream) =>
        host.Level >= FormatLevels.ExcludedServers && host.Services.Peers.Current.Silos.Count > 1 && !ServerStreams.IsOwn(stream.Name)
        && await host.Metadata.QueryAsync(machine => machine.AreTooManyExcluded(stream))
            ? new StreamChange(StreamOutcome.NoServers, Reason: "exclude tag set")
            : null;

    /// <summary>Whether each replica of a new stream would get a zone to itself, or zones do not count.</summary>
    private async Task<bool> HasZonesAsync(StreamSettings stream)
    {
        if (host.ZoneTag.Length == 0 || stream.Replicas <= 1)
        {
            return true;
        }

        await PrepareZonesAsync(stream);
        return host.Level < FormatLevels.Zones || await host.Metadata.QueryAsync(machine => machine.ZonesBy(host.ZoneTag).For(stream.Tags)
            .Suffice(machine.Silos.Active.Where(silo => machine.Silos.Suits(silo, stream.Tags) && !machine.IsExcluded(silo)), stream.Replicas));
    }

    /// <summary>Earlier versions placed streams without regard to zones, so during an upgrade that goes on.</summary>
    private async Task PrepareZonesAsync(StreamSettings stream)
    {
        if (await host.RequireLevelAsync(FormatLevels.Zones) is { } obstacle)
        {
            LogWithoutZones(stream.Name, obstacle);
        }
        else if (!await host.Metadata.QueryAsync(machine => machine.Silos.Active.All(silo => machine.ZonesBy(host.ZoneTag).Of(silo) is not null)))
        {
            await silos.GatherTagsAsync();
        }
    }

    private async Task<StreamChange> MoveAsync(string name, int level, Func<ChannelPlacement, Task<MetadataResult>> move) =>
        await FindAsync(name) is { } stream && host.Registry.PlacementOf(new ChannelName(stream.Channel)) is { } placement
            ? await ChangeAsync(
                stream with { Tags = null },
                async _ => await host.RequireLevelAsync(level) is { } obstacle ? MetadataResult.Refused(obstacle) : await move(placement))
            : new StreamChange(StreamOutcome.NotFound);

    private async Task<MetadataResult> CreateStreamAsync(StreamSettings stream)
    {
        if (options.EncryptionKey.Length > 0)
        {
            // Raise the level before the first message. During an upgrade the stream is created anyway, and gateways ask for the level again.
            await host.RequireLevelAsync(FormatLevels.EncryptedHeaders);
        }

        if (host.Metadata.HasDrained || host.Metadata.FindWithoutRoom(stream).Count > 0)
        {
            // Below this level no command can name the silos to avoid. During an upgrade the stream is created anyway.
            await host.RequireLevelAsync(FormatLevels.Resizing);
        }

        return await host.CreateStreamAsync(stream);
    }

    private async Task<StreamChange> ChangeAsync(StreamSettings stream, Func<StreamSettings, Task<MetadataResult>> change)
    {
        try
        {
            if (await host.RequireStreamsAsync() is { } obstacle)
            {
                return new StreamChange(StreamOutcome.Unavailable, Reason: obstacle);
            }

            // Earlier versions took such a stream too, so during an upgrade it is stored without compression instead of being refused.
            if (stream.IsCompressed && await host.RequireLevelAsync(FormatLevels.Compression) is { } reason)
            {
                LogNotCompressed(stream.Name, reason);
                stream = stream with { IsCompressed = false };
            }

            // Before the first increment, of a restored stream too. During an upgrade the stream counts anyway, and gateways ask for the level again.
            if (stream.IsCounter && options.EncryptionKey.Length > 0)
            {
                await host.RequireLevelAsync(FormatLevels.EncryptedCounters);
            }

            // A single server keeps a placement in the configuration and ignores it, as nats-server does.
            // One that was part of a cluster keeps the tags that a stream has, for the servers that will join.
            var isAlone = host.Services.Peers.Current.Silos.Count <= 1;
            stream = !isAlone || (stream.Tags is { } tags && Find(stream.Name)?.Tags?.SequenceEqual(tags) == true) ? stream : stream with { Tags = null };
            if (((isAlone || stream.Tags is null ? null : await CheckTagsAsync(stream)) ?? await CheckExcludedAsync(stream)) is { } refusal)
            {
                return refusal;
            }

            if (host.ZoneTag.Length > 0 && stream.Replicas > 1)
            {
                await PrepareZonesAsync(stream);
            }

            var result = await change(stream);
            if (result.Error is { } error)
            {
                return new StreamChange(StreamOutcome.Unavailable, Reason: error);
            }

            if (result.StreamOutcome != StreamOutcome.Done)
            {
                return new StreamChange(result.StreamOutcome, Find(result.Stream));
            }

            await host.Registry.WaitForAsync(new ChannelName(StreamChannels.ChannelOf(stream)), result.Group, CallTimes.Of(time).RetryTime);
            await host.Metadata.PassBarrierAsync();
            return new StreamChange(StreamOutcome.Done, Find(stream.Name));
        }
        catch (ReplicaUnavailableException exception)
        {
            return new StreamChange(StreamOutcome.Unavailable, Reason: exception.Message);
        }
    }

    private StreamSettings? Find(string name) =>
        host.Registry.PlacementOf(new ChannelName(StreamChannels.ChannelOf(name)))?.Stream
        ?? host.Registry.Streams.Find(name)
        ?? OfChannels(channel => channel.Length == name.Length && StreamChannels.Of(channel) == name).FirstOrDefault();

    /// <summary>NATS Streaming channels as streams. If two channels map to the same stream name, the older one gets it.</summary>
    private IEnumerable<StreamSettings> OfChannels(Func<string, bool> isWanted) => host.Registry.WithoutStream
        .Where(placement => isWanted(placement.Key.Value))
        .OrderBy(static placement => placement.Value.Group)
        .Select(placement => StreamChannels.Of(
            placement.Key.Value, ChannelLimitsResolver.Resolve(options, placement.Key.Value), placement.Value.Replicas.Count, version: 0));

    [LoggerMessage(2040, LogLevel.Warning, "Stream {Stream} is placed without regard to zones: {Reason}")]
    private partial void LogWithoutZones(string stream, string reason);

    [LoggerMessage(2014, LogLevel.Warning, "Stream {Stream} is not compressed until its configuration is next updated: {Reason}")]
    private partial void LogNotCompressed(string stream, string reason);
}
