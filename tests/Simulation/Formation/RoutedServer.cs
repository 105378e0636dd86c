using System.Diagnostics.CodeAnalysis;
using System.Text;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Replicas;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Simulation.Disk;
using Bayou.Simulation.Engine;
using Bayou.Simulation.Hosting;
using Bayou.Simulation.Network;
using Bayou.Simulation.Run;
using Bayou.Storage;
using Microsoft.Extensions.Logging;

namespace Bayou.Simulation.Formation;

/// <summary>A server with the configuration of nats-server: it knows how many routes it has, and learns names only from the links that come up.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A process that is killed disposes of nothing.")]
internal sealed class RoutedServer(SimulatedCluster world, string name, Random random) : IVirtualEndpoint, ILogger<ReplicaHost>
{
    private const int WaitingEvent = 2204;
    private const int RivalEvent = 2233;

    private readonly VirtualClock _clock = new(world.Loop, SimulatedCluster.Start, rate: 1);
    private readonly SortedSet<string> _routes = new(StringComparer.Ordinal);
    private VirtualDisk _disk = new(name, new Random(random.Next())) { SyncTime = world.Plan.SyncTime };
    private SiloStore? _store;
    private ReplicaHost? _host;

    /// <summary>Its name from the next start on.</summary>
    public string Name { get; set; } = name;

    public VirtualProcess? Process { get; private set; }

    /// <summary>Whether it serves clients.</summary>
    public bool IsReady { get; private set; }

    /// <summary>When it last started, said why it waits, or came out of a pause.</summary>
    public TimeSpan QuietSince { get; set; }

    /// <summary>Whether it has ever said that a peer has streams of its own.</summary>
    public bool HasNamedRival { get; private set; }

    public Guid Cluster => _store?.Identity.Cluster ?? Guid.Empty;

    /// <summary>Names of the members of its cluster.</summary>
    public IEnumerable<string> Members => _host!.Metadata.Machine.Silos is var silos ? silos.Present.Select(silo => silos.All[silo].Identity.Name) : [];

    /// <summary>Starts a process, if there is none, with routes that speak of so many servers; 0 for no routes at all.</summary>
    public void Start(int servers)
    {
        if (Process is not null)
        {
            return;
        }

        world.Trace.Write(Name, $"starts");
        var process = Process = new VirtualProcess(world.Loop, Name) { Faulted = Fail };
        var mount = _disk.Mount(static time => BlockingLane.Running?.Wait(time));
        var work = new SiloWork(world.Loop, process, _disk, isCoarse: true);
        var environment = new SiloEnvironment(
            Name, world.Plan, process, mount, _clock, world.Network, work, world.Oracle, world.Inboxes, world.Consumers, new Random(random.Next()), Fail);
        process.Ended += () =>
        {
            mount.Detach();
            (Process, IsReady) = (null, false);
        };
        QuietSince = world.Loop.Now;
        work.RunBlocking(() =>
        {
            var id = new byte[16];
            random.NextBytes(id);
            var options = world.Plan.Storage with { NewSiloId = new Guid(id), StartNonce = (ushort)random.Next() };
            _store = SiloStore.Open(mount, options, environment.Fail, log: null, environment.Time, DamagePolicy.Report);
            process.Schedule(TimeSpan.Zero, () => Begin(environment, servers));
        });
    }

    public void CutPower()
    {
        world.Trace.Write(Name, $"loses its power");
        Process?.End();
        _disk.LosePower();
    }

    public void LoseDisk()
    {
        CutPower();
        world.Trace.Write(Name, $"loses its disk");
        world.Network.Forget(Name);
        _disk = new VirtualDisk(Name, new Random(random.Next())) { SyncTime = world.Plan.SyncTime };
    }

    /// <summary>Publishes a text; <paramref name="stored"/> is called if that is acknowledged.</summary>
    public void Publish(string channel, string text, Action stored) =>
        Process!.Execute(() => _ = ObserveAsync(Process, PublishAsync(channel, text, stored)));

    /// <summary>Whether its replica of a channel begins with a text.</summary>
    public bool Holds(string channel, string text)
    {
        using var reader = _host!.FindChannel(new ChannelName(channel))?.OpenReader();
        return reader is not null && reader.TryRead(out var batch) && batch.GetEnumerator() is var records && records.MoveNext()
            && Encoding.UTF8.GetString(records.Current.Payload) == text;
    }

    public void Receive(string peer, ReadOnlyMemory<byte> frame) => _host!.Receive(peer, frame);

    public void OnLinkUp(string peer)
    {
        _routes.Add(peer);
        _host!.OnPeerFound(peer);
    }

    public void OnLinkDown(string peer)
    {
        _routes.Remove(peer);
        _host!.OnLinkDown(peer);
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    void ILogger.Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        world.Trace.Write(Name, $"logs: {formatter(state, exception)}");
        QuietSince = eventId.Id == WaitingEvent ? world.Loop.Now : QuietSince;
        HasNamedRival |= eventId.Id == RivalEvent;
    }

    private void Begin(SiloEnvironment environment, int servers)
    {
        _routes.Clear();
        var cluster = servers == 0 ? ClusterSettings.Alone : new ClusterSettings { Name = Name, Neighbours = () => new Neighbours([.. _routes], servers, []) };
        var replicas = new ReplicaEnvironment
        {
            Time = environment.Time,
            Network = new SimulatedPeers(environment),
            Scheduler = new SimulatedScheduler(environment),
            Random = environment.Random,
            Workers = 1,
        };
        var options = new StreamingOptions { MaxChannels = 0 };
        var host = _host = new ReplicaHost(
            _store!, options, new ReplicationOptions(), cluster with { StreamingId = "simulated" }, replicas, this, environment.Fail);
        host.Outdated += environment.Fail;
        host.Vacated += () => environment.Fail(new SimulationFailureException("It takes itself for removed."));
        host.Abandoned += _ => environment.Schedule(() =>
        {
            environment.Process.End();
            world.Loop.Schedule(TimeSpan.FromSeconds(1), () => Start(servers));
        });
        if (servers > 0)
        {
            world.Network.Attach(Name, environment.Process, this);
        }

        host.Start();
        host.AcceptLeaders();
        _ = ObserveAsync(environment.Process, ReadyAsync());

        async Task ReadyAsync()
        {
            await host.ReadyAsync();
            IsReady = true;
            world.Trace.Write(Name, $"serves in cluster {Cluster}");
        }
    }

    private async Task PublishAsync(string channel, string text, Action stored)
    {
        try
        {
            if ((await _host!.OpenChannelAsync(new ChannelName(channel), maxChannels: 0)).Channel is not { } replica)
            {
                return;
            }

            var builder = new RecordBatchBuilder(RecordEncryption.None);
            builder.Add(NewRecord.Of([], [], [], [], Encoding.UTF8.GetBytes(text)));
            var applied = replica.Enqueue(new BatchBytes(builder.Build(producerId: 0, batchNumber: 0)));
            replica.Run();
            if (await applied is { Error: null })
            {
                stored();
            }
        }
        catch (ReplicaUnavailableException)
        {
            // Clients try again, here or elsewhere.
        }
    }

    private async Task ObserveAsync(VirtualProcess process, Task task)
    {
        try
        {
            await task;
        }
        catch (Exception e) when (process.IsAlive)
        {
            Fail(e);
        }
    }

    private void Fail(Exception exception) => world.Loop.Fail(new SimulationFailureException($"{Name} fails: {exception.Message}", exception));
}
