using System.Text;
using System.Text.Json;
using Bayou.ClusterTests.Chaos;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ClusterTests.Failover;

/// <summary>Streams that are given more replicas, or fewer, by their clients.</summary>
[Collection(ThreeNodes.Collection)]
public sealed class StreamReplicasTests(ThreeNodes nodes)
{
    private const int Messages = 100;

    private readonly string _stream = UniqueName.Next("replicas");

    [Fact]
    public async Task Every_server_of_a_cluster_without_a_name_tells_the_true_leader_and_its_followers()
    {
        var cluster = await nodes.GetAsync();
        await using var connection = await ServerCluster.ConnectAsync(cluster.Nodes);
        await StreamApi.CreateAsync(connection, _stream, replicas: 3);
        await UntilAsync(connection, current: 2);

        // The leadership may move between two questions, so all servers are asked again until they agree.
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        var leaders = new HashSet<string>(StringComparer.Ordinal);
        while (leaders.Count != 1 && !timeout.IsCancellationRequested)
        {
            leaders.Clear();
            foreach (var node in cluster.Nodes)
            {
                await using var asker = await ServerCluster.ConnectAsync([node]);
                var (leader, followers) = await InspectAsync(asker);
                var named = followers.Select(static follower => follower.GetProperty("name").GetString()).Append(leader);
                Assert.Equal(cluster.Nodes.Select(static one => one.Name).Order(StringComparer.Ordinal), named.Order(StringComparer.Ordinal));
                leaders.Add(leader);
            }
        }

        Assert.Single(leaders);
        using var deleted = await StreamApi.AskAsync(connection, "STREAM.DELETE." + _stream, request: null);
    }

