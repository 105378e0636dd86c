using System.Collections.Concurrent;
using System.Diagnostics;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Leaders;
using Bayou.Grains.Replicas;
using Bayou.Links;
using Bayou.Raft;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Storage;
using Bayou.Storage.Disk;
using Bayou.TestKit;
using Bayou.Unit.Grains.Consumers;
using Bayou.Unit.Storage;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Bayou.Unit.Grains.Replicas;

/// <summary>Servers in this process, with replicas and deliveries but without Orleans, whose disks and links are memory.</summary>
internal sealed class MemoryCluster : IAsyncDisposable
{
    private static readonly ReplicationOptions Options = new() { Tick = TimeSpan.FromMilliseconds(20), ElectionTicks = 50, HibernateTicks = 10 };

    private static readonly StorageOptions Sizes = new() { JournalFileBytes = 1 << 20, JournalFillBytes = 1 << 16 };

    private readonly ConcurrentDictionary<string, Server> _running = new(StringComparer.Ordinal);
    private readonly Dictionary<string, MemoryDisk> _disks;

    private MemoryCluster(int size) => _disks = Enumerable.Range(0, size).ToDictionary(static number => $"s{number}", static _ => new MemoryDisk());

    /// <summary>The clients of consumers, whichever server delivers.</summary>
    public Inboxes Inboxes { get; } = new();

    /// <summary>The exceptions for which a process would have ended.</summary>
    public ConcurrentQueue<Exception> Failures { get; } = new();

    /// <summary>The warnings and errors that the servers have logged.</summary>
    public ConcurrentQueue<string> Warnings { get; } = new();

    /// <summary>The limits of the servers for the bytes of their streams, by their names.</summary>
    public ConcurrentDictionary<string, long> Limits { get; } = new(StringComparer.Ordinal);

    /// <summary>The lane on which no frame arrives, if any.</summary>
    public PeerLane? LostLane { get; set; }

    /// <summary>No frame that contains these bytes arrives.</summary>
    public byte[]? LostBytes { get; set; }

    /// <summary>Sees each frame that is sent, and says whether it is lost.</summary>
    public Predicate<ReadOnlyMemory<byte>>? Loses { get; set; }

    /// <summary>Whether servers start on damaged disks.</summary>
    public bool HasDamage { get; set; }

    public IEnumerable<Server> Servers => _running.Values;

    /// <summary>Gives the disk as a server sees it.</summary>
    private Func<MemoryDisk, IDisk>? Wrap { get; init; }

    private QuotaTrackers? Quotas { get; init; }

    /// <summary>Gives the tags of a server by its name.</summary>
    private Func<string, string[]>? TagsOf { get; init; }

    private string ZoneTag { get; init; } = "";

    public static async Task<MemoryCluster> StartAsync(
        int size, Func<MemoryDisk, IDisk>? wrap = null, QuotaTrackers? quotas = null, Func<string, string[]>? tagsOf = null, string zoneTag = "")
    {
        var cluster = new MemoryCluster(size) { Wrap = wrap, Quotas = quotas, TagsOf = tagsOf, ZoneTag = zoneTag };
        await cluster.RestoreAsync();
        await InsistAsync(async () => await cluster.Servers.First().Host.RequireLevelAsync(FormatLevels.Streams) is null);
        return cluster;
    }

    /// <summary>Waits for a state that no event announces.</summary>
    public static Task UntilAsync(Func<bool> isReached) => InsistAsync(() => Task.FromResult(isReached()));

    /// <summary>Repeats a request until it succeeds, as a gateway does while leaders change.</summary>
    public static async Task InsistAsync(Func<Task<bool>> request)
    {
        for (var begun = Stopwatch.StartNew(); ; await Task.Delay(Options.Tick, ConsumerFixture.Cancellation))
        {
            try
            {
                if (await request())
                {
                    return;
                }
            }
            catch (ReplicaUnavailableException exception) when (exception.Reason != ReplicaUnavailability.Stopped)
            {
                // The next try finds the next leader.
            }

            Assert.True(begun.Elapsed < Timeouts.Long, "It did not happen.");
        }
    }

    public static Task<PublishResult> SendAsync(ChannelReplica channel) => SendAsync(channel, "subject"u8.ToArray(), [], "message"u8.ToArray());

