using System.Net;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Links;
using Bayou.Records.Network;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting.Ports;

/// <summary>
/// The route port, which also takes the connections of links and Orleans, so that one port between servers is enough. The first byte of a connection says
/// whether it is a route; any other connection begins with a <see cref="PortPreamble"/>.
/// </summary>
internal sealed class SharedPort(
    PortAuthenticator authenticator, PeerLinks links, SiloPorts silo, ReceiveBufferPool buffers, INetwork network, TimeProvider time,
    ILogger<SharedPort> logger) : IRoutePort
{
    public IConnectionListener Open(IPEndPoint address)
    {
        var port = new PeerPort(address, network, time, logger);
        var routes = new SocketListener(port.Endpoint, socket => new RouteContext(socket, buffers), time, port);
        port.Start(caller => authenticator.Sort(caller, routes.Take, HandOn));
        return routes;
    }

    private void HandOn(PortUse use, ISocket caller)
    {
        if (use == PortUse.Link)
        {
            links.Take(caller);
        }
        else
        {
            silo.Take(use, caller);
        }
    }
}
