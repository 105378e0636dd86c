using System.Net;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Gateway.Transports.Sockets;

/// <summary>Lets another part of the server open the route port and accept its own connections on it too. Register one as a service.</summary>
public interface IRoutePort
{
    /// <summary>Opens the port. The listener accepts the connections that are routes.</summary>
    /// <exception cref="System.Net.Sockets.SocketException">The address cannot be used.</exception>
    IConnectionListener Open(IPEndPoint address);
}
