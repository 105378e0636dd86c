using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Bayou.ClusterTests.Failover;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ClusterTests.Administration;

/// <summary>Clusters whose members and leaders change, by <c>bayou cluster</c>, while they hold messages.</summary>
[Collection(ThreeNodes.Collection)]
[Trait("Features", "M1")]
public sealed class AdministrationTests(ThreeNodes nodes)
{
    private const int MessageCount = 20;

    /// <summary>Checks in a row that must find the leaders spread: then they stay where they are.</summary>
    private const int Rests = 10;

    private readonly string[] _channels = [.. Enumerable.Range(1, 7).Select(static _ => ThreeNodes.NewChannel("orders"))];

    [Fact]
    [Trait("Features", "H9")]
    [Trait("Stage", "long")]
    public async Task Leaders_are_spread_transferred_drained_and_come_back()
    {
        var cluster = await nodes.GetAsync();
        (var a, var b, var c) = (cluster["a"], cluster["b"], cluster["c"]);
        await PublishAsync(a);
        await WaitForBalanceAsync(a, "a", "b", "c");
        await AssertPagesAgreeAsync(cluster);
        foreach (var port in nodes.SiloPorts.Values)
        {
            using var silo = new TcpClient();
            await silo.ConnectAsync(IPAddress.Loopback, port, TestContext.Current.CancellationToken);
        }

        var channel = _channels[0];
        var from = await LeaderOfAsync(c, channel);
        var to = from == "a" ? "b" : "a";
        await c.Process.AdministerAsync($"cluster transfer {channel} --to {to} --dry-run");
        Assert.Equal(from, await LeaderOfAsync(c, channel));
        await c.Process.AdministerAsync($"cluster transfer {channel} --to {to}");
        Assert.Equal(to, await LeaderOfAsync(c, channel));
        Assert.Contains("already", await c.Process.AdministerAsync($"cluster transfer {channel} --to {to}"), StringComparison.Ordinal);
        Assert.Contains("Allowed: a, b, c", await c.Process.AdministerAsync($"cluster transfer {channel} --to x", exitCode: 1), StringComparison.Ordinal);
        await WaitForBalanceAsync(a, "a", "b", "c");

        await a.Process.AdministerAsync("cluster drain b");
        var drained = Silo(await a.Process.GetPageAsync("/bayou/cluster"), "b");
        Assert.Equal((0, true, false),
            (drained.GetProperty("leaders").GetInt32(), drained.GetProperty("drained").GetBoolean(), drained.GetProperty("metadata_leader").GetBoolean()));
        Assert.Contains("already", await b.Process.AdministerAsync("cluster drain b"), StringComparison.Ordinal);
        await a.Process.AdministerAsync("cluster add b");
        await WaitForBalanceAsync(a, "a", "b", "c");

        await c.KillAsync();
        await PublishAsync(a);
        await WaitForBalanceAsync(a, "a", "b");
        await c.StartAsync();
        await WaitForBalanceAsync(a, "a", "b", "c");
        await AssertHoldsAsync(c, 2 * MessageCount);
    }

    [Fact]
    [Trait("Features", "H7")]
    [Trait("Stage", "long")]
    public async Task Nodes_join_take_their_share_and_leave_alive_or_dead()
    {
        using var directory = new TemporaryDirectory();
        await using var cluster = await ServerCluster.StartAsync(directory.Path);
        (var a, var b, var c) = (cluster["a"], cluster["b"], cluster["c"]);
        await PublishAsync(a);
        var d = await cluster.JoinAsync("d");
        Assert.Contains("d", await d.Process.AdministerAsync("cluster add d --dry-run"), StringComparison.Ordinal);
        await d.Process.AdministerAsync("cluster add d");
        Assert.Equal(_channels.Length * 3 / 4, Silo(await a.Process.GetPageAsync("/bayou/cluster"), "d").GetProperty("replicas").GetInt32());

        Assert.Contains("Dry run", await d.Process.AdministerAsync("cluster remove a --dry-run"), StringComparison.Ordinal);
        await d.Process.AdministerAsync("cluster remove a");
        Assert.True(await a.ExitAsync() == 0, a.Log);
        Assert.Contains("was removed from its cluster", a.Log, StringComparison.Ordinal);
        await AssertWellAsync(d, replicas: 3);
        await PublishAsync(d);
        await AssertHoldsAsync(d, 2 * MessageCount);

        await b.KillAsync();
        await d.Process.WaitForPageAsync("/bayou/cluster", static page => Silo(page, "b").GetProperty("state").ValueEquals("dead"));
        Assert.Contains("no majority", await d.Process.AdministerAsync("cluster remove c", exitCode: 1), StringComparison.Ordinal);
        Assert.Contains("one replica less", await d.Process.AdministerAsync("cluster remove b"), StringComparison.Ordinal);
        await PublishAsync(d);
        await AssertHoldsAsync(c, 3 * MessageCount);
        Assert.Contains("was removed", await c.Process.AdministerAsync("cluster remove b", exitCode: 1), StringComparison.Ordinal);

        b.Begin();
        Assert.True(await b.ExitAsync() == 0, b.Log);
        Assert.Contains("was removed from its cluster", b.Log, StringComparison.Ordinal);
    }

