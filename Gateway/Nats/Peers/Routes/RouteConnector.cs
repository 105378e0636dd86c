using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Grains.Interfaces;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Peers.Routes;

/// <summary>Connects to another server, with TLS if the cluster's routes use it.</summary>
internal sealed partial class RouteConnector(ReloadableSettings settings, RouteConnector.HostLookup lookup, TimeProvider time, ILogger<RouteMesh> logger)
    : IDisposable
{
    private static readonly TimeSpan DialTimeout = TimeSpan.FromSeconds(1);

    private readonly ReceiveBufferPool _pool = new();

    /// <summary>Finds the addresses that a name stands for.</summary>
    internal delegate Task<IPAddress[]> HostLookup(string host, CancellationToken cancellation);

    /// <summary>All the addresses of a host; a name may stand for many servers.</summary>
    /// <exception cref="IOException">The host name cannot be resolved.</exception>
    public async Task<IPAddress[]> ResolveAsync(string host, CancellationToken stopping)
    {
        if (IPAddress.TryParse(host, out var address))
        {
            return [address];
        }

        try
        {
            return await lookup(host, stopping);
        }
        catch (SocketException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    /// <summary>Connects to a server at one of its addresses.</summary>
    /// <exception cref="IOException">The server cannot be reached, or one side rejects the other's certificate; the message says why.</exception>
    public async Task<DialedTransport> ConnectAsync(RouteUrl url, IPAddress address, CancellationToken stopping)
    {
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            LogDialing(logger, url.Address, address);
            await WithinAsync(DialTimeout, token => socket.ConnectAsync(new IPEndPoint(address, url.Port), token).AsTask(), stopping);
            Stream stream = new NetworkStream(socket, ownsSocket: true);
            if (settings.Now is { CallsWithTls: true, RouteTls: { } tls })
            {
                stream = await SecureAsync(stream, url.Host, tls.Timeout, stopping);
            }

            return new DialedTransport(socket, stream, _pool);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException or AuthenticationException or IOException)
        {
            socket.Dispose();
            stopping.ThrowIfCancellationRequested();
            throw new IOException(ReasonOf(e), e);
        }
    }

    public void Dispose() => _pool.Dispose();

    private async Task<SslStream> SecureAsync(Stream stream, string host, TimeSpan timeout, CancellationToken stopping)
    {
        var secured = new SslStream(stream, leaveInnerStreamOpen: false);
        await WithinAsync(timeout, token => secured.AuthenticateAsClientAsync(settings.Now.RouteTls!.Call(host), token), stopping);
        return secured;
    }

    private async Task WithinAsync(TimeSpan limit, Func<CancellationToken, Task> work, CancellationToken stopping)
    {
        using var timeout = new CancellationTokenSource(TimerRange.Fit(limit), time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stopping);
        await work(either.Token);
    }

    private static string ReasonOf(Exception e) => e switch
    {
        OperationCanceledException => "no answer in time",
        AuthenticationException or IOException => $"TLS route handshake error: {e.Message}",
        _ => e.Message,
    };

    [LoggerMessage(1221, LogLevel.Debug, "Trying to connect to route on {Address} ({IpAddress})")]
    private static partial void LogDialing(ILogger logger, string address, IPAddress ipAddress);
}
