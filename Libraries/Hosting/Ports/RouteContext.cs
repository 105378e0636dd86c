using System.Buffers;
using System.IO.Pipelines;
using Bayou.Records.Network;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Hosting.Ports;

/// <summary>
/// A route that <see cref="SharedPort"/> has accepted, as a connection for Kestrel. Kestrel's own class for accepted sockets would read in pieces of 4 KiB,
/// since it cannot be given the server's buffers.
/// </summary>
internal sealed class RouteContext : DefaultConnectionContext
{
    private readonly ISocket _socket;
    private readonly Pipes _pipes;

    public RouteContext(ISocket socket, MemoryPool<byte> buffers)
    {
        _socket = socket;
        (LocalEndPoint, RemoteEndPoint) = (socket.LocalEndPoint, socket.RemoteEndPoint);
        var stream = socket.OpenStream(ownsSocket: false);
        var reading = new StreamPipeReaderOptions(buffers, buffers.MaxBufferSize, minimumReadSize: 4096, leaveOpen: true, useZeroByteReads: true);
        Transport = _pipes = new Pipes(PipeReader.Create(stream, reading), PipeWriter.Create(stream, new StreamPipeWriterOptions(leaveOpen: true)));
        Features.Set(socket);
    }

    public override void Abort(ConnectionAbortedException abortReason) => _socket.Reset();

    public override async ValueTask DisposeAsync()
    {
        await _pipes.Input.CompleteAsync();
        await _pipes.Output.CompleteAsync(new ConnectionAbortedException());
        _socket.Dispose();
        await base.DisposeAsync();
    }

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
