using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Grains.Shared.Loading;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Replicas;

/// <summary>This silo's part in raising the format level.</summary>
public sealed partial class ReplicaHost
{
    private const int TicksBetweenTagChecks = 5;

    private int _isRequiring;
    private int _tagTicks;
    private long _tagsAwaitedUntil = long.MinValue;
    private Task _tellingNews = Task.CompletedTask;

    /// <summary>Whether the metadata give this silo no further replicas.</summary>
    private volatile bool _isExcluded;

    /// <summary>This silo's tags as the metadata have them; null if it has not told them.</summary>
    private volatile IReadOnlyList<string>? _toldTags;

    /// <summary>Whether any silo has told its tags.</summary>
    private volatile bool _areTagsUsed;

    /// <summary>Formats up to this level may be written. Any thread.</summary>
    public int Level => _services.Level.InForce;

    /// <summary>
    /// Puts a format level into force for a feature that needs it. Returns null once it is in force, or the reason why it cannot be. From then on older servers
    /// cannot open any store of this cluster.
    /// </summary>
    /// <exception cref="ReplicaUnavailableException">The metadata have no leader.</exception>
    public async Task<string?> RequireLevelAsync(int level)
    {
        if (Level >= level)
        {
            return null;
        }

        // After the barrier this silo knows every silo that the cluster has admitted so far.
        await Metadata.PassBarrierAsync();
        var silos = await Metadata.QueryAsync(machine => machine.Silos.Present.Select(silo => (Silo: silo, machine.Silos.All[silo].Identity.Name)).ToList());
        var others = silos.Where(silo => silo.Silo != _services.Peers.Current.Own).ToList();
        if (_services.Level.ObstacleTo(level, others.Select(silo => (silo.Silo, silo.Name, _services.Liveness.IsAlive(silo.Silo)))) is { } obstacle)
        {
            return obstacle;
        }

        var deadline = _services.Now + TimeLimit.Ticks;
        for (var changed = _channels.Changed; Level < level; changed = _channels.Changed)
        {
            if (_services.Level.Required < level)
            {
                RequireInStore(level);
            }

            if (_services.Now > deadline)
            {
                return $"Formats of level {level} are not in force yet: not every server has said that its store is ready for them. Try again.";
            }

            await changed.EndsWithinAsync(_services.Options.Tick, _services.Time);
        }

        return null;
    }

    /// <summary>
    /// Puts the level of streams into force. A cluster that never had a channel holds no data for an older version to go back to, so it tries the level of
    /// compression first. The result is that of <see cref="RequireLevelAsync"/>.
    /// </summary>
    internal async Task<string?> RequireStreamsAsync()
    {
        if (Level < FormatLevels.Streams && _services.Options.CompressesStreams && _store.Files is not null)
        {
            await Metadata.PassBarrierAsync();
            if (await Metadata.QueryAsync(static machine => machine.NewestGroup == GroupId.Metadata)
                && await RequireLevelAsync(FormatLevels.Compression) is null)
            {
                return null;
            }
        }

        return await RequireLevelAsync(FormatLevels.Streams);
    }

    /// <summary>A publish that was under way while its stream was deleted must not bring the stream's channel back.</summary>
    private async Task<MetadataResult> CreateAsync(ChannelName name, int maxChannels)
    {
        if (StreamChannels.IsStream(name.Value))
        {
            return await FindStreamChannelAsync(name);
        }

        await PrepareZonesAsync();
        return await (ChannelKey.Parse(name.Value).Account == ChannelKey.Global
            ? Metadata.CreateChannelAsync(name.Value, maxChannels, _services.Options.Replicas)
            : CreateInAccountAsync(name, maxChannels));
    }

    /// <summary>Call before a channel is created. During an upgrade it is placed without regard to zones, as earlier versions did.</summary>
    internal async Task PrepareZonesAsync()
    {
        if (HasZones && _services.Options.Replicas > 1 && await RequireLevelAsync(FormatLevels.Zones) is null)
        {
            await WaitForZonesAsync();
        }
    }

