using System.Diagnostics;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Google.Protobuf;
using Xunit;

namespace Bayou.ClusterTests.Failover;

/// <summary>A cluster without a majority as clients see it (rows H5, W27 and W28), and after the majority is back.</summary>
[Collection(ThreeNodes.Collection)]
[Trait("Features", "W27 W28 H5")]
[Trait("Stage", "extended")]
public sealed class LostMajorityTests(ThreeNodes nodes, ITestOutputHelper output)
{
    /// <summary>Error of NATS Streaming for an operation that its leader could not complete.</summary>
    private const string LeadershipLost = "leadership lost while committing log";

    /// <summary>Time limit, far above the seconds that Bayou needs, since the machine may be busy.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(20);

    [Fact]
    public async Task Requests_get_an_error_then_no_responders_and_go_on_when_a_node_returns()
    {
        var cluster = await nodes.GetAsync();
        var channels = await ThreeNodes.OpenChannelsAsync(cluster, 2);
        var last = cluster.Nodes[0];
        await using var connection = await NatsConnection.ConnectAsync([last.Endpoint]);
        await using var newcomers = await NatsConnection.ConnectAsync([last.Endpoint]);
        var client = await StanClient.ConnectAsync(connection);
        await client.PublishAsync(channels[0], "before");
        var subscription = await client.SubscribeAsync(channels[0]);
        await subscription.TakeAndAckAsync(2);
        await Task.WhenAll(cluster.Except(last).Select(static node => node.KillAsync()));

        // Requests under way when the majority is lost get an answer, with the error text of NATS Streaming. A connect may come so late that there are no
        // responders any more.
        var begun = Stopwatch.GetTimestamp();
        var connect = newcomers.RequestAsync(StanClient.Discover, NewConnect().ToByteArray(), Limit);
        Assert.Equal(LeadershipLost, (await client.TryPublishAsync(channels[0], "without"u8).WaitAsync(Limit, TestContext.Current.CancellationToken)).Error);
        output.WriteLine($"Publish refused after {Stopwatch.GetElapsedTime(begun).TotalSeconds:F1} s");
        var answer = await connect;
        output.WriteLine(
            $"Connect answered within {Stopwatch.GetElapsedTime(begun).TotalSeconds:F1} s, {(answer.IsNoResponders ? "no responders" : "refused")}");
        if (!answer.IsNoResponders)
        {
            Assert.Equal(LeadershipLost, ConnectResponse.Parser.ParseFrom(answer.Payload).Error);
        }

        await WaitAsync(connection, static answer => answer.IsNoResponders);
        output.WriteLine($"Withdrawn after {Stopwatch.GetElapsedTime(begun).TotalSeconds:F1} s");
        string[] subjects =
        [
            StanClient.Discover, client.Subjects.SubRequests, client.Subjects.UnsubRequests, client.Subjects.SubCloseRequests, client.Subjects.CloseRequests,
        ];
        foreach (var subject in subjects)
        {
            Assert.True((await connection.RequestAsync(subject, [])).IsNoResponders, subject);
        }

        // Clients ignore "no responders" for a publish, so they get the error in the pub ack.
        Assert.Equal(LeadershipLost, (await client.TryPublishAsync(channels[0], "again"u8).WaitAsync(Limit, TestContext.Current.CancellationToken)).Error);

        // Core NATS and pings continue, so that the client is still there when the cluster is back.
        Assert.Empty((await client.PingAsync()).Payload);

        await cluster.Nodes[1].StartAsync();
        await WaitAsync(connection, static answer => !answer.IsNoResponders);
        begun = Stopwatch.GetTimestamp();
        await RepeatAsync(async () => (await client.TryPublishAsync(channels[0], "after"u8)).Error);
        output.WriteLine($"Publish accepted {Stopwatch.GetElapsedTime(begun).TotalSeconds:F1} s after the second node was found");
        var message = await subscription.NextAsync();
        while (message.Data.ToStringUtf8() != "after")
        {
            message = await subscription.NextAsync();
        }

        await RepeatAsync(async () => (await StanClient.TryConnectAsync(newcomers, UniqueName.Next("client"))).Response.Error);
        await RepeatAsync(async () => (await client.TrySubscribeAsync(channels[1])).Response.Error);
        output.WriteLine($"Everything served {Stopwatch.GetElapsedTime(begun).TotalSeconds:F1} s after the second node was found");
        Assert.False(connection.Closed.IsCompleted);
        Assert.Empty((await client.PingAsync()).Payload);
        await client.CloseAsync();
    }

    private static ConnectRequest NewConnect() => new() { ClientId = UniqueName.Next("client"), HeartbeatInbox = UniqueName.Inbox(), Protocol = 1 };

    /// <summary>Looks for the server as clients do, until the answer is the expected one.</summary>
    private static async Task WaitAsync(NatsConnection connection, Predicate<NatsMessage> isWanted)
    {
        var begun = Stopwatch.GetTimestamp();
        while (!isWanted(await connection.RequestAsync(StanClient.Discover, [])))
        {
            Assert.InRange(Stopwatch.GetElapsedTime(begun), TimeSpan.Zero, Timeouts.Long);
        }
    }

    /// <summary>Repeats a request until it has no error; every error must be that of a lost leader.</summary>
    private static async Task RepeatAsync(Func<Task<string>> request)
    {
        var begun = Stopwatch.GetTimestamp();
        for (var error = await request(); error.Length > 0; error = await request())
        {
            Assert.Equal(LeadershipLost, error);
            Assert.InRange(Stopwatch.GetElapsedTime(begun), TimeSpan.Zero, Timeouts.Long);
        }
    }
}
