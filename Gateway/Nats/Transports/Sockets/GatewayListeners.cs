using System.Net;
using System.Net.Sockets;
using Bayou.Records.Network;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Transports.Sockets;

/// <summary>
/// The server's listening sockets. Kestrel accepts from them, but this class opens them, so that their actual addresses are known and one can be
/// closed while the others stay open.
/// </summary>
internal sealed class GatewayListeners(
    ConfiguredEndpoints configured, SocketTransportFactory sockets, ConnectionLimiter room, TimeProvider time, ILogger<ThrottledListener> logger,
    RefusalCounts refusals, INetwork network, ClientGate? gate = null, IRoutePort? routePort = null)
    : IConnectionListenerFactory, IConnectionListenerFactorySelector
{
    /// <summary>Kestrel's own transport serves the system's sockets. A simulated network brings its own.</summary>
    private readonly IConnectionListenerFactory _transport = network as IConnectionListenerFactory ?? sockets;

    private readonly TaskCompletionSource<IConnectionListener> _client = NewSource();
    private readonly TaskCompletionSource<IConnectionListener> _webSocket = NewSource();
    private readonly TaskCompletionSource<IConnectionListener> _mqtt = NewSource();
    private readonly TaskCompletionSource<IConnectionListener> _monitoring = NewSource();
    private readonly TaskCompletionSource<IConnectionListener> _cluster = NewSource();
    private readonly TaskCompletionSource<IConnectionListener> _dashboard = NewSource();
    private readonly TaskCompletionSource<IConnectionListener> _leaves = NewSource();
    private readonly TaskCompletionSource<IConnectionListener> _superCluster = NewSource();

    /// <summary>The listener for clients, once it is open.</summary>
    public Task<IConnectionListener> Client => _client.Task;

    /// <inheritdoc cref="Client"/>
    public Task<IConnectionListener> WebSocket => _webSocket.Task;

    /// <inheritdoc cref="Client"/>
    public Task<IConnectionListener> Mqtt => _mqtt.Task;

    /// <inheritdoc cref="Client"/>
    public Task<IConnectionListener> Monitoring => _monitoring.Task;

    /// <inheritdoc cref="Client"/>
    public Task<IConnectionListener> Cluster => _cluster.Task;

    /// <inheritdoc cref="Client"/>
    public Task<IConnectionListener> Dashboard => _dashboard.Task;

    /// <inheritdoc cref="Client"/>
    public Task<IConnectionListener> Leaves => _leaves.Task;

    /// <inheritdoc cref="Client"/>
    public Task<IConnectionListener> SuperCluster => _superCluster.Task;

    /// <summary>Accepts no more clients.</summary>
    public async Task CloseToClientsAsync(CancellationToken cancellationToken)
    {
        foreach (var listener in (Task<IConnectionListener>[])[Client, WebSocket, Mqtt, Leaves, SuperCluster])
        {
            if (listener.IsCompletedSuccessfully)
            {
                await (await listener).UnbindAsync(cancellationToken);
            }
        }
    }

    public bool CanBind(EndPoint endpoint) => sockets.CanBind(endpoint);

    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        var known = Find(endpoint);
        if (known == _client && !configured.TakesClients)
        {
            var absent = new AbsentListener(endpoint);
            _client.TrySetResult(absent);
            return absent;
        }

        try
        {
            var listener = await OpenAsync(endpoint, cancellationToken);
            if (known is null)
            {
                return listener;
            }

            var passed = known == _client || known == _webSocket || known == _mqtt || known == _leaves || known == _superCluster ? gate : null;
            listener = new ThrottledListener(listener, (IPEndPoint)endpoint, KindOf(endpoint), room, time, logger, passed)
            {
                Refusals = refusals,
                NeverWaits = known == _cluster,
                KeepsInput = known == _client || known == _webSocket || known == _mqtt,
            };
            known.TrySetResult(listener);
            return listener;
        }
        catch (Exception exception) when (exception is AddressInUseException or SocketException)
        {
            // The other listeners will not be opened now. Fail every caller that waits for one at once, however long the rest of the host takes to start.
            var failure = new IOException($"Cannot listen for {CallersOf(endpoint)} on {endpoint}: {exception.Message}", exception);
            foreach (var waited in new[] { _client, _webSocket, _mqtt, _monitoring, _cluster, _dashboard, _leaves, _superCluster })
            {
                waited.TrySetException(failure);
            }

            throw failure;
        }
    }

    /// <summary>Opens a listener. As in nats-server, the any address covers both IPv4 and IPv6 if the machine has both.</summary>
    private async ValueTask<IConnectionListener> OpenAsync(EndPoint endpoint, CancellationToken cancellationToken)
    {
        if (endpoint is IPEndPoint { Port: var port } ip && ip.Address.Equals(IPAddress.Any) && network.HasIPv6)
        {
            try
            {
                return await OpenAtAsync(new IPEndPoint(IPAddress.IPv6Any, port));
            }
            catch (SocketException)
            {
                // The system supports IPv6 but forbids its use, so fall back to IPv4.
            }
        }

        return await OpenAtAsync(endpoint);

        ValueTask<IConnectionListener> OpenAtAsync(EndPoint address) => routePort is not null && ReferenceEquals(endpoint, configured.Cluster)
            ? new(routePort.Open((IPEndPoint)address))
            : _transport.BindAsync(address, cancellationToken);
    }

    private TaskCompletionSource<IConnectionListener>? Find(EndPoint endpoint) =>
        ReferenceEquals(endpoint, configured.Client) ? _client
        : ReferenceEquals(endpoint, configured.WebSocket) ? _webSocket
        : ReferenceEquals(endpoint, configured.Mqtt) ? _mqtt
        : ReferenceEquals(endpoint, configured.Monitoring) ? _monitoring
        : ReferenceEquals(endpoint, configured.Cluster) ? _cluster
        : ReferenceEquals(endpoint, configured.Dashboard) ? _dashboard
        : ReferenceEquals(endpoint, configured.Leaves) ? _leaves
        : ReferenceEquals(endpoint, configured.SuperCluster) ? _superCluster
        : null;

    /// <summary>The callers of an endpoint, with the key that sets its port.</summary>
    private string CallersOf(EndPoint endpoint) =>
        ReferenceEquals(endpoint, configured.Client) ? "clients (port)"
        : ReferenceEquals(endpoint, configured.WebSocket) ? "WebSockets (websocket.port)"
        : ReferenceEquals(endpoint, configured.Mqtt) ? "MQTT (mqtt.port)"
        : ReferenceEquals(endpoint, configured.Monitoring) ? $"monitoring ({(configured.IsMonitoringEncrypted ? "https_port" : "http_port")})"
        : ReferenceEquals(endpoint, configured.Cluster) ? "routes (cluster.port)"
        : ReferenceEquals(endpoint, configured.Dashboard) ? "the dashboard (bayou.dashboard)"
        : ReferenceEquals(endpoint, configured.Leaves) ? "leaves (leafnodes.port)"
        : ReferenceEquals(endpoint, configured.SuperCluster) ? "other clusters (gateway.port)"
        : "the application";

    /// <summary>The name that nats-server's log uses for connections to this endpoint.</summary>
    private string KindOf(EndPoint endpoint) =>
        ReferenceEquals(endpoint, configured.Monitoring) ? "Monitoring"
        : ReferenceEquals(endpoint, configured.Cluster) ? "Route"
        : ReferenceEquals(endpoint, configured.Dashboard) ? "Dashboard"
        : ReferenceEquals(endpoint, configured.Leaves) ? "Leafnode"
        : ReferenceEquals(endpoint, configured.SuperCluster) ? "Gateway"
        : "Client";

    private static TaskCompletionSource<IConnectionListener> NewSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}

/// <summary>
/// Placeholder for the client listener on a server that has none: it opens no socket and never accepts a client. Without any address, Kestrel would choose one
/// itself.
/// </summary>
internal sealed class AbsentListener(EndPoint endpoint) : IConnectionListener
{
    private readonly TaskCompletionSource<ConnectionContext?> _unbound = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public EndPoint EndPoint => endpoint;

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) => await _unbound.Task.WaitAsync(cancellationToken);

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        _unbound.TrySetResult(null);
        return ValueTask.CompletedTask;
    }

    public ValueTask DisposeAsync() => UnbindAsync();
}
