using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Shared.Limits;

/// <summary>Tells the streams that the server makes for itself by their names, which may have an account.</summary>
public static class ServerStreams
{
    public static bool IsOwn(string stream) => ChannelKey.Parse(stream).Name.StartsWith('$');

    /// <summary>Whether it has sessions, messages or retained values of MQTT: one of Bayou's three, or one that a takeover has brought.</summary>
    public static bool IsOfMqtt(string stream) => ChannelKey.Parse(stream).Name.StartsWith("$MQTT_", StringComparison.Ordinal);
}
