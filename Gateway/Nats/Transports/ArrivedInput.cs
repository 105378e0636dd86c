using System.IO.Pipelines;
using System.Net.Sockets;
using Bayou.Gateway.Protocol;
using Bayou.Records.Network;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Gateway.Transports;

/// <summary>
/// The feature of a connection whose input can be read to its end after the socket has broken. Kestrel completes its pipe with the error, and a pipe then
/// withholds the bytes that it has: a client's last messages, and its goodbye. So the pipe is completed in the ordinary way, and the error is noted here.
/// </summary>
internal sealed class ArrivedInput(ConnectionContext context)
{
    private readonly ISocket? _socket = context.FindSocket();

    /// <summary>How the socket has broken; null if it has not.</summary>
    public ClosedReason? Failure { get; private set; }

    /// <summary>Whether the socket has unread bytes, or the peer has closed it. Any thread.</summary>
    public bool CanRead => _socket?.CanRead == true;

    /// <summary>Gives a connection that was just accepted this feature, and a <see cref="SocketWriter"/> as its output.</summary>
    public static void AttachTo(ConnectionContext connection)
    {
        // Kestrel's class for sockets is internal, so its side of the pipes can be reached by name only.
        if (connection.GetType().GetProperty(nameof(DefaultConnectionContext.Application)) is { CanWrite: true } side
            && side.GetValue(connection) is IDuplexPipe pipes)
        {
            var arrived = new ArrivedInput(connection);
            side.SetValue(connection, new Pipes(pipes.Input, new Writer(pipes.Output, arrived)));
            connection.Features.Set(arrived);
            if (arrived._socket is { } socket)
            {
                connection.Transport = new Pipes(connection.Transport.Input, new SocketWriter(socket, arrived));
            }
        }
    }

    public void NoteFailure(ClosedReason reason) => Failure ??= reason;

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    private sealed class Writer(PipeWriter inner, ArrivedInput arrived) : PipeWriter
    {
        public override void Advance(int bytes) => inner.Advance(bytes);

        public override Memory<byte> GetMemory(int sizeHint = 0) => inner.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => inner.GetSpan(sizeHint);

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) => inner.FlushAsync(cancellationToken);

        public override void CancelPendingFlush() => inner.CancelPendingFlush();

        public override void Complete(Exception? exception = null)
        {
            if (exception is IOException or SocketException)
            {
                arrived.NoteFailure(ClosedReason.ReadError);
                exception = null;
            }

            inner.Complete(exception);
        }
    }
}
