using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Bayou.Records.Network;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Hosting.Ports;

/// <summary>A listener for Kestrel or Orleans whose sockets were accepted elsewhere.</summary>
/// <param name="address">The address that it stands for.</param>
/// <param name="open">Wraps a socket as a connection.</param>
/// <param name="port">Is closed with the listener; null for nothing.</param>
internal sealed class SocketListener(EndPoint address, Func<ISocket, ConnectionContext> open, IAsyncDisposable? port = null) : IConnectionListener
{
    /// <summary>Most connections that wait to be accepted. A further one displaces the oldest, whose caller retries.</summary>
    private const int MaxWaiting = 256;

    private readonly Channel<ISocket> _waiting = Channel.CreateBounded<ISocket>(
        new BoundedChannelOptions(MaxWaiting) { FullMode = BoundedChannelFullMode.DropOldest }, static displaced => displaced.Dispose());

    public EndPoint EndPoint => address;

    /// <summary>Takes over a socket. Any thread.</summary>
    public void Take(ISocket caller)
    {
        if (!_waiting.Writer.TryWrite(caller))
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
            caller.Dispose();
        }

        return port?.DisposeAsync() ?? ValueTask.CompletedTask;
    }

    public ValueTask DisposeAsync() => UnbindAsync();

    private ConnectionContext? TryOpen(ISocket caller)
    {
        try
        {
            caller.SetNoDelay();
            return open(caller);
        }
        catch (Exception exception) when (exception is SocketException or IOException or ObjectDisposedException)
        {
            // The caller has hung up meanwhile.
            caller.Dispose();
            return null;
        }
    }
}
