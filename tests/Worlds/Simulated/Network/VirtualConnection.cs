using System.IO.Pipelines;
using System.Net.Sockets;
using Bayou.Records.Network;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Worlds.Simulated.Network;

/// <summary>
/// A virtual socket as a connection of Kestrel. It behaves as one of Kestrel's socket transport with the server's options: it reads ahead into a pipe, runs
/// the reader where the bytes arrive, and resets on an abort.
/// </summary>
internal sealed class VirtualConnection : DefaultConnectionContext
{
    private const int MaxReadAhead = 1024 * 1024;
    private const int MaxUnwritten = 64 * 1024;

    private readonly VirtualSocket _socket;
    private readonly Pipe _input = NewPipe(MaxReadAhead);
    private readonly Pipe _output = NewPipe(MaxUnwritten);
    private readonly CancellationTokenSource _closed = new();
    private readonly Task _receiving;
    private readonly Task _sending;
    private Exception? _closeReason;

    public VirtualConnection(VirtualSocket socket)
        : base($"{socket.RemoteEndPoint}")
    {
        _socket = socket;
        (LocalEndPoint, RemoteEndPoint, ConnectionClosed) = (socket.LocalEndPoint, socket.RemoteEndPoint, _closed.Token);
        Transport = new Pipes(_input.Reader, _output.Writer);
        Application = new Pipes(_output.Reader, _input.Writer);
        Features.Set<ISocket>(socket);
        (_receiving, _sending) = (ReceiveAsync(), SendAsync());
    }

    public override void Abort(ConnectionAbortedException abortReason)
    {
        Close(abortReason);
        _output.Reader.CancelPendingRead();
    }

    public override async ValueTask DisposeAsync()
    {
        await _input.Reader.CompleteAsync();
        await _output.Writer.CompleteAsync();
        await _receiving;
        await _sending;
        _closed.Dispose();
        await base.DisposeAsync();
    }

    private static Pipe NewPipe(int limit) => new(new PipeOptions(
        readerScheduler: PipeScheduler.Inline, writerScheduler: PipeScheduler.Inline, pauseWriterThreshold: limit, resumeWriterThreshold: limit / 2,
        useSynchronizationContext: false));

    private static Exception Translate(Exception exception) =>
        exception is SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.Shutdown }
            ? new ConnectionResetException(exception.Message, exception)
            : exception;

    private async Task ReceiveAsync()
    {
        const int MaxRead = 64 * 1024;
        Exception? failure = null;
        try
        {
            for (var isOver = false; !isOver;)
            {
                await _socket.ReceiveAsync(Memory<byte>.Empty, Access.Socket, CancellationToken.None);
                var count = _socket.Receive(_input.Writer.GetSpan(Math.Clamp(_socket.Available, 1, MaxRead)), Access.Socket);
                _input.Writer.Advance(count);
                isOver = count == 0 || await _input.Writer.FlushAsync(CancellationToken.None) is { IsCompleted: true } or { IsCanceled: true };
            }
        }
        catch (Exception exception)
        {
            // The reader gets it: a failure of the socket, or the one with which it has completed the pipe itself.
            failure = Translate(exception);
        }

        await Application!.Output.CompleteAsync(_closeReason ?? failure);
        await _closed.CancelAsync();
    }

    private async Task SendAsync()
    {
        Exception? failure = null;
        try
        {
            for (var isOver = false; !isOver && await _output.Reader.ReadAsync(CancellationToken.None) is { IsCanceled: false } result;)
            {
                foreach (var bytes in result.Buffer)
                {
                    await _socket.SendAllAsync(bytes);
                }

                _output.Reader.AdvanceTo(result.Buffer.End);
                isOver = result.IsCompleted;
            }
        }
        catch (Exception exception)
        {
            // The reader gets it, as the reason why the connection was closed.
            failure = Translate(exception);
        }

        Close(failure);
        await _output.Reader.CompleteAsync();
        _input.Writer.CancelPendingFlush();
    }

    private void Close(Exception? reason)
    {
        if (_closeReason is null)
        {
            _closeReason = reason ?? new ConnectionAbortedException("All output has been sent.");
            if (reason is null)
            {
                _socket.Shut();
            }
            else
            {
                _socket.Reset();
            }
        }
    }

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
