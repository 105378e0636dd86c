using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Mqtt.Sessions;

namespace Bayou.Gateway.Mqtt.Connections;

/// <summary>Tells an account that one of its MQTT clients has connected or disconnected.</summary>
/// <param name="ClientId">The client's id.</param>
/// <param name="User">The name with which it has logged in; null for none.</param>
/// <param name="Host">Its address.</param>
/// <param name="Version">Its version of MQTT.</param>
/// <param name="Reason">Why the connection has ended, in the words of <c>/connz</c>; null for one that has begun.</param>
/// <param name="Timestamp">When that happened.</param>
internal sealed record DeviceEvent(string ClientId, string? User, string? Host, string Version, string? Reason, DateTime Timestamp)
{
    public const string Prefix = "$MQTT.events.";

    public static void Publish(AccountStores stores, ClientConnection connection, bool isVersion5, string? reason)
    {
        var subject = Prefix + (reason is null ? "connected" : "disconnected");
        if (stores.Publishers.Reaches(subject))
        {
            var (host, now) = (connection.RemoteEndPoint?.Address.ToString(), stores.Time.GetUtcNow().UtcDateTime);
            var content = new DeviceEvent(connection.Options.MqttClient!, connection.User, host, isVersion5 ? "5" : "3.1.1", reason, now);
            stores.Publishers.SendWithHeaders(subject, headers: [], JsonSerializer.SerializeToUtf8Bytes(content, DeviceEventJson.Default.DeviceEvent));
        }
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(DeviceEvent))]
internal sealed partial class DeviceEventJson : JsonSerializerContext;
