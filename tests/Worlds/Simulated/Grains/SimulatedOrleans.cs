using System.Net;
using Bayou.Hosting;
using Bayou.Hosting.Silos;
using Bayou.Simulation.Engine;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>
/// Stands in for Orleans in all servers and gateways of a world. The grains, their proxies, serializers, storage and placement directors are the real ones;
/// messaging, turns, the directory and the membership protocol are modelled. Silos are one cluster if they meet in one membership table, as in the server.
/// </summary>
internal sealed class SimulatedOrleans
{
    private readonly Dictionary<SiloAddress, SimulatedSilo> _silos = [];
    private readonly Dictionary<IPEndPoint, SimulatedSilo> _gateways = [];
    private readonly List<GrainNode> _nodes = [];

    /// <param name="loop">Where everything runs.</param>
    /// <param name="random">Draws placements, pauses and faults.</param>
    /// <param name="isCut">Whether nothing gets from the first machine to the second now.</param>
    /// <param name="drawDelay">Draws the time of a message from the first machine to the second.</param>
    public SimulatedOrleans(EventLoop loop, Random random, Func<IPAddress, IPAddress, bool> isCut, Func<IPAddress, IPAddress, TimeSpan> drawDelay)
    {
        (Loop, Random) = (loop, random);
        Wire = new GrainWire(loop, random, isCut, drawDelay);
    }

    /// <summary>Share of the messages between processes that are held up, or that meet a breaking connection.</summary>
    public double FaultRate
    {
        get => Wire.FaultRate;
        set => Wire.FaultRate = value;
    }

    public EventLoop Loop { get; }

    public Random Random { get; }

    public GrainWire Wire { get; }

    /// <summary>The feature for one run of a server or a gateway. Its timers are those of the container's <see cref="TimeProvider"/>.</summary>
    public ServerFeature FeatureFor(IPAddress machine, VirtualProcess process) => new(nameof(SimulatedOrleans), Grains: new Hosting(this, machine, process));

    /// <summary>Numbers a silo or a client.</summary>
    public int Add(GrainNode node)
    {
        _nodes.Add(node);
        return _nodes.Count - 1;
    }

    public GrainNode FindNode(int number) => _nodes[number];

    /// <summary>Makes a silo reachable at its addresses.</summary>
    public void Announce(SimulatedSilo silo, ILocalSiloDetails details)
    {
        _silos.Add(details.SiloAddress, silo);
        _gateways[details.GatewayAddress.Endpoint] = silo;
    }

    /// <summary>The silo that has or had an address; null if none of this world had it.</summary>
    public SimulatedSilo? FindSilo(SiloAddress address) => _silos.GetValueOrDefault(address);

    /// <summary>The latest silo that took clients at an address; null if there was none.</summary>
    public SimulatedSilo? FindGateway(IPEndPoint address) => _gateways.GetValueOrDefault(address);

    private SiloDetails Describe(IServiceProvider services)
    {
        var ports = services.Read<EndpointOptions>();
        var own = new IPEndPoint(ports.AdvertisedIPAddress, ports.SiloPort);
        var generation = (int)(services.GetRequiredService<TimeProvider>().GetUtcNow().ToUnixTimeSeconds() % int.MaxValue);
        while (_silos.ContainsKey(SiloAddress.New(own, generation)))
        {
            // A real process needs longer to start than a simulated one, and so has another second.
            generation++;
        }

        return new SiloDetails(
            services.Read<SiloOptions>().SiloName ?? "silo", services.Read<ClusterOptions>().ClusterId, own.Address.ToString(),
            SiloAddress.New(own, generation), SiloAddress.New(own.Address, ports.GatewayPort, 0));
    }

    private sealed record SiloDetails(string Name, string ClusterId, string DnsHostName, SiloAddress SiloAddress, SiloAddress GatewayAddress)
        : ILocalSiloDetails;

    private sealed record Builder(IServiceCollection Services, IConfiguration Configuration) : ISiloBuilder, IClientBuilder;

    private sealed class Hosting(SimulatedOrleans world, IPAddress machine, VirtualProcess process) : IGrainHosting
    {
        public void UseSilo(IHostApplicationBuilder builder, Action<ISiloBuilder> configure)
        {
            OrleansParts.AddGrainState(builder.Services)
                .AddSingleton(provider => new SimulatedSilo(world, machine, process, provider, world.Describe(provider)))
                .AddSingleton(static provider => provider.GetRequiredService<SimulatedSilo>().Details)
                .AddSingleton(static provider => provider.GetRequiredService<SimulatedSilo>().Grains)
                .AddSingleton<IClusterMembershipService>(static provider => provider.GetRequiredService<SimulatedSilo>().Membership)
                .AddSingleton<IGrainRuntime>(static provider => new SiloRuntime(provider.GetRequiredService<SimulatedSilo>()))
                .AddHostedService(static provider => provider.GetRequiredService<SimulatedSilo>());
            configure(new Builder(builder.Services, builder.Configuration));
        }

        public void UseClient(IHostApplicationBuilder builder, Action<IClientBuilder> configure)
        {
            builder.Services
                .AddSingleton(provider => new SiloClient(world, machine, process, provider))
                .AddSingleton(static provider => provider.GetRequiredService<SiloClient>().Grains)
                .AddHostedService(static provider => provider.GetRequiredService<SiloClient>().GatherParticipants());
            configure(new Builder(builder.Services, builder.Configuration));
        }
    }
}
