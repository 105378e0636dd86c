using Bayou.Gateway.Logins;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Gateway.Transports.Tls;
using Bayou.Gateway.Transports.WebSockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Bayou.Gateway.Listeners;

/// <summary>Receives the leaf connections that Kestrel accepts, at their own port or as WebSockets.</summary>
internal sealed class LeafConnectionHandler(LeafAcceptor acceptor, LeafDescription description, CurrentSettings settings, TimeProvider time) : ConnectionHandler
{
    /// <summary>Middleware before the TLS handshake. The caller decides by the greeting to begin that, unless the options put it first.</summary>
    public ConnectionDelegate GreetBefore(ConnectionDelegate secure) => async connection =>
    {
        if (!await TlsGreeting.IsHandshakeFirstAsync(connection, settings.Options.Leaves.Tls!.HandshakeFirst, time))
        {
            var greeting = description.Greet();
            connection.Features.Set(greeting);
            await connection.Transport.Output.WriteAsync(greeting.ToLine());
        }

        await secure(connection);
    };

    /// <summary>Middleware at the port of WebSockets, which takes those that ask for the path of leaves.</summary>
    public ConnectionDelegate TakeWebSockets(ConnectionDelegate others) =>
        connection => connection.Features.Get<WebSocketTransport>() is { IsOfLeaf: true } ? OnConnectedAsync(connection) : others(connection);

    /// <inheritdoc/>
    public override async Task OnConnectedAsync(ConnectionContext connection)
    {
        var (features, webSocket) = (connection.Features, connection.Features.Get<WebSocketTransport>());
        var receiving = webSocket?.ReceiveAsync() ?? Task.CompletedTask;
        PacedTransport.LimitUnsent(connection.FindSocket());
        var greeted = features.Get<LeafInfo>();
        var greeting = greeted ?? description.Greet(isWebSocket: webSocket is not null);
        var certificate = features.Get<ITlsConnectionFeature>()?.ClientCertificate;
        var credentials = new TransportCredentials
        {
            Nonce = greeting.Nonce,
            Encryption = features.Get<ITlsHandshakeFeature>() is { } tls ? new ConnectionEncryption(tls.Protocol, tls.NegotiatedCipherSuite) : null,
            Certificate = features.Get<TlsHandshake>()?.NamesOf(certificate),
            PeerCertificate = certificate,
        };
        var caller = new LeafCaller((IConnectionTransport?)webSocket ?? new KestrelTransport(connection), greeting, credentials)
        {
            IsGreeted = greeted is not null,
            IsWebSocket = webSocket is not null,
            Tls = TlsPeer.OfCaller(features),
            Place = features.Get<HandshakeSlot>(),
        };
        await acceptor.RunAsync(caller, features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? default);
        if (webSocket is not null)
        {
            await webSocket.EndAsync(receiving);
        }
    }
}