    [Fact]
    public async Task Leader_steps_down_for_the_preferred_server()
    {
        var cluster = await nodes.GetAsync();
        await using var connection = await ServerCluster.ConnectAsync(cluster.Nodes);
        await StreamApi.CreateAsync(connection, _stream, replicas: 3);
        await UntilAsync(connection, current: 2);
        await Eventually.HoldsAsync(async () => await StepDownAsync("z") == 10005);

        // Each try names a follower of that moment: after a late answer, the server of the try before may lead already.
        string? preferred = null;
        await Eventually.HoldsAsync(async () =>
        {
            preferred = (await InspectAsync(connection)).Followers[0].GetProperty("name").GetString();
            return await StepDownAsync(preferred) is null;
        });
        Assert.Equal(preferred, (await InspectAsync(connection)).Leader);
        using var deleted = await StreamApi.AskAsync(connection, "STREAM.DELETE." + _stream, request: null);

        async Task<int?> StepDownAsync(string? server)
        {
            var request = new { placement = new { preferred = server } };
            using var answer = await StreamApi.TryAskAsync(connection, "STREAM.LEADER.STEPDOWN." + _stream, request, Timeouts.Long);
            return answer is null ? 0 : StreamApi.ErrorOf(answer);
        }
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Stream_that_is_given_three_replicas_says_who_has_them_and_outlives_its_first_server()
    {
        var cluster = await nodes.GetAsync();
        await using var connection = await ServerCluster.ConnectAsync(cluster.Nodes);
        await StreamApi.CreateAsync(connection, _stream, replicas: 1);
        for (var i = 0; i < Messages; i++)
        {
            await connection.RequestAsync(_stream, Encoding.ASCII.GetBytes($"{i}"), Timeouts.Long);
        }

        var (first, followers) = await InspectAsync(connection);
        Assert.Empty(followers);
        await UpdateAsync(connection, replicas: 3);
        await UntilAsync(connection, current: 2);

        await cluster[first].KillAsync();
        await using var other = await ServerCluster.ConnectAsync(cluster.Running);
        using var info = await StreamApi.AskAsync(other, "STREAM.INFO." + _stream, request: null);
        Assert.Equal(Messages, info.RootElement.GetProperty("state").GetProperty("messages").GetInt32());

        await UpdateAsync(other, replicas: 1);
        await cluster.RestoreAsync();
        await UntilAsync(other, current: 0);

        // A drain does not wait for what no other server can lead.
        var only = cluster[(await InspectAsync(other)).Leader];
        Assert.Contains("only replica there stays", await only.Process.AdministerAsync($"cluster drain {only.Name} --timeout 100"), StringComparison.Ordinal);
        await only.Process.AdministerAsync($"cluster add {only.Name} --timeout 100");
        using var deleted = await StreamApi.AskAsync(other, "STREAM.DELETE." + _stream, request: null);
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task New_streams_go_neither_to_a_drained_server_nor_to_one_that_is_down()
    {
        var cluster = await nodes.GetAsync();
        var (healthy, drained, down) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        await using var connection = await ServerCluster.ConnectAsync([healthy]);

        // The format levels for streams and their placement are raised only while all servers are up.
        await StreamApi.CreateAsync(connection, _stream, replicas: 1);
        await UpdateAsync(connection, replicas: 3);
        await healthy.Process.AdministerAsync("cluster drain " + drained.Name);
        await down.KillAsync();
        await healthy.Process.WaitForPageAsync(
            "/bayou/cluster",
            static page => page.GetProperty("servers").EnumerateArray().Any(static server => server.GetProperty("state").ValueEquals("dead")));

        foreach (var name in Enumerable.Range(0, 4).Select(i => $"{_stream}x{i}"))
        {
            await StreamApi.CreateAsync(connection, name, replicas: 1);
            using var info = await StreamApi.AskAsync(connection, "STREAM.INFO." + name, request: null);
            Assert.Equal(healthy.Name, info.RootElement.GetProperty("cluster").GetProperty("leader").GetString());
        }

        await healthy.Process.AdministerAsync("cluster add " + drained.Name);
        await cluster.RestoreAsync();
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Compressed_stream_is_small_on_every_server_and_whole_after_its_leader_is_killed()
    {
        const int PayloadBytes = 200_000;
        var cluster = await nodes.GetAsync();
        await using var connection = await ServerCluster.ConnectAsync(cluster.Nodes);
        var known = cluster.Nodes.SelectMany(SegmentsOf).Select(static file => file.DirectoryName).ToHashSet(StringComparer.Ordinal);
        await StreamApi.CreateAsync(connection, _stream, replicas: 1);
        await UpdateAsync(connection, replicas: 1, compression: "s2");

        // The new replicas get the first messages as files, and the rest through the log.
        for (var i = 1; i <= Messages; i++)
        {
            await connection.RequestAsync(_stream, PayloadOf(i), Timeouts.Long);
            if (i == Messages - 10)
            {
                await UpdateAsync(connection, replicas: 3, compression: "s2");
                await UntilAsync(connection, current: 2);
            }
        }

        await UntilAsync(connection, current: 2);
        Assert.All(cluster.Nodes, node => Assert.InRange(
            SegmentsOf(node).Where(file => !known.Contains(file.DirectoryName)).Sum(static file => file.Length), 1, Messages * PayloadBytes / 10));
        await cluster[(await InspectAsync(connection)).Leader].KillAsync();
        var read = new List<byte[]>();
        await StreamApi.ReplayAsync(cluster.Running.First().Endpoint, _stream, (_, payload) => read.Add(payload.ToArray()));
        Assert.Equal(Messages, read.Count);
        Assert.All(read, static (payload, index) => Assert.True(payload.AsSpan().SequenceEqual(PayloadOf(index + 1))));

        await cluster.RestoreAsync();
        await using var other = await ServerCluster.ConnectAsync(cluster.Nodes);
        using var deleted = await StreamApi.AskAsync(other, "STREAM.DELETE." + _stream, request: null);

        static byte[] PayloadOf(int number) => Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat($"{number:d9},", PayloadBytes / 10)));

        static FileInfo[] SegmentsOf(ClusterNode node) => new DirectoryInfo(node.DataDirectory).GetFiles("*.seg", SearchOption.AllDirectories);
    }

    private async Task UpdateAsync(NatsConnection connection, int replicas, string compression = "none")
    {
        var stream = new { name = _stream, subjects = new[] { _stream, _stream + ".*" }, storage = "file", num_replicas = replicas, compression };
        using var answer = await StreamApi.AskAsync(connection, "STREAM.UPDATE." + _stream, stream);
        Assert.Equal(replicas, answer.RootElement.GetProperty("config").GetProperty("num_replicas").GetInt32());
    }

    /// <summary>Waits until so many followers have everything, and there are no others.</summary>
    private async Task UntilAsync(NatsConnection connection, int current)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while ((await InspectAsync(connection)).Followers is var followers
            && !(followers.Count == current && followers.TrueForAll(static follower => follower.GetProperty("current").GetBoolean())))
        {
            await Task.Delay(100, timeout.Token);
        }
    }

    private async Task<(string Leader, List<JsonElement> Followers)> InspectAsync(NatsConnection connection)
    {
        using var info = await StreamApi.AskAsync(connection, "STREAM.INFO." + _stream, request: null);
        var cluster = info.RootElement.GetProperty("cluster").Clone();
        return (cluster.GetProperty("leader").GetString()!, cluster.TryGetProperty("replicas", out var replicas) ? [.. replicas.EnumerateArray()] : []);
    }
}
