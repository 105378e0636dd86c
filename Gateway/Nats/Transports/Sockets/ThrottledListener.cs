using System.Net;
using Bayou.Records.Retries;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Transports.Sockets;

/// <summary>
/// Accepts connections while a slot is free, and otherwise retries after growing pauses, as nats-server does. Meanwhile new connections wait in the
/// system's backlog.
/// </summary>
/// <remarks>
/// The listener never lets the process run out of descriptors: Kestrel would retry the accept without a pause, on the thread that handles socket events, and so
/// would not even notice that a client has disconnected.
/// </remarks>
internal sealed partial class ThrottledListener(
    IConnectionListener inner, IPEndPoint configured, string kind, ConnectionLimiter room, TimeProvider time, ILogger<ThrottledListener> logger,
    ClientGate? gate = null)
    : IConnectionListener
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _unbound = new();
    private bool _isDisposed;

    /// <summary>Counts the pauses; null to count none.</summary>
    public RefusalCounts? Refusals { get; init; }

    /// <summary>Whether callers get a slot even if other ports have taken all. A <see cref="HandshakeLimiter"/> must limit them.</summary>
    public bool NeverWaits { get; init; }

    /// <summary>Whether connections get an <see cref="ArrivedInput"/>.</summary>
    public bool KeepsInput { get; init; }

    /// <summary>The configured address with the bound port. A dual-stack socket would report a different address.</summary>
    public EndPoint EndPoint => inner.EndPoint is IPEndPoint bound ? new IPEndPoint(configured.Address, bound.Port) : inner.EndPoint;

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        await PassGateAsync(cancellationToken);
        await WaitForRoomAsync(cancellationToken);
        ConnectionContext? accepted = null;
        try
        {
            accepted = await inner.AcceptAsync(cancellationToken);
        }
        finally
        {
            if (accepted is null)
            {
                room.Release();
            }
        }

        if (accepted is not null && KeepsInput)
        {
            ArrivedInput.AttachTo(accepted);
        }

        if (accepted?.RemoteEndPoint is IPEndPoint { Address.IsIPv4MappedToIPv6: true } caller)
        {
            accepted.RemoteEndPoint = new IPEndPoint(caller.Address.MapToIPv4(), caller.Port);
        }

        // Many connections may arrive at once, and the socket event thread serves all sockets, so leave it.
        if (!Thread.CurrentThread.IsThreadPoolThread)
        {
            await Task.Yield();
        }

        return accepted;
    }

    public async ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        if (_isDisposed)
        {
            // A server that failed to bind one of its ports has already disposed the other listeners.
            return;
        }

        await inner.UnbindAsync(cancellationToken);
        await _unbound.CancelAsync();
    }

    public async ValueTask DisposeAsync()
    {
        _isDisposed = true;
        await inner.DisposeAsync();
        _unbound.Dispose();
    }

    private async ValueTask PassGateAsync(CancellationToken cancellationToken)
    {
        if (gate is not null)
        {
            using var over = CancellationTokenSource.CreateLinkedTokenSource(_unbound.Token, cancellationToken);
            await gate.PassAsync(over.Token);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Takes a connection slot, waiting for one if necessary. Once the listener is unbound, takes it even beyond the limit.</summary>
    private async ValueTask WaitForRoomAsync(CancellationToken cancellationToken)
    {
        if (NeverWaits)
        {
            room.Take();
            return;
        }

        var backoff = new Backoff(FirstPause, LongestPause);
        while (!room.TryTake())
        {
            var pause = backoff.Next();
            Refusals?.Count(Refusal.OpenFiles);
            LogNoRoom(kind, (int)pause.TotalMilliseconds);
            using var over = CancellationTokenSource.CreateLinkedTokenSource(_unbound.Token, cancellationToken);
            await Task.Delay(pause, time, over.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
            if (!_unbound.IsCancellationRequested)
            {
                continue;
            }

            room.Take();
            return;
        }
    }

    [LoggerMessage(1311, LogLevel.Error, "Temporary {Kind} Accept Error (too many open files), sleeping {Milliseconds}ms")]
    private partial void LogNoRoom(string kind, int milliseconds);
}
