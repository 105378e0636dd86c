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
        var side = new Side(toServer.Reader, toClient.Writer);
        await using var connection = new DefaultConnectionContext($"in-process-{Interlocked.Increment(ref _count)}", side, side);
        connection.RemoteEndPoint = new IPEndPoint(IPAddress.Loopback, 0);
        connection.Features.Set(this);

        // Act like a closed socket: when the connection closes, cancel the server's pending read and the pending flushes of both sides.
        await using var aborted = connection.ConnectionClosed.Register(static input => ((PipeWriter)input!).CancelPendingFlush(), toServer.Writer);
        await using var ended = connection.ConnectionClosed.Register(static input => ((PipeReader)input!).CancelPendingRead(), toServer.Reader);
        await using var full = connection.ConnectionClosed.Register(static output => ((PipeWriter)output!).CancelPendingFlush(), toClient.Writer);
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

    private sealed record Side(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
