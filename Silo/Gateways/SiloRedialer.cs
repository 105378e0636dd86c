using Microsoft.Extensions.DependencyInjection;
using Orleans.Messaging;

namespace Bayou.Silo.Gateways;

/// <summary>
/// Keeps a gateway's Orleans client connected to each of its silos. A silo whose connection to a gateway has closed holds back all answers and deliveries for
/// it, and drops them unless it connects again within seconds. But Orleans connects only for a call, and has moved all calls to the other silos by then.
/// </summary>
internal sealed class SiloRedialer(IServiceProvider services, IGatewayListProvider silos, TimeProvider time) : ILifecycleParticipant<IClusterClientLifecycle>
{
    public void Participate(IClusterClientLifecycle lifecycle)
    {
        var timer = new PeriodicTimer(silos.MaxStaleness, time);
        lifecycle.Subscribe(nameof(SiloRedialer), ServiceLifecycleStage.RuntimeServices, Start, Stop);

        Task Start(CancellationToken cancellation)
        {
            _ = RedialAsync(FindDialer(), timer);
            return Task.CompletedTask;
        }

        Task Stop(CancellationToken cancellation)
        {
            timer.Dispose();
            return Task.CompletedTask;
        }
    }

    private async Task RedialAsync(Func<SiloAddress, Task> dial, PeriodicTimer timer)
    {
        while (await timer.WaitForNextTickAsync())
        {
            foreach (var silo in await silos.GetGateways())
            {
                // Orleans logs a failure, and the next tick tries again.
                dial(silo.ToGatewayAddress()!).Ignore();
            }
        }
    }

    /// <summary>Orleans has no public way to open a connection. This one does nothing while there is one.</summary>
    private Func<SiloAddress, Task> FindDialer()
    {
        var manager = typeof(IClusterClient).Assembly.GetType("Orleans.Runtime.Messaging.ConnectionManager", throwOnError: true)!;
        var connect = manager.GetMethod("GetConnection", [typeof(SiloAddress)]) ?? throw new MissingMethodException(manager.FullName, "GetConnection");
        var asTask = connect.ReturnType.GetMethod(nameof(ValueTask.AsTask))!;
        var connections = services.GetRequiredService(manager);
        return silo => (Task)asTask.Invoke(connect.Invoke(connections, [silo]), parameters: null)!;
    }
}
