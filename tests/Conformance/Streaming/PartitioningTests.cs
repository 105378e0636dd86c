using System.Diagnostics;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Google.Protobuf;
using Xunit;

namespace Bayou.Conformance.Streaming;

/// <summary>Two servers with one cluster id, joined by a route, each with channels of its own.</summary>
[Trait("Stage", "extended")]
public sealed class PartitioningTests(PartitionedServers servers) : IClassFixture<PartitionedServers>
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task C12_Client_of_either_server_uses_the_channels_of_both(int number)
    {
        var client = await StanClient.ConnectAsync(await servers.ConnectAsync(servers[number]));
        var name = UniqueName.Next("x");
        string[] red = [$"red.{name}", $"shared.a.{name}.y"];
        string[] blue = [$"blue.{name}", $"shared.b.{name}"];
        foreach (var channel in (string[])[.. red, .. blue])
        {
            var subscription = await client.SubscribeAsync(channel, static request => (request.DurableName, request.AckWaitInSecs) = ("d", 1));
            await client.PublishAsync(channel, 1, 3);
            Assert.Equal([1ul, 2ul, 3ul], (await subscription.TakeAndAckAsync(3)).Select(static message => message.Sequence));

            // The acks reached the server that has the channel: no message comes again, and the position is kept.
            Assert.Equal("", await subscription.CloseAsync());
            subscription = await client.SubscribeAsync(channel, static request => request.DurableName = "d");
            await client.PublishAsync(channel, "4");
            Assert.Equal(4ul, (await subscription.NextAsync()).Sequence);
            Assert.Equal("", await subscription.UnsubscribeAsync());
        }

        Assert.Equal(red, (await ChannelsOfAsync(servers[0])).Where(channel => channel.Contains(name, StringComparison.Ordinal)));
        Assert.Equal(blue, (await ChannelsOfAsync(servers[1])).Where(channel => channel.Contains(name, StringComparison.Ordinal)));
        Assert.Empty((await client.PingAsync()).Payload);
        await client.CloseAsync();
    }

    /// <summary>A client with an inbox for each request drops it when the faster partition has answered.</summary>
    [Fact]
    public async Task C12_Session_opens_although_the_inbox_for_its_answer_is_gone()
    {
        var client = await StanClient.ConnectAsync(await servers.ConnectAsync(servers[0]));
        var request = new ConnectRequest { ClientId = UniqueName.Next("client"), HeartbeatInbox = client.HeartbeatInbox };

        client.Nats.Publish(StanClient.Discover, request.ToByteArray(), UniqueName.Next("dropped"));

        foreach (var channel in (string[])["red", "blue"])
        {
            await Eventually.HoldsAsync(async () => (await client.TryPublishAsync(
                $"{channel}.{request.ClientId}", "x"u8, message => (message.ClientId, message.ConnId) = (request.ClientId, ByteString.Empty))).Error == "");
        }
    }

    /// <summary>A partition waits a second for a session that it does not know yet.</summary>
    [Fact]
    public async Task C12_Publishes_of_an_ended_session_share_one_wait()
    {
        var client = await StanClient.ConnectAsync(await servers.ConnectAsync(servers[0]));
        var ended = ByteString.CopyFromUtf8(UniqueName.Next("ended"));

        var acks = Enumerable.Range(0, 300).Select(_ => client.TryPublishAsync("red.late", "x"u8, message => message.ConnId = ended)).ToList();

        Assert.All(
            await Task.WhenAll(acks).WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken),
            static ack => Assert.Equal("stan: invalid publish request", ack.Error));
    }

    [Fact]
    public async Task C12_Channel_outside_every_partition_gives_publishers_no_responders_and_subscribers_no_answer()
    {
        var nats = await servers.ConnectAsync(servers[0]);
        var client = await StanClient.ConnectAsync(nats);
        var answer = await nats.RequestAsync("_STAN.pub.test-cluster.green", client.NewMessage("green", "x"u8).ToByteArray());
        Assert.True(answer.IsNoResponders);
        await RequireSilenceAsync(nats, client.Subjects.SubRequests, new SubscriptionRequest
        {
            ClientId = client.Id, Subject = "green", Inbox = UniqueName.Inbox(), MaxInFlight = 1, AckWaitInSecs = 1,
        });
        await RequireSilenceAsync(nats, client.Subjects.UnsubRequests, new UnsubscribeRequest { ClientId = client.Id, Subject = "green", Inbox = "_INBOX.x" });

        // Nor does the subject of another channel let it in.
        await RequireSilenceAsync(nats, "_STAN.pub.test-cluster.red", client.NewMessage("green", "x"u8));
        Assert.DoesNotContain("green", (await ChannelsOfAsync(servers[0])).Concat(await ChannelsOfAsync(servers[1])));
    }

    [Fact]
    public async Task C13_Wildcard_subscription_is_answered_by_the_server_that_has_all_of_its_channels()
    {
        var nats = await servers.ConnectAsync(servers[1]);
        var client = await StanClient.ConnectAsync(nats);
        var family = "shared.a." + UniqueName.Next("x");
        var subscription = await client.SubscribeAsync(family + ".*", static request => request.MaxInFlight = 1);
        await client.PublishAsync(family + ".y", 1, 3);
        Assert.Equal([1ul, 2ul, 3ul], (await subscription.TakeAndAckAsync(3)).Select(static message => message.Sequence));
        Assert.Equal("", await subscription.UnsubscribeAsync());
        await RequireSilenceAsync(nats, client.Subjects.SubRequests, new SubscriptionRequest
        {
            ClientId = client.Id, Subject = "shared.*.one", Inbox = UniqueName.Inbox(), MaxInFlight = 1, AckWaitInSecs = 1,
        });
    }

    [Fact]
    public async Task C12_Client_that_is_not_known_is_refused_after_a_second()
    {
        var nats = await servers.ConnectAsync(servers[1]);
        var client = await StanClient.ConnectAsync(nats);
        var watch = Stopwatch.StartNew();
        (_, var subscribed) = await client.TrySubscribeAsync("red", static request => request.ClientId = "ghost");
        Assert.Equal("stan: invalid subscription request", subscribed.Error);
        var published =
            await client.TryPublishAsync("red", "x"u8, static message => (message.ClientId, message.ConnId) = ("ghost", ByteString.CopyFromUtf8("ghost")));
        Assert.Equal("stan: invalid publish request", published.Error);
        Assert.InRange(watch.Elapsed, TimeSpan.FromSeconds(2), Timeouts.Long);
    }

    [Fact]
    public async Task C12_Server_with_a_channel_that_another_one_serves_does_not_start()
    {
        var third = servers.Begin(["green", "shared.*.one"], 0, 1);
        Assert.Equal(1, await third.ExitAsync());
        Assert.Matches(@"\[FTL\] .*channel ""shared\.\*\.one"" causes conflict with channels on server ""N[A-Z0-9]{55}""", third.Log);

        // The others go on.
        var client = await StanClient.ConnectAsync(await servers.ConnectAsync(servers[0]));
        await client.PublishAsync("shared.b.one", "x");
    }

    [Fact]
    [Trait("Stage", "long")]
    public async Task C12_Of_two_servers_that_meet_later_and_share_a_channel_one_ends()
    {
        await using var own = new PartitionedServers();
        ServerProcess[] both = [await own.StartAsync(["red"]), await own.StartAsync(["green", "red"])];
        var bridge = await own.StartAsync(["yellow"], 0, 1);
        const string Conflict = "Partitioning error: channel \"red\" causes conflict with channels on server \"N";
        await Task.WhenAll(both.Select(static server => server.WaitForLogAsync(Conflict)));
        var goes = both.Single(IsLast);
        Assert.Equal(1, await goes.ExitAsync());
        await (await StanClient.ConnectAsync(await own.ConnectAsync(both.Single(server => server != goes)))).PublishAsync("red", "x");
        var client = await StanClient.ConnectAsync(await own.ConnectAsync(bridge));
        await client.PublishAsync("yellow", "x");
        await client.PublishAsync("red", "x");

        static bool IsLast(ServerProcess server) => !server.Log.Contains("that server has to go", StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Features", "O6")]
    public async Task C12_Other_servers_are_answered_in_the_protocol_of_NATS_Streaming()
    {
        var nats = await servers.ConnectAsync(servers[1]);
        var inbox = UniqueName.Inbox();
        var answers = nats.Subscribe(inbox);
        nats.Publish("_STAN.part.test-cluster", Control("server-x", [4, 0, .. "cyan"u8, 4, 0, .. "blue"u8]), inbox);
        CtrlMsg[] both = [CtrlMsg.Parser.ParseFrom((await answers.NextAsync()).Payload), CtrlMsg.Parser.ParseFrom((await answers.NextAsync()).Payload)];
        Assert.All(both, static answer => Assert.Equal(CtrlMsg.Types.Type.Partitioning, answer.MsgType));
        Assert.Equal(2, both.Select(static answer => answer.ServerID).Distinct().Count());
        Assert.Equal(["", "blue"], both.Select(static answer => answer.Data.ToStringUtf8()).Order());

        static byte[] Control(string server, byte[] list) =>
            new CtrlMsg { MsgType = CtrlMsg.Types.Type.Partitioning, ServerID = server, Data = ByteString.CopyFrom(list) }.ToByteArray();
    }

    [Fact]
    public async Task C12_Client_with_the_usual_permissions_cannot_report_a_conflict()
    {
        using var directory = new TemporaryDirectory();
        var url = $"nats://127.0.0.1:{FreePort.Find()}";
        await using var first = await ServerProcess.StartAsync(Launch(directory, "red", "-cluster", url));
        await using var eve = await NatsConnection.ConnectAsync(first.Port, user: "eve");
        var conflict = new CtrlMsg { MsgType = CtrlMsg.Types.Type.Partitioning, ServerID = "0", Data = ByteString.CopyFromUtf8("red") }.ToByteArray();
        eve.Subscribe("_STAN.part.test-cluster", question => eve.Publish(question.ReplyTo, conflict));
        await eve.RoundTripAsync();

        // Both servers ask when they meet, and the second is ready only after its check.
        await using var second = ServerProcess.Begin(Launch(directory, "blue", "-cluster", $"nats://127.0.0.1:{FreePort.Find()}", "-routes", url));
        await Eventually.HoldsAsync(() => Task.FromResult(!second.IsRunning || second.Log.Contains("Streaming Server is ready", StringComparison.Ordinal)));
        Assert.DoesNotContain("causes conflict", first.Log + second.Log, StringComparison.Ordinal);
        Assert.NotEmpty(eve.Errors);
    }

    [Fact]
    public async Task C12_Delayed_publish_reaches_a_channel_that_is_listed_by_name()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await ServerProcess.StartAsync(Launch(directory, "later", "-js"));
        await using var nats = await NatsConnection.ConnectAsync(server.Port, user: "ann");
        await nats.AskJetStreamAsync(
            "STREAM.CREATE.later", """{"name":"later","subjects":["later"],"allow_msg_schedules":true,"metadata":{"bayou.stan":"on"}}""");
        var client = await StanClient.ConnectAsync(nats);
        var subscription = await client.SubscribeAsync("later");

        Assert.False((await PublishAsync("later/0.1s")).IsNoResponders);
        Assert.Equal("x", (await subscription.NextAsync()).Data.ToStringUtf8());
        Assert.True((await PublishAsync("green/0.1s")).IsNoResponders);

        Task<NatsMessage> PublishAsync(string channel) =>
            nats.RequestAsync("_STAN.pub.test-cluster." + channel, client.NewMessage(channel, "x"u8).ToByteArray());
    }

    private static ServerLaunch Launch(TemporaryDirectory directory, string channel, params string[] flags)
    {
        var file = directory.File(channel + ".conf");
        File.WriteAllText(file, $$"""
            authorization { users: [ { user: ann, password: ann }, { user: eve, password: eve, permissions { publish: "_INBOX.>" } } ] }
            streaming { partitioning: true, store_limits { channels { {{channel}}: { } } } }
            """);
        return new ServerLaunch { Directory = directory.File(channel), Flags = ["-c", file, .. flags] };
    }

    private static async Task<string[]> ChannelsOfAsync(ServerProcess server) =>
        (await StreamingPage.GetAsync(server, "channelsz")).TryGetProperty("names", out var names)
            ? [.. names.EnumerateArray().Select(static name => name.GetString()!)]
            : [];

    private static async Task RequireSilenceAsync(NatsConnection nats, string subject, IMessage request) =>
        await Assert.ThrowsAsync<TimeoutException>(() => nats.RequestAsync(subject, request.ToByteArray(), 2 * Timeouts.Silence));
}
