using System.Globalization;
using Bayou.TestKit;
using NATS.Client.JetStream.Models;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>A session within its limits keeps its messages, whatever lies between them in the log, and however slowly its client reads.</summary>
[Trait("Stage", "extended")]
public sealed class BacklogTests : IAsyncDisposable
{
    private const int NoLocal = 4;

    private readonly MqttServer _server = new()
    {
        MoreMqtt = "max_waiting: 20",
        More = """
            no_auth_user: anyone
            authorization {
              timeout: 60
              users: [ { user: anyone, password: a }, { user: limited, password: l, permissions { subscribe { deny: "*.secret" } } } ]
            }
            """,
    };

    private static Hello OneAtATime => new(5) { Properties = [0x21, .. Two(1)] };

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task Topics_with_a_dollar_do_not_count_for_a_wildcard()
    {
        await LeaveAsync("older");
        await PublishAsync("older", 18);
        var hello = await LeaveAsync("#");
        await LeaveAsync("$aws");
        await PublishAsync("wanted", 5);
        await PublishAsync("$aws", 19);
        await AssertWaitsAsync(hello, first: 0, count: 5);
    }

    [Fact]
    public async Task Own_messages_do_not_count_with_no_local()
    {
        var hello = await LeaveAsync("bridge/#", NoLocal);
        await PublishAsync("bridge/down", 5);
        using var bridge = await ConnectAsync(_server.Port, hello with { Properties = [.. hello.Properties, 0x21, .. Two(1)] });
        await bridge.ReceiveAsync();
        await PublishAsync(bridge, "bridge/up", 30);
        await bridge.DisconnectAsync();
        await AssertWaitsAsync(hello, first: 0, count: 5);
    }

    [Theory, InlineData("$site/#"), InlineData("$share/all/$site/#")]
    public async Task Messages_that_were_always_denied_do_not_count(string filter)
    {
        var hello = await LeaveAsync(filter, login: ("limited", "l"));
        await PublishAsync("$site/open", 5);
        await PublishAsync("$site/secret", 30);
        await AssertWaitsAsync(hello, first: 0, count: 5);
    }

    /// <summary>A member that may have more shows that only when it is back, as after a reload that has corrected its user.</summary>
    [Theory, InlineData("site/#"), InlineData("$share/all/site/#")]
    public async Task Denied_messages_wait_for_a_client_that_comes_back_with_the_right(string filter)
    {
        var hello = await LeaveAsync(filter, login: ("limited", "l"));
        await PublishAsync("site/secret", 30);
        await SweepAsync();
        await AssertWaitsAsync(hello with { Login = null }, first: 0, count: 30);
    }

    [Fact, Trait("Stage", "long")]
    public async Task Own_messages_do_not_make_a_shrinking_backlog_grow()
    {
        const int Count = 60;
        using var bridge = await ConnectAsync(await _server.GetPortAsync(), OneAtATime);
        await bridge.SubscribeAsync("bridge/#", 1 | NoLocal);
        await PublishAsync("bridge/down", Count);
        var (outlasting, taken) = (OutlastStuckClientAsync(), 0);
        for (var later = 0; later < 3; later += outlasting.IsCompleted ? 1 : 0, taken++)
        {
            var open = await bridge.ReceiveAsync();
            await PublishAsync(bridge, "bridge/up", 4);
            await bridge.AckAsync(PubAck, open.Id);
            await SweepAsync();
        }

        await outlasting;
        await AssertComesAsync(bridge, taken, Count - taken);
    }

    [Theory, InlineData(5, 0), InlineData(21, 3)]
    public async Task Messages_that_a_queue_group_has_got_do_not_count(int count, int first)
    {
        var hello = await LeaveAsync("$share/workers/job");
        await PublishAsync("job", count);
        await ServeAsync(30);
        await AssertWaitsAsync(hello, first, count - first);
    }

    [Theory, InlineData(0, 30), InlineData(5, 230)]
    public async Task They_do_not_fill_the_log_either(int waiting, int served)
    {
        await LeaveAsync("$share/workers/job");
        await PublishAsync("job", waiting);
        await ServeAsync(served);
        await Eventually.HoldsAsync(async () => await CountAsync("job") <= 20);
    }

    [Fact]
    public async Task A_lower_limit_holds_for_a_session_that_was_found_within_the_former()
    {
        await LeaveAsync("$share/workers/job");
        await PublishAsync("job", 5);
        await ServeAsync(30);
        await SweepAsync();
        var process = await _server.GetAsync();
        var file = process.Launch.Flags[1];
        await File.WriteAllTextAsync(file, (await File.ReadAllTextAsync(file)).Replace("max_waiting: 20", "max_waiting: 2", StringComparison.Ordinal));
        process.Reload();
        await PublishAsync("job", 3);
        await process.WaitForLogAsync("has more than 2 messages waiting");
    }

