using System.Text.Json;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ClusterTests.Failover;

/// <summary>Messages of JetStream on their way through servers that do not lead the stream.</summary>
[Collection(ThreeNodes.Collection)]
[Trait("Stage", "extended")]
public sealed class PushedStreamTests(ThreeNodes nodes)
{
    private const int Count = 64;
    private const int MessageBytes = 100_000;

    /// <summary>A consumer goes on after ten seconds even if it hears nothing of its client.</summary>
    private static readonly TimeSpan PauseWithoutAnswer = TimeSpan.FromSeconds(10);

    /// <summary>Objects are read in this way.</summary>
    [Fact]
    public async Task Clients_with_flow_control_read_on_without_pauses_at_each_server()
    {
        var cluster = await nodes.GetAsync();
        var stream = UniqueName.Next("large");
        await using var publisher = await ServerCluster.ConnectAsync(cluster.Nodes);
        await AskAsync(publisher, "STREAM.CREATE." + stream, new { name = stream, subjects = new[] { stream }, num_replicas = 3 });
        var message = new byte[MessageBytes];
        await Task.WhenAll(Enumerable.Range(0, Count).Select(_ => publisher.RequestAsync(stream, message)));
        await Task.WhenAll(cluster.Nodes.Select(node => ReadAsync(node, stream)));
        await AskAsync(publisher, "STREAM.DELETE." + stream, body: null);
    }

    /// <summary>One of the killed servers leads the metadata.</summary>
    [Fact]
    [Trait("Stage", "long")]
    public async Task Streams_are_managed_at_the_first_try_just_after_a_server_was_killed()
    {
        for (var victim = 0; victim < 3; victim++)
        {
            var cluster = await nodes.GetAsync();
            var (deleted, updated, created) = (UniqueName.Next("brief"), UniqueName.Next("brief"), UniqueName.Next("brief"));
            await using var client = await ServerCluster.ConnectAsync(cluster.Except(cluster.Nodes[victim]).First());
            await AskAsync(client, "STREAM.CREATE." + deleted, new { name = deleted, num_replicas = 3 });
            await AskAsync(client, "STREAM.CREATE." + updated, new { name = updated, num_replicas = 3 });
            await cluster.Nodes[victim].KillAsync();
            await Task.WhenAll(
                AskAsync(client, "STREAM.DELETE." + deleted, body: null),
                AskAsync(client, "STREAM.UPDATE." + updated, new { name = updated, num_replicas = 3, max_msgs = 10 }),
                AskAsync(client, "STREAM.CREATE." + created, new { name = created, num_replicas = 3 }));
        }
    }

    private static async Task ReadAsync(ClusterNode node, string stream)
    {
        await using var client = await ServerCluster.ConnectAsync(node);
        var messages = client.Subscribe(UniqueName.Inbox());
        var config = new
        {
            deliver_subject = messages.Subject,
            ack_policy = "none",
            max_deliver = 1,
            mem_storage = true,
            flow_control = true,
            idle_heartbeat = 30_000_000_000,
        };
        await AskAsync(client, "CONSUMER.CREATE." + stream, new { stream_name = stream, config });
        for (var read = 0; read < Count;)
        {
            var next = await messages.NextOrNullAsync(PauseWithoutAnswer / 2);
            Assert.True(next is not null, $"Nothing came to the client of {node.Name} after {read} messages.");
            if (next.Payload.Length > 0)
            {
                read++;
            }
            else if (next.ReplyTo.Length > 0)
            {
                client.Publish(next.ReplyTo, []);
            }
        }
    }

    private static async Task AskAsync(NatsConnection client, string request, object? body)
    {
        var answer = await client.RequestAsync("$JS.API." + request, body is null ? [] : JsonSerializer.SerializeToUtf8Bytes(body));
        Assert.False(JsonElement.Parse(answer.Payload).TryGetProperty("error", out var error), $"{error}");
    }
}
