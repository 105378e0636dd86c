using System.Diagnostics;
using System.Text.Json;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Google.Protobuf;
using Xunit;

namespace Bayou.ClusterTests.Failover;

/// <summary>
/// Failures of nodes as clients see them. Limits are wide, since the machine may be busy; the command <c>failover</c> of this program measures.
/// </summary>
[Collection(ThreeNodes.Collection)]
[Trait("Features", "H3")]
public sealed class FailoverTests(ThreeNodes nodes, ITestOutputHelper output)
{
    private const int Rounds = 2;
    private const int Channels = 6;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(20);

    [Fact]
    [Trait("Features", "H9")]
    public async Task Killed_leader_is_replaced_and_channels_led_elsewhere_see_no_error()
    {
        var cluster = await nodes.GetAsync();
        var channels = await ThreeNodes.OpenChannelsAsync(cluster, Channels);
        for (var i = 0; i < Rounds; i++)
        {
            var round = await FailoverRound.RunAsync(cluster, channels, static node => node.KillAsync());
            output.WriteLine(round.ToString());
            Assert.InRange(round.Takeover, TimeSpan.Zero, Limit);
            Assert.Empty(round.RefusalsElsewhere);
        }
    }

    [Fact]
    [Trait("Features", "H4")]
    [Trait("Stage", "extended")]
    public async Task Leader_that_stops_hands_over_and_no_publish_fails()
    {
        var cluster = await nodes.GetAsync();
        var channels = await ThreeNodes.OpenChannelsAsync(cluster, Channels);
        for (var i = 0; i < Rounds; i++)
        {
            var round = await FailoverRound.RunAsync(cluster, channels, static node => node.StopAsync());
            output.WriteLine(round.ToString());
            Assert.InRange(round.Takeover, TimeSpan.Zero, Limit);
            Assert.Empty(round.Refusals);
            Assert.Empty(round.RefusalsElsewhere);
        }
    }

    /// <summary>The other servers stand still until the stop has begun, so no publish can have been answered before.</summary>
    [Fact]
    [Trait("Stage", "long")]
    public async Task Server_that_stops_answers_the_publishes_of_its_own_streaming_clients()
    {
        const int count = 100;
        var cluster = await nodes.GetAsync();
        var channel = (await ThreeNodes.OpenChannelsAsync(cluster, 1))[0];
        var leader = cluster.LeaderOf(channel);
        await using var connection = await ServerCluster.ConnectAsync([leader, .. cluster.Except(leader)]);
        var client = await StanClient.ConnectAsync(connection);
        await client.PublishAsync(channel, "second");
        var (process, others) = (leader.Process, cluster.Except(leader).Select(static node => node.Process).ToList());
        others.ForEach(static other => other.Freeze());
        var acks = Enumerable.Range(0, count).Select(_ => client.TryPublishAsync(channel, "x"u8)).ToList();
        await connection.RoundTripAsync();
        var stopping = leader.StopAsync();
        await process.WaitForLogAsync("Shutting down");
        others.ForEach(static other => other.Thaw());
        Assert.All(await Task.WhenAll(acks), static ack => Assert.Empty(ack.Error));
        Assert.Equal(0, await stopping);
        await cluster.Running.First().Process.WaitForPageAsync(
            $"streaming/channelsz?channel={channel}", static page => page.GetProperty("msgs").GetInt32() == count + 2);
    }