    [Fact, Trait("Stage", "long")]
    public async Task Own_and_denied_messages_do_not_pass_an_open_one()
    {
        using var limited = await ConnectAsync(await _server.GetPortAsync(), OneAtATime with { Login = ("limited", "l") });
        await limited.SubscribeAsync("site/#", 1);
        await PublishAsync("site/open", 2);
        await PublishAsync("site/secret", 30);
        using var bridge = await ConnectAsync(await _server.GetPortAsync(), Hello.Lasting(5));
        await bridge.SubscribeAsync("bridge/#", 1 | NoLocal);
        await PublishAsync("bridge/down", 1);
        await bridge.ReceiveAsync();
        await PublishAsync(bridge, "bridge/up", 30);
        await OutlastStuckClientAsync();
        await bridge.PingAsync();
        await AssertComesAsync(limited, first: 0, count: 2);
    }

    [Fact, Trait("Stage", "long")]
    public async Task The_time_of_a_member_begins_when_it_really_has_too_many()
    {
        await LeaveAsync("$share/workers/job");
        await PublishAsync("job", 5);
        await ServeAsync(30);
        using var member = await ConnectAsync(_server.Port, OneAtATime);
        await member.SubscribeAsync("$share/workers/job", 1);
        await OutlastStuckClientAsync();
        await PublishAsync("job", 30);
        await SweepAsync();
        await AssertComesAsync(member, first: 0, count: 5);
        await AssertComesAsync(member, first: 0, count: 30);
    }

    [Fact, Trait("Stage", "long")]
    public async Task A_client_that_works_through_retained_messages_is_not_stuck()
    {
        var left = 50;
        using var client = await ConnectAsync(await _server.GetPortAsync(), OneAtATime);
        for (var number = 0; number < left; number++)
        {
            await client.PublishAsync($"state/{number}", "retained", retain: true);
        }

        await client.SubscribeAsync("state/#", 1);
        await PublishAsync("state/live", 30);
        var outlasting = OutlastStuckClientAsync();
        for (; left > 0; left--)
        {
            await (outlasting.IsCompleted ? outlasting : SweepAsync());
            Assert.Equal("retained", await client.TakeAsync());
        }

        await AssertComesAsync(client, first: 0, count: 30);
    }

    /// <summary>At any time, more messages than its limit have passed since its position was stored, and in the end their rate rises.</summary>
    [Fact, Trait("Stage", "long")]
    public async Task A_client_that_keeps_up_is_not_slow()
    {
        using var publisher = await ConnectAsync(await _server.GetPortAsync());
        using var client = await ConnectAsync(_server.Port);
        await client.SubscribeAsync("fast", 1);
        await FlowAsync(OutlastStuckClientAsync(), atOnce: 3);
        await FlowAsync(SweepAsync(), atOnce: 16);
        await FlowAsync(SweepAsync(), atOnce: 16);

        async Task FlowAsync(Task until, int atOnce)
        {
            while (!until.IsCompleted)
            {
                await publisher.SendAsync([.. Enumerable.Range(1, atOnce).SelectMany(id => publisher.EncodePublish("fast", "next", qos: 1, id))]);
                for (var id = 1; id <= atOnce; id++)
                {
                    await publisher.ExpectAckAsync(PubAck, id);
                    Assert.Equal("next", await client.TakeAsync());
                }
            }

            await until;
        }
    }

    [Fact]
    public async Task A_copy_of_qos_2_is_saved_as_sent_before_it_leaves()
    {
        var hello = Hello.Lasting(5);
        using var publisher = await ConnectAsync(await _server.GetPortAsync());
        using var first = await ConnectAsync(_server.Port, hello with { Properties = [.. hello.Properties, .. OneAtATime.Properties] });
        await first.SubscribeAsync("copied", 2, [0x0B, 1]);
        await first.SubscribeAsync("copied/#", 2, [0x0B, 2]);
        await publisher.PublishAsync("copied", "twice", qos: 2);
        await first.ReceiveAsync();
        await first.DisconnectAsync();
        using var second = await ConnectAsync(_server.Port, hello);
        await second.ReceiveAsync();
        await second.ReceiveAsync();
        await _server.KillAndRestartAsync();
        using var third = await ConnectAsync(_server.Port, hello);
        Assert.All([await third.ReceiveAsync(), await third.ReceiveAsync()], static copy => Assert.True(copy.IsDuplicate));
    }

