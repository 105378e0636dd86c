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

    /// <summary>A queue of one connection, which <paramref name="owner"/> names once it is there: it is closed when a write takes too long.</summary>
    public OutboundQueue CreateOutbound(IConnectionTransport transport, Func<Connection?> owner)
    {
        var deadline = new WriteDeadline(Time, Options.WriteDeadline, () => owner()?.Close(ClosedReason.SlowConsumerWriteDeadline));
        return new OutboundQueue(transport, deadline, Options.MaxPendingBytes, Time);
    }

    /// <summary>A trace of one connection; null where the log does not want it.</summary>
    public ProtocolTrace? CreateTrace(Connection connection) =>
        Options.Trace && Logger.IsEnabled(LogLevel.Trace)
            ? new ProtocolTrace(Logger, connection, Options.MaxTracedMessageBytes, Options.TracesHeadersOnly)
            : null;
}

/// <summary>Asks an authorization service whether a client may log in.</summary>
internal interface ICalloutClient
{
    /// <summary>Waits for the answer for as long as clients have to log in.</summary>
    Task<CalloutAnswer> AskAsync(CalloutQuestion question, ClientConnection client);
}
