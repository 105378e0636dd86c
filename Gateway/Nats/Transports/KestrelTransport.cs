using System.IO.Pipelines;
using System.Net;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Transports.Tls;
using Bayou.Records.Network;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Bayou.Gateway.Transports;

/// <summary>A connection as Kestrel accepted it.</summary>
/// <remarks>
/// Input comes from Kestrel's pipe. Output goes straight to the socket where nothing (such as TLS) lies between: the outbound
/// queue has gathered and counted the bytes already, and a second buffer would copy them once more and hide how many wait.
/// </remarks>
internal sealed class KestrelTransport : IConnectionTransport
{
    private static readonly TimeSpan LingerTimeout = TimeSpan.FromSeconds(1);

    private readonly ConnectionContext _context;
    private readonly PipeWriter _output;
    private readonly ISocket? _socket;

    public KestrelTransport(ConnectionContext context)
    {
        _context = context;
        _output = context.Transport.Output;
        var isPlain = context.Features.Get<ITlsHandshakeFeature>() is null;
        _socket = isPlain ? context.FindSocket() : null;
        Arrived = context.Features.Get<ArrivedInput>();
    }

    public IPEndPoint? RemoteEndPoint => _context.RemoteEndPoint as IPEndPoint;

    public PipeReader Input => _context.Transport.Input;

    public ArrivedInput? Arrived { get; }

    public TlsPeer? Tls => TlsPeer.OfCaller(_context.Features);

    public ValueTask WriteAsync(ReadOnlyMemory<byte> bytes) => _socket is null ? WriteToPipeAsync(bytes) : _socket.SendAllAsync(bytes);

    public void CancelRead() => Input.CancelPendingRead();

    public async ValueTask EndOutputAsync(ClosedReason reason)
    {
        if (_socket is not null)
        {
            _socket.EndOutput();
        }
        else if (_context.Features.Get<ISslStreamFeature>() is { } encrypted)
        {
            await encrypted.SslStream.ShutdownAsync();
        }
        else
        {
            await _output.CompleteAsync();
        }
    }

    public void Abort() => _context.Abort();

    /// <summary>Drops input until the other side has closed too, for a moment at most. A reset could keep it from reading the last bytes.</summary>
    public async Task LingerAsync(TimeProvider time)
    {
        using var timeout = new CancellationTokenSource(LingerTimeout, time);
        try
        {
            for (var isOver = false; !isOver;)
            {
                var result = await Input.ReadAsync(timeout.Token);
                isOver = result.IsCompleted;
                Input.AdvanceTo(result.Buffer.End);
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The other side has reset the connection, or has had its time.
        }
    }

    private async ValueTask WriteToPipeAsync(ReadOnlyMemory<byte> bytes)
    {
        var result = await _output.WriteAsync(bytes);
        if (result.IsCompleted || result.IsCanceled)
        {
            throw new IOException("The connection takes no more bytes.");
        }
    }
}
