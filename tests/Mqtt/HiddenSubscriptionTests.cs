using Bayou.TestKit;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>A subscription that a permission hides is held to <c>max_waiting</c>, at no cost to its client or to the other subscriptions.</summary>
[Trait("Stage", "extended")]
public sealed class HiddenSubscriptionTests(HiddenSubscriptionTests.Server server) : IClassFixture<HiddenSubscriptionTests.Server>
{
    private const int MaxWaiting = 10;

    private readonly Hello _hello = Hello.Lasting();

    private Hello Narrow => _hello with { Login = ("narrow", "n") };

    private string Hidden => $"closed/{_hello.Id}";

    private string Allowed => $"open/{_hello.Id}";

    private string Second => $"{Allowed}/second";

    [Theory, InlineData(1), InlineData(600)]
    public async Task Messages_for_other_sessions_do_not_push_its_own_out(int moreFilters)
    {
        using var publisher = await SubscribeAndLeaveAsync();
        using var first = await ConnectAsync(server.Port, _hello);
        await first.SubscribeAsync([.. Enumerable.Range(0, moreFilters).Select(number => ($"{Allowed}/{number}", 1))]);
        await first.DisconnectAsync();
        await publisher.PublishAsync(Hidden, "command");
        await PublishAsync(publisher, "elsewhere", 3 * MaxWaiting);
        using var narrow = await ConnectAsync(server.Port, Narrow);
        await publisher.PublishAsync(Allowed, "allowed");
        Assert.Equal("allowed", await narrow.TakeAsync());
        await narrow.DisconnectAsync();

        await publisher.PublishAsync(Hidden, "new");
        using var back = await ConnectAsync(server.Port, _hello);
        Assert.Equal("command", await back.TakeAsync());
        Assert.Equal("new", await back.TakeAsync());
    }

    [Theory, InlineData(0), InlineData(1)]
    public async Task Its_client_stays_connected_when_too_many_wait(int otherQos)
    {
        using var publisher = await SubscribeAndLeaveAsync(otherQos);
        using var narrow = await ConnectAsync(server.Port, Narrow);
        await PublishAsync(publisher, Hidden, MaxWaiting + 1);
        await WaitForLogAsync(Hidden, MaxWaiting);
        await publisher.PublishAsync(Allowed, "allowed");
        Assert.Equal("allowed", await narrow.TakeAsync());
        await narrow.DisconnectAsync();

        using var back = await ConnectAsync(server.Port, _hello);
        Assert.InRange(int.Parse(await back.TakeAsync(), provider: null), 2, 3);
    }

    [Theory, InlineData(1), InlineData(2)]
    public async Task A_newer_open_message_is_not_dropped_with_its_oldest(int qos)
    {
        using var publisher = await SubscribeAndLeaveAsync(qos);
        await PublishAsync(publisher, Hidden, MaxWaiting / 2);
        using var narrow = await ConnectAsync(server.Port, Narrow);
        await publisher.PublishAsync(Allowed, "open", qos);
        var open = await narrow.ReceiveAsync();
        await narrow.DisconnectAsync();
        await PublishAsync(publisher, Hidden, (MaxWaiting / 2) + 1);
        await WaitForLogAsync(Hidden, MaxWaiting);

        using var back = await ConnectAsync(server.Port, _hello);
        var again = await back.ReceiveAsync();
        Assert.Equal(("open", open.Id, true), (again.Payload, again.Id, again.IsDuplicate));
    }

