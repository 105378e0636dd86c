using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Bayou.Gateway.Peers.Routes;

/// <summary>Receives the route connections that Kestrel accepts.</summary>
internal sealed class RouteConnectionHandler(RouteConnectionFactory factory) : ConnectionHandler
{
    /// <inheritdoc/>
    public override Task OnConnectedAsync(ConnectionContext connection)
    {
        var stopping = connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? default;
        return factory.RunAsync(new KestrelTransport(connection), dialedUrl: null, isConfigured: false, connection.Features.Get<HandshakeSlot>(), stopping);
    }
}
