using Bayou.Gateway.Accounts;
using Bayou.Gateway.Authorization;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Protocol;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Connections;

/// <summary>Services that all connections share.</summary>
internal sealed record ConnectionServices(
    CurrentSettings Settings,
    AccountTable Accounts,
    ConnectionRegistry Registry,
    PasswordChecks PasswordChecks,
    ICalloutClient Callouts,
    ServerDescription Description,
    TimeProvider Time,
    ILogger<ClientConnection> Logger)
{
    /// <summary>The options as they are now.</summary>
    public GatewayOptions Options => Settings.Options;

    /// <summary>
    /// Creates a connection's outbound queue. <paramref name="owner"/> returns the connection once it exists, to close it when a write takes too
    /// long.
    /// </summary>
    public OutboundQueue CreateOutbound(IConnectionTransport transport, Func<Connection?> owner)
    {
        var deadline = new WriteDeadline(Time, Options.WriteDeadline, () => owner()?.Close(ClosedReason.SlowConsumerWriteDeadline));
        return new OutboundQueue(transport, deadline, Options.MaxPendingBytes, Time);
    }

    /// <summary>Creates a connection's protocol trace; null if tracing or trace logging is off.</summary>
    public ProtocolTrace? CreateTrace(Connection connection) =>
        Options.Trace && Logger.IsEnabled(LogLevel.Trace)
            ? new ProtocolTrace(Logger, connection, Options.MaxTracedMessageBytes, Options.TracesHeadersOnly)
            : null;
}

/// <summary>Asks an authorization service whether a client may log in.</summary>
internal interface ICalloutClient
{
    /// <summary>Asks the service, and waits for the answer up to the clients' login timeout.</summary>
    Task<CalloutAnswer> AskAsync(CalloutQuestion question, ClientConnection client);
}
