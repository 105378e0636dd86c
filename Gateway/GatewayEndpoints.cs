using System.Net;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Gateway;

/// <summary>Where the server really listens, which matters where the system chose a port. Known once the host has started.</summary>
public sealed class GatewayEndpoints
{
    private readonly GatewayListeners _listeners;

    private readonly ConfiguredEndpoints _configured;

    internal GatewayEndpoints(GatewayListeners listeners, ConfiguredEndpoints configured) => (_listeners, _configured) = (listeners, configured);

    /// <summary>For clients.</summary>
    public IPEndPoint Client => Find(_listeners.Client) ?? throw new InvalidOperationException("The host has not started.");

    /// <summary>For clients that speak WebSocket; null where it is not configured.</summary>
    public IPEndPoint? WebSocket => Find(_listeners.WebSocket);

    /// <summary>For monitoring; null where it is not configured.</summary>
    public IPEndPoint? Monitoring => Find(_listeners.Monitoring);

    /// <summary>For other servers of the cluster; null where there is none.</summary>
    public IPEndPoint? Cluster => Find(_listeners.Cluster);

    /// <summary>For Orleans' dashboard; null where it is not configured.</summary>
    public IPEndPoint? Dashboard => Find(_listeners.Dashboard);

    /// <summary>Ends when every configured listener is open.</summary>
    public Task ListeningAsync() => Task.WhenAll(
        _listeners.Client,
        _configured.WebSocket is null ? Task.CompletedTask : _listeners.WebSocket,
        _configured.Monitoring is null ? Task.CompletedTask : _listeners.Monitoring,
        _configured.Cluster is null ? Task.CompletedTask : _listeners.Cluster,
        _configured.Dashboard is null ? Task.CompletedTask : _listeners.Dashboard);

    private static IPEndPoint? Find(Task<IConnectionListener> listener) =>
        listener.IsCompletedSuccessfully ? listener.Result.EndPoint as IPEndPoint : null;
}

/// <summary>Where the server is to listen; a listener is recognised by the object, not by its value.</summary>
internal sealed record ConfiguredEndpoints(IPEndPoint Client, IPEndPoint? Monitoring, IPEndPoint? Cluster, IPEndPoint? Dashboard)
{
    /// <summary>Whether clients connect to this server.</summary>
    public bool TakesClients { get; private init; } = true;

    /// <summary>For clients that speak WebSocket.</summary>
    public IPEndPoint? WebSocket { get; private init; }

    public static ConfiguredEndpoints Of(GatewayOptions options) => new(
        new IPEndPoint(options.Host, options.Port),
        options.MonitoringPort is { } port ? new IPEndPoint(options.MonitoringHost ?? options.Host, port) : null,
        options.Cluster is { } cluster ? new IPEndPoint(cluster.Host, cluster.Port) : null,
        options.Dashboard)
    {
        TakesClients = !options.Uplink.IsUsed,
        WebSocket = options is { Uplink.IsUsed: false, WebSocket.Port: { } webSocket } ? new IPEndPoint(options.WebSocket.Host, webSocket) : null,
    };
}
