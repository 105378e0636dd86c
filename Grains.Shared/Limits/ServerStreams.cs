using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Shared.Limits;

/// <summary>Tells the streams that the server makes for itself by their names, which may have an account.</summary>
public static class ServerStreams
{
    public static bool IsOwn(string stream) => ChannelKey.Parse(stream).Name.StartsWith('$');

    /// <summary>Whether it is one of the three in which an account has the sessions, the messages and the retained values of MQTT.</summary>
    public static bool IsOfMqtt(string stream) => ChannelKey.Parse(stream).Name.StartsWith("$MQTT_", StringComparison.Ordinal);
}
