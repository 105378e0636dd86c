using System.Net;
using Bayou.Records.Network;

namespace Bayou.Links;

/// <summary>Where another server accepts connections: on a dedicated port or on its route port.</summary>
/// <param name="EndPoint">The address and the port.</param>
/// <param name="Ticket">Admits callers; empty where none is asked for. A server tells it only to servers that have logged in on a route.</param>
public sealed record LinkAddress(EndPoint EndPoint, Guid Ticket = default)
{
    /// <summary>Is told of each connection that is opened; null for none.</summary>
    public Action<ISocket>? Opened { get; init; }

    /// <summary>Opens a connection for one kind of call.</summary>
    public async Task<ISocket> ConnectAsync(INetwork network, PortUse use, CancellationToken cancellation)
    {
        var socket = await network.ConnectAsync(EndPoint, new CallOptions(Limits: use == PortUse.Link ? LinkSocket.Limits : null), cancellation);
        try
        {
            if (Ticket != Guid.Empty)
            {
                await socket.SendAllAsync(PortPreamble.Encode(use, Ticket));
            }

            Opened?.Invoke(socket);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>The address without the ticket, which is a secret.</summary>
    public override string ToString() => EndPoint is DnsEndPoint named ? $"{named.Host}:{named.Port}" : $"{EndPoint}";
}
