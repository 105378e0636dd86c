using Bayou.Gateway.Operators;

namespace Bayou.Gateway.Logins;

/// <summary>Authenticators of clients over TCP and of those that speak WebSocket, for whom other rules may hold.</summary>
internal sealed class ClientAuthenticators(GatewayOptions options, OperatorAccounts? accounts = null)
{
    private readonly Authenticator _others = new(options, accounts, areMappedElsewhere: options.WebSocket.MapsUsers);

    private readonly Authenticator? _webSockets = options.WebSocket.Port is null
        ? null
        : new Authenticator(options.WebSocket.OverLoginOf(options), accounts, areMappedElsewhere: options.Tls is { MapUsers: true });

    /// <summary>Authenticator of one kind of clients.</summary>
    public Authenticator For(bool isWebSocket) => isWebSocket && _webSockets is not null ? _webSockets : _others;
}
