using Bayou.Workloads.Clients.Mqtt;

namespace Bayou.Workloads.Mqtt;

/// <summary>Draws the properties of a message, among them some that no header can hold as they are.</summary>
internal static class Properties
{
    public static List<MqttProperty> Draw(Random random, string responseTopic)
    {
        MqttProperty[] all =
        [
            new(PropertyKind.PayloadFormat, random.Next(2)),
            new(PropertyKind.MessageExpiry, random.Pick<long>(0, 1, 3, Post.LongExpiry, uint.MaxValue)),
            new(PropertyKind.ContentType, Text: DrawText(random)),
            new(PropertyKind.ResponseTopic, Text: responseTopic),
            new(PropertyKind.CorrelationData, Text: random.Pick("00", "0D0AFF", new string('A', 512))),
            .. Enumerable.Range(0, 3).Select(_ => new MqttProperty(
                PropertyKind.User, Name: random.Pick("unit", "unit", "", "two words", "a:b", "Content-Type", "Nmqtt-Qos"), Text: DrawText(random))),
        ];
        return [.. all.Where(_ => random.Chance(0.3))];
    }

    private static string DrawText(Random random) => random.Pick("text/plain", "", " padded ", "Nats-Rollup: all", "°C", new string('v', 256));
}
