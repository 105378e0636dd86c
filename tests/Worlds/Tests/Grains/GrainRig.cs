using System.Net;
using Bayou.Hosting.Silos;
using Bayou.Simulation.Engine;
using Bayou.Worlds.Simulated.Grains;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Runtime.Placement;
using Orleans.Storage;

namespace Bayou.Worlds.Tests.Grains;

/// <summary>Simulated silos and clients without a server around them, with the timeouts that the server sets.</summary>
internal sealed class GrainRig : IGatewayListProvider, IDisposable
{
    private readonly MemoryMembership _table = new();
    private readonly List<IHost> _hosts = [];
    private MemoryRow? _row;

    public GrainRig(int silos, int seed = 1)
    {
        var random = new Random(seed);
        Orleans = new SimulatedOrleans(
            Loop, random, (from, to) => CutOff.Contains(from) != CutOff.Contains(to), (_, _) => TimeSpan.FromMicroseconds(100 + random.Next(900)));
        for (var number = 0; number < silos; number++)
        {
            Silos.Add(StartSilo($"s{number}", _table));
        }
    }

    public EventLoop Loop { get; } = new();

    public SimulatedOrleans Orleans { get; }

    public List<SimulatedSilo> Silos { get; } = [];

    /// <summary>Machines that reach only each other.</summary>
    public HashSet<IPAddress> CutOff { get; } = [];

    public List<string> Story { get; } = [];

    public MemoryRow Row => _row!;

    public TimeSpan MaxStaleness => TimeSpan.Zero;

    public bool IsUpdatable => true;

    public static TimeSpan Seconds(double count) => TimeSpan.FromSeconds(count);

    /// <summary>Starts a silo of the cluster that has this table; null for a silo alone.</summary>
    public SimulatedSilo StartSilo(string name, MemoryMembership? table) => Start<SimulatedSilo>(name, (grains, host, machine) => grains.UseSilo(host, silo =>
    {
        silo.Configure<SiloOptions>(options => options.SiloName = name);
        silo.Configure<EndpointOptions>(options => (options.AdvertisedIPAddress, options.SiloPort, options.GatewayPort) = (machine, 1, 2));
        silo.Configure<SiloMessagingOptions>(static options => options.ResponseTimeout = Seconds(10));
        silo.Configure<ClusterMembershipOptions>(static options => options.TableRefreshTimeout = Seconds(5));
        silo.Configure<GrainCollectionOptions>(static options => (options.CollectionAge, options.CollectionQuantum) = (Seconds(10), Seconds(5)));
        silo.Services.AddSingleton(Story).AddSingleton<IFatalErrorHandler>(new FatalErrors(name, Story))
            .AddKeyedSingleton<IGrainStorage>("rows", (services, _) => _row ??= new MemoryRow(services.GetRequiredService<IGrainStorageSerializer>()));
        _ = table is null ? silo.UseDevelopmentClustering(new IPEndPoint(machine, 1)).Services : silo.Services.AddSingleton<IMembershipTable>(table);
    }));

    public SiloClient StartClient() => Start<SiloClient>("client", (hosting, builder, _) => hosting.UseClient(builder, client => client
        .Configure<ClientMessagingOptions>(static options => options.ResponseTimeout = Seconds(10))
        .Services.AddSingleton<IGatewayListProvider>(this)));

    /// <summary>Begins work in the process of a node.</summary>
    public TTask Begin<TTask>(GrainNode node, Func<IGrainFactory, TTask> work)
        where TTask : Task
    {
        TTask? task = null;
        node.Process.Schedule(TimeSpan.Zero, () => task = work(node.Grains));
        Loop.RunUntil(() => task is not null, Loop.Now);
        return task!;
    }

    /// <summary>Runs the loop until a task has ended, in whatever way.</summary>
    public TTask Finish<TTask>(TTask task)
        where TTask : Task => Loop.RunUntil(() => task.IsCompleted, Loop.Now + Seconds(300)) ? task : throw new InvalidOperationException("The task hangs.");

    public void Run(GrainNode node, Func<IGrainFactory, Task> work) => Finish(Begin(node, work)).GetAwaiter().GetResult();

    public T Ask<T>(GrainNode node, Func<IGrainFactory, Task<T>> work) => Finish(Begin(node, work)).GetAwaiter().GetResult();

    public void Pass(double seconds) => Loop.RunUntil(Loop.Now + Seconds(seconds));

    /// <summary>Activates a grain on a silo, by a call from the first one. Returns its key, whose entry is with the owner or the first silo.</summary>
    public string Place(SimulatedSilo silo, SimulatedSilo? owner = null)
    {
        var key = Enumerable.Range(0, 100).Select(static number => $"k{number}").First(key =>
            GrainDirectory.OwnerOf(Silos[0].Grains.GetGrain<IPlainProbe>(key).GetGrainId(), Silos[0].Membership.Active) == (owner ?? Silos[0]));
        Run(Silos[0], async grains =>
        {
            RequestContext.Set(IPlacementDirector.PlacementHintKey, silo.Address);
            await grains.GetGrain<IPlainProbe>(key).LocateAsync();
        });
        Story.Clear();
        return key;
    }

    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    public Task<IList<Uri>> GetGateways() => Task.FromResult<IList<Uri>>([Silos[0].Details.GatewayAddress.Endpoint.ToGatewayUri()]);

    public void Dispose()
    {
        // The containers are left alone, as those of killed processes are: their disposal would go on outside the loop.
        _hosts.Clear();
        Loop.Dispose();
    }

    private TNode Start<TNode>(string name, Action<IGrainHosting, HostApplicationBuilder, IPAddress> configure)
        where TNode : GrainNode, IHostedService
    {
        var machine = new IPAddress([10, 0, 0, (byte)(_hosts.Count + 1)]);
        var process = new VirtualProcess(Loop, name);
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddSingleton<TimeProvider>(new VirtualTime(new VirtualClock(Loop, DateTimeOffset.UnixEpoch.AddYears(56)), process));
        configure(Orleans.FeatureFor(machine, process).Grains!, builder, machine);
        _hosts.Add(builder.Build());
        var node = _hosts[^1].Services.GetServices<IHostedService>().OfType<TNode>().Single();
        Run(node, _ => node.StartAsync(CancellationToken.None));
        return node;
    }

    private sealed class FatalErrors(string name, List<string> story) : IFatalErrorHandler
    {
        public bool IsUnexpected(Exception exception) => true;

        public void OnFatalException(object? sender = null, string? context = null, Exception? exception = null) => story.Add($"{name} is dead");
    }
}
