using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Routing;

/// <summary>Services that all connections share.</summary>
internal record ConnectionServices(CurrentSettings Settings, ConnectionLedger Ledger, TraceReporter Traces, TimeProvider Time, ILogger Logger)
{
    /// <summary>The options as they are now.</summary>
    public GatewayOptions Options => Settings.Options;

    /// <summary>
    /// Creates a connection's outbound queue. <paramref name="owner"/> returns the connection once it exists, to close it when a write takes too
    /// long.
    /// </summary>
    public OutboundQueue CreateOutbound(IConnectionTransport transport, Func<Connection?> owner)
    {
        var deadline = new WriteDeadline(Time, Options.WriteDeadline, () =>
        {
            if (owner() is { } connection && (connection.IsClosed || connection.PendingBytes >= connection.PacedBytes))
            {
                connection.Close(ClosedReason.SlowConsumerWriteDeadline);
            }
        });
        return new OutboundQueue(transport, deadline, Options.MaxPendingBytes, Time);
    }

    /// <summary>Creates a connection's protocol trace; null if tracing or trace logging is off.</summary>
    public ProtocolTrace? CreateTrace(Connection connection) =>
        Options.Trace && Logger.IsEnabled(LogLevel.Trace)
            ? new ProtocolTrace(Logger, connection, Options.MaxTracedMessageBytes, Options.TracesHeadersOnly)
            : null;
}