    [Fact]
    public async Task A_second_one_keeps_its_new_messages_while_the_first_loses_old_ones()
    {
        using var publisher = await SubscribeAndLeaveAsync(1, Second);
        for (var round = 0; round < 2; round++)
        {
            await VisitAsync(publisher, "narrow", 2 * MaxWaiting);
            await PublishAsync(publisher, "elsewhere", 3 * MaxWaiting);
            await VisitAsync(publisher, "narrow", 1);
            await publisher.PublishAsync(Second, "command");
            await PublishAsync(publisher, "elsewhere", 3 * MaxWaiting);
            await VisitAsync(publisher, "flat", 1);
            await ExpectCommandAsync(publisher, Narrow);
        }
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task It_keeps_its_newest_under_a_long_deny_for_another_subscription(bool staysHiddenLonger)
    {
        using var publisher = await SubscribeAndLeaveAsync(1, $"+/{_hello.Id}");
        await publisher.PublishAsync(Hidden, "dropped");
        await VisitAsync(publisher, "denied", 2 * MaxWaiting);
        await WaitForLogAsync(Hidden, 0);
        await PublishAsync(publisher, "elsewhere", MaxWaiting);
        await publisher.PublishAsync(Hidden, "command");
        await VisitAsync(publisher, "denied", 1);
        if (staysHiddenLonger)
        {
            await VisitAsync(publisher, "narrow", 1);
        }

        await ExpectCommandAsync(publisher, _hello);
    }

    [Fact]
    public async Task It_keeps_its_newest_when_another_subscription_is_refused_that_level()
    {
        using var publisher = await SubscribeAndLeaveAsync(1, $"{Hidden}/#");
        await publisher.PublishAsync(Hidden, "oldest");
        await VisitAsync(publisher, "below", MaxWaiting - 2);
        await publisher.PublishAsync(Hidden, "command");
        await VisitAsync(publisher, "below", MaxWaiting / 2);
        await WaitForLogAsync(Hidden, 1);
        await ExpectCommandAsync(publisher, _hello);
    }

    /// <summary>The session never has more than the limit, however often its connections read the same messages.</summary>
    [Fact]
    public async Task It_does_not_cost_one_that_is_hidden_later_its_open_message()
    {
        using var publisher = await SubscribeAndLeaveAsync(1, Second);
        using var first = await ConnectAsync(server.Port, _hello);
        await publisher.PublishAsync(Second, "command");
        await first.ReceiveAsync();
        await first.DisconnectAsync();
        await PublishAsync(publisher, Allowed, MaxWaiting - 2);
        await PublishAsync(publisher, "elsewhere", 3 * MaxWaiting);

        using var narrow = await ConnectAsync(server.Port, Hello.Lasting(5) with
        {
            Id = _hello.Id,
            Login = Narrow.Login,
            Properties = [.. _hello.Properties, 0x21, .. Two(2)],
        });
        Assert.Equal(("command", "0"), ((await narrow.ReceiveAsync()).Payload, (await narrow.ReceiveAsync()).Payload));
        await narrow.DisconnectAsync();
        using var flat = await ConnectAsync(server.Port, _hello with { Login = ("flat", "n") });
        for (var number = 0; number < MaxWaiting - 2; number++)
        {
            Assert.Equal($"{number}", await flat.TakeAsync());
        }

        await flat.DisconnectAsync();
        await ExpectCommandAsync(publisher, _hello);
    }

    [Theory, InlineData("narrow"), InlineData("flat")]
    public async Task It_does_not_hold_the_log_for_a_client_with_short_connections(string otherUser)
    {
        using var publisher = await SubscribeAndLeaveAsync(1, Second);
        for (var count = 0; count < 3 * MaxWaiting; count++)
        {
            await VisitAsync(publisher, count % 2 == 0 ? "narrow" : otherUser, 1);
        }

        await WaitForLogAsync(Allowed, MaxWaiting);
    }

    [Fact, Trait("Stage", "long")]
    public async Task An_open_message_beside_it_does_not_hold_the_log()
    {
        using var publisher = await SubscribeAndLeaveAsync();
        using var narrow = await ConnectAsync(server.Port, Narrow);
        await publisher.PublishAsync(Allowed, "open");
        await narrow.ReceiveAsync();
        await Assert.ThrowsAsync<IOException>(() => Eventually.HoldsAsync(async () =>
        {
            await publisher.PublishAsync(Allowed, "passing");
            await narrow.TakeAsync();
            return false;
        }));
        await WaitForLogAsync(Allowed, 2 * MaxWaiting);
    }

    private static async Task PublishAsync(Wire publisher, string topic, int count)
    {
        for (var number = 0; number < count; number++)
        {
            await publisher.PublishAsync(topic, $"{number}");
        }
    }

    /// <summary>Returns a publisher.</summary>
    private async Task<Wire> SubscribeAndLeaveAsync(int otherQos = 1, params string[] more)
    {
        using var client = await ConnectAsync(await server.GetPortAsync(), _hello);
        await client.SubscribeAsync([(Hidden, 1), (Allowed, otherQos), .. more.Select(static filter => (filter, 1))]);
        await client.DisconnectAsync();
        return await ConnectAsync(server.Port);
    }

    private async Task VisitAsync(Wire publisher, string user, int messageCount)
    {
        using var client = await ConnectAsync(server.Port, _hello with { Login = (user, "n") });
        for (var count = 0; count < messageCount; count++)
        {
            await publisher.PublishAsync(Allowed, "allowed");
            Assert.Equal("allowed", await client.TakeAsync());
        }

        await client.DisconnectAsync();
    }

    private async Task ExpectCommandAsync(Wire publisher, Hello hello)
    {
        using var back = await ConnectAsync(server.Port, hello);
        await publisher.PublishAsync(Allowed, "new");
        Assert.Equal("command", await back.TakeAsync());
        Assert.Equal("new", await back.TakeAsync());
        await back.DisconnectAsync();
    }

    private async Task WaitForLogAsync(string topic, int maxCount)
    {
        await using var nats = await server.ConnectNatsAsync();
        await Eventually.HoldsAsync(async () =>
        {
            var log = await nats.CreateJetStreamContext().GetStreamAsync("$MQTT_log", new() { SubjectsFilter = topic.Replace('/', '.') });
            return (log.Info.State.Subjects?.Values.Sum() ?? 0) <= maxCount;
        });
    }

    public sealed class Server : MqttServer
    {
        public Server()
        {
            MoreMqtt = $"max_waiting: {MaxWaiting}";
            More = """
                no_auth_user: all
                authorization { timeout: 120, users: [
                  { user: all }
                  { user: narrow, password: n, permissions { subscribe: "open.>" } }
                  { user: flat, password: n, permissions { subscribe: "open.*" } }
                  { user: below, password: n, permissions { subscribe: ["open.>", "closed.*.>"] } }
                  { user: denied, password: n, permissions { subscribe { deny: "closed.>" } } }
                ] }
                """;
        }
    }
}
