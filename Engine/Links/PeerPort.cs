using System.Net;
using System.Net.Sockets;
using Bayou.Records.Network;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Links;

/// <summary>A port to which other servers connect. It passes on each accepted socket untouched.</summary>
public sealed partial class PeerPort : IAsyncDisposable
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly IPort _port;
    private readonly CancellationTokenSource _stopping = new();
    private Task _accepting = Task.CompletedTask;
    private int _isClosed;

    /// <summary>Binds the port at once; connections are accepted after <see cref="Start"/>.</summary>
    /// <exception cref="SocketException">The address is taken, or is not one of this machine.</exception>
    public PeerPort(IPEndPoint address, INetwork network, TimeProvider time, ILogger logger)
    {
        _time = time;
        _logger = logger;
        _port = network.Listen(address);
    }

    /// <summary>The address, with the port actually bound.</summary>
    public IPEndPoint Endpoint => _port.Endpoint;

    /// <summary>Opens a port; <paramref name="callers"/> names its callers in the message of a failure.</summary>
    /// <exception cref="IOException">The address is taken, or is not one of this machine.</exception>
    public static PeerPort Open(string callers, IPEndPoint address, INetwork network, TimeProvider time, ILogger logger)
    {
        try
        {
            return new PeerPort(address, network, time, logger);
        }
        catch (SocketException exception)
        {
            throw new IOException($"Cannot listen for {callers} on {address}: {exception.Message}", exception);
        }
    }

    /// <summary>Begins to accept. <paramref name="take"/> owns each socket, and must neither block nor throw.</summary>
    public void Start(Action<ISocket> take) => _accepting = AcceptAsync(take);

    /// <summary>Closes the port. Connections that were handed on stay open.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isClosed, 1) == 0)
        {
            await _stopping.CancelAsync();
            _port.Dispose();
            await _accepting;
            _stopping.Dispose();
        }
    }

    private async Task AcceptAsync(Action<ISocket> take)
    {
        var backoff = new Backoff(FirstPause, LongestPause);
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                take(await _port.AcceptAsync(_stopping.Token));
                backoff.Reset();
            }
            catch (Exception exception) when (_stopping.IsCancellationRequested
                && exception is SocketException or OperationCanceledException or ObjectDisposedException)
            {
                return;
            }
            catch (SocketException exception)
            {
                // A connection broke during accept, or no file descriptor is left. Without a pause this loop would keep the socket event thread busy.
                var pause = backoff.Next();
                LogNotAccepted(exception.Message, (int)pause.TotalMilliseconds);
                await Task.Delay(pause, _time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    [LoggerMessage(2305, LogLevel.Error, "Temporary Link Accept Error ({Reason}), sleeping {Milliseconds}ms")]
    private partial void LogNotAccepted(string reason, int milliseconds);
}
