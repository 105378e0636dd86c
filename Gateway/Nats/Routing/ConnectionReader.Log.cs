using Bayou.Gateway.Protocol;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Routing;

public sealed partial class ConnectionReader
{
    [LoggerMessage(1003, LogLevel.Information, "{Connection} - Protocol error: {Error}")]
    private static partial void LogProtocolError(ILogger logger, Connection connection, ProtocolError error);

    [LoggerMessage(1005, LogLevel.Error, "{Connection} - Read error, closing the connection")]
    private static partial void LogReadFailed(ILogger logger, Connection connection, Exception exception);
}
