using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Bayou.Hosting.Ports;

/// <summary>
/// A route that <see cref="SharedPort"/> has accepted, as a connection for Kestrel. Kestrel's own class for accepted sockets would read in pieces of 4 KiB,
/// since it cannot be given the server's buffers.
/// </summary>
internal sealed class RouteContext : DefaultConnectionContext, IConnectionSocketFeature
{
    private readonly Pipes _pipes;

    public RouteContext(Socket socket, MemoryPool<byte> buffers)
    {
        Socket = socket;
        (LocalEndPoint, RemoteEndPoint) = (socket.LocalEndPoint, socket.RemoteEndPoint);
        var stream = new NetworkStream(socket);
        var reading = new StreamPipeReaderOptions(buffers, buffers.MaxBufferSize, minimumReadSize: 4096, leaveOpen: true, useZeroByteReads: true);
        Transport = _pipes = new Pipes(PipeReader.Create(stream, reading), PipeWriter.Create(stream, new StreamPipeWriterOptions(leaveOpen: true)));
        Features.Set<IConnectionSocketFeature>(this);
    }

    public Socket Socket { get; }

    public override void Abort(ConnectionAbortedException abortReason) => Socket.Close(timeout: 0);

    public override async ValueTask DisposeAsync()
    {
        await _pipes.Input.CompleteAsync();
        await _pipes.Output.CompleteAsync(new ConnectionAbortedException());
        Socket.Dispose();
        await base.DisposeAsync();
    }

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