    /// <summary>Sends one batch, with a message for each payload.</summary>
    public static async Task<PublishResult> SendAsync(ChannelReplica channel, byte[] subject, byte[] headers, params byte[][] payloads)
    {
        var batch = new RecordBatchBuilder(RecordEncryption.None);
        Array.ForEach(payloads, payload => batch.Add(NewRecord.Of(subject, [], [], headers, payload)));
        var published = ((IChannelPort)channel).Enqueue(new BatchBytes(batch.Build(0, 0)));
        channel.Run();
        var result = await published;

        // The answer may come on the journal's thread, which a checkpoint would wait for.
        await Task.Yield();
        return result;
    }

    /// <summary>Starts the servers that do not run, or one of them.</summary>
    public async Task RestoreAsync(string? only = null)
    {
        var begun = _disks.Where(disk => !_running.ContainsKey(disk.Key) && (only ?? disk.Key) == disk.Key)
            .Select(disk => _running[disk.Key] = new Server(this, disk.Key, disk.Value)).ToList();
        await Task.WhenAll(begun.Select(static server => server.StartAsync()));
    }

    /// <summary>Starts a further server, with an empty disk.</summary>
    public Task JoinAsync(string name)
    {
        _disks[name] = new MemoryDisk();
        return RestoreAsync(name);
    }

    /// <summary>Sets a server's limit and waits. The others note a heartbeat's clock before its room, so it takes a second one to be sure.</summary>
    public async Task LimitAsync(Server limited, long bytes)
    {
        Limits[limited.Name] = bytes;
        for (var i = 0; i < 2; i++)
        {
            var sent = limited.Host.Services.Now;
            await UntilAsync(() => Servers.All(server => server == limited || server.Host.Services.Liveness.EchoFor(limited.Host.Life.Silo) > sent));
        }
    }

    /// <summary>Ends servers; killed ones write no last checkpoint.</summary>
    public async Task EndAsync(bool isKilled, params IEnumerable<Server> servers)
    {
        var ending = servers.ToList();
        ending.ForEach(server => _running.TryRemove(server.Name, out _));
        foreach (var server in ending)
        {
            _disks[server.Name] = isKilled ? CopyOf(_disks[server.Name], "", new MemoryDisk()) : _disks[server.Name];
            await server.DisposeAsync();
        }
    }

    public MemoryDisk DiskOf(string server) => _disks[server];

    /// <summary>Opens the store of a server that does not run, damaged or not.</summary>
    public SiloStore OpenStore(string server) => SiloStore.Open(_disks[server], Sizes, Failures.Enqueue, policy: DamagePolicy.Report);

    /// <summary>Has a server that does not run find at its next start that its journal has lost something of a group.</summary>
    public void Damage(string server, GroupId group, GroupFault fault)
    {
        using var store = OpenStore(server);
        store.Commit(new JournalWrite { Group = group, Fault = fault });
    }

    /// <summary>Has a killed server lose a group's journal from one of its last changes of membership on.</summary>
    public void LoseChanges(string server, GroupId group, int count)
    {
        using var store = OpenStore(server);
        var stored = store.Groups.Single(one => one.Group == group);
        var first = stored.Entries.Where(static entry => entry.Kind != (byte)EntryKind.Normal).ElementAt(^count);

        // An entry that is written again ends the log. An empty one stands in for the change.
        store.Commit(new JournalWrite
        {
            Group = group,
            Entries = { first with { Kind = (byte)EntryKind.Normal, Data = default } },
            HardState = stored.HardState with { Commit = first.Index },
            Fault = new GroupFault { KnownTerm = stored.Entries[^1].Term, KnownIndex = stored.Entries[^1].Index },
        });
    }

    /// <summary>Creates a stream with a replica on each server.</summary>
    public async Task CreateAsync(string name, Func<StreamSettings, StreamSettings>? change = null)
    {
        var stream = new StreamSettings { Name = name, Channel = $"*{name}", Subjects = [name], Replicas = _disks.Count };
        await InsistAsync(async () => (await Servers.First().Host.CreateStreamAsync(change?.Invoke(stream) ?? stream)).Error is null);
        await UntilAsync(() => Servers.All(server => server.Host.FindChannel(new ChannelName(stream.Channel)) is not null));
    }

    /// <summary>Has a stream elect a leader, if it has none.</summary>
    public async Task<Server> LeaderAsync(string stream)
    {
        Server? leader = null;
        await InsistAsync(async () =>
        {
            await Servers.First(server => !server[stream].IsStopped)[stream].PassBarrierAsync();
            return (leader = Servers.FirstOrDefault(server => server[stream].IsLeading)) is not null;
        });
        return leader!;
    }

    public Task PublishAsync(string stream) => InsistAsync(async () => (await SendAsync((await LeaderAsync(stream))[stream])).Error is null);

