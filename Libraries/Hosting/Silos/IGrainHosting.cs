using Microsoft.Extensions.Hosting;

namespace Bayou.Hosting.Silos;

/// <summary>Runs the grains in place of Orleans, whose threads and timers a simulation cannot repeat. The server configures it as it would Orleans.</summary>
internal interface IGrainHosting
{
    /// <summary>Makes the inner container of a server a silo.</summary>
    void UseSilo(IHostApplicationBuilder builder, Action<ISiloBuilder> configure);

    /// <summary>Makes the container of a gateway a client of silos.</summary>
    void UseClient(IHostApplicationBuilder builder, Action<IClientBuilder> configure);
}
