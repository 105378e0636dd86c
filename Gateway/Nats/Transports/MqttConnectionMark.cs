using Microsoft.AspNetCore.Connections;

namespace Bayou.Gateway.Transports;

/// <summary>The feature of a connection whose client speaks MQTT, as its port or the path of its WebSocket says.</summary>
internal sealed class MqttConnectionMark
{
    public static MqttConnectionMark Instance { get; } = new();

    /// <summary>Middleware that marks every connection of a port.</summary>
    public static ConnectionDelegate Before(ConnectionDelegate next) => connection =>
    {
        connection.Features.Set(Instance);
        return next(connection);
    };
}
