using Bayou.Records.Network;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Bayou.Gateway.Transports;

/// <summary>The way from a connection of Kestrel to its socket.</summary>
internal static class ConnectionSockets
{
    /// <summary>The socket that a listener of this server has put among the features, or that of Kestrel's own; null for a connection in memory.</summary>
    public static ISocket? FindSocket(this ConnectionContext connection) =>
        connection.Features.Get<ISocket>() ?? (connection.Features.Get<IConnectionSocketFeature>() is { Socket: { } socket } ? new SystemSocket(socket) : null);
}
