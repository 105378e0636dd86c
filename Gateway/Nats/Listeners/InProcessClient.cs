using System.IO.Pipelines;

namespace Bayou.Gateway.Listeners;

/// <summary>The client's side of a connection within the process.</summary>
public sealed class InProcessClient : IDuplexPipe, IAsyncDisposable
{
    private readonly Pipe _toClient;
    private readonly Pipe _toServer;

    internal InProcessClient(Pipe toClient, Pipe toServer) => (_toClient, _toServer) = (toClient, toServer);

    /// <summary>Bytes that the server sends.</summary>
    public PipeReader Input => _toClient.Reader;

    /// <summary>Bytes that the server gets.</summary>
    public PipeWriter Output => _toServer.Writer;

    /// <summary>
    /// Ends the connection. Cancels the server's pending flush, since the client will not drain the pipe any more, and the client's pending read, since no more
    /// data will come.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        await Output.CompleteAsync();
        _toClient.Writer.CancelPendingFlush();
        Input.CancelPendingRead();
    }
}