    public Task PutAsync(string stream, ConsumerSettings consumer) => InsistAsync(async () =>
        await LeaderAsync(stream) is var leader
        && (await leader.Deliveries.ConsumersOf(leader[stream].Group)!.PutAsync(consumer, ConsumerIntent.Create)).Outcome == ConsumerOutcome.Done);

    public Task SleepsAsync(string stream) => UntilAsync(() => Servers.All(server => !server[stream].Replica.IsAwake));

    public async ValueTask DisposeAsync()
    {
        await EndAsync(isKilled: false, Servers);
        Assert.Empty(Failures);
    }

    private static MemoryDisk CopyOf(MemoryDisk disk, string folder, MemoryDisk copy)
    {
        foreach (var path in disk.List(folder).Select(name => folder.Length == 0 ? name : $"{folder}/{name}"))
        {
            if (!disk.Exists(path))
            {
                CopyOf(disk, path, copy);
                continue;
            }

            using var source = disk.Open(path);
            using var target = copy.Open(path, create: true);
            var bytes = new byte[source.Length];
            target.Write(bytes.AsSpan(0, source.Read(bytes, 0)), 0);
        }

        return copy;
    }

    /// <summary>One life of a server.</summary>
    internal sealed class Server : IPeerNetwork, IPublishPort, ILogger<ReplicaHost>, IAsyncDisposable
    {
        private readonly MemoryCluster _cluster;
        private readonly SiloStore _store;
        private readonly SerialExecutor _incoming;
        private volatile bool _isStarted;

        public Server(MemoryCluster cluster, string name, MemoryDisk disk)
        {
            (_cluster, Name) = (cluster, name);
            _incoming = new SerialExecutor(PoolScheduler.Instance, cluster.Failures.Enqueue);
            _store = SiloStore.Open(
                cluster.Wrap?.Invoke(disk) ?? disk, Sizes, cluster.Failures.Enqueue, policy: cluster.HasDamage ? DamagePolicy.Report : DamagePolicy.Refuse);
            var settings = new ClusterSettings
            {
                Name = name,
                Peers = [.. cluster._disks.Keys.Where(peer => peer != name)],
                ReadTags = () => cluster.TagsOf?.Invoke(name) ?? [],
            };
            var options = Options with { ZoneTag = cluster.ZoneTag };
            Host = new ReplicaHost(
                _store, new StreamingOptions(), options, settings, ReplicaEnvironment.Of(this, TimeProvider.System), this, cluster.Failures.Enqueue)
            {
                ByteLimit = _ => cluster.Limits.TryGetValue(name, out var limit) ? limit : null,
                Quotas = cluster.Quotas,
            };
            Deliveries = new SiloDeliveries(Host, cluster.Inboxes, this, NullLogger<SiloDeliveries>.Instance);
        }

        public string Name { get; }

        public ReplicaHost Host { get; }

        public SiloDeliveries Deliveries { get; }

        public ChannelReplica this[string stream] => Host.FindChannel(new ChannelName($"*{stream}"))!;

        public async Task StartAsync()
        {
            Host.Start();
            _isStarted = true;
            await Host.ReadyAsync(ConsumerFixture.Cancellation).WaitAsync(Timeouts.Long, ConsumerFixture.Cancellation);
            Deliveries.Start();
        }

        public void Send(string peer, PeerLane lane, ReadOnlyMemory<byte> frame)
        {
            if (lane != _cluster.LostLane && !(_cluster.LostBytes is { } lost && frame.Span.IndexOf(lost) >= 0) && _cluster.Loses?.Invoke(frame) != true
                && _cluster._running.GetValueOrDefault(Name) == this
                && _cluster._running.TryGetValue(peer, out var target) && target._isStarted)
            {
                var bytes = frame.ToArray();
                target._incoming.Post(() => target.Host.Receive(Name, bytes));
            }
        }

        public Task<PublishResult> PublishAsync(ChannelName channel, BatchBytes batch) => throw new NotSupportedException();

        public Task DeleteAsync(ChannelName channel, ulong sequence, long timestamp) => throw new NotSupportedException();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            _cluster.Warnings.Enqueue(formatter(state, exception));

        public async ValueTask DisposeAsync()
        {
            Deliveries.Dispose();
            await Deliveries.EndAsync();

            // A process that ends takes its replicas along. These would go on to write to a closed store.
            await Task.WhenAll(Host.Workers.Select(static worker => worker.RunAsync(() => worker.Replicas.All(Retire))));
            await Host.DisposeAsync();
            _store.Dispose();
        }

        private static bool Retire(Replica replica)
        {
            replica.RenewalWanted = static _ => { };
            replica.Retire();
            return true;
        }
    }
}
