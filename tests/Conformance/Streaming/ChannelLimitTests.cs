using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.Conformance.Streaming;

/// <summary>Limits that apply over time or at a start.</summary>
[Trait("Stage", "extended")]
public sealed class ChannelLimitTests(StreamingServer shared) : StreamingTests(shared)
{
    private readonly TemporaryDirectory _directory = new();
    private readonly StreamingServer _shared = shared;
    private ServerProcess? _own;

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        if (_own is { } server)
        {
            await server.DisposeAsync();
        }

        _directory.Dispose();
    }

    [Fact]
    public async Task C6_First_message_that_is_dropped_is_worth_a_line_in_the_log()
    {
        var client = await NewClientAsync();
        (var full, var next) = (NewChannel("full.channel"), NewChannel("full.channel"));
        await client.PublishAsync(full, 1, 12);
        var server = await _shared.GetAsync();
        var line = await server.WaitForLogAsync($"Reached limits for store \"{full}\"");
        Assert.Matches(@"\[WRN\] STREAM: .*\(msgs=5/5 bytes=\d+ B/1\.00 KB\), dropping old messages to make room for new ones$", line);

        // A second line for the same channel would have come before this one.
        await client.PublishAsync(next, 1, 6);
        await server.WaitForLogAsync($"Reached limits for store \"{next}\"");
        Assert.Single(server.Log.Split('\n'), one => one.Contains(full, StringComparison.Ordinal));
    }

    [Fact]
    public async Task C7_Messages_that_are_too_old_go_the_last_one_too_and_sequences_go_on()
    {
        var client = await NewClientAsync();
        var channel = NewChannel("ages.channel");
        await client.PublishAsync(channel, 1, 2);
        var page = await StreamingPage.WaitAsync(
            await _shared.GetAsync(), $"channelsz?channel={channel}", static page => page.GetProperty("msgs").GetInt32() == 0);
        Assert.Equal((3, 2), (page.GetProperty("first_seq").GetInt32(), page.GetProperty("last_seq").GetInt32()));
        var all = await client.SubscribeAsync(channel);
        await client.PublishAsync(channel, "3");
        Assert.Equal(3ul, (await all.NextAsync()).Sequence);
    }

    [Fact]
    public async Task C8_Idle_channel_is_deleted_with_its_offline_durables_and_frees_its_place()
    {
        var server = await StartAsync("-mi", "1s", "-mc", "1");
        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(nats);
        var durable = await client.SubscribeAsync("idle", static request => request.DurableName = "d");
        await client.PublishAsync("idle", 1, 3);
        await durable.TakeAndAckAsync(3);
        Assert.Equal("", await durable.CloseAsync());
        await StreamingPage.WaitForEndAsync(server, "channelsz?channel=idle");
        Assert.EndsWith(
            "Deleting channel \"idle\" with 3 messages: nobody has used it for 00:00:01 (max_inactivity)", await server.WaitForLogAsync("Deleting channel"),
            StringComparison.Ordinal);
        Assert.EndsWith("[INF] STREAM: Channel \"idle\" has been deleted", await server.WaitForLogAsync("has been deleted"), StringComparison.Ordinal);
        var totals = await StreamingPage.GetAsync(server, "serverz");
        Assert.Equal((0, 0, 0),
            (totals.GetProperty("channels").GetInt32(), totals.GetProperty("subscriptions").GetInt32(), totals.GetProperty("total_msgs").GetInt32()));
        Assert.Equal("stan: unknown channel", await client.EndSubscriptionAsync(client.Subjects.SubCloseRequests, "idle", durable.AckInbox));

        // Another name may take the place now, whatever its case, and a subscriber keeps it.
        var fresh = await client.SubscribeAsync("IDLE", static request => request.DurableName = "d");
        Assert.Equal("too many channels", (await client.TryPublishAsync("other", "x"u8)).Error);
        await client.PublishAsync("IDLE", "1");
        Assert.Equal(1ul, (await fresh.NextAsync()).Sequence);
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task C8_Publisher_never_notices_that_its_channel_ends_and_begins_between_two_messages()
    {
        var client = await NewClientAsync();
        var channel = NewChannel("brief.channel");
        var gaps = new Random(1);
        for (var i = 0; i < 20; i++)
        {
            await client.PublishAsync(channel, "x");

            // The channel ends at about this time.
            await Task.Delay(250 + gaps.Next(200));
        }
    }

    [Fact]
    public async Task C9_Subscriber_holds_its_channel_and_an_override_lifts_the_limit()
    {
        const string ForEver = "idle.for-ever";
        var server = await _shared.GetAsync();
        var client = await NewClientAsync();
        (var held, var witness) = (NewChannel("idle.channel"), NewChannel("idle.channel"));
        var subscription = await client.SubscribeAsync(held);
        await client.PublishAsync(ForEver, "x");
        for (var i = 0; i < 2; i++)
        {
            // As long as it takes for a channel to end, twice.
            await client.PublishAsync(witness, "x");
            await StreamingPage.WaitForEndAsync(server, $"channelsz?channel={witness}");
        }

        Assert.NotNull(await StreamingPage.TryGetAsync(server, $"channelsz?channel={held}"));
        Assert.NotNull(await StreamingPage.TryGetAsync(server, $"channelsz?channel={ForEver}"));
        Assert.Equal("", await subscription.UnsubscribeAsync());
        await StreamingPage.WaitForEndAsync(server, $"channelsz?channel={held}");
    }

    [Fact]
    public async Task C8_Deleted_channel_stays_deleted_after_a_kill_and_one_that_was_left_ends_later()
    {
        var server = await StartAsync("-mi", "2s");
        await using (var nats = await NatsConnection.ConnectAsync(server.Port))
        {
            var client = await StanClient.ConnectAsync(nats);
            await client.PublishAsync("gone", "x");
            await StreamingPage.WaitForEndAsync(server, "channelsz?channel=gone");
            await client.PublishAsync("left", "x");
        }

        await server.KillAsync();
        await server.DisposeAsync();
        server = await StartAsync();
        Assert.Null(await StreamingPage.TryGetAsync(server, "channelsz?channel=gone"));
        Assert.Equal(1, (await StreamingPage.GetAsync(server, "channelsz?channel=left")).GetProperty("last_seq").GetInt32());
        await server.StopAsync();
        await server.DisposeAsync();
        server = await StartAsync("-mi", "2s");
        await StreamingPage.WaitForEndAsync(server, "channelsz?channel=left");
    }

    [Fact]
    public async Task C10_Page_shows_what_each_entry_inherits_and_what_it_lifts()
    {
        var server = await StartWithAsync(
            """
            max_channels: 7, max_subs: 11, max_msgs: 100, max_bytes: 10kb, max_age: "1h", max_inactivity: "2h"
            channels {
              ">": { max_subs: 12 }
              "foo.>": { max_msgs: 50, max_age: 0 }
              "foo.*.bar": { max_bytes: 0 }
              "foo.a.bar": { max_msgs: 3, max_inactivity: 0 }
            }
            """);
        var limits = (await StreamingPage.GetAsync(server, "storez")).GetProperty("limits");
        const long Hour = 3_600_000_000_000;
        Assert.Equal(7, limits.GetProperty("max_channels").GetInt32());
        Assert.Equal((100, 10_240, Hour, 11, 2 * Hour), Read(limits));
        var channels = limits.GetProperty("channels");
        Assert.Equal((100, 10_240, Hour, 12, 2 * Hour), Read(channels.GetProperty(">")));
        Assert.Equal((50, 10_240, 0, 12, 2 * Hour), Read(channels.GetProperty("foo.>")));
        Assert.Equal((50, 0, 0, 12, 2 * Hour), Read(channels.GetProperty("foo.*.bar")));
        Assert.Equal((3, 0, 0, 12, 0), Read(channels.GetProperty("foo.a.bar")));

        await using var nats = await NatsConnection.ConnectAsync(server.Port);
        var client = await StanClient.ConnectAsync(nats);
        await client.PublishAsync("foo.a.bar", 1, 5);
        await client.PublishAsync("foo.b.bar", 1, 5);
        Assert.Equal(3ul, (await (await client.SubscribeAsync("foo.a.bar")).NextAsync()).Sequence);
        Assert.Equal(1ul, (await (await client.SubscribeAsync("foo.b.bar")).NextAsync()).Sequence);

        static (int Messages, int Bytes, long Age, int Subscriptions, long Inactivity) Read(JsonElement limits) => (
            limits.GetProperty("max_msgs").GetInt32(), limits.GetProperty("max_bytes").GetInt32(), limits.GetProperty("max_age").GetInt64(),
            limits.GetProperty("max_subscriptions").GetInt32(), limits.GetProperty("max_inactivity").GetInt64());
    }

    [Fact]
    public async Task C11_Limits_that_were_lowered_hold_for_messages_from_before_the_restart()
    {
        var server = await StartAsync();
        await using (var nats = await NatsConnection.ConnectAsync(server.Port))
        {
            var client = await StanClient.ConnectAsync(nats);
            await client.PublishAsync("many", 1, 9);
            await client.PublishAsync("one", "x");
        }

        await server.StopAsync();
        await server.DisposeAsync();
        server = await StartAsync("-mm", "4", "-mb", "1");
        JsonElement page = await StreamingPage.WaitAsync(server, "channelsz?channel=many", static page => page.GetProperty("first_seq").GetInt32() > 1);
        Assert.Equal((9, 9, 1), (page.GetProperty("first_seq").GetInt32(), page.GetProperty("last_seq").GetInt32(), page.GetProperty("msgs").GetInt32()));
        Assert.Equal(1, (await StreamingPage.GetAsync(server, "channelsz?channel=one")).GetProperty("msgs").GetInt32());
    }

    private async Task<ServerProcess> StartAsync(params string[] flags) =>
        _own = await ServerProcess.StartAsync(new ServerLaunch { Directory = _directory.File("data"), Flags = flags });

    private async Task<ServerProcess> StartWithAsync(string limits)
    {
        var configuration = _directory.File("server.conf");
        await File.WriteAllTextAsync(configuration, $"streaming {{\n  store_limits {{\n{limits}\n  }}\n}}\n");
        return await StartAsync("-c", configuration);
    }
}
