using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Gateway.Listeners;

/// <summary>Connects clients that are in the same process as the server: pipes take the place of a socket, and all else is as for any client.</summary>
public sealed class InProcessClients
{
    private readonly ClientConnectionHandler _handler;
    private long _count;
    private volatile bool _isClosed;

    internal InProcessClients(ClientConnectionHandler handler) => _handler = handler;

    /// <summary>
    /// Opens a connection. It has ended once there is nothing more to read; the client ends it with <see cref="InProcessClient.DisposeAsync"/>.
    /// </summary>
    public InProcessClient Connect()
    {
        var toServer = new Pipe(new PipeOptions(useSynchronizationContext: false));
        var toClient = new Pipe(new PipeOptions(useSynchronizationContext: false));
        if (_isClosed)
        {
            toServer.Reader.Complete();
            toClient.Writer.Complete();
        }
        else
        {
            _ = ServeAsync(toServer, toClient);
        }

        return new InProcessClient(toClient, toServer);
    }

    /// <summary>Takes no more clients, as the server stops: each connection ends at once.</summary>
    internal void Close() => _isClosed = true;

    private async Task ServeAsync(Pipe toServer, Pipe toClient)
    {
        await using var connection = new PipeConnection($"in-process-{Interlocked.Increment(ref _count)}", toServer, toClient);
        connection.RemoteEndPoint = new IPEndPoint(IPAddress.Loopback, 0);
        connection.Features.Set(this);
        try
        {
            await _handler.OnConnectedAsync(connection);
        }
        finally
        {
            await toServer.Reader.CompleteAsync();
            await toClient.Writer.CompleteAsync();
        }
    }

    internal sealed class PipeConnection(string id, Pipe toServer, Pipe toClient)
        : DefaultConnectionContext(id, new Side(toServer.Reader, toClient.Writer), new Side(toServer.Reader, toClient.Writer))
    {
        /// <summary>The base class would cancel its token on a pool thread, which ends the process if the connection is disposed of by then.</summary>
        public override void Abort(ConnectionAbortedException abortReason)
        {
            // Act like a closed socket: cancel the server's pending read and the pending flushes of both sides.
            toServer.Writer.CancelPendingFlush();
            toServer.Reader.CancelPendingRead();
            toClient.Writer.CancelPendingFlush();
        }
    }

    private sealed record Side(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
