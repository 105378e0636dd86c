using Bayou.TestKit;
using NATS.NKeys;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>Users, permissions and accounts hold for MQTT clients as for all others.</summary>
public sealed class AccessTests(SharedServer server)
{
    private readonly string _name = UniqueName.Next("name");

    /// <summary>3.1.4-5: nothing behind a refused CONNECT counts.</summary>
    [Theory]
    [InlineData(4, "sensor", "wrong", 5), InlineData(5, "sensor", "wrong", 0x87), InlineData(4, "stranger", "", 5)]
    [InlineData(4, "service", "s", 5), InlineData(4, "browser", "b", 5), InlineData(4, "bare", "b", 3), InlineData(5, "bare", "b", 0x88)]
    public async Task A_refused_client_is_told_so_and_publishes_nothing(int version, string user, string password, int code)
    {
        using var watcher = await ConnectAsync(await server.GetPortAsync());
        await watcher.SubscribeAsync($"open/{_name}");
        using var client = await OpenAsync(server.Port, version);
        var hello = new Hello(version) { Login = (user, password), WillTopic = $"open/{_name}" };
        await client.SendAsync([.. hello.Encode(), .. client.EncodePublish($"open/{_name}", "refused")]);
        Assert.Equal(code, await client.ExpectEndAsync());
        await watcher.PublishAsync($"open/{_name}", "first", qos: 0);
        Assert.Equal("first", await watcher.TakeAsync());
    }

    /// <summary>3.3.5-2.</summary>
    [Theory, InlineData(4, 0, 0x80), InlineData(5, 0x87, 0x87)]
    public async Task Permissions_hold_for_live_logged_and_retained_messages(int version, int publishRefusal, int subscribeRefusal)
    {
        using var home = await ConnectAsync(await server.GetPortAsync());
        await home.SubscribeAsync($"closed/{_name}", 1);
        using var sensor = await ConnectAsync(server.Port, Hello.Lasting(version) with { Login = ("sensor", "s") });
        Assert.Equal(publishRefusal, await sensor.PublishAsync($"closed/{_name}", "forbidden", retain: true));
        Assert.Equal(publishRefusal, await sensor.PublishAsync($"closed/{_name}", "forbidden", qos: 2));
        Assert.Equal(subscribeRefusal, await sensor.SubscribeAsync("#"));

        await home.PublishAsync($"open/{_name}/secret", "retained", retain: true);
        Assert.Equal(1, await sensor.SubscribeAsync($"open/{_name}/#", 1));
        await home.PublishAsync($"open/{_name}/secret", "live", qos: 0);
        await home.PublishAsync($"open/{_name}/secret", "logged");
        await home.PublishAsync($"open/{_name}/news", "allowed");
        Assert.Equal("allowed", await sensor.TakeAsync());
        await home.SubscribeAsync($"closed/{_name}", 1);
        await home.SendAsync(home.EncodePublish($"closed/{_name}", "first"));
        Assert.Equal("first", await home.TakeAsync());
    }

    [Fact]
    public async Task Another_user_with_the_same_client_id_gets_only_what_it_may_have()
    {
        var hello = Hello.Lasting();
        using var publisher = await ConnectAsync(await server.GetPortAsync());
        using var owner = await ConnectAsync(server.Port, hello);
        await owner.SubscribeAsync([($"closed/{_name}", 1), ($"open/{_name}", 1)]);
        await publisher.PublishAsync($"closed/{_name}", "in flight");
        await owner.ReceiveAsync();
        await owner.DisconnectAsync();
        await publisher.PublishAsync($"closed/{_name}", "waiting");
        await publisher.PublishAsync($"open/{_name}", "allowed");
        using var sensor = await ConnectAsync(server.Port, hello with { Login = ("sensor", "s") });
        Assert.Equal("allowed", await sensor.TakeAsync());
    }

    [Fact]
    public async Task The_topics_of_the_server_are_closed_to_clients()
    {
        using var client = await ConnectAsync(await server.GetPortAsync(), 5);
        Assert.Equal(0x87, await client.PublishAsync("$MQTT/rmsgs/a", "forged"));
        Assert.Equal([0x87, 0x87, 0], await client.SubscribeAsync([("$MQTT/#", 1), ("$share/g/$MQTT/to/+", 1), ("$MQTT/events/none", 0)]));
        using var forger = await ConnectAsync(server.Port, new Hello(5) { WillTopic = "$JS/EVENT/ADVISORY/x" }, code: 0x87);
        using var sensor = await ConnectAsync(server.Port, new Hello(5) { Login = ("sensor", "s"), WillTopic = "closed" }, code: 0x87);
        using var mapped = await ConnectAsync(server.Port, new Hello(5) { Login = ("sensor", "s"), WillTopic = "open/moved" }, code: 0x87);
    }

    [Fact]
    public async Task Accounts_share_neither_sessions_nor_messages_but_what_they_export()
    {
        var hello = Hello.Lasting();
        using var home = await ConnectAsync(await server.GetPortAsync(), hello);
        using var other = await ConnectAsync(server.Port, hello with { Login = ("other", "o") });
        await home.PublishAsync($"own/{_name}", "retained", retain: true);
        await other.SubscribeAsync([($"own/{_name}", 1), ($"exported/{_name}", 1)]);
        await home.PublishAsync($"own/{_name}", "private");
        await home.PublishAsync($"exported/{_name}", "shared");
        var message = await other.ReceiveAsync();
        Assert.Equal((false, "shared", 0), (other.HasSession, message.Payload, message.Qos));
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_token_and_a_jwt_go_in_the_password()
    {
        await using var withToken = new MqttServer { MoreMqtt = "authorization { token: t0ken }, reject_qos2_publish: true, downgrade_qos2_subscribe: true" };
        using var wrong = await ConnectAsync(await withToken.GetPortAsync(), new Hello(), code: 5);
        using var right = await ConnectAsync(withToken.Port, new Hello(5) { Login = ("any", "t0ken") });
        Assert.Equal(1, await right.SubscribeAsync("a", 2));
        await right.SendAsync(right.EncodePublish("a", "", qos: 2, id: 1));
        Assert.Equal(0x9B, await right.ExpectEndAsync());

        using var signer = new TestOperator();
        using var user = new TestUserKey(PrefixByte.User);
        var limits = new { limits = new { subs = -1, data = -1, payload = -1, conn = -1, disk_storage = -1, streams = -1, consumer = -1 } };
        await using var signed = new MqttServer { More = signer.Configure((signer.Account, signer.SignAccount(limits))) };
        var port = await signed.GetPortAsync();
        using var bearer = await ConnectAsync(port, Login(new { bearer_token = true, allowed_connection_types = (string[])["MQTT"] }));
        Assert.Equal(0, await bearer.PublishAsync("a", ""));
        using var noBearer = await ConnectAsync(port, Login(more: null), code: 5);
        using var otherType = await ConnectAsync(port, Login(new { bearer_token = true, allowed_connection_types = (string[])["STANDARD"] }), code: 5);

        Hello Login(object? more) => new() { Login = ("any", signer.SignUser(user, more)) };
    }
}
