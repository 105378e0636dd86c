using System.Collections.Concurrent;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Streams;
using Bayou.Raft;
using Bayou.Records;
using Bayou.Records.Encryption;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Bayou.Storage;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// The channels that this silo has a replica of. Follows the metadata: replicas are opened, replaced by empty ones and released as the directory says, and for
/// no other reason. Any thread may look up.
/// </summary>
internal sealed class ChannelRegistry(
    StreamingOptions streaming, ReplicaServices services, UnclaimedGroups unclaimed, Func<GroupId, ReplicaWorker> workerOf, MetadataReports reports,
    ChannelNotices notices, Action<ChannelReplica> onLed, Func<string, int, bool, QuotaTracker?> findQuota, PayloadCipher? cipher = null)
{
    private readonly ConcurrentDictionary<GroupId, ChannelReplica> _byGroup = new();
    private readonly ConcurrentDictionary<ChannelName, ChannelReplica> _byName = new();
    private readonly ConcurrentDictionary<ChannelName, ChannelPlacement> _placements = new();
    private readonly ConcurrentDictionary<GroupId, ChannelPlacement> _placementsByGroup = new();
    private readonly ConcurrentDictionary<GroupId, Replica> _letGo = new();
    private readonly ConcurrentDictionary<ChannelName, ChannelPlacement> _withoutStream = new();
    private readonly ConcurrentDictionary<SiloNumber, string> _goneNames = new();
    private readonly StreamCopiers _copiers = new();
    private readonly Lock _gate = new();
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public IReadOnlyCollection<ChannelReplica> All => (IReadOnlyCollection<ChannelReplica>)_byGroup.Values;

    /// <summary>Forwards publishes to channels that other silos lead.</summary>
    public PublishForwarder Forwarder { get; } = new(services.Time, services.Peers);

    /// <inheritdoc cref="ReplicaEnvironment.IsolatesFaults"/>
    public bool IsolatesFaults { get; init; }

    /// <inheritdoc cref="ServerRoom"/>
    public ServerRoom Room { get; } = new();

    /// <summary>Messages that subscriptions gave up.</summary>
    public GivenUpCount GivenUp { get; } = new();

    /// <summary>The encryption of the messages that this silo makes or copies.</summary>
    public RecordEncryption Encryption { get; } = new(cipher, part => services.Level.InForce >= FormatLevels.Of(part));

    /// <summary>Events of the streams that this silo leads.</summary>
    public StreamEvents Events { get; } = new();

    /// <summary>Messages that this silo is to republish, in a lane for each of some processors.</summary>
    public RepublishLane[] Republishing { get; } = [.. Enumerable.Range(0, Math.Min(Environment.ProcessorCount, 4)).Select(static _ => new RepublishLane())];

    /// <summary>Announces new channels, on this silo or elsewhere.</summary>
    public ChannelArrivals Arrivals { get; } = new();

    /// <summary>Null until this silo can read the sessions.</summary>
    public IWildcardSubscribers? Wildcards { get; set; }

    /// <summary>All channels, here or elsewhere, and where they are.</summary>
    public IEnumerable<KeyValuePair<ChannelName, ChannelPlacement>> Placements => _placements;

    /// <summary>Completes at the next change to the channels.</summary>
    public Task Changed
    {
        get
        {
            lock (_gate)
            {
                return _changed.Task;
            }
        }
    }

    /// <summary>The settings of the channels that are streams.</summary>
    public StreamTable Streams { get; } = new();

    /// <summary>The channels that have no settings of JetStream.</summary>
    public IEnumerable<KeyValuePair<ChannelName, ChannelPlacement>> WithoutStream => _withoutStream;

    /// <summary>How many channels there are, here or elsewhere.</summary>
    public int PlacementCount => _placements.Count;

    public ChannelReplica? Find(GroupId group) => _byGroup.GetValueOrDefault(group);

    public ChannelReplica? Find(ChannelName name) => _byName.GetValueOrDefault(name);

    /// <summary>
    /// Replicas that their groups have released. Their data stay until a checkpoint holds the metadata that says so: a silo that restarted with older metadata
    /// would reopen the replica, which must still know its votes and log entries.
    /// </summary>
    public IReadOnlyCollection<Replica> LetGo => [.. _letGo.Values];

    /// <summary>Finds a replica that its group has released and that is not deleted yet.</summary>
    public Replica? FindLetGo(GroupId group) => _letGo.GetValueOrDefault(group);

    /// <summary>Deletes released replicas. Call after a checkpoint that began after their release.</summary>
    public async Task DeleteAsync(IEnumerable<Replica> replicas)
    {
        foreach (var replica in replicas)
        {
            await workerOf(replica.Group).RunAsync(() => TryDelete(replica));
        }
    }

    /// <inheritdoc cref="MetadataReports.BeginEmptyAsync"/>
    public Task BeginEmptyAsync(string channel, ChannelPlacement placement) => reports.BeginEmptyAsync(channel, placement);

    /// <summary>The name of a silo, also of one that is gone.</summary>
    public string NameOf(SiloNumber silo) => services.Peers.Current.NameOf(silo) ?? _goneNames.GetValueOrDefault(silo) ?? $"server {silo}";

    /// <summary>Where a channel is; null as long as this silo has not heard of it.</summary>
    public ChannelPlacement? PlacementOf(ChannelName name) => _placements.GetValueOrDefault(name);

    /// <summary>Where the channel of a group is; null as long as this silo has not heard of it.</summary>
    public ChannelPlacement? PlacementOf(GroupId group) => _placementsByGroup.GetValueOrDefault(group);

    /// <summary>Names of the silos that may lead a channel: the known leader, the live silos that are to have replicas, then those with leaving ones.</summary>
    public IEnumerable<string> LeaderCandidates(ChannelPlacement? placement)
    {
        if (placement is null)
        {
            yield break;
        }

        if (Find(placement.Group)?.LeaderName is { } leader)
        {
            yield return leader;
        }

        var current = services.Peers.Current;
        foreach (var silo in placement.Replicas.Concat(placement.Leaving).Select(replica => new ReplicaId(replica).Silo)
            .OrderBy(silo => services.Stopped.HasStopped(placement.Group, silo)))
        {
            if ((silo == current.Own || services.Liveness.IsAlive(silo)) && current.NameOf(silo) is { } name)
            {
                yield return name;
            }
        }
    }

    /// <summary>
    /// Whether a channel is known to have too few live replicas for a leader. Without a replica here that is certain only if none is alive: the metadata do not
    /// say which of them vote yet.
    /// </summary>
    public bool IsAbsent(ChannelName name) => Find(name) is { } channel
        ? !channel.Replica.IsAloneHere && !channel.Replica.ReachesMajority && channel.RemoteLeader == SiloNumber.None
        : PlacementOf(name) is { } placement && placement.On(services.Peers.Current.Own) is null && !RemoteCandidates(placement.Group).Any();

    /// <summary>The live silos that may lead a channel of which this silo has no replica. Empty if it has a replica, since that knows the leader.</summary>
    public IEnumerable<SiloNumber> RemoteCandidates(GroupId group) => Find(group) is null && PlacementOf(group) is { } placement
        ? placement.Replicas.Concat(placement.Leaving).Select(static replica => new ReplicaId(replica).Silo)
            .Where(silo => silo != services.Peers.Current.Own && services.Liveness.IsAlive(silo))
        : [];

    /// <summary>
    /// Waits until this silo has heard of a channel, the one of <paramref name="group"/> or a later one of its name, and has opened its replica
    /// if it is to have one.
    /// </summary>
    public async Task<ChannelPlacement> WaitForAsync(ChannelName name, GroupId group, TimeSpan timeout)
    {
        var deadline = services.Now + timeout.Ticks;
        while (true)
        {
            var changed = Changed;
            if (PlacementOf(name) is { } placement && placement.Group.Value >= group.Value
                && (placement.On(services.Peers.Current.Own) is null || Find(placement.Group) is not null))
            {
                return placement;
            }

            var rest = TimeSpan.FromTicks(deadline - services.Now);
            if (rest <= TimeSpan.Zero)
            {
                throw new ReplicaUnavailableException($"This server has not heard of the new {name.Described} yet.");
            }

            await changed.EndsWithinAsync(rest, services.Time);
        }
    }

    /// <summary>On the metadata's worker: brings the replicas of this silo into line with the directory.</summary>
    public void Follow(MetadataStateMachine metadata)
    {
        foreach (var (silo, entry) in metadata.Silos.All.Where(static silo => silo.Value.IsGone))
        {
            _goneNames.TryAdd(silo, entry.Identity.Name);
        }

        // Only what has changed, or the ten-thousandth channel would cost ten thousand times the first.
        var changes = metadata.TakeChanges()
            ?? [.. metadata.Channels.Keys.Union(_placements.Select(static known => known.Key.Value), StringComparer.Ordinal).Order(StringComparer.Ordinal)];
        var concernsCopiers = false;
        foreach (var channel in changes.Select(static name => new ChannelName(name)))
        {
            var placement = PlacementOf(channel);
            concernsCopiers |= StreamCopiers.Copies(placement?.Stream) || StreamCopiers.Copies(metadata.Channels.GetValueOrDefault(channel.Value)?.Stream);
            if (placement is not null && metadata.Find(placement.Group) is null)
            {
                _placements.TryRemove(channel, out _);
                _placementsByGroup.TryRemove(placement.Group, out _);
                _withoutStream.TryRemove(channel, out _);
                Streams.Remove(placement.Stream);
                workerOf(placement.Group).Post(new WorkerAction(worker => End(worker, channel, placement.Group)));
            }
        }

        var own = services.Peers.Current.Own;
        foreach (var name in changes.Where(metadata.Channels.ContainsKey))
        {
            var (channel, placement) = (new ChannelName(name), metadata.Channels[name]);
            var isNews = !_placements.TryGetValue(channel, out var known) || known != placement;
            _placements[channel] = placement;
            _placementsByGroup[placement.Group] = placement;
            if (known?.Stream?.Name != placement.Stream?.Name)
            {
                Streams.Remove(known?.Stream);
            }

            if (placement.Stream is { } stream)
            {
                Streams.Put(stream);
                _withoutStream.TryRemove(channel, out _);
            }
            else
            {
                _withoutStream[channel] = placement;
            }

            if (isNews && known?.On(own) != placement.On(own))
            {
                var hasReturned = placement.On(own) is { } id && metadata.HasReturned(placement.Group, id);
                workerOf(placement.Group).Post(new WorkerAction(worker => Renew(worker, channel, placement, placement.On(own), hasReturned), mayBlock: true));
            }

            if (isNews)
            {
                workerOf(placement.Group).Post(new WorkerAction(worker => Attend(worker, placement)));
            }
        }

        Streams.Complete();
        if (concernsCopiers && _copiers.Follow(metadata.Channels.Values.Select(static placement => placement.Stream)))
        {
            foreach (var channel in _byGroup.Values)
            {
                workerOf(channel.Group).Post(new WorkerAction(_ => TellCopiers(channel)));
            }
        }

        Arrivals.Note(metadata.NewestGroup);
        SignalChange();
    }

    /// <summary>On the group's worker: releases this silo's current replica, if any, and opens the wanted one, if any.</summary>
    private void Renew(ReplicaWorker worker, ChannelName name, ChannelPlacement placement, ReplicaId? wanted, bool hasReturned)
    {
        if (wanted is not { } id)
        {
            LetGoOf(worker, name, placement.Group);
            return;
        }

        var recovered = unclaimed.Claim(placement.Group);
        var hasDiverged = Find(placement.Group) is { Replica.IsRetired: true };
        var existing = Take(worker, name, placement.Group);
        var held = existing?.Id ?? IdOf(recovered);

        if (recovered is not null && held is { } later && later.Silo == id.Silo && later.Incarnation > id.Incarnation)
        {
            // The metadata has not caught up with its state before the restart, and will ask for the recovered replica later.
            unclaimed.Return(recovered);
            return;
        }

        if (held is { } former && former != id)
        {
            // Data written under another replica id must not be reused. They are kept unless the group is known to have let go of that replica.
            // Only a file store has replicas on other silos.
            services.Store.Files!.Quarantine(placement.Group, keepsFiles: hasDiverged || !hasReturned || former.Next() != id);
            services.Observer.OnRenewed(placement.Group, id);
            recovered = null;
            if (existing is not null)
            {
                existing.IsGivenUp = true;
            }
        }

        if (recovered is null && held is null && services.Store.MayLackGroups)
        {
            // The store cannot tell whether it had data of this group, so the replica counts as one that lost its data.
            recovered = UnclaimedGroups.Lost(placement.Group);
        }

        Open(worker, name, placement, id, recovered);
    }

    /// <summary>On the group's worker: releases the replica of a deleted channel.</summary>
    private void End(ReplicaWorker worker, ChannelName name, GroupId group)
    {
        Find(group)?.OnDeleted();
        LetGoOf(worker, name, group);
        notices.Deleted(name);
    }

    private void LetGoOf(ReplicaWorker worker, ChannelName name, GroupId group)
    {
        if (Take(worker, name, group) is { } replica)
        {
            _letGo[group] = replica;
            services.Checkpoints.WantLater();
        }
    }

    /// <summary>On the group's worker: applies new stream settings, and wakes the group if it now needs other members or a leader.</summary>
    private void Attend(ReplicaWorker worker, ChannelPlacement placement)
    {
        if (placement.Stream is { } stream && Find(placement.Group) is { } channel)
        {
            channel.Room.ShareWith(OthersOf(placement, channel.Replica.Id));
            channel.Replica.Guard(stream, channel.Follow);
            TellCopiers(channel);
        }

        if (worker.Find(placement.Group) is { } replica && (replica.NeedsMembers || replica is { IsAwake: false, MissesLeader: true }))
        {
            worker.AttendLater(replica);
        }
    }

    /// <summary>On the group's worker: unregisters and returns this silo's replica, whether active or released and not deleted yet.</summary>
    private Replica? Take(ReplicaWorker worker, ChannelName name, GroupId group)
    {
        if (_byGroup.TryRemove(group, out var existing))
        {
            _byName.TryRemove(KeyValuePair.Create(name, existing));
            worker.Remove(existing.Replica);
            existing.Room.Release();
            return existing.Replica;
        }

        return _letGo.TryRemove(group, out var letGo) ? letGo : null;
    }

    /// <summary>On the group's worker: deletes a released replica; false if the group has come back meanwhile.</summary>
    private bool TryDelete(Replica replica)
    {
        if (!_letGo.TryRemove(KeyValuePair.Create(replica.Group, replica)))
        {
            return false;
        }

        replica.IsGivenUp = true;
        services.Store.OpenLog(replica.Group).Delete();
        services.Store.Append(new JournalWrite { Group = replica.Group, GroupDeleted = true });
        services.Checkpoints.WantLater();
        return true;
    }

    private void Open(ReplicaWorker worker, ChannelName name, ChannelPlacement placement, ReplicaId id, RecoveredGroup? recovered)
    {
        var channel = new ChannelReplica(
            name, ChannelLimitsResolver.Resolve(streaming, name.Value), placement.Group, id,
            ConfState.OfVoters(placement.Founders), worker, services, recovered)
        {
            Policy = StreamChannels.IsStream(name.Value) ? ChannelPolicy.Default : ChannelPolicyResolver.Resolve(streaming, name.Value),
            Forwarder = Forwarder,
            Room = new(Room)
            {
                FitsElsewhere = (isInMemory, bytes) => PlacementOf(placement.Group) is not { } now || services.Room.Fits(now.Replicas, isInMemory, bytes),
                Waits = (isInMemory, bytes) => notices.NoRoom(name, isInMemory, bytes),
            },
            GivenUp = GivenUp,
            Encryption = Encryption,
            Events = Events,
            Republishing = Republishing[placement.Group.Value % (ulong)Republishing.Length],
            FindQuota = () => findQuota(name.Value, PlacementOf(name)?.Tier ?? 1, PlacementOf(name)?.Stream?.IsInMemory() == true),
            FindRetained = () => Streams.Find(ChannelKey.Parse(name.Value).Beside(ServerStreams.MqttRetained).ToString()),
        };
        channel.Replica.Stopping = IsolatesFaults ? exception => notices.Stopped(name, exception) : null;
        if (placement.Stream is { } stream)
        {
            channel.Room.ShareWith(OthersOf(placement, id));
            channel.Follow(stream);
            TellCopiers(channel);
        }

        var group = placement.Group;
        var wasReplacedBy = WasReplacedBy;
        channel.Replica.WantedMembers = () => PlacementOf(group) is { } wanted
            ? new WantedMembers(wanted.Replicas, []) { Leaving = wanted.Leaving, Former = wanted.Former, WasReplacedBy = wasReplacedBy }
            : null;
        channel.Replica.StaysDamaged = awaited => reports.StaysDamaged(name.Value, [.. awaited.Select(NameOf)]);
        channel.Replica.AllCopiesLost = OnAllCopiesLost;
        channel.Replica.MajorityLost = (_, mayLackEntries) => reports.GoOn(name.Value, mayLackEntries);
        channel.Replica.RenewalWanted = reports.Renew;
        channel.Replica.Settled = reports.Settle;
        channel.Led = onLed;
        channel.Trims.Full = notices.Full;
        if (streaming.WildcardSubscriptions && channel.Policy.Retention == Retention.Acknowledged)
        {
            channel.Trims.Expected = new ExpectedSubscribers(channel, services, () => Wildcards);
        }

        channel.Ending.Unused = notices.Unused;
        channel.Ending.Ended = reports.Delete;
        _byGroup[placement.Group] = channel;

        // At a start, replaying the metadata's log reopens a deleted channel, on another worker than its successor and perhaps after it.
        _byName.AddOrUpdate(name, channel, (_, other) => other.Group.Value > group.Value ? other : channel);
        worker.Add(channel.Replica);
        SignalChange();
    }

    /// <inheritdoc cref="WantedMembers.WasReplacedBy"/>
    private bool WasReplacedBy(SiloNumber silo, SiloNumber successor) =>
        silo.CompareTo(successor) < 0 && _goneNames.TryGetValue(silo, out var name) && _goneNames.GetValueOrDefault(successor) == name;

    /// <summary>Waits until this silo has started: only then do the metadata know its tags, by which the new channel is placed.</summary>
    private void OnAllCopiesLost(Replica replica)
    {
        if (services.SettingsKnown.Task.IsCompleted && Find(replica.Group) is { } channel && PlacementOf(replica.Group) is { } placement)
        {
            _ = BeginEmptyAsync(channel.Name.Value, placement);
        }
    }

    private void TellCopiers(ChannelReplica channel)
    {
        if (channel.Stream is { Retention: not StreamRetention.Limits } stream)
        {
            channel.Replica.Guard(_copiers.Of(stream.Name), copiers => channel.Removals.Copiers = copiers);
        }
    }

    private void SignalChange()
    {
        lock (_gate)
        {
            _changed.SetResult();
            _changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    private static IEnumerable<SiloNumber> OthersOf(ChannelPlacement placement, ReplicaId own) =>
        placement.Replicas.Select(static replica => new ReplicaId(replica).Silo).Where(silo => silo != own.Silo).Distinct();

    /// <summary>The replica id under which a group was stored; null if the store holds nothing for it.</summary>
    public static ReplicaId? IdOf(RecoveredGroup? recovered)
    {
        if (recovered is null || recovered.State.IsEmpty)
        {
            return null;
        }

        new ReplicaPosition().Restore(recovered.State, recovered.AppliedIndex, recovered.AppliedTerm, out var id);
        return id;
    }
}

/// <summary>How many messages the subscriptions of this silo gave up since the start. Any thread.</summary>
internal sealed class GivenUpCount
{
    private long _value;

    public long Value => Volatile.Read(ref _value);

    public void Add(int change) => Interlocked.Add(ref _value, change);
}
