using System.Net;
using Bayou.Simulation.Engine;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Messaging;

namespace Bayou.Worlds.Simulated.Grains;

/// <summary>
/// Orleans' client in a gateway process. It sends each call through one of the silos that its list names, and knows nothing of the membership: a call that is
/// lost with a silo runs into its timeout.
/// </summary>
internal sealed class SiloClient(SimulatedOrleans world, IPAddress machine, VirtualProcess process, IServiceProvider services)
    : GrainNode(world, machine, process, services, services.Read<ClientMessagingOptions>().ResponseTimeout), IHostedService
{
    private static readonly TimeSpan ConnectPause = TimeSpan.FromMilliseconds(100);

    private readonly StagedLifecycle _lifecycle = new();
    private readonly Dictionary<GrainId, SimulatedSilo> _chosen = [];
    private readonly List<SimulatedSilo> _connected = [];
    private List<IPEndPoint> _listed = [];
    private bool _hasConnected;
    private int _next;

    public override bool KnowsGrainTypes => _hasConnected;

    /// <summary>The silos that it has had a connection to, and through which its observers can be called.</summary>
    public IReadOnlyList<SimulatedSilo> Connected => _connected;

    /// <summary>Not part of the constructor, since the participants need this client's grain factory.</summary>
    public SiloClient GatherParticipants()
    {
        foreach (var participant in Services.GetServices<ILifecycleParticipant<IClusterClientLifecycle>>())
        {
            participant.Participate(_lifecycle);
        }

        return this;
    }

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        var list = Services.GetRequiredService<IGatewayListProvider>();
        await list.InitializeGatewayListProvider();
        await ReadAsync(list);
        while (!ListLiving().Exists(silo => !World.Wire.IsCut(this, silo) && !silo.Process.IsPaused))
        {
            await Task.Delay(ConnectPause, Time, cancellationToken);
            await ReadAsync(list);
        }

        _hasConnected = true;
        _connected.AddRange(ListLiving());
        Watch(RefreshAsync(list));
        await _lifecycle.OnStart(cancellationToken);
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await _lifecycle.OnStop(cancellationToken);
        Dispose();
    }

    protected override void Route(GrainCall call)
    {
        var living = ListLiving();
        if (living.Count == 0)
        {
            Reject(call, OrleansParts.Rejection("No gateways available"));
            return;
        }

        // The calls for one grain keep to one silo while that can be used.
        if (!_chosen.TryGetValue(call.Target, out var silo) || !living.Contains(silo))
        {
            _chosen[call.Target] = silo = living[_next++ % living.Count];
        }

        if (!_connected.Contains(silo))
        {
            _connected.Add(silo);
        }

        Send(call with { Relay = silo }, silo);
    }

    protected override void Receive(GrainCall call, GrainNode from) => Observers.Receive(call);

    private List<SimulatedSilo> ListLiving() => [.. _listed.Select(World.FindGateway).OfType<SimulatedSilo>().Where(static silo => silo.TakesClients)];

    /// <summary>Sorts the list, whose order is that of a hash table.</summary>
    private async Task ReadAsync(IGatewayListProvider list) => _listed =
    [
        .. (await list.GetGateways()).OrderBy(static uri => uri.OriginalString, StringComparer.Ordinal)
            .Select(static uri => new IPEndPoint(IPAddress.Parse(uri.Host), uri.Port)),
    ];

    private async Task RefreshAsync(IGatewayListProvider list)
    {
        var period = Services.Read<GatewayOptions>().GatewayListRefreshPeriod;
        while (true)
        {
            await Task.Delay(period, Time, Closing);
            await ReadAsync(list);
        }
    }
}
