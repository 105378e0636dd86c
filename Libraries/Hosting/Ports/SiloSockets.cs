using System.Net;
using Bayou.Links;
using Bayou.Records.Network;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace Bayou.Hosting.Ports;

/// <summary>Orleans' connections between processes, on the sockets that this server opens for it.</summary>
/// <param name="use">The kind of the calls that this process makes.</param>
/// <param name="addresses">Where the calls go.</param>
/// <param name="callsUnannounced">Whether a silo that has announced nothing is called at its name, as released servers have to be.</param>
/// <param name="time">Times pauses.</param>
internal sealed class SiloSockets(PortUse use, SiloAddresses addresses, bool callsUnannounced, TimeProvider time) : IConnectionFactory, IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    private readonly SocketConnectionContextFactory _contexts =
        new(new SocketConnectionFactoryOptions { WaitForDataBeforeAllocatingBuffer = false }, NullLogger.Instance);

    /// <summary>Replaces Orleans' own factories, which are registered under keys that Orleans does not expose.</summary>
    public static void Replace<T>(IServiceCollection services, T factory)
        where T : class
    {
        foreach (var own in services.Where(static service => service.ServiceType == typeof(T) && service.IsKeyedService).ToList())
        {
            services.Remove(own);
            services.AddKeyedSingleton(own.ServiceKey, factory);
        }
    }

    /// <summary>Orleans runs on the system's sockets only: a simulation replaces it as a whole.</summary>
    public ConnectionContext Open(ISocket socket) => _contexts.Create(((SystemSocket)socket).Socket);

    /// <summary>Calls a silo. Its announcement may still be on its way; Orleans limits the wait.</summary>
    public async ValueTask<ConnectionContext> ConnectAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        LinkAddress? address;
        while ((address = addresses.Find(endpoint)) is null && !callsUnannounced)
        {
            await Task.Delay(Pause, time, cancellationToken);
        }

        return Open(await (address ?? new LinkAddress(endpoint)).ConnectAsync(SystemNetwork.Instance, use, cancellationToken));
    }

    public void Dispose() => _contexts.Dispose();
}