    private static JsonElement Silo(JsonElement page, string name) =>
        page.GetProperty("silos").EnumerateArray().Single(silo => silo.GetProperty("node_id").ValueEquals(name));

    /// <summary>Waits until the nodes lead the same number of channels, give or take one, and do so for a while.</summary>
    private async Task WaitForBalanceAsync(ClusterNode through, params string[] names)
    {
        // Channels of other tests sleep, and do without a leader if theirs was killed.
        await through.Process.WaitForPageAsync("/bayou/groups?state=no_leader", page =>
            !page.GetProperty("groups").EnumerateArray().Any(group => group.TryGetProperty("channel", out var name) && _channels.Contains(name.GetString())));
        var rests = 0;
        await through.Process.WaitForPageAsync("/bayou/cluster", page =>
        {
            int[] leaders = [.. names.Select(name => Silo(page, name).GetProperty("leaders").GetInt32())];
            rests = leaders.Max() - leaders.Min() <= 1 ? rests + 1 : 0;
            return rests == Rests;
        });
    }

    /// <summary>The node that leads a channel, as soon as one does.</summary>
    private static async Task<string> LeaderOfAsync(ClusterNode through, string channel)
    {
        var page = await through.Process.WaitForPageAsync(
            $"/bayou/groups?channel={channel}", static page => page.GetProperty("groups")[0].TryGetProperty("leader", out _));
        return page.GetProperty("groups")[0].GetProperty("leader").GetString()!;
    }

    /// <summary>Checks that every group has as many healthy voters, and that no change is under way.</summary>
    private static async Task AssertWellAsync(ClusterNode through, int replicas)
    {
        var page = await through.Process.WaitForPageAsync("/bayou/groups", static page => page.GetProperty("groups").EnumerateArray().All(static group =>
            group.GetProperty("quorum").GetBoolean() && !group.GetProperty("moving").GetBoolean() && !group.GetProperty("under_replicated").GetBoolean()));
        Assert.All(page.GetProperty("groups").EnumerateArray(), group => Assert.Equal(replicas, group.GetProperty("replicas").GetArrayLength()));
    }

    private async Task PublishAsync(ClusterNode through)
    {
        await using var connection = await ServerCluster.ConnectAsync(through);
        var client = await StanClient.ConnectAsync(connection);
        foreach (var channel in _channels)
        {
            await client.PublishAsync(channel, 1, MessageCount);
        }

        await client.CloseAsync();
    }

    /// <summary>Checks that every channel has all messages, whichever server is asked.</summary>
    private async Task AssertHoldsAsync(ClusterNode through, int count)
    {
        foreach (var channel in _channels)
        {
            var page = await through.Process.GetPageAsync($"/streaming/channelsz?channel={channel}");
            Assert.Equal((count, 1, count),
                (page.GetProperty("msgs").GetInt32(), page.GetProperty("first_seq").GetInt32(), page.GetProperty("last_seq").GetInt32()));
        }
    }

    /// <summary>Checks that the streaming pages of all servers show the whole cluster.</summary>
    private async Task AssertPagesAgreeAsync(ServerCluster cluster)
    {
        var roles = new List<string?>();
        foreach (var node in cluster.Nodes)
        {
            var server = await node.Process.GetPageAsync("/streaming/serverz");
            Assert.Equal(("CLUSTERED", node.Name), (server.GetProperty("state").GetString(), server.GetProperty("node_id").GetString()));
            Assert.False(server.TryGetProperty("unanswered", out _));
            roles.Add(server.GetProperty("role").GetString());
            Assert.InRange(server.GetProperty("total_msgs").GetInt32(), _channels.Length * MessageCount, int.MaxValue);
            var store = await node.Process.GetPageAsync("/streaming/storez");
            Assert.InRange(store.GetProperty("total_msgs").GetInt32(), _channels.Length * MessageCount, int.MaxValue);

            var channels = await node.Process.GetPageAsync("/streaming/channelsz");
            Assert.Equal(_channels.Length, channels.GetProperty("names").EnumerateArray().Count(name => _channels.Contains(name.GetString())));

            // Messages of other tests may expire, and their channels may sleep without a leader.
            await AssertHoldsAsync(node, MessageCount);
        }

        Assert.Equal(["Follower", "Follower", "Leader"], roles.Order());
    }
}
