using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Bayou.Records.Network;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Hosting.Ports;

/// <summary>A listener for Kestrel or Orleans whose sockets were accepted elsewhere.</summary>
/// <param name="address">The address that it stands for.</param>
/// <param name="open">Wraps a socket as a connection.</param>
/// <param name="time">Times the waits.</param>
/// <param name="port">Is closed with the listener; null for nothing.</param>
internal sealed class SocketListener(EndPoint address, Func<ISocket, ConnectionContext> open, TimeProvider time, IAsyncDisposable? port = null)
    : IConnectionListener
{
    /// <summary>Most connections that wait to be accepted. A further one displaces the oldest, whose caller retries.</summary>
    private const int MaxWaiting = 256;

    private readonly Channel<Caller> _waiting = Channel.CreateBounded<Caller>(
        new BoundedChannelOptions(MaxWaiting) { FullMode = BoundedChannelFullMode.DropOldest }, static displaced => displaced.Socket.Dispose());

    public EndPoint EndPoint => address;

    /// <summary>How long callers wait before they give up and call again. One that has waited so long is not accepted.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.MaxValue;

    /// <summary>Takes over a socket. Any thread.</summary>
    public void Take(ISocket caller)
    {
        if (!_waiting.Writer.TryWrite(new Caller(caller, time.GetTimestamp())))
        {
            caller.Dispose();
        }
    }

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        while (await _waiting.Reader.WaitToReadAsync(cancellationToken))
        {
            if (_waiting.Reader.TryRead(out var caller) && TryOpen(caller) is { } connection)
            {
                return connection;
            }
        }

        return null;
    }

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        _waiting.Writer.TryComplete();
        while (_waiting.Reader.TryRead(out var caller))
        {
            caller.Socket.Dispose();
        }

        return port?.DisposeAsync() ?? ValueTask.CompletedTask;
    }

    public ValueTask DisposeAsync() => UnbindAsync();

    private ConnectionContext? TryOpen(Caller caller)
    {
        try
        {
            if (time.GetElapsedTime(caller.Since) < Patience)
            {
                caller.Socket.SetNoDelay();
                return open(caller.Socket);
            }
        }
        catch (Exception exception) when (exception is SocketException or IOException or ObjectDisposedException)
        {
            // The caller has hung up meanwhile.
        }

        caller.Socket.Dispose();
        return null;
    }

    private sealed record Caller(ISocket Socket, long Since);
}
