using System.Net;
using Bayou.Gateway.Settings;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Gateway.Transports.Sockets;

/// <summary>The actual listening addresses, including ports chosen by the system. Known once the host has started.</summary>
public sealed class GatewayEndpoints
{
    private readonly GatewayListeners _listeners;

    private readonly ConfiguredEndpoints _configured;

    internal GatewayEndpoints(GatewayListeners listeners, ConfiguredEndpoints configured) => (_listeners, _configured) = (listeners, configured);

    /// <summary>The endpoint for clients.</summary>
    public IPEndPoint Client => Find(_listeners.Client) ?? throw new InvalidOperationException("The host has not started.");

    /// <summary>The endpoint for WebSocket clients; null if not configured.</summary>
    public IPEndPoint? WebSocket => Find(_listeners.WebSocket);

    /// <summary>The endpoint for MQTT clients; null if not configured.</summary>
    public IPEndPoint? Mqtt => Find(_listeners.Mqtt);

    /// <summary>The monitoring endpoint; null if not configured.</summary>
    public IPEndPoint? Monitoring => Find(_listeners.Monitoring);

    /// <summary>The endpoint for routes; null without a cluster.</summary>
    public IPEndPoint? Cluster => Find(_listeners.Cluster);

    /// <summary>The endpoint for leaves; null if not configured.</summary>
    public IPEndPoint? Leaves => Find(_listeners.Leaves);

    /// <summary>The endpoint for other clusters; null if not configured.</summary>
    public IPEndPoint? SuperCluster => Find(_listeners.SuperCluster);

    /// <summary>The endpoint of Orleans' dashboard; null if not configured.</summary>
    public IPEndPoint? Dashboard => Find(_listeners.Dashboard);

    /// <summary>Completes when every configured listener is open.</summary>
    public Task ListeningAsync() => Task.WhenAll(
        _listeners.Client,
        _configured.WebSocket is null ? Task.CompletedTask : _listeners.WebSocket,
        _configured.Mqtt is null ? Task.CompletedTask : _listeners.Mqtt,
        _configured.Monitoring is null ? Task.CompletedTask : _listeners.Monitoring,
        _configured.Cluster is null ? Task.CompletedTask : _listeners.Cluster,
        _configured.Leaves is null ? Task.CompletedTask : _listeners.Leaves,
        _configured.SuperCluster is null ? Task.CompletedTask : _listeners.SuperCluster,
        _configured.Dashboard is null ? Task.CompletedTask : _listeners.Dashboard);

    private static IPEndPoint? Find(Task<IConnectionListener> listener) =>
        listener.IsCompletedSuccessfully ? listener.Result.EndPoint as IPEndPoint : null;
}

/// <summary>The configured listening addresses. Listeners are told apart by the endpoint's reference, not by its value.</summary>
internal sealed record ConfiguredEndpoints(IPEndPoint Client, IPEndPoint? Monitoring, IPEndPoint? Cluster, IPEndPoint? Dashboard)
{
    /// <summary>Whether clients connect to this server.</summary>
    public bool TakesClients { get; private init; } = true;

    public bool IsMonitoringEncrypted { get; private init; }

    /// <summary>The endpoint for WebSocket clients.</summary>
    public IPEndPoint? WebSocket { get; private init; }

    /// <summary>The endpoint for MQTT clients.</summary>
    public IPEndPoint? Mqtt { get; private init; }

    /// <summary>The endpoint for leaves.</summary>
    public IPEndPoint? Leaves { get; private init; }

    /// <summary>The endpoint for other clusters.</summary>
    public IPEndPoint? SuperCluster { get; private init; }

    public static ConfiguredEndpoints Of(GatewayOptions options) => new(
        new IPEndPoint(options.Host, options.Port),
        options.MonitoringPort is { } port ? new IPEndPoint(options.MonitoringHost ?? options.Host, port) : null,
        options.Cluster is { } cluster ? new IPEndPoint(cluster.Host, cluster.Port) : null,
        options.Dashboard)
    {
        Leaves = options.Leaves.Port is { } leaves ? new IPEndPoint(options.Leaves.Host, leaves) : null,
        SuperCluster = options.SuperCluster.Port is { } lines ? new IPEndPoint(options.SuperCluster.Host, lines) : null,
        IsMonitoringEncrypted = options.IsMonitoringEncrypted,
        TakesClients = !options.Uplink.IsUsed,
        WebSocket = options is { Uplink.IsUsed: false, WebSocket.Port: { } webSocket } ? new IPEndPoint(options.WebSocket.Host, webSocket) : null,
        Mqtt = options is { Uplink.IsUsed: false, Mqtt.Port: { } mqtt } ? new IPEndPoint(options.Mqtt.Host, mqtt) : null,
    };
}
