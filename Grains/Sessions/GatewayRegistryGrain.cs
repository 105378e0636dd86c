using Bayou.Grains.Gateways;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Replicas;
using Bayou.Replication;

namespace Bayou.Grains.Sessions;

/// <summary>
/// Keeps the gateways that renewed their lease, in memory only. After the grain moves, gateways reappear with their next renewal. Until the last lease from the
/// previous activation has expired, the list is marked as possibly incomplete.
/// </summary>
[KeepAlive]
[GrainType("gatewayregistry")]
public sealed class GatewayRegistryGrain(ReplicaHost host, SessionDirectory sessions, TimeProvider time) : Grain, IGatewayRegistryGrain
{
    private readonly long _begun = time.GetTimestamp();
    private readonly Dictionary<GatewayId, (IGatewayObserver Observer, long Renewed, GatewayTroubles? Troubles)> _gateways = [];

    public async Task<TimeSpan> RegisterAsync(GatewayId gateway, IGatewayObserver observer, GatewayTroubles? troubles)
    {
        // An activation that was left behind on a silo cut off from the others must not give leases beside its successor.
        try
        {
            await host.Metadata.PassBarrierAsync();
        }
        catch (ReplicaUnavailableException exception)
        {
            throw new LeaderMovedException("The metadata has no leader now.", exception);
        }

        _gateways[gateway] = (observer, time.GetTimestamp(), troubles);
        return GatewayDirectory.Lease;
    }

    public Task UnregisterAsync(GatewayId gateway)
    {
        _gateways.Remove(gateway);
        return Task.CompletedTask;
    }

    public Task<GatewayList> ListAsync()
    {
        foreach (var (gateway, (_, renewed, _)) in _gateways.ToList())
        {
            if (time.GetElapsedTime(renewed) > GatewayDirectory.Lease)
            {
                _gateways.Remove(gateway);
            }
        }

        return Task.FromResult(new GatewayList([.. _gateways.OrderBy(pair => pair.Key.Value).Select(pair => pair.Value.Observer)], CompleteIn())
        {
            Troubles = [.. _gateways.Values.Select(static one => one.Troubles).OfType<GatewayTroubles>()],
        });
    }

    /// <summary>Answers with what this server has read at its start, so that a gateway can start while the database of the sessions is away.</summary>
    public async Task<Dictionary<string, string>> ListAdoptedInboxesAsync() =>
        (sessions.AdoptedInboxes ?? await sessions.ListAdoptedInboxesAsync()).ToDictionary(static pair => pair.Key, static pair => pair.Value.ToString());

    /// <summary>How much longer unlisted gateways may hold leases. Zero on a standalone server, whose gateway ends with it.</summary>
    private TimeSpan CompleteIn()
    {
        var age = time.GetElapsedTime(_begun);
        return age >= GatewayDirectory.Lease || host.IsAlone ? TimeSpan.Zero : GatewayDirectory.Lease - age;
    }
}
