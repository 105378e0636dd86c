using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Records;
using Bayou.Records.Encryption;
using Bayou.Records.Jobs;
using Bayou.Records.Retries;
using Bayou.Replication;
using Bayou.Replication.Balance;
using Bayou.Replication.Peers;
using Bayou.Replication.Snapshots;
using Bayou.Storage;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Replicas;

/// <summary>
/// Hosts all replicas of this silo on one store: brings the silo into a cluster, opens replicas, and feeds them peer messages and ticks. Grains ask the host
/// for their replica; the host knows nothing of grains. The same code runs in the server and in the simulation, which differ in their
/// <see cref="ReplicaEnvironment"/>.
/// </summary>
public sealed partial class ReplicaHost : IChannelPorts, IAsyncDisposable
{
    /// <summary>
    /// An idle journal ends with an empty batch, written this long after the last one: after a power failure, recovery then need not guess whether a damaged
    /// last batch had been acknowledged.
    /// </summary>
    private static readonly TimeSpan SealDelay = TimeSpan.FromMilliseconds(50);

    private static readonly Task<PublishResult?> Existing = Task.FromResult<PublishResult?>(null);

    private readonly ISiloStore _store;
    private readonly int _maxChannels;
    private readonly ClusterSettings _cluster;
    private readonly bool _hadChannels;
    private readonly ReplicaServices _services;
    private readonly ReplicaWorker[] _workers;
    private readonly ILogger<ReplicaHost> _logger;
    private readonly Action<Exception> _fail;
    private readonly IncarnationHistory _starts;
    private readonly UnclaimedGroups _unclaimed;
    private readonly ChannelRegistry _channels;
    private readonly CommandRouter _router;
    private readonly FrameDispatcher _frames;
    private readonly GatewayRequests _requests;
    private readonly LeaderBalancer _balance;
    private readonly SiloMonitor _monitor;
    private readonly FormationDriver _formation;
    private readonly CheckpointRun _checkpoints;
    private readonly CompactionRun _compactions;
    private readonly HandOver _handOver;
    private readonly ITimer _sealTimer;
    private readonly JournalRest _rest = new();
    private readonly TaskCompletionSource<MetadataReplica> _formed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ITimer? _tickTimer;
    private bool _isStarted;
    private int _isOutdated;

    /// <summary>Whether old files still hold erased messages.</summary>
    private bool _hasErased;
    private volatile bool _isDisposed;