    /// <summary>Gives the silos that are up a moment to tell their tags. Only once, since one of an earlier version or without zones never does.</summary>
    private async Task WaitForZonesAsync()
    {
        Interlocked.CompareExchange(ref _tagsAwaitedUntil, _services.Now + (2 * _services.Options.Tick.Ticks * TicksBetweenTagChecks), long.MinValue);
        while (_services.Now < Volatile.Read(ref _tagsAwaitedUntil) && _channels.Changed is var changed && await Metadata.QueryAsync(LacksTags))
        {
            await changed.EndsWithinAsync(_services.Options.Tick, _services.Time);
        }

        bool LacksTags(MetadataStateMachine machine) => machine.Silos.Active
            .Any(silo => machine.Silos.All[silo].Tags is null && (silo == _services.Peers.Current.Own || _services.Liveness.IsAlive(silo)));
    }

    private async Task<MetadataResult> FindStreamChannelAsync(ChannelName name) =>
        await Metadata.FindChannelAsync(name.Value) is { } group ? MetadataResult.Of(group) : MetadataResult.Refused(Refusals.ChannelEnded);

    /// <summary>Needs the streams level: older servers would count one account's channels against another's, and their metadata would diverge.</summary>
    private async Task<MetadataResult> CreateInAccountAsync(ChannelName name, int maxChannels)
    {
        if (await RequireLevelAsync(FormatLevels.Streams) is { } obstacle)
        {
            return MetadataResult.Refused(obstacle);
        }

        var quota = Quotas?.QuotaOf(name.Value, Math.Min(_services.Options.Replicas, _services.Peers.Current.Silos.Count));
        return quota is { MaxBytes: 0 }
            ? MetadataResult.Refused(Refusals.AccountFull)
            : Note(name.Value, quota, await Metadata.CreateChannelAsync(name.Value, maxChannels, _services.Options.Replicas, quota));
    }

    /// <summary>Creates a channel without settings of its own.</summary>
    internal Task<MetadataResult> CreateChannelAsync(ChannelName name) => CreateAsync(name, _maxChannels);

    /// <summary>Creates a stream, if its account may have one more.</summary>
    internal async Task<MetadataResult> CreateStreamAsync(StreamSettings stream)
    {
        var quota = Quotas?.QuotaOf(stream.Name, stream.Replicas);
        return Note(stream.Name, quota, await Metadata.CreateStreamAsync(stream, quota));
    }

    /// <summary>The refusal that the creation of a stream would meet for its name, its subjects or its account's limit; null for none.</summary>
    internal async Task<MetadataResult?> CheckNewStreamAsync(StreamSettings stream, bool isDryRun)
    {
        var quota = Quotas?.QuotaOf(stream.Name, stream.Replicas);
        var found = await Metadata.CheckNewStreamAsync(stream, quota);
        return found is { } refusal && !isDryRun ? Note(stream.Name, quota, refusal) : found;
    }

    /// <inheritdoc cref="ReplicationOptions.ZoneTag"/>
    internal string ZoneTag => _services.Options.ZoneTag;

    /// <summary>This silo's tags, as its configuration has them now.</summary>
    internal IReadOnlyList<string> Tags => _cluster.ReadTags();

    /// <summary>Records this silo's tags in the metadata, unless they are there. Needs <see cref="FormatLevels.Placement"/>.</summary>
    internal async Task TellTagsAsync()
    {
        var (own, tags) = (_services.Peers.Current.Own, Tags);
        if (await Metadata.QueryAsync(machine => machine.Silos.All.GetValueOrDefault(own).Tags?.SequenceEqual(tags) != true))
        {
            await Metadata.ChangeSiloAsync(new MetadataCommand { TagSilo = new TagSilo { Silo = own.Value, Tags = { tags } } });
        }
    }

    /// <summary>
    /// Tags are first told when a stream asks for some. None asks for a zone or <c>!jetstream</c>, so the silo tells of those by itself. From then on it tells
    /// each change, since removals and moves go by the tags in the metadata.
    /// </summary>
    private void FollowTags()
    {
        if (_tagTicks++ % TicksBetweenTagChecks == 0 && _services.SettingsKnown.Task.IsCompleted && _tellingNews.IsCompleted
            && (IsExclusionNews || IsTagNews))
        {
            _tellingNews = TellNewsAsync();
        }
    }

    private bool IsExclusionNews => SiloRegistry.Excludes(Tags) != _isExcluded && _services.Peers.Current.Silos.Count > 1;

    private bool IsTagNews => (HasZones || _areTagsUsed) && Level >= FormatLevels.Placement && _toldTags?.SequenceEqual(Tags) != true;

