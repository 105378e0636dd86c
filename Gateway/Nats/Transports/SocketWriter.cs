using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using Bayou.Gateway.Protocol;
using Bayou.Records.Network;

namespace Bayou.Gateway.Transports;

/// <summary>
/// Takes the place of Kestrel's output pipe, which TLS writes to. Kestrel closes the socket when a write fails, and so drops the input that is still in it.
/// Here the failure is only noted, and the read loop finds the end behind that input.
/// </summary>
internal sealed class SocketWriter(ISocket socket, ArrivedInput arrived) : PipeWriter
{
    private readonly ArrayBufferWriter<byte> _unflushed = new();

    public override void Advance(int bytes) => _unflushed.Advance(bytes);

    public override Memory<byte> GetMemory(int sizeHint = 0) => _unflushed.GetMemory(sizeHint);

    public override Span<byte> GetSpan(int sizeHint = 0) => _unflushed.GetSpan(sizeHint);

    public override ValueTask<FlushResult> WriteAsync(ReadOnlyMemory<byte> source, CancellationToken cancellationToken = default) =>
        _unflushed.WrittenCount > 0 ? base.WriteAsync(source, cancellationToken) : SendAsync(source, cancellationToken);

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        var bytes = _unflushed.WrittenMemory;
        _unflushed.ResetWrittenCount();
        return bytes.IsEmpty ? default : SendAsync(bytes, cancellationToken);
    }

    /// <summary>A write that the socket has begun cannot be taken back, so this ends the connection.</summary>
    public override void CancelPendingFlush() => socket.Reset();

    public override void Complete(Exception? exception = null)
    {
        // Kestrel closes the socket when it disposes of the connection.
    }

    private async ValueTask<FlushResult> SendAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellation)
    {
        await using var cancelling = cancellation.UnsafeRegister(static writer => ((SocketWriter)writer!).CancelPendingFlush(), this);
        try
        {
            await socket.SendAllAsync(bytes);
            return default;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            arrived.NoteFailure(ClosedReason.WriteError);
            return new FlushResult(isCanceled: false, isCompleted: true);
        }
    }
}
