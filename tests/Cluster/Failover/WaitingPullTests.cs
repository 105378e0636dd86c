using System.Diagnostics;
using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ClusterTests.Failover;

/// <summary>Pulls without an expiry that wait at a leader when it is lost.</summary>
[Collection(ThreeNodes.Collection)]
public sealed class WaitingPullTests(ThreeNodes nodes)
{
    private readonly string _stream = UniqueName.Next("pulled");

    [Fact]
    public Task Pulls_through_followers_are_told_of_a_killed_leader() => CheckAsync(replicas: 3, static leader => leader.KillAsync());

    [Fact]
    [Trait("Stage", "extended")]
    public Task Pulls_through_servers_without_a_replica_are_told_when_the_killed_leader_is_back() => CheckAsync(replicas: 1, async leader =>
    {
        await leader.KillAsync();
        await nodes.GetAsync();
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Stage", "extended")]
    public async Task Pulls_through_a_gateway_are_told_of_a_lost_leader(bool isSilent)
    {
        await nodes.GetAsync();
        using var directory = new TemporaryDirectory();
        await using var gateway = nodes.PrepareGateway(directory);
        await gateway.StartAsync();
        ClusterNode? frozen = null;
        try
        {
            await CheckAsync(replicas: 3, leader => isSilent ? FreezeAsync(leader) : leader.KillAsync(), gateway);
        }
        finally
        {
            await (frozen?.KillAsync() ?? Task.CompletedTask);
        }

        Task FreezeAsync(ClusterNode leader)
        {
            frozen = leader;
            leader.Process.Freeze();
            return Task.CompletedTask;
        }
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Pull_goes_on_waiting_when_another_server_is_killed()
    {
        var cluster = await nodes.GetAsync();
        ClusterNode[] others = [.. cluster.Except(await CreateAsync(cluster, replicas: 1))];
        await using var client = await ServerCluster.ConnectAsync(others[0]);
        var pull = await PullAsync(client);

        await others[1].KillAsync();
        await nodes.GetAsync();
        await client.RequestAsync(_stream, "job"u8);

        Assert.Equal("job", (await pull.NextAsync()).Text);
        using var _ = await StreamApi.AskAsync(client, "STREAM.DELETE." + _stream, request: null);
    }

    /// <summary>Creates the stream and its consumer, and returns their leader.</summary>
    private async Task<ClusterNode> CreateAsync(ServerCluster cluster, int replicas)
    {
        await using var creator = await ServerCluster.ConnectAsync(cluster.Nodes);
        await StreamApi.CreateAsync(creator, _stream, replicas);
        var config = new { durable_name = "c", ack_policy = "explicit" };
        using var created = await StreamApi.AskAsync(creator, $"CONSUMER.CREATE.{_stream}.c", new { stream_name = _stream, config });
        return cluster.LeaderOf($"*{_stream}");
    }

    private async Task CheckAsync(int replicas, Func<ClusterNode, Task> lose, ClusterNode? gateway = null)
    {
        var cluster = await nodes.GetAsync();
        var leader = await CreateAsync(cluster, replicas);
        await using var first = await ServerCluster.ConnectAsync(cluster.Except(leader).First());
        await using var second = await ServerCluster.ConnectAsync(gateway ?? cluster.Except(leader).Last());
        NatsSubscription[] pulls = [await PullAsync(first), await PullAsync(second)];

        var begun = Stopwatch.GetTimestamp();
        await lose(leader);

        foreach (var pull in pulls)
        {
            Assert.StartsWith("NATS/1.0 409 Leadership Change", (await pull.NextAsync()).Headers, StringComparison.Ordinal);
            TestContext.Current.TestOutputHelper?.WriteLine($"Told after {Stopwatch.GetElapsedTime(begun)}");
        }

        using var _ = await StreamApi.AskAsync(first, "STREAM.DELETE." + _stream, request: null);
    }

    /// <summary>Returns the inbox of a new pull, once the leader has taken it: the pulls of a connection are passed on one after the other.</summary>
    private async Task<NatsSubscription> PullAsync(NatsConnection client)
    {
        var (subject, inbox) = ($"$JS.API.CONSUMER.MSG.NEXT.{_stream}.c", client.Subscribe(UniqueName.Inbox()));
        client.Publish(subject, "1"u8, inbox.Subject);
        await client.RequestAsync(subject, """{"no_wait":true}"""u8);
        return inbox;
    }
}
