using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Bayou.Gateway.Connections;
using Bayou.Gateway.Routes;
using Bayou.Links;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Ports;

/// <summary>
/// The route port, which also takes the connections of links and Orleans, so that one port between servers is enough. The first byte of a connection says
/// whether it is a route; any other connection begins with a <see cref="PortPreamble"/>.
/// </summary>
internal sealed partial class SharedPort(PeerLinks links, SiloPorts silo, ReceiveBufferPool buffers, TimeProvider time, ILogger<SharedPort> logger) : IRoutePort
{
    /// <summary>Most connections whose kind is not known yet. Further ones are closed.</summary>
    private const int MaxUnsorted = 256;

    /// <summary>A calling server speaks first. A caller that is silent for this long is waiting for INFO, like a client on the wrong port.</summary>
    private static readonly TimeSpan FirstWord = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan PreambleLimit = TimeSpan.FromSeconds(5);

    private int _unsorted;

    /// <summary>Secret that admits connections other than routes; valid for the life of this process.</summary>
    public Guid Ticket { get; } = new(RandomNumberGenerator.GetBytes(16));

    public IConnectionListener Open(IPEndPoint address)
    {
        var port = new PeerPort(address, time, logger);
        var routes = new SocketListener(port.Endpoint, socket => new RouteContext(socket, buffers), port);
        port.Start(caller => _ = SortAsync(caller, routes));
        return routes;
    }

    private async Task SortAsync(Socket caller, SocketListener routes)
    {
        try
        {
            if (Interlocked.Increment(ref _unsorted) > MaxUnsorted)
            {
                caller.Dispose();
            }
            else if (await PeekAsync(caller) != PortPreamble.Mark)
            {
                routes.Take(caller);
            }
            else
            {
                HandOn(caller, await ReadPreambleAsync(caller));
            }
        }
        catch (Exception exception) when (exception is SocketException or IOException or OperationCanceledException)
        {
            // The caller has hung up, or never finished its preamble.
            caller.Dispose();
        }
        finally
        {
            Interlocked.Decrement(ref _unsorted);
        }
    }

    private void HandOn(Socket caller, PortUse? use)
    {
        switch (use)
        {
            case null:
                // After a restart the peers call with the old ticket until their routes are back.
                LogNoTicket(caller.RemoteEndPoint);
                caller.Dispose();
                break;
            case PortUse.Link:
                links.Take(caller);
                break;
            default:
                silo.Take(use.Value, caller);
                break;
        }
    }

    /// <summary>Peeks at the first byte of a connection; null if none has come.</summary>
    private async Task<byte?> PeekAsync(Socket caller)
    {
        var first = new byte[1];
        using var patience = new CancellationTokenSource(FirstWord, time);
        try
        {
            return await caller.ReceiveAsync(first, SocketFlags.Peek, patience.Token) > 0 ? first[0] : null;
        }
        catch (OperationCanceledException)
        {
            // This process may have been the slow one, so check for data once more.
            return caller.Available > 0 && await caller.ReceiveAsync(first, SocketFlags.Peek, CancellationToken.None) > 0 ? first[0] : null;
        }
    }

    private async Task<PortUse?> ReadPreambleAsync(Socket caller)
    {
        var preamble = new byte[PortPreamble.Length];
        using var patience = new CancellationTokenSource(PreambleLimit, time);
        await using var stream = new NetworkStream(caller, ownsSocket: false);
        await stream.ReadExactlyAsync(preamble, patience.Token);
        return PortPreamble.Read(preamble, Ticket);
    }

    [LoggerMessage(5120, LogLevel.Debug, "Call from {Address} to the port of the routes has no valid ticket")]
    private partial void LogNoTicket(EndPoint? address);
}
