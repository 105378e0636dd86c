using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Peers.Uplinks;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Hosting.Configuration;
using Bayou.Hosting.Reloading;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting;

/// <summary>
/// Logs when the server is ready: for NATS clients as soon as it listens, for streaming clients once the channels are available, which in a cluster takes a
/// majority. A server that <c>standsBy</c> for another one serves only NATS clients.
/// </summary>
internal sealed class ReadinessAnnouncer(
    ServerOptions options,
    ServerIdentity identity,
    GatewayEndpoints endpoints,
    IHostApplicationLifetime application,
    ConfigReloader reloader,
    ILoggerFactory loggers,
    ListeningFailure? failure = null,
    RouteMesh? mesh = null,
    UplinkClient? uplink = null,
    bool standsBy = false) : IHostedLifecycleService
{
    private readonly ILogger _server = loggers.CreateLogger(ServerHost.LogCategory);
    private readonly ILogger _streaming = loggers.CreateLogger(StreamingServer.LogCategory);
    private Task _listening = Task.CompletedTask;

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        application.ApplicationStopping.Register(() => ServerLog.ShuttingDown(_server));
        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _listening = ListenAsync(application.ApplicationStopping);
        return Task.CompletedTask;
    }

    /// <summary>Logs the ready line once both the port and the channels are available. Scripts wait for this line and then connect.</summary>
    public async Task StartedAsync(CancellationToken cancellationToken)
    {
        await _listening;
        if (standsBy)
        {
            ServerLog.StandsBy(_streaming, options.Streaming.FaultToleranceGroup, options.StoreLocation);
            return;
        }

        if (uplink is not null)
        {
            await uplink.SettleAsync().WaitAsync(cancellationToken);
        }

        ServerLog.StreamingReady(_streaming);
    }

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken)
    {
        if (reloader.Options.PortsFileDirectory is { } directory)
        {
            PortsFile.Delete(directory);
        }

        return Task.CompletedTask;
    }

    /// <summary>Announces the listeners, or stops the server if a port cannot be opened: it is then useless, and must not wait for its cluster.</summary>
    private async Task ListenAsync(CancellationToken stopping)
    {
        try
        {
            await AnnounceListenersAsync(stopping);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            failure?.Reason = exception;
            application.StopApplication();
            throw;
        }
    }

    private async Task AnnounceListenersAsync(CancellationToken stopping)
    {
        ServerLog.Starting(_server, ServerConfiguration.Version);
        if (mesh is not null)
        {
            ServerLog.ClusterName(_server, mesh.ClusterName);
        }

        ServerLog.ServerName(_server, identity.Name);
        ServerLog.ServerId(_server, identity.Id);
        foreach (var file in new[] { options.ConfigFile, options.StreamingConfigFile }.OfType<string>().Distinct(StringComparer.Ordinal))
        {
            var path = Path.GetFullPath(file);
            ServerLog.ConfigurationFile(_server, path);
        }

        if (options is { Role: ServerRole.Server, Streaming.Store: Grains.Interfaces.StoreKind.File })
        {
            ServerLog.DataDirectory(_server, options.StoreLocation);
        }

        await endpoints.ListeningAsync().WaitAsync(stopping);
        if (uplink is null)
        {
            ServerLog.ListeningForClients(_server, endpoints.Client);
        }

        if (endpoints.WebSocket is { } webSocket)
        {
            ServerLog.ListeningForWebSockets(_server, options.Gateway.WebSocket.Tls is null ? "ws" : "wss", webSocket);
        }

        if (endpoints.Mqtt is { } mqtt)
        {
            ServerLog.ListeningForMqtt(_server, options.Gateway.Mqtt.Tls is null ? "mqtt" : "tls", mqtt);
        }

        if (endpoints.Monitoring is { } monitoring)
        {
            ServerLog.ListeningForMonitoring(_server, options.Gateway.IsMonitoringEncrypted ? "https" : "http", monitoring);
        }

        if (endpoints.Dashboard is { } dashboard)
        {
            ServerLog.ListeningForDashboard(_server, options.Gateway.DashboardTls is null ? "http" : "https", dashboard);
        }

        reloader.WriteProcessFiles();
        ServerLog.ServerReady(_server);
    }
}

/// <summary>Tells a stop by the <see cref="ReadinessAnnouncer"/> from one that was asked for. It needs no service, since any may have failed.</summary>
internal sealed class ListeningFailure
{
    public Exception? Reason { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }
}
