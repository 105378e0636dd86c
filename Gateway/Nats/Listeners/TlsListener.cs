using Bayou.Gateway.Logins;
using Bayou.Gateway.Peers.Routes;
using Bayou.Gateway.Transports.Tls;
using Bayou.Records;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;

namespace Bayou.Gateway.Listeners;

/// <summary>Adds TLS to a listener. Kestrel performs each handshake, with the settings that are current when it begins.</summary>
internal static class TlsListener
{
    /// <summary>TLS for NATS clients: INFO in plaintext, then the handshake, unless the options say otherwise. A reload may add or remove it.</summary>
    public static void UseTlsAfterInfo(this ListenOptions listener)
    {
        listener.Use(ActivatorUtilities.CreateInstance<TlsGreeting>(listener.ApplicationServices).Before);
        listener.UseTls("", static settings => settings.Tls);
    }

    /// <summary>TLS for WebSocket clients: the handshake comes first, as browsers expect.</summary>
    public static void UseTlsOfWebSockets(this ListenOptions listener) =>
        listener.UseTls("websocket ", static settings => settings.WebSocketTls);

    /// <summary>TLS for MQTT clients: the handshake comes first.</summary>
    public static void UseTlsOfMqtt(this ListenOptions listener) => listener.UseTls("mqtt ", static settings => settings.MqttTls);

    /// <summary>TLS for routes: the handshake comes first, as other servers expect. While a cluster gets TLS, calls without it are taken too.</summary>
    public static void UseTlsOfRoutes(this ListenOptions listener)
    {
        var services = listener.ApplicationServices;
        var (settings, time) = (services.GetRequiredService<ReloadableSettings>(), services.GetRequiredService<TimeProvider>());
        listener.Use(secure => connection => settings.Now.RequiresRouteTls ? secure(connection) : OptionalTls.SortAsync(
            connection, secure, ActivatorUtilities.GetServiceOrCreateInstance<RouteConnectionHandler>(services).OnConnectedAsync, time));
        listener.UseTls("route ", static settings => settings.RouteTls);
    }

    /// <summary>TLS for other clusters: the handshake comes first.</summary>
    public static void UseTlsOfSuperCluster(this ListenOptions listener) => listener.UseTls("gateway ", static settings => settings.SuperClusterTls);

    /// <summary>TLS for leaves: INFO in plaintext, then the handshake, unless the options say otherwise.</summary>
    public static void UseTlsOfLeaves(this ListenOptions listener)
    {
        listener.Use(secure => listener.ApplicationServices.GetRequiredService<LeafConnectionHandler>().GreetBefore(secure));
        listener.UseTls("leafnode ", static settings => settings.LeafTls);
    }

    /// <summary>TLS for the monitoring pages: the handshake comes first. As in nats-server, no client certificate is required.</summary>
    public static void UseTlsOfPages(this ListenOptions listener) =>
        listener.UseTls("monitoring ", static settings => settings.MonitoringTls, HttpProtocols.Http1);

    /// <summary>TLS for the dashboard: the handshake comes first.</summary>
    public static void UseTlsOfDashboard(this ListenOptions listener) =>
        listener.UseTls("dashboard ", static settings => settings.DashboardTls, HttpProtocols.Http1);

    /// <param name="listener">The listener.</param>
    /// <param name="kind">The kind of connection; see <see cref="HandshakeWatch"/>.</param>
    /// <param name="handshake">Selects the handshake configuration from the settings.</param>
    /// <param name="protocols">The protocols to negotiate. None for NATS: its clients ask for none, and Kestrel would offer HTTP.</param>
    private static void UseTls(
        this ListenOptions listener, string kind, Func<GatewaySettings, TlsHandshake?> handshake, HttpProtocols protocols = HttpProtocols.None)
    {
        var settings = listener.ApplicationServices.GetRequiredService<ReloadableSettings>();
        var limit = () => handshake(settings.Now)?.ConnectionRateLimit ?? 0;
        listener.Use(ActivatorUtilities.CreateInstance<HandshakeLimit>(listener.ApplicationServices, kind, limit).Before);
        listener.Use(secure => connection =>
        {
            // If a reload has just removed TLS, the connection ends, and its client is told so when it comes back.
            var current = handshake(settings.Now);
            connection.Features.Set(current);
            return current is null ? Task.CompletedTask : secure(connection);
        });
        listener.Use(ActivatorUtilities.CreateInstance<HandshakeWatch>(listener.ApplicationServices, kind).Before);
        listener.Use(secure => connection => connection.Features.Get<TlsHandshake>()!.HasChoice ? ReadHelloAsync(connection, secure) : secure(connection));
        listener.Protocols = protocols;
        listener.UseHttps(new TlsHandshakeCallbackOptions
        {
            // The watch keeps the time, since Kestrel's limit cannot be reloaded.
            HandshakeTimeout = TimerRange.Fit(TimeSpan.MaxValue),
            OnConnection = static context => ValueTask.FromResult(HandshakeWatch.Begin(context.Connection, context.ClientHelloInfo.ServerName)),
        });
        listener.Use(HandshakeWatch.Behind);
    }

    /// <summary>Peeks at the ClientHello to choose a certificate, since Kestrel exposes only the host name. On a timeout, no handshake takes place.</summary>
    private static async Task ReadHelloAsync(ConnectionContext connection, ConnectionDelegate secure)
    {
        try
        {
            connection.Features.Set(await ClientHello.PeekAsync(connection.Transport.Input, CancellationToken.None));
        }
        catch (OperationCanceledException)
        {
            return;
        }

        await secure(connection);
    }
}
