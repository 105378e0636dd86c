using System.Text.Json;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ClusterTests.Failover;

/// <summary>Clients at different servers that create one JetStream consumer at once, as the instances of a service do when they start.</summary>
[Collection(ThreeNodes.Collection)]
public sealed class ConsumerCreationTests(ThreeNodes nodes)
{
    private const int Rounds = 5;
    private const int NameInUse = 10013;

    [Fact]
    public async Task One_of_the_clients_that_create_a_consumer_has_it_and_the_others_are_told()
    {
        var cluster = await nodes.GetAsync();
        var clients = await Task.WhenAll(Enumerable.Range(0, 9).Select(i => ServerCluster.ConnectAsync(cluster.Nodes[i % cluster.Nodes.Count])));
        var stream = UniqueName.Next("shared");
        await AskAsync(clients[0], "STREAM.CREATE." + stream, new { name = stream, num_replicas = 3 });
        for (var round = 0; round < Rounds; round++)
        {
            var name = $"service-{round}";
            var answers = await Task.WhenAll(clients.Select(client => CreateAsync(client, stream, name)));
            Assert.Equal([null, .. Enumerable.Repeat<int?>(NameInUse, clients.Length - 1)], answers.Order());
        }

        await AskAsync(clients[0], "STREAM.DELETE." + stream, body: null);
        foreach (var client in clients)
        {
            await client.DisposeAsync();
        }
    }

    [Fact]
    public async Task New_consumer_of_a_replicated_stream_is_announced_with_its_leader()
    {
        await using var client = await ServerCluster.ConnectAsync((await nodes.GetAsync()).Nodes[0]);
        var stream = UniqueName.Next("led");
        await AskAsync(client, "STREAM.CREATE." + stream, new { name = stream, num_replicas = 3 });
        var elections = client.Subscribe($"$JS.EVENT.ADVISORY.CONSUMER.LEADER_ELECTED.{stream}.c");

        Assert.Null(await CreateAsync(client, stream, "c"));

        var advisory = JsonElement.Parse((await elections.NextAsync()).Payload);
        Assert.NotEmpty(advisory.GetProperty("leader").GetString()!);
        Assert.Equal(2, advisory.GetProperty("replicas").GetArrayLength());
        await AskAsync(client, "STREAM.DELETE." + stream, body: null);
    }

    /// <summary>Subscribes to a subject of its own, and creates the consumer for it; returns the number of the error, or null.</summary>
    private static Task<int?> CreateAsync(NatsConnection client, string stream, string name)
    {
        var address = client.Subscribe(UniqueName.Inbox(), queue: name).Subject;
        var config = new { durable_name = name, ack_policy = "explicit", deliver_group = name, deliver_subject = address };
        return AskAsync(client, $"CONSUMER.DURABLE.CREATE.{stream}.{name}", new { stream_name = stream, config });
    }

    private static async Task<int?> AskAsync(NatsConnection client, string request, object? body)
    {
        var answer = await client.RequestAsync("$JS.API." + request, body is null ? [] : JsonSerializer.SerializeToUtf8Bytes(body));
        return JsonElement.Parse(answer.Payload).TryGetProperty("error", out var error) ? error.GetProperty("err_code").GetInt32() : null;
    }
}
