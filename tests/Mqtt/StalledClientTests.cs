using Bayou.TestKit;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>A client that is disconnected for <c>max_waiting</c> learns the true reason.</summary>
[Trait("Stage", "long")]
public sealed class StalledClientTests
{
    [Fact]
    public async Task Clients_and_members_that_leave_a_message_open_are_told_of_the_quota()
    {
        await using var server = new MqttServer { MoreMqtt = "max_waiting: 10" };
        await server.GetPortAsync();
        var reasons = await Task.WhenAll(
            StallAsync(Hello.Lasting(5), "", "lasting"),
            StallAsync(new Hello(5), "", "clean"),
            StallAsync(Hello.Lasting(5), "", "fenced", retains: true),
            StallAsync(new Hello(5) { Properties = [0x21, .. Two(1)] }, "", "full", passingCount: 0),
            StallAsync(Hello.Lasting(5), "$share/g/", "member"));
        Assert.Equal([0x97, 0x97, 0x97, 0x97, 0x97], reasons);

        async Task<int> StallAsync(Hello hello, string share, string topic, int passingCount = 30, bool retains = false)
        {
            using var client = await ConnectAsync(server.Port, hello);
            await client.SubscribeAsync(share + topic, 1);
            using var publisher = await ConnectAsync(server.Port);
            await publisher.PublishAsync(topic, "open");
            await client.ReceiveAsync();
            for (var number = 0; number < 30; number++)
            {
                await publisher.PublishAsync(topic, "behind");
                if (number < passingCount)
                {
                    await client.TakeAsync();
                }
            }

            (byte First, byte[] Body) packet = (0, []);
            await Eventually.HoldsAsync(async () =>
            {
                await client.SendAsync(retains ? client.EncodePublish("state", "on", qos: 1, id: 1, flags: 1) : []);
                packet = (await client.ReadAsync(Timeouts.Long))!.Value;
                return packet.First != PubAck;
            });
            Assert.Equal(0xE0, packet.First);
            return packet.Body[0];
        }
    }
}
