using System.Net;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Gateway.Routes;

/// <summary>Lets another part of the server open the port of the routes and take its own calls there, too. Register one as a service.</summary>
public interface IRoutePort
{
    /// <summary>Opens the port. The listener accepts the connections that are routes.</summary>
    /// <exception cref="System.Net.Sockets.SocketException">The address cannot be used.</exception>
    IConnectionListener Open(IPEndPoint address);
}
