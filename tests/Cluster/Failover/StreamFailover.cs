using System.Diagnostics;
using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;

namespace Bayou.ClusterTests.Failover;

/// <summary>The pauses that the loss of a stream's leader costs its publisher and its consumer. Needs only JetStream, so nats-server can be measured.</summary>
internal sealed record StreamFailover(TimeSpan Publisher, TimeSpan Consumer)
{
    public const string Stream = "steady";

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LeaderPause = TimeSpan.FromMilliseconds(300);

    /// <summary>Ends the server that leads the stream and its consumer, while the two others have a client each; then starts it again.</summary>
    public static async Task<StreamFailover> RunAsync(ChaosCluster cluster, Func<ClusterNode, Task> end, PullHabit habit)
    {
        var name = await AwaitLeaderAsync(cluster, $"STREAM.INFO.{Stream}");
        var (leader, others) = (cluster.Nodes.Single(node => node.Name == name), cluster.Nodes.Where(node => node.Name != name).ToList());
        await using var connection = await NatsConnection.ConnectAsync([others[0].Endpoint]);
        await using var consumer = await SteadyConsumer.StartAsync(others[1], Stream, habit);
        await MoveConsumerAsync(cluster, connection, consumer.Name, leader.Name);

        var (inbox, acks) = (UniqueName.Inbox(), new DeliveryPauses());
        connection.Subscribe(inbox, answer =>
        {
            if (!answer.IsNoResponders && answer.Payload.AsSpan().IndexOf("\"error\""u8) < 0)
            {
                acks.NoteDelivery();
            }
        });
        using var timer = new PeriodicTimer(Pause);
        var publishing = PublishAsync();
        await FlowAsync();
        await end(leader);
        await FlowAsync();
        timer.Dispose();
        await publishing;

        // The consumer's deletion needs a leader of the metadata, as this request does.
        await cluster.RestoreAsync();
        await AwaitLeaderAsync(cluster, $"CONSUMER.INFO.{Stream}.{consumer.Name}");
        return new(acks.Longest, consumer.Pauses.Longest);

        // A few acks and deliveries may have been on their way when the leader ended. Twenty in a row come from the next one.
        async Task FlowAsync()
        {
            for (var i = 0; i < 20; i++)
            {
                await Task.WhenAll(acks.NextAsync(), consumer.Pauses.NextAsync());
            }
        }

        async Task PublishAsync()
        {
            while (await timer.WaitForNextTickAsync())
            {
                connection.Publish(Stream, "steady"u8, inbox);
            }
        }
    }

    /// <summary>A consumer of nats-server has a leader of its own. One of Bayou is led with its stream.</summary>
    private static async Task MoveConsumerAsync(ChaosCluster cluster, NatsConnection connection, string consumer, string server)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while (await AwaitLeaderAsync(cluster, $"CONSUMER.INFO.{Stream}.{consumer}") != server)
        {
            await StreamApi.StepDownAsync(connection, $"CONSUMER.LEADER.STEPDOWN.{Stream}.{consumer}", server);
            await Task.Delay(LeaderPause, timeout.Token);
        }
    }

    /// <summary>The name of the leader, once all replicas are current.</summary>
    private static async Task<string> AwaitLeaderAsync(ChaosCluster cluster, string request)
    {
        await using var connection = await NatsConnection.ConnectAsync(cluster.Servers());
        for (var begun = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(begun) < Timeouts.Long; await Task.Delay(LeaderPause))
        {
            using var info = await StreamApi.AskAsync(connection, request, request: null);
            if (info.RootElement.TryGetProperty("cluster", out var group) && group.TryGetProperty("leader", out var leader)
                && group.TryGetProperty("replicas", out var replicas)
                && replicas.EnumerateArray().Count(static one => one.GetProperty("current").GetBoolean()) == cluster.Nodes.Count - 1)
            {
                return leader.GetString()!;
            }
        }

        throw new TimeoutException($"{request} shows no leader with current replicas.");
    }
}
