using Bayou.Gateway.Clients;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Tls;
using Bayou.Gateway.Transports.WebSockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;

namespace Bayou.Gateway.Listeners;

/// <summary>Receives the client connections that Kestrel accepts, after the TLS handshake if there is one.</summary>
internal sealed class ClientConnectionHandler(ClientServices services, IServiceProvider provider) : ConnectionHandler
{
    /// <inheritdoc/>
    public override async Task OnConnectedAsync(ConnectionContext connection)
    {
        var dialects = provider.GetService<IClientDialects>();
        var isMqtt = connection.Features.Get<MqttConnectionMark>() is not null;
        if (isMqtt && dialects is null)
        {
            // A standby has no streams, in which sessions are kept.
            return;
        }

        var webSocket = connection.Features.Get<WebSocketTransport>();
        var transport = (IConnectionTransport?)webSocket ?? new KestrelTransport(connection);
        var receiving = webSocket?.ReceiveAsync() ?? Task.CompletedTask;
        var encryption = EncryptionOf(connection);
        var greeted = connection.Features.Get<GreetedClient>();
        var greeting = greeted?.Greeting ?? services.Description.Greet(transport.RemoteEndPoint, encryption is not null, webSocket is not null);
        var certificate = connection.Features.Get<ITlsConnectionFeature>()?.ClientCertificate;
        ClientConnection? client = null;
        using var outbound = services.CreateOutbound(transport, () => client);
        client = new ClientConnection(
            greeting.Id, transport, outbound, services.Logins.Accounts.Global, new ConnectionStatistics(Moment.Now(services.Time)))
        {
            InfoVersion = greeting.Version,
            Transport = new TransportCredentials
            {
                Nonce = greeting.Nonce,
                Encryption = encryption,
                Certificate = connection.Features.Get<TlsHandshake>()?.NamesOf(certificate),
                PeerCertificate = certificate,
                IsInProcess = connection.Features.Get<InProcessClients>() is not null,
            },
            Options = new ConnectOptions { IsWebSocket = webSocket is not null, MqttClient = isMqtt ? "" : null },
            Cookies = webSocket?.Cookies,
            ForwardedFor = webSocket?.ForwardedFor,
        };
        client.Trace = isMqtt ? null : services.CreateTrace(client);
        using var shutdown = RegisterShutdown(connection, client);
        using var session = new ClientSession(client, transport, services, dialects);
        await session.RunAsync(greeted is null && !isMqtt ? greeting.Line : []);
        if (webSocket is not null)
        {
            await webSocket.EndAsync(receiving);
        }
        else if (isMqtt && transport is KestrelTransport plain && client.ClosedReason is ClosedReason.ProtocolViolation or ClosedReason.MaxPayloadExceeded)
        {
            // The client may still be sending, and has yet to read the reason.
            await plain.LingerAsync(services.Time);
        }
    }

    private static ConnectionEncryption? EncryptionOf(ConnectionContext connection) => connection.Features.Get<ITlsHandshakeFeature>() is { } handshake
        ? new ConnectionEncryption(handshake.Protocol, handshake.NegotiatedCipherSuite)
        {
            IsFirst = connection.Features.Get<GreetedClient>() is null && connection.Features.Get<WebSocketTransport>() is null,
        }
        : null;

    private static CancellationTokenRegistration RegisterShutdown(ConnectionContext connection, ClientConnection client)
    {
        var requested = connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? default;
        return requested.Register(static state => ((ClientConnection)state!).CloseAfterFlush(ClosedReason.ServerShutdown), client);
    }
}

/// <summary>The feature of a connection whose client was greeted before the handshake.</summary>
internal sealed record GreetedClient(Greeting Greeting);
