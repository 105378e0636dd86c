using System.Net;
using System.Net.Sockets;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Records.Network;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Peers.Routes;

/// <summary>Connects to another server, with TLS if the cluster's routes use it.</summary>
internal sealed partial class RouteConnector(
    ReloadableSettings settings, RouteConnector.HostLookup lookup, INetwork network, TimeProvider time, ILogger<RouteMesh> logger) : IDisposable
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
    public Task<DialedTransport> ConnectAsync(RouteUrl url, IPAddress address, CancellationToken stopping)
    {
        LogDialing(logger, url.Address, address);
        var tls = settings.Now is { CallsWithTls: true } now ? now.RouteTls : null;
        return new PeerSockets("route", DialTimeout, network, _pool, time).ConnectAsync(new IPEndPoint(address, url.Port), tls, url.Host, stopping);
    }

    public bool IsOfThisMachine(IPAddress address) => IPAddress.IsLoopback(address) || network.FindOwnAddresses().Contains(address);

    public void Dispose() => _pool.Dispose();

    [LoggerMessage(1221, LogLevel.Debug, "Trying to connect to route on {Address} ({IpAddress})")]
    private static partial void LogDialing(ILogger logger, string address, IPAddress ipAddress);
}
