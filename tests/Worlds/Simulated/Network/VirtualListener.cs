using System.Net;
using System.Net.Sockets;
using Bayou.Records.Network;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Worlds.Simulated.Network;

/// <summary>A virtual port as a listener of Kestrel.</summary>
internal sealed class VirtualListener(IPort port) : IConnectionListener
{
    public EndPoint EndPoint => port.Endpoint;

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            return new VirtualConnection((VirtualSocket)await port.AcceptAsync(cancellationToken));
        }
        catch (Exception exception) when (exception is ObjectDisposedException or SocketException { SocketErrorCode: SocketError.OperationAborted })
        {
            // The port was unbound.
            return null;
        }
    }

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => DisposeAsync();

    public ValueTask DisposeAsync()
    {
        port.Dispose();
        return ValueTask.CompletedTask;
    }
}
