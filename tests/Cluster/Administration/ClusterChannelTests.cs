using System.Text.Json;
using Bayou.ClusterTests.Failover;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ClusterTests.Administration;

/// <summary>Channels of a cluster, administered through nodes that do not lead them and while leaders come and go.</summary>
[Collection(ThreeNodes.Collection)]
[Trait("Features", "C14")]
[Trait("Stage", "extended")]
public sealed class ClusterChannelTests(ThreeNodes nodes)
{
    private readonly string _kept = ThreeNodes.NewChannel("kept");
    private readonly string _deleted = ThreeNodes.NewChannel("deleted");

    [Fact]
    [Trait("Stage", "long")]
    public async Task Actions_through_a_node_that_does_not_lead_hold_on_all_and_outlive_the_leader()
    {
        var created = ThreeNodes.NewChannel("created");
        var cluster = await nodes.GetAsync();
        await PublishAsync(cluster["a"], 20, _kept, _deleted);
        await LeaveDurableBehindAsync(cluster["b"], 20);
        var leader = cluster.LeaderOf(_kept);
        ClusterNode[] others = [.. cluster.Except(leader)];

        Assert.Contains("work", await others[0].Process.AdministerAsync($"channel subscriptions {_kept} --state offline"), StringComparison.Ordinal);
        await others[0].Process.AdministerAsync($"channel purge {_kept} --keep 5 --dry-run");
        await AssertFirstAsync(others[0], _kept, 1);
        await others[0].Process.AdministerAsync($"channel purge {_kept} --keep 5");
        await others[0].Process.AdministerAsync($"channel delete-durable {_kept} work");
        await others[1].Process.AdministerAsync($"channel delete {_deleted}");
        await others[1].Process.AdministerAsync($"channel create {created}");
        using var directory = new TemporaryDirectory();
        var saved = await others[0].Process.AdministerAsync($"backup {directory.File("backup")} --channel {_kept}");
        Assert.Contains("Channels: 1, messages: 5,", saved, StringComparison.Ordinal);

        await leader.KillAsync();
        await AssertOutcomeAsync(others[0], created);
        await AssertOutcomeAsync(others[1], created);
        Assert.Contains("no durable", await others[0].Process.AdministerAsync($"channel delete-durable {_kept} work"), StringComparison.Ordinal);
        await AssertDurableBeginsAsync(others[0], 16);

        await leader.StartAsync();
        await AssertOutcomeAsync(leader, created);
        await PublishAsync(leader, 1, _deleted);
        await AssertFirstAsync(leader, _deleted, 1);
    }

    [Fact]
    public async Task Actions_are_done_while_the_leader_moves_and_while_it_dies()
    {
        var cluster = await nodes.GetAsync();
        (var a, var b, var c) = (cluster["a"], cluster["b"], cluster["c"]);
        for (var round = 0; round < 4; round++)
        {
            await PublishAsync(b, 10, _kept, _deleted);
            var to = cluster.Nodes[round % cluster.Nodes.Count].Name;
            await Task.WhenAll(
                TransferAsync(a, _kept, to),
                TransferAsync(a, _deleted, to),
                b.Process.AdministerAsync($"channel purge {_kept}"),
                c.Process.AdministerAsync($"channel delete {_deleted}"));
            await AssertFirstAsync(a, _kept, (10 * (round + 1)) + 1);
            await AssertGoneAsync(a, _deleted);
        }

        await PublishAsync(b, 10, _kept, _deleted);
        var leader = cluster.LeaderOf(_kept);
        ClusterNode[] others = [.. cluster.Except(leader)];
        await Task.WhenAll(
            leader.KillAsync(),
            others[0].Process.AdministerAsync($"channel purge {_kept} --keep 1"),
            others[1].Process.AdministerAsync($"channel delete {_deleted}"));
        await AssertFirstAsync(others[1], _kept, 50);
        await AssertGoneAsync(others[0], _deleted);
    }

    [Fact]
    public async Task Durable_is_moved_and_there_once_while_the_leader_moves()
    {
        var cluster = await nodes.GetAsync();
        await PublishAsync(cluster["a"], 20, _kept);
        await LeaveDurableBehindAsync(cluster["b"], 20);
        for (var round = 1; round <= 6; round++)
        {
            await Task.WhenAll(
                TransferAsync(cluster["a"], _kept, cluster.Nodes[round % cluster.Nodes.Count].Name),
                cluster["c"].Process.AdministerAsync($"channel move-durable {_kept} work --to {round}"));
            await cluster["b"].Process.WaitForPageAsync($"/bayou/subscriptions?channel={_kept}", page =>
                page.GetProperty("subscriptions") is var durables && durables.GetArrayLength() == 1
                && durables[0].GetProperty("last_sent").GetInt32() == round - 1);
        }
    }

    /// <summary>Moves the leadership of a channel. The command may come too late for a channel that is being deleted.</summary>
    private static Task<(int ExitCode, string Output)> TransferAsync(ClusterNode through, string channel, string to) =>
        Programs.TryAsync([ServerProgram.Path, "cluster", "transfer", channel, "--to", to, "--server", through.Process.Monitoring.ToString()]);

    private static async Task PublishAsync(ClusterNode through, int count, params string[] channels)
    {
        await using var connection = await ServerCluster.ConnectAsync(through);
        var client = await StanClient.ConnectAsync(connection);
        foreach (var channel in channels)
        {
            await client.PublishAsync(channel, 1, count);
        }

        await client.CloseAsync();
    }

    /// <summary>Checks the first sequence on the page of a node, which hears of changes through other nodes a moment later.</summary>
    private static Task<JsonElement> AssertFirstAsync(ClusterNode node, string channel, int first) => node.Process.WaitForPageAsync(
        $"/bayou/channels?channel={channel}", page => page.GetProperty("channels") is var channels
            && channels.GetArrayLength() == 1 && channels[0].GetProperty("first_seq").GetInt32() == first);

    private static Task<JsonElement> AssertGoneAsync(ClusterNode node, string channel) =>
        node.Process.WaitForPageAsync($"/bayou/channels?channel={channel}", static page => page.GetProperty("channels").GetArrayLength() == 0);

    private async Task AssertOutcomeAsync(ClusterNode node, string created)
    {
        await AssertFirstAsync(node, _kept, 16);
        await AssertGoneAsync(node, _deleted);
        await node.Process.WaitForPageAsync($"/bayou/channels?channel={created}", static page => page.GetProperty("channels").GetArrayLength() == 1);
    }

    private async Task LeaveDurableBehindAsync(ClusterNode node, int count)
    {
        await using var connection = await ServerCluster.ConnectAsync(node);
        var client = await StanClient.ConnectAsync(connection, "worker");
        var durable = await client.SubscribeAsync(_kept, static request => request.DurableName = "work");
        await durable.TakeAndAckAsync(count);
        Assert.Empty(await durable.CloseAsync());
        await client.CloseAsync();
    }

    private async Task AssertDurableBeginsAsync(ClusterNode node, ulong first)
    {
        await using var connection = await ServerCluster.ConnectAsync(node);
        var client = await StanClient.ConnectAsync(connection, "worker");
        var durable = await client.SubscribeAsync(_kept, static request => request.DurableName = "work");
        Assert.Equal(first, (await durable.NextAsync()).Sequence);
        await client.CloseAsync();
    }
}