    /// <summary>Takes over what <paramref name="store"/> recovered. <paramref name="fail"/> stops the process.</summary>
    public ReplicaHost(
        ISiloStore store, StreamingOptions streaming, ReplicationOptions options, ClusterSettings cluster, ReplicaEnvironment environment,
        ILogger<ReplicaHost> logger, Action<Exception> fail, PayloadCipher? cipher = null)
    {
        _store = store;
        _maxChannels = streaming.MaxChannels;
        _cluster = cluster;
        _hadChannels = store.Groups.Any(static group => group.Group != GroupId.Metadata);
        IsRolledBack = store.Groups.Any(static group => group.LostCount > 0);
        _logger = logger;
        _fail = fail;
        _starts = new IncarnationHistory(store.Starts);
        var peers = new PeerDirectory(new(cluster.Name, store.Identity.Silo, _starts.Present) { Cluster = store.Identity.Cluster });
        var liveness = new PeerLiveness(options.SuspectAfter);
        _services = new ReplicaServices(
            store, environment.Time, environment.Random, peers, liveness, environment.Scheduler, options, environment.Observer);
        _workers =
        [
            .. Enumerable.Range(0, environment.Workers)
                .Select(number => new ReplicaWorker(
                    number, environment.Scheduler, new OutgoingFrames(peers, liveness, environment.Network), fail, store.IsRemote)),
        ];
        _unclaimed = new UnclaimedGroups(store);
        _channels =
            new ChannelRegistry(streaming, _services, _unclaimed, WorkerOf, new MetadataReports(() => Metadata, logger), new ChannelNotices(logger),
                OnChannelLed, (channel, replicas, isInMemory) => Quotas?.Find(channel, replicas, isInMemory), cipher)
            {
                IsolatesFaults = environment.IsolatesFaults,
            };
        (_services.Room.Own, _services.Room.Shared) = (_channels.Room.BytesFor, _channels.Room.SharedBytes);
        _services.Room.Refuses = isInMemory => ByteLimit(isInMemory) == 0;
        Subscriptions = new SubscriptionLink(_services, _channels, WorkerOf);
        Pins = new BackupPins(_services, _workers, _channels);
        _router = new CommandRouter(_services, ReplicaOf, WorkerOf);
        _balance = new LeaderBalancer(_services, _workers, OnSpace);
        _monitor = new SiloMonitor(_services, _workers, _balance, OnLate);
        _frames = new FrameDispatcher(peers, _starts, liveness, WorkerOf, new ChunkServer(environment.Scheduler), this, () => _services.Now);
        _requests = new GatewayRequests(this);
        _formation = new FormationDriver(CreateFormation(), cluster, _services, _starts, environment.Network, this);
        _handOver = new HandOver(_workers, _services);
        _checkpoints = new CheckpointRun(store, _services.Scheduler, WorkerOf, ReplicaOf, _unclaimed, _channels);
        _compactions = new CompactionRun(store, _services, options.CompactionRate, fail);
        _sealTimer = environment.Time.CreateTimer(
            static store => ((ISiloStore)store!).Files?.Seal(), store, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The metadata group. Only once the silo belongs to a cluster, which <see cref="ReadyAsync"/> waits for.</summary>
    public MetadataReplica Metadata => IsFormed
        ? _formed.Task.Result
        : throw new ReplicaUnavailableException("This server does not belong to a cluster yet.") { Reason = ReplicaUnavailability.NoQuorum };

    /// <summary>The silo belongs to a cluster, and knows of its metadata.</summary>
    public bool IsFormed => _formed.Task.IsCompletedSuccessfully;

    /// <summary>Whether this silo hears from a majority of the metadata's replicas, without which client sessions cannot be looked up. Any thread.</summary>
    public bool ReachesMajority => IsFormed && Metadata.Replica.ReachesMajority;

    /// <summary>Whether this silo belongs to a cluster that has gathered its servers, and reaches a majority of them.</summary>
    public bool HasCluster => ReachesMajority && _formation.Gathered.IsCompleted;

    /// <summary>The cluster that this silo belongs to; empty until it does. Any thread.</summary>
    public Guid Cluster => _services.Peers.Current.Cluster;

    /// <summary>Whether the cluster has another silo.</summary>
    public bool HasOtherSilos => _services.Peers.Current.Silos.Count > 1;

    /// <summary>Whether this silo knows of no channel of its cluster, and began without any. Any thread.</summary>
    public bool IsEmpty => !_hadChannels && _cluster.Awaited == Guid.Empty && _channels.PlacementCount == 0;

    /// <summary>Raised, on a worker, when this silo begins to lead a channel. Handlers must not block.</summary>
    public event Action<ChannelReplica>? ChannelLed;

    /// <summary>The same for the metadata.</summary>
    internal event Action? MetadataLed;

    /// <summary>The channels that this silo has a replica of.</summary>
    public IReadOnlyCollection<ChannelReplica> Channels => _channels.All;

    /// <summary>How long a request waits for a new channel to be known here.</summary>
    private TimeSpan TimeLimit => CallTimes.Of(_services.Time).RetryTime;

    public ChannelReplica? FindChannel(GroupId group) => _channels.Find(group);

    public ChannelReplica? FindChannel(ChannelName name) => _channels.Find(name);

    /// <summary>
    /// Checks the current metadata for a channel that was not found here. False if the channel does not exist. If it does, this silo does not lead it, and the
    /// call throws <see cref="ReplicaUnavailableException"/>.
    /// </summary>
    public async Task<bool> LocateAsync(ChannelName name)
    {
        await Metadata.PassBarrierAsync();
        return _channels.PlacementOf(name) is { } placement ? throw NotHere(name, placement) : false;
    }

    /// <summary>
    /// Declares this silo ready to serve as a leader, so that others may hand channels to it. It gets none before this call, or after it was told to hand over.
    /// </summary>
    public void AcceptLeaders() => _balance.Accept();

    /// <summary>
    /// Raised on a worker, possibly more than once, when this leaving silo holds nothing that others need, or learns that it was already removed. Handlers must
    /// not block.
    /// </summary>
    public event Action? Vacated;

    /// <summary>
    /// Raised once, on any thread, when the cluster has seen a newer state of this silo's data than this one. The other silos ignore this silo from then on; it
    /// has to end, and its data stay as they are. Handlers must not block.
    /// </summary>
    public event Action<OutdatedDataException>? Outdated;

    /// <summary>Tracks the storage that accounts have left; null if no account has limits.</summary>
    internal QuotaTrackers? Quotas { get; init; }

    /// <inheritdoc cref="StreamByteLimit"/>
    internal StreamByteLimit ByteLimit
    {
        get => _channels.Room.Limit;
        init => _channels.Room.Limit = value;
    }

    /// <summary>The jobs of this server that make no progress.</summary>
    internal StandingJobs Jobs { get; init; } = new();

    /// <summary>The channels that backups and snapshots keep readable on this silo.</summary>
    internal BackupPins Pins { get; }

    /// <summary>Services for the replicas of this silo.</summary>
    internal ReplicaServices Services => _services;

    /// <summary>Workers that run the replicas of this silo.</summary>
    internal IReadOnlyList<ReplicaWorker> Workers => _workers;

    /// <summary>The node's name in its cluster.</summary>
    internal string Name => _cluster.Name;

    /// <summary>Whether this is a standalone server.</summary>
    internal bool IsAlone => _cluster.Name == ClusterSettings.Alone.Name && _cluster.Neighbours is null;

    /// <summary>
    /// The channels that this silo reports in metrics, so that each counts once: those that it leads, and those without a known leader whose first live replica
    /// is here.
    /// </summary>
    internal IEnumerable<ChannelReplica> Answered =>
        Channels.Where(channel => _channels.LeaderCandidates(_channels.PlacementOf(channel.Group)).FirstOrDefault() == _services.Peers.Current.OwnName);

    /// <summary>Where the channels are. Any thread.</summary>
    internal ChannelRegistry Registry => _channels;

    int IChannelPorts.LossCount => _services.Liveness.LossCount;

    IChannelPort? IChannelPorts.Find(ChannelName channel) => FindChannel(channel);

    bool IChannelPorts.IsAbsent(ChannelName channel) => _channels.IsAbsent(channel);

    Task<PublishResult?> IChannelPorts.CreateAsync(ChannelName channel) => _channels.PlacementOf(channel) is null ? OpenForPublishAsync(channel) : Existing;

    bool IChannelPorts.TryFollow(SubscriptionId subscription, ulong sequence, Action next) => Subscriptions.TryFollow(subscription, sequence, next);

    Task<bool> IChannelPorts.TryAcknowledgeAsync(SubscriptionId subscription, AckBatch acks) => Subscriptions.TryAcknowledgeAsync(subscription, acks);

    Task<bool> IChannelPorts.TryAcknowledgeAsync(ChannelName channel, string consumer, ConsumerAck[] acks, bool isConfirmed) =>
        FindLed(channel) is { } here && Subscriptions.Server is { } server
        ? server.TryAskAsync(here.Group, consumer, delivery => delivery.AcknowledgeAsync(acks, isConfirmed))
        : (_channels.PlacementOf(channel) is { } placement
            ? Subscriptions.TryAcknowledgeAsync(placement.Group, consumer, acks, isConfirmed)
            : Task.FromResult(false));

    Task<bool> IChannelPorts.TryPullAsync(ChannelName channel, string consumer, PullOrder order) =>
        FindLed(channel) is { } here && Subscriptions.Server is { } server ? server.TryAskAsync(here.Group, consumer, delivery => delivery.PullAsync(order))
        : _channels.PlacementOf(channel) is { } placement ? Subscriptions.TryPullAsync(placement.Group, consumer, order)
        : Task.FromResult(false);

    async Task<PublishResult?> IChannelPorts.TryForwardAsync(ChannelName channel, BatchBytes batch) => _channels.PlacementOf(channel) is { Group: var group }
        ? await _channels.Forwarder.TryForwardAsync(_channels, group, WorkerOf(group), batch)
        : null;

    Task<bool> IChannelPorts.TryForwardAsync(SubscriptionId subscription, AckBatch acks) => Subscriptions.TryForwardAsync(subscription, acks);

    /// <summary>Starts the journal and the clock, and begins to look for the cluster or to resume in it.</summary>
    public void Start()
    {
        _store.CheckpointDue += OnCheckpointDue;
        _store.BatchCompleted += OnBatchCompleted;
        if (_store.Files is { } files)
        {
            files.FaultFound += OnFaultFound;
            files.FilesGivenUp += _services.Checkpoints.WantLater;
            files.SpaceFreed += OnSpaceFreed;
        }

        _store.CompactionDue += _compactions.Want;
        _store.Compacted += OnCompacted;
        _services.Scheduler.StartJournal(_store);
        _isStarted = true;
        _compactions.Want();
        _workers[0].Post(new WorkerAction(_ => Begin()));
        _tickTimer = _services.Time.CreateTimer(static host => ((ReplicaHost)host!).OnTick(), this, _services.Options.Tick, _services.Options.Tick);
    }

    /// <summary>
    /// Waits until the silo belongs to a cluster whose metadata has a leader, and has opened its channels. By then, channels whose only voter is on this silo
    /// have applied their whole log.
    /// </summary>
    public async Task ReadyAsync(CancellationToken cancellation = default)
    {
        var metadata = await _formed.Task.WaitAsync(cancellation);
        await _formation.Gathered.WaitAsync(cancellation);
        while (true)
        {
            try
            {
                await metadata.ReadyAsync();
                await metadata.PassBarrierAsync();

                // Tags are in the metadata only once a stream has asked for some, or there are zones.
                if ((ZoneTag.Length > 0 && Level >= FormatLevels.Placement) || await metadata.QueryAsync(static machine => machine.Silos.AreTagged))
                {
                    await TellTagsAsync();
                }

                if (IsExclusionNews)
                {
                    await TellNewsAsync();
                }

                break;
            }
            catch (ReplicaUnavailableException)
            {
                // No majority of the metadata's voters is up yet, or the leader changed during the call.
                cancellation.ThrowIfCancellationRequested();
            }
        }

        await metadata.QueryAsync(machine => machine.Channels.Count);
        foreach (var worker in _workers)
        {
            await worker.PassAsync();
        }

        _services.SettingsKnown.TrySetResult();
        _services.Lagging.Begin(_services.Now);
        _store.ReleaseRecovered();
        _store.Files?.ConfirmGroups();
        await Task.WhenAll(_channels.All
            .Where(channel => channel.Replica is { HasUnapplied: true, Membership.Voters.Count: 1 })
            .Select(channel => ApplyAllAsync(channel.Replica, cancellation)));
    }

    private async Task ApplyAllAsync(Replica replica, CancellationToken cancellation)
    {
        var pauses = CallTimes.Of(_services.Time).CallPauses();

        // Stop if the channel has ended meanwhile, or if its last entries have added other voters.
        while (!replica.IsRetired && replica.Membership.Voters.Count == 1)
        {
            try
            {
                await replica.ProposeAsync(ReadOnlyMemory<byte>.Empty);
                return;
            }
            catch (ReplicaUnavailableException exception)
                when (replica.IsRetired
                    || exception.Reason is ReplicaUnavailability.Unknown or ReplicaUnavailability.NoQuorum or ReplicaUnavailability.NotLeader)
            {
                // The replica is its own majority. If it does not lead yet, many other groups are electing themselves at the same time.
                await Task.Delay(pauses.Next(), _services.Time, cancellation);
            }
        }
    }

    /// <summary>The channel of this name; created if there is none and <paramref name="maxChannels"/> (0: any number) allows it.</summary>
    /// <exception cref="ReplicaUnavailableException">This silo has no replica of the channel, or the metadata has no leader.</exception>
    public async Task<OpenedChannel> OpenChannelAsync(ChannelName name, int maxChannels)
    {
        if (FindChannel(name) is { } existing)
        {
            return new OpenedChannel(existing, Error: null);
        }

        var created = await CreateAsync(name, maxChannels);
        if (created.Error is { } error)
        {
            return new OpenedChannel(Channel: null, error);
        }

        var placement = await _channels.WaitForAsync(name, created.Group, TimeLimit);
        return FindChannel(placement.Group) is { } opened
            ? new OpenedChannel(opened, Error: null)
            : throw NotHere(name, placement);
    }

    private async Task<PublishResult?> OpenForPublishAsync(ChannelName name)
    {
        try
        {
            var created = await CreateAsync(name, _maxChannels);
            if (created.Error is { } error)
            {
                return new PublishResult(0, error);
            }

            await _channels.WaitForAsync(name, created.Group, TimeLimit);
            return null;
        }
        catch (ReplicaUnavailableException)
        {
            return PublishResult.NotHere;
        }
    }

    /// <summary>Takes a checkpoint. Done by itself when enough was journaled, and before an orderly stop.</summary>
    public Task CheckpointAsync() => _checkpoints.ExecuteAsync();

    /// <summary>Raised when the process of a peer is known to have ended.</summary>
    public event Action<string>? PeerDied;

    /// <summary>
    /// Hands every group that this silo leads over to other silos, as far as there are any, so that its stop interrupts no client. Returns when that is done,
    /// or a moment later if a silo does not take over. Clients that wait for messages of the remaining channels are told.
    /// </summary>
    public async Task HandOverAsync()
    {
        _balance.Refuse();
        await _handOver.ExecuteAsync();
        if (Subscriptions.Server is { } server)
        {
            await server.CloseAsync();
        }
    }

    /// <inheritdoc cref="ISiloGrain.TransferAsync"/>
    internal async Task<bool> TransferAsync(GroupId group, SiloNumber target)
    {
        if (target != _services.Peers.Current.Own)
        {
            return await _handOver.TransferAsync(WorkerOf(group), group, target);
        }

        if (ReplicaOf(group) is not { } replica)
        {
            return false;
        }

        try
        {
            await replica.PassBarrierAsync();
            return true;
        }
        catch (ReplicaUnavailableException)
        {
            return false;
        }
    }

    /// <summary>Takes a last checkpoint. The store stays open: the code that opened it has to close it.</summary>
    public async ValueTask DisposeAsync()
    {
        // A container that has this service under two types disposes of it twice.
        if (_isDisposed)
        {
            return;
        }

        _isDisposed = true;

        // First, since a pause would hold up the last checkpoint.
        Pins.Dispose();
        if (_tickTimer is not null)
        {
            await _tickTimer.DisposeAsync();
        }

        await _sealTimer.DisposeAsync();
        await _compactions.StopAsync();
        if (_isStarted)
        {
            _store.CheckpointDue -= OnCheckpointDue;
            _store.Files?.FilesGivenUp -= _services.Checkpoints.WantLater;
            _store.CompactionDue -= _compactions.Want;

            // A data directory that was refused stays as it is.
            if (!_formed.Task.IsFaulted && !IsOutdated)
            {
                await CheckpointAsync();
            }

            // Peers may still say that entries are committed. The journal has those for the next start.
            Array.ForEach(_workers, static worker => worker.Close());
            _store.BatchCompleted -= OnBatchCompleted;
            _store.Files?.FaultFound -= OnFaultFound;
            _store.Files?.SpaceFreed -= OnSpaceFreed;
            _store.Compacted -= OnCompacted;
        }

        _compactions.Dispose();
        _checkpoints.Dispose();
    }

    private bool IsOutdated => Volatile.Read(ref _isOutdated) != 0;

    private ReplicaUnavailableException NotHere(ChannelName name, ChannelPlacement placement) =>
        new($"This server has no replica of {name.Described}.")
        {
            Reason = ReplicaUnavailability.NotLeader,
            Leader = _channels.LeaderCandidates(placement).FirstOrDefault(),
        };

    /// <summary>Null unless this silo is sure to lead the channel.</summary>
    private ChannelReplica? FindLed(ChannelName channel) => FindChannel(channel) is { HoldsLease: true } here ? here : null;

    private ReplicaWorker WorkerOf(GroupId group) => _workers[group.Value % (ulong)_workers.Length];

    private Replica? ReplicaOf(GroupId group) => group != GroupId.Metadata ? FindChannel(group)?.Replica
        : IsFormed ? _formed.Task.Result.Replica
        : null;

    /// <summary>On the metadata's worker: silos, channels or replicas have changed.</summary>
    private void OnPlacement(MetadataStateMachine machine)
    {
        foreach (var silo in machine.Silos.Present)
        {
            // Record the start before accepting frames from a silo that was unknown until now.
            _services.Liveness.Raise(silo, machine.Silos.All[silo].Start);
        }

        // The next start must find the peers even if the journal is damaged.
        if (machine.Silos.All.Count > 1 && _store.Files?.NotePeers() == true)
        {
            _services.Checkpoints.Want();
        }

        _services.Level.InForce = machine.Level;
        var own = machine.Silos.Find(_store.Identity.Silo);
        if (own != SiloNumber.None)
        {
            if (!_starts.TryNote(machine.Silos.All[own].Start))
            {
                OnOutdated();
            }

            var known = _services.Peers.Current with { Cluster = _store.Identity.Cluster, Own = own };
            _services.Peers.Replace(known.With(
                machine.Silos.Present.Select(silo => KeyValuePair.Create(silo, machine.Silos.All[silo].Identity)), machine.Silos.Newest));
        }

        _channels.Follow(machine);
        if (own == SiloNumber.None)
        {
            return;
        }

        _isExcluded = machine.IsExcluded(own);
        _toldTags = machine.Silos.All[own].Tags;
        _areTagsUsed = machine.Silos.AreTagged;
        _balance.IsExempt = machine.Silos.All[own] is { IsDrained: true } or { IsLeaving: true };

        // The change that takes this silo's vote away may need that vote.
        if (machine.Vacated.Contains(own) && !Metadata.HasVote)
        {
            Vacated?.Invoke();
        }
    }

    private void OnTick()
    {
        if (!(IsAlone && IsFormed) && !_formed.Task.IsFaulted && !IsOutdated)
        {
            _workers[0].Post(new WorkerAction(_ => _formation.Tick()));
        }

        _monitor.Tick();
        FollowTags();
        _store.Files?.SyncUnsynced();
        EndLostRequests();
        if (_services.Checkpoints.TryTake(_services.Now))
        {
            OnCheckpointDue();
        }

        if (_store.Files is { } files && IsFormed && !IsOutdated && _rest.HasBegun(TimeSpan.FromTicks(_services.Now), files.Statistics.Bytes))
        {
            _services.Scheduler.RunLong(() => ShrinkJournalAsync(files));
        }
    }

    private Task ShrinkJournalAsync(SiloStore files)
    {
        try
        {
            files.ShrinkJournal();
        }
        catch (ObjectDisposedException) when (_isDisposed)
        {
            // The server has stopped meanwhile.
        }
        catch (IOException exception)
        {
            LogNotShrunk(exception);
        }

        return Task.CompletedTask;
    }

    private void OnSpace(bool hasRoom)
    {
        if (IsAlone)
        {
            return;
        }

        if (hasRoom)
        {
            LogRoom();
        }
        else
        {
            LogNoRoom();
        }
    }

    private void OnChannelLed(ChannelReplica channel)
    {
        LogLed(channel.Name.Described);
        ChannelLed?.Invoke(channel);
    }

    /// <summary>
    /// On the journal's thread, after a batch was synced. If that thread has time, it runs the workers itself. This is the fast path for clients that publish
    /// one message at a time: they are answered together, so their next messages share the next batch. Under load the thread goes on writing, and other threads
    /// answer.
    /// </summary>
    private void OnBatchCompleted(bool mayLinger)
    {
        foreach (var worker in _workers)
        {
            if (mayLinger)
            {
                worker.Run();
            }
            else
            {
                worker.Schedule();
            }
        }

        // After the answers, which clients wait for.
        if (mayLinger)
        {
            _sealTimer.Change(SealDelay, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Wakes a group whose segment is damaged, so that it repairs the segment from another replica.</summary>
    private void OnFaultFound(GroupId group) => WorkerOf(group).Post(new WorkerAction(worker => worker.Find(group)?.Wake()));

    /// <summary>
    /// Compaction has replaced a group's files, so the next checkpoint has to include the group. Erased messages are gone once that checkpoint is taken.
    /// </summary>
    private void OnCompacted(GroupId group, bool isErasure) => WorkerOf(group).Post(new WorkerAction(worker =>
    {
        if (worker.Find(group) is { IsGivenUp: false })
        {
            _store.Append(new JournalWrite { Group = group });
            LogCompacted(group);
            if (isErasure)
            {
                Volatile.Write(ref _hasErased, true);
                _services.Checkpoints.Want();
            }
        }
    }));

    private void OnSpaceFreed(long bytes)
    {
        if (bytes >= 1 << 20)
        {
            LogFreed(bytes >> 20);
        }
    }

    private void OnCheckpointDue() => _services.Scheduler.RunLong(async () =>
    {
        try
        {
            var hasErased = Interlocked.Exchange(ref _hasErased, false);
            await CheckpointAsync();
            if (hasErased)
            {
                LogErased();
            }
        }
        catch (ObjectDisposedException) when (_isDisposed)
        {
            // The server has stopped meanwhile, with a checkpoint of its own.
        }
        catch (Exception exception)
        {
            LogCheckpointFailed(exception);
            _fail(exception);
        }
    });

    [LoggerMessage(2201, LogLevel.Critical, "Checkpoint of the store failed")]
    private partial void LogCheckpointFailed(Exception exception);

    [LoggerMessage(2265, LogLevel.Warning, "The journal keeps its size, since its files cannot be listed")]
    private partial void LogNotShrunk(Exception exception);

    [LoggerMessage(2216, LogLevel.Debug, "Gave back the space of deleted messages of group {Group}")]
    private partial void LogCompacted(GroupId group);

    [LoggerMessage(2217, LogLevel.Debug, "No file holds the messages any more that were to be erased")]
    private partial void LogErased();

    [LoggerMessage(2223, LogLevel.Information, "Freed {Mebibytes} MiB of deleted messages")]
    private partial void LogFreed(long mebibytes);

    [LoggerMessage(2220, LogLevel.Warning, "No room for messages on the disk: servers that have some take over what this one leads")]
    private partial void LogNoRoom();

    [LoggerMessage(2221, LogLevel.Information, "Room for messages on the disk again: this server leads its share again")]
    private partial void LogRoom();

    [LoggerMessage(2203, LogLevel.Debug, "Leads {Channel}")]
    private partial void LogLed(string channel);
}

/// <summary>A channel of this silo, or the error text for the client that asked for it.</summary>
public readonly record struct OpenedChannel(ChannelReplica? Channel, string? Error);
