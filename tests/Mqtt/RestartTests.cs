using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

public sealed class RestartTests
{
    [Fact]
    public async Task All_that_was_acknowledged_survives_a_kill_in_an_encrypted_store()
    {
        await using var server = new MqttServer { More = "streaming { encryption_key: \"a key of the test\" }" };
        var (receiver, sender, lowered) = (Hello.Lasting(), Hello.Lasting(), Hello.Lasting());
        using var watching = await ConnectAsync(await server.GetPortAsync(), Hello.Lasting() with { Id = "watcher" });
        await watching.SubscribeAsync("will", 1);
        using var dying = await ConnectAsync(server.Port, new Hello { WillTopic = "will", WillQos = 1 });
        using var receiving = await ConnectAsync(server.Port, receiver);
        await receiving.SubscribeAsync("a", 2);
        using var careless = await ConnectAsync(server.Port, lowered);
        await careless.SubscribeAsync("a", 2);
        await careless.SubscribeAsync("a", 0);
        using var sending = await ConnectAsync(server.Port, sender);
        await sending.PublishAsync("state", "retained", retain: true);
        await sending.PublishAsync("a", "released", qos: 2);
        var released = await receiving.ReceiveAsync();
        await receiving.AckAsync(PubRec, released.Id);
        await receiving.ExpectAckAsync(PubRel, released.Id);
        await sending.SendAsync(sending.EncodePublish("a", "in flight", qos: 2, id: 9));
        await sending.ExpectAckAsync(PubRec, 9);
        var inFlight = await receiving.ReceiveAsync();
        Assert.Equal(("released", "in flight"), (await careless.TakeAsync(), await careless.TakeAsync()));

        await server.KillAndRestartAsync();

        using var resending = await ConnectAsync(server.Port, sender);
        await resending.SendAsync(resending.EncodePublish("a", "in flight", qos: 2, id: 9, flags: 8));
        await resending.ExpectAckAsync(PubRec, 9);
        await resending.PublishAsync("a", "new");
        using var resumed = await ConnectAsync(server.Port, receiver);
        await resumed.ExpectAckAsync(PubRel, released.Id);
        var again = await resumed.ReceiveAsync();
        Assert.Equal(("in flight", inFlight.Id, true, "new"), (again.Payload, again.Id, again.IsDuplicate, await resumed.TakeAsync()));
        using var stillCareless = await ConnectAsync(server.Port, lowered);
        Assert.Equal("new", await stillCareless.TakeAsync());
        await resumed.SubscribeAsync("state");
        Assert.Equal("retained", await resumed.TakeAsync());
        using var watcher = await ConnectAsync(server.Port, Hello.Lasting() with { Id = "watcher" });
        Assert.Equal("gone", await watcher.TakeAsync());

        using var modern = await ConnectAsync(server.Port, 5);
        var stopping = (await server.GetAsync()).StopAsync();
        Assert.Equal((0x8B, 0), (await modern.ExpectEndAsync(), await stopping));
        Assert.DoesNotContain("[ERR]", (await server.GetAsync()).Log, StringComparison.Ordinal);
    }
}
