using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Transports.Tls;
using Bayou.Records.Network;

namespace Bayou.Gateway.Transports;

/// <summary>A connection that this server made, rather than accepted.</summary>
internal sealed class DialedTransport : IConnectionTransport, IAsyncDisposable
{
    private readonly ISocket _socket;
    private readonly Stream _stream;
    private readonly SslStream? _secured;

    /// <param name="socket">The socket under <paramref name="stream"/>.</param>
    /// <param name="stream">The connection, encrypted or not. The transport takes ownership of the stream, which owns the socket.</param>
    /// <param name="pool">Memory to read into.</param>
    public DialedTransport(ISocket socket, Stream stream, MemoryPool<byte> pool)
    {
        _socket = socket;
        _stream = stream;
        _secured = stream as SslStream;
        RemoteEndPoint = socket.RemoteEndPoint as IPEndPoint;

        // A server dials few connections, so each keeps its buffer while it waits. A read of zero bytes first would cost a system call each time.
        var options = new StreamPipeReaderOptions(pool, pool.MaxBufferSize, minimumReadSize: 4096, leaveOpen: true);
        Input = PipeReader.Create(_stream, options);
    }

    public IPEndPoint? RemoteEndPoint { get; }

    public PipeReader Input { get; }

    public TlsPeer? Tls { get; init; }

    public ValueTask WriteAsync(ReadOnlyMemory<byte> bytes) => _secured is null ? _socket.SendAllAsync(bytes) : _secured.WriteAsync(bytes);

    public void CancelRead() => Input.CancelPendingRead();

    public async ValueTask EndOutputAsync(ClosedReason reason)
    {
        if (_secured is null)
        {
            _socket.EndOutput();
        }
        else
        {
            await _secured.ShutdownAsync();
        }
    }

    public void Abort() => _socket.Reset();

    /// <summary>Closes the connection; the peer can still read the bytes already written.</summary>
    public async ValueTask DisposeAsync()
    {
        await Input.CompleteAsync();
        await _stream.DisposeAsync();
    }
}
