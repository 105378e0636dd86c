using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Protocol;

/// <summary>The protocol errors. <see cref="ProtocolErrors"/> has the text and consequence of each.</summary>
public enum ProtocolError
{
    /// <summary>Nothing is wrong.</summary>
    None,

    /// <summary>An unknown verb, or a payload that does not end with CRLF.</summary>
    UnknownOperation,

    /// <summary>Invalid arguments: too few, too many, not a number, not JSON. The connection closes without an error line.</summary>
    BadArguments,

    /// <summary>The arguments are longer than <see cref="GatewayOptions.MaxControlLineBytes"/>.</summary>
    ControlLineTooLong,

    /// <summary>A payload larger than <see cref="GatewayOptions.MaxPayloadBytes"/> was announced.</summary>
    PayloadTooLarge,

    /// <summary>Wrong credentials, or something else than CONNECT where credentials are needed.</summary>
    AuthorizationViolation,

    /// <summary>Not known yet: the credentials are being compared. The same operation is offered again when that is done.</summary>
    Undecided,

    /// <summary>Not an error: the operation is done, but the next ones must wait because a receiver is falling behind.</summary>
    Stalled,

    /// <summary>No CONNECT within <see cref="GatewayOptions.AuthTimeout"/>.</summary>
    AuthenticationTimeout,

    /// <summary>The client's JWT has expired.</summary>
    UserAuthenticationExpired,

    /// <summary>The JWT of the client's account has expired, or the account is gone.</summary>
    AccountAuthenticationExpired,

    /// <summary>The client's account has revoked the client's JWT.</summary>
    UserAuthenticationRevoked,

    /// <summary>CONNECT asks for a protocol level that does not exist.</summary>
    InvalidClientProtocol,

    /// <summary>CONNECT asks for no_responders without headers.</summary>
    NoRespondersRequiresHeaders,

    /// <summary>The server has <see cref="GatewayOptions.MaxConnections"/> already.</summary>
    MaxConnectionsExceeded,

    /// <summary>The client's account has as many as <see cref="AccountLimits.MaxConnections"/> already.</summary>
    MaxAccountConnectionsExceeded,

    /// <summary>The client did not answer <see cref="GatewayOptions.MaxPingsOut"/> PINGs.</summary>
    StaleConnection,

    /// <summary>The connection has <see cref="GatewayOptions.MaxSubscriptions"/> already; only this SUB is refused.</summary>
    MaxSubscriptionsExceeded,

    /// <summary>SUB where the client may not subscribe; only this SUB is refused.</summary>
    SubscriptionViolation,

    /// <summary>SUB with an invalid subject; only this SUB is refused.</summary>
    InvalidSubject,

    /// <summary>SUB with more tokens than <see cref="GatewayOptions.MaxSubscriptionTokens"/>; only this SUB is refused.</summary>
    TooManyTokens,

    /// <summary>A pedantic client published to a subject that is not literal; the message goes on all the same.</summary>
    InvalidPublishSubject,

    /// <summary>The client itself sent -ERR.</summary>
    ErrorFromClient,

    /// <summary>The other end of a route sent -ERR.</summary>
    ErrorFromRoute,

    /// <summary>The connection is closing for a reason that was already recorded; the rest of the input is ignored.</summary>
    Rejected,
}