    [Fact]
    public async Task A_retained_value_follows_an_older_delivery_that_is_yet_to_be_repeated()
    {
        // Another session keeps the messages in the log.
        await LeaveAsync("+");
        var hello = await LeaveAsync("+");
        await PublishAsync("job", 2);
        await PublishAsync("state", 1);
        using var first = await ConnectAsync(_server.Port, hello);
        for (var open = 0; open < 3; open++)
        {
            await first.ReceiveAsync();
        }

        await first.UnsubscribeAsync("+");
        await first.PublishAsync("state", "new", retain: true);
        await first.DisconnectAsync();
        using var second = await ConnectAsync(_server.Port, hello with { Properties = [.. hello.Properties, .. OneAtATime.Properties] });
        var job = await second.ReceiveAsync();
        await second.SubscribeAsync("state");
        await PublishAsync("other", 3);
        await second.AckAsync(PubAck, job.Id);
        Assert.Equal(("1", "0", "new"), (await second.TakeAsync(), await second.TakeAsync(), await second.TakeAsync()));
    }

    /// <summary>The flood of QoS 0 shows that the deadline has passed, and that it still holds for what the server cannot pace.</summary>
    [Fact]
    public async Task The_write_deadline_spares_a_client_whose_socket_is_full_of_stored_messages()
    {
        const int Count = 48;
        await using var server = new MqttServer { More = "write_deadline: 1s" };
        using var slow = await ConnectAsync(await server.GetPortAsync());
        using var flooded = await ConnectAsync(server.Port);
        using var publisher = await ConnectAsync(server.Port);
        await slow.SubscribeAsync("stored", 1);
        await flooded.SubscribeAsync("flood");
        foreach (var topic in Enumerable.Repeat("stored", Count).Concat(Enumerable.Repeat("flood", Count)))
        {
            await publisher.PublishAsync(topic, new string('x', 500_000), qos: topic == "stored" ? 1 : 0);
        }

        await (await server.GetAsync()).WaitForLogAsync("Write Deadline");
        for (var taken = 0; taken < Count; taken++)
        {
            Assert.Equal(500_000, (await slow.TakeAsync()).Length);
        }
    }

    private static async Task AssertComesAsync(Wire client, int first, int count)
    {
        foreach (var number in Enumerable.Range(first, count))
        {
            Assert.Equal(number.ToString(CultureInfo.InvariantCulture), await client.TakeAsync());
        }
    }

    private static async Task PublishAsync(Wire publisher, string topic, int count)
    {
        for (var number = 0; number < count; number++)
        {
            await publisher.PublishAsync(topic, number.ToString(CultureInfo.InvariantCulture));
        }
    }

    private async Task PublishAsync(string topic, int count)
    {
        using var publisher = await ConnectAsync(_server.Port);
        await PublishAsync(publisher, topic, count);
    }

    private async Task ServeAsync(int count)
    {
        await using var nats = await _server.ConnectNatsAsync();
        await using var worker = await nats.Connection.SubscribeCoreAsync<string>("job", queueGroup: "workers");
        await nats.PingAsync();
        await PublishAsync("job", count);
    }

    private async Task<Hello> LeaveAsync(string filter, int options = 0, (string, string)? login = null)
    {
        var hello = Hello.Lasting(5) with { Login = login };
        using var client = await ConnectAsync(await _server.GetPortAsync(), hello);
        await client.SubscribeAsync(filter, 1 | options);
        await client.DisconnectAsync();
        return hello;
    }

    private async Task<long> CountAsync(string subject)
    {
        await using var nats = await _server.ConnectNatsAsync();
        var log = await nats.CreateJetStreamContext().GetStreamAsync("$MQTT_log", new StreamInfoRequest { SubjectsFilter = subject });
        return log.Info.State.Subjects?.Values.Sum() ?? 0;
    }

    /// <summary>A message for no session leaves the log in the second sweep after it, at the earliest.</summary>
    private async Task SweepAsync()
    {
        var topic = UniqueName.Next("$unwanted");
        await PublishAsync(topic, 1);
        await Eventually.HoldsAsync(async () => await CountAsync(topic) == 0);
    }

    /// <summary>Waits for longer than a client with too many messages may leave one open.</summary>
    private async Task OutlastStuckClientAsync()
    {
        using var stuck = await ConnectAsync(_server.Port, OneAtATime);
        await stuck.SubscribeAsync("stuck", 1);
        await PublishAsync("stuck", 30);
        await stuck.ReceiveAsync();
        Assert.Equal(0xE0, (await stuck.ReadAsync(Timeouts.Long))!.Value.First);
        await SweepAsync();
    }

    private async Task AssertWaitsAsync(Hello hello, int first, int count)
    {
        await SweepAsync();
        using var back = await ConnectAsync(_server.Port, hello);
        await AssertComesAsync(back, first, count);
    }
}