    /// <summary>The channel is also a stream, which has a consumer.</summary>
    [Fact]
    public async Task Messages_that_were_acknowledged_just_before_their_leader_stops_do_not_come_again()
    {
        const int count = 5;
        const string durable = "durable";
        var cluster = await nodes.GetAsync();
        var channel = (await ThreeNodes.OpenChannelsAsync(cluster, 1))[0];
        var leader = cluster.LeaderOf(channel);
        await using var connection = await ServerCluster.ConnectAsync(cluster.Except(leader).First());
        var client = await StanClient.ConnectAsync(connection);
        await client.PublishAsync(channel, 2, count);
        var subscription = await client.SubscribeAsync(channel, static request => request.DurableName = durable);
        await subscription.TakeAsync(count);
        var inbox = connection.Subscribe(UniqueName.Inbox());
        var config = new { durable_name = durable, ack_policy = "explicit", deliver_subject = inbox.Subject };
        await connection.RequestAsync(
            $"$JS.API.CONSUMER.DURABLE.CREATE.{channel}.{durable}", JsonSerializer.SerializeToUtf8Bytes(new { stream_name = channel, config }));
        for (ulong sequence = 1; sequence <= count; sequence++)
        {
            connection.Publish((await inbox.NextAsync()).ReplyTo, []);
            subscription.Ack(sequence);
        }

        await connection.RoundTripAsync();
        Assert.Equal(0, await leader.StopAsync());
        var info = await connection.RequestAsync($"$JS.API.CONSUMER.INFO.{channel}.{durable}", []);
        Assert.Equal(0, JsonElement.Parse(info.Payload).GetProperty("num_ack_pending").GetInt32());
        await client.PublishAsync(channel, "last");
        Assert.Empty(await subscription.CloseAsync());
        subscription = await client.SubscribeAsync(channel, static request => request.DurableName = durable);
        Assert.Equal("last", (await subscription.NextAsync()).Data.ToStringUtf8());
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Cluster_killed_as_a_whole_serves_core_NATS_with_its_first_node_and_comes_back_with_everything()
    {
        const int count = 200;
        var cluster = await nodes.GetAsync();
        var channel = (await ThreeNodes.OpenChannelsAsync(cluster, 1))[0];
        await using (var connection = await ServerCluster.ConnectAsync(cluster.Nodes))
        {
            var client = await StanClient.ConnectAsync(connection);
            await client.PublishAsync(channel, 1, count);
        }

        await Task.WhenAll(cluster.Nodes.Select(static node => node.KillAsync()));
        var alone = cluster.Nodes[0];
        await alone.BeginAgainAsync();
        await alone.Process.WaitForLogAsync("Cluster has no majority");
        await using (var connection = await ServerCluster.ConnectAsync(alone))
        {
            await connection.RoundTripAsync();
            var connect = new ConnectRequest { ClientId = UniqueName.Next("client"), HeartbeatInbox = UniqueName.Inbox(), Protocol = 1 };
            Assert.True((await connection.RequestAsync(StanClient.Discover, connect.ToByteArray())).IsNoResponders);
        }

        var begun = Stopwatch.GetTimestamp();
        await cluster.RestoreAsync();
        output.WriteLine($"Ready after {Stopwatch.GetElapsedTime(begun).TotalSeconds:F1} s");
        foreach (var node in cluster.Nodes)
        {
            // No client has used the channel since the restart, so it has no leader yet that could count its messages.
            await node.Process.WaitForPageAsync($"streaming/channelsz?channel={channel}", static page => page.GetProperty("msgs").GetInt32() == count + 1);
        }

        foreach (var node in cluster.Nodes)
        {
            await using var connection = await ServerCluster.ConnectAsync(node);
            var reader = await StanClient.ConnectAsync(connection);
            var messages = await (await reader.SubscribeAsync(channel)).TakeAndAckAsync(count + 1);
            Assert.Equal(["first", .. Enumerable.Range(1, count).Select(static i => i.ToString())],
                messages.Select(static message => message.Data.ToStringUtf8()));
        }

        output.WriteLine($"Complete on every node after {Stopwatch.GetElapsedTime(begun).TotalSeconds:F1} s");
    }

    [Fact]
    public async Task Publish_is_known_by_its_id_when_its_message_was_acknowledged_and_the_leader_is_killed()
    {
        var cluster = await nodes.GetAsync();
        await using var connection = await ServerCluster.ConnectAsync(cluster.Nodes);
        var jobs = await WorkQueue.CreateAsync(connection, replicas: 3);
        Assert.Equal(1ul, await jobs.PublishAsync("one"));
        await jobs.EmptyAsync();
        await cluster.LeaderOf($"*{jobs.Name}").KillAsync();
        Assert.Equal(1ul, await jobs.PublishAsync("one"));
        Assert.Equal(2ul, await jobs.PublishAsync("two"));
    }

    [Fact]
    [Trait("Features", "D40")]
    public async Task Subscription_goes_on_with_its_inbox_when_the_leader_is_killed_and_repeats_are_flagged()
    {
        var cluster = await nodes.GetAsync();
        var channel = (await ThreeNodes.OpenChannelsAsync(cluster, 1))[0];
        var leader = cluster.LeaderOf(channel);
        await using var connection = await ServerCluster.ConnectAsync(cluster.Except(leader).First());
        var client = await StanClient.ConnectAsync(connection);
        var subscription = await client.SubscribeAsync(channel, static request => request.AckWaitInSecs = 1);
        Assert.False((await subscription.NextAsync()).Redelivered);
        await client.PublishAsync(channel, "second");
        var second = await subscription.NextAsync();
        while (second.Sequence != 2)
        {
            second = await subscription.NextAsync();
        }

        subscription.Ack(2);
        await connection.RoundTripAsync();

        // Acknowledgements reach the other replicas a moment later; the first message was never acknowledged at all.
        await leader.KillAsync();
        var repeated = await subscription.NextAsync();
        while (repeated.Sequence != 1)
        {
            repeated = await subscription.NextAsync();
        }

        Assert.True(repeated.Redelivered);
        subscription.Ack(1);
        await client.PublishAsync(channel, "third");
        var third = await subscription.NextAsync();
        while (third.Sequence != 3)
        {
            Assert.True(third.Redelivered, $"Message {third.Sequence} came again as if it were new.");
            third = await subscription.NextAsync();
        }

        Assert.Equal("third", third.Data.ToStringUtf8());
    }
}
