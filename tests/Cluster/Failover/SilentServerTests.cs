using System.Text;
using System.Text.Json;
using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ClusterTests.Failover;

/// <summary>Streams whose servers stand still or restart, as clients of JetStream see them.</summary>
[Collection(ThreeNodes.Collection)]
[Trait("Stage", "extended")]
public sealed class SilentServerTests(ThreeNodes nodes)
{
    private const int Unavailable = 10008;

    private readonly string _stream = UniqueName.Next("silent");

    /// <summary>The first publish is in the log of the leader, which may be elected again.</summary>
    [Fact]
    public async Task Publish_that_is_refused_for_lack_of_a_majority_is_not_stored()
    {
        var cluster = await nodes.GetAsync();
        await using (var creator = await ServerCluster.ConnectAsync(cluster.Nodes))
        {
            using var created = await StreamApi.AskAsync(
                creator, "STREAM.CREATE." + _stream, new { name = _stream, num_replicas = 3, allow_batched = true });
            await creator.RequestAsync(_stream, "before"u8);
        }

        var leader = cluster.LeaderOf($"*{_stream}");
        await using var client = await ServerCluster.ConnectAsync(leader);
        var answers = client.Subscribe(UniqueName.Inbox());
        var batchAnswers = client.Subscribe($"{UniqueName.Inbox()}.batch.10.fail.1.2.$FI");
        var followers = cluster.Except(leader).ToList();
        try
        {
            followers.ForEach(static node => node.Process.Freeze());
            client.Publish(_stream, "under way"u8, answers.Subject);
            client.Publish(_stream, "in a fast batch"u8, batchAnswers.Subject);
            await leader.Process.WaitForPageAsync("/bayou/summary", static page => page.GetProperty("unavailable").GetInt32() > 0);
            Assert.Equal(Unavailable, ErrorIn(await client.RequestAsync(_stream, "refused"u8)));
        }
        finally
        {
            // Servers that go on after a pause would give their leaderships away during the next tests.
            await Task.WhenAll(followers.Select(static node => node.KillAsync()));
        }

        var (first, ofBatch) = (answers.TakeOrNull(), batchAnswers.TakeOrNull());
        await nodes.GetAsync();
        var stored = new List<string>();
        await StreamApi.ReplayAsync(leader.Endpoint, _stream, (_, payload) => stored.Add(Encoding.UTF8.GetString(payload.Span)));
        Assert.DoesNotContain("refused", stored);
        Assert.False(first is not null && stored.Contains("under way"), first?.Text);
        Assert.False(ofBatch is not null && stored.Contains("in a fast batch"), ofBatch?.Text);
        using var _ = await StreamApi.AskAsync(client, "STREAM.DELETE." + _stream, request: null);
    }

    [Fact]
    public async Task Push_consumers_go_on_for_clients_of_a_gateway_after_all_servers_have_restarted()
    {
        var cluster = await nodes.GetAsync();
        using var directory = new TemporaryDirectory();
        await using var gateway = nodes.PrepareGateway(directory);
        await gateway.StartAsync();
        await using var client = await ServerCluster.ConnectAsync(gateway);
        var staying = client.Subscribe($"to.{_stream}1");
        await CreatePushedAsync(client, _stream + "1");
        await CreatePushedAsync(client, _stream + "2");
        await staying.NextAsync();

        await Task.WhenAll(cluster.Nodes.Select(static node => node.KillAsync()));
        await client.RoundTripAsync();
        var (again, late) = (client.Subscribe(staying.Subject), $"to.{_stream}2");
        await nodes.GetAsync();
        Assert.Equal(("job", "job"), ((await again.NextAsync()).Text, (await client.Subscribe(late).NextAsync()).Text));
        foreach (var stream in (string[])[_stream + "1", _stream + "2"])
        {
            using var _ = await StreamApi.AskAsync(client, "STREAM.DELETE." + stream, request: null);
        }
    }

    /// <summary>Orleans sends all calls of a grain through the same server, so only one of the three holds up this request.</summary>
    [Fact]
    [Trait("Stage", "long")]
    public async Task Gateway_avoids_a_server_that_hangs()
    {
        foreach (var node in (await nodes.GetAsync()).Nodes)
        {
            await nodes.GetAsync();
            using var directory = new TemporaryDirectory();
            await using var gateway = nodes.PrepareGateway(directory);
            await gateway.StartAsync();
            await using var client = await ServerCluster.ConnectAsync(gateway);
            using var before = await StreamApi.AskAsync(client, "STREAM.NAMES", request: null);
            try
            {
                node.Process.Freeze();
                using var after = await StreamApi.AskAsync(client, "STREAM.NAMES", request: null);
            }
            finally
            {
                await node.KillAsync();
            }
        }
    }

    private static async Task CreatePushedAsync(NatsConnection client, string stream)
    {
        await StreamApi.CreateAsync(client, stream, replicas: 3);
        await client.RequestAsync(stream, "job"u8);
        var config = new { durable_name = "c", deliver_subject = $"to.{stream}", ack_policy = "explicit", ack_wait = 2_000_000_000 };
        using var _ = await StreamApi.AskAsync(client, $"CONSUMER.CREATE.{stream}.c", new { stream_name = stream, config });
    }

    private static int? ErrorIn(NatsMessage answer)
    {
        using var json = JsonDocument.Parse(answer.Payload);
        return StreamApi.ErrorOf(json);
    }
}