    private bool HasZones => ZoneTag.Length > 0 && _services.Peers.Current.Silos.Count > 1;

    private async Task TellNewsAsync()
    {
        try
        {
            if ((IsExclusionNews && await RequireLevelAsync(FormatLevels.ExcludedServers) is null) || IsTagNews)
            {
                await TellTagsAsync();
            }
        }
        catch (ReplicaUnavailableException)
        {
            // The metadata have no leader, and a later tick tries again.
        }
    }

    /// <summary>Changes a stream's settings, including its number of replicas. See <see cref="IStreamsGrain.UpdateAsync"/> for the loader.</summary>
    internal async Task<MetadataResult> UpdateStreamAsync(StreamSettings stream, ulong? loader = null)
    {
        await Metadata.PassBarrierAsync();
        var placement = _channels.PlacementOf(new ChannelName(StreamChannels.ChannelOf(stream)));
        if (loader > 0 && placement?.Group.Value != loader)
        {
            return MetadataResult.Refused(StreamOutcome.NotFound, string.Empty);
        }

        // A gateway refuses this itself, unless its catalog still has the stream that had the name before.
        if (loader is null && placement?.Stream is { } loading && LoaderMark.IsAnyOn(loading))
        {
            return MetadataResult.Refused(Refusals.Restoring);
        }

        // The name may pass to another stream before the update is in the log. During an upgrade the loader goes on without that check.
        if (loader > 0)
        {
            await RequireLevelAsync(FormatLevels.UpdatesByGroup);
        }

        if (placement is null || (Level < FormatLevels.Resizing && placement.Wanted == stream.Replicas))
        {
            return await Metadata.UpdateStreamAsync(stream);
        }

        if (await RequireLevelAsync(FormatLevels.Resizing) is { } obstacle)
        {
            // Programs resend their configuration at each start. Do not refuse it during an upgrade just because its replica count was ignored before.
            return placement.Stream is { } known && known.Config.AsSpan().SequenceEqual(stream.Config)
                ? await Metadata.UpdateStreamAsync(stream)
                : MetadataResult.Refused(obstacle);
        }

        // Placing the stream again would drop its replicas on servers that have lost its tags, with nothing in their place. 0 leaves them as they are.
        if (stream.Tags is not null && await Metadata.QueryAsync(machine => machine.IsPlacedAs(stream) && machine.LacksSilos(stream)))
        {
            stream = stream with { Replicas = 0 };
        }

        var peers = _services.Peers.Current;
        var leader = _channels.Find(placement.Group)?.LeaderName is { } name ? peers.NumberOf(name) : SiloNumber.None;
        return Level >= FormatLevels.UpdatesByGroup
            ? await Metadata.ResizeStreamAsync(stream, leader, placement.Group.Value, byLoader: loader > 0)
            : await Metadata.ResizeStreamAsync(stream, leader);
    }

    private MetadataResult Note(string channel, StorageQuota? quota, MetadataResult result)
    {
        if (quota?.MaxChannels is not null && (result.StreamOutcome == StreamOutcome.TooMany || result.Error == Refusals.TooManyChannels))
        {
            Quotas!.CountRefusedChannel(channel);
        }

        return result;
    }

    /// <summary>Reacts to a change in the format levels that the silos report.</summary>
    private void FollowLevel()
    {
        if (_services.Level.Wanted > _services.Level.Required)
        {
            RequireInStore(_services.Level.Wanted);
        }
        else
        {
            TellMetadata();
        }
    }

    /// <summary>Closes the store to servers that do not know a level. The other silos learn of it with the next heartbeat.</summary>
    private void RequireInStore(int level)
    {
        if (Interlocked.Exchange(ref _isRequiring, 1) != 0)
        {
            return;
        }

        _services.Scheduler.RunLong(() =>
        {
            try
            {
                _store.RequireLevel(level);
                LogRequired(level);
                _services.Level.Required = level;
                Volatile.Write(ref _isRequiring, 0);
                FollowLevel();
            }
            catch (Exception exception)
            {
                _fail(exception);
            }

            return Task.CompletedTask;
        });
    }

    [LoggerMessage(2215, LogLevel.Information, "Store upgraded to format level {Level}; older versions cannot open it")]
    private partial void LogRequired(int level);
}
