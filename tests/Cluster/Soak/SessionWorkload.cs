using System.Net.Sockets;
using Bayou.Checker;
using Bayou.ClusterTests.Chaos.Workloads;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;

namespace Bayou.ClusterTests.Soak;

/// <summary>Clients of core NATS and NATS Streaming that come, do a little and go. They use servers that are not restarted.</summary>
internal sealed class SessionWorkload() : Workload("sessions, channels and core NATS")
{
    /// <summary>Channels with this prefix go when they are not used; others keep their newest messages.</summary>
    public const string Limits = """store_limits { max_channels: 0, max_msgs: 10000, channels { "brief.*": { max_inactivity: "30s" } } }""";

    private const int Messages = 200;

    protected override async Task RoundAsync(Random random)
    {
        try
        {
            await using var one = await NatsConnection.ConnectAsync([Surroundings.Cluster.Nodes[0].Endpoint]);
            await using var other = await NatsConnection.ConnectAsync([Surroundings.Cluster.Nodes[1].Endpoint]);
            var (publisher, subscriber) = (await StanClient.ConnectAsync(one), await StanClient.ConnectAsync(other));
            var channel = random.Next(2) == 0 ? UniqueName.Next("brief.channel") : $"lasting{random.Next(5)}";
            var (durable, group) = (random.Next(2) == 0 ? "durable" : "", random.Next(2) == 0 ? UniqueName.Next("group") : "");
            var subscription = await subscriber.SubscribeAsync(channel, request => (request.DurableName, request.QGroup) = (durable, group));
            var plain = other.Subscribe(UniqueName.Next("subject"));
            await publisher.PublishAsync(channel, 1, Messages);
            await subscription.TakeAndAckAsync(Messages);
            for (var i = 0; i < Messages; i++)
            {
                one.Publish(plain.Subject, "x"u8);
                await plain.NextAsync();
            }

            await subscription.UnsubscribeAsync();
            await subscriber.CloseAsync();
            await publisher.CloseAsync();
        }
        catch (Exception exception) when (exception is InvalidOperationException or IOException or SocketException)
        {
            Surroundings.Find(Anomaly.Unavailable, exception.Message);
        }
    }
}
