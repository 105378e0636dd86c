using System.Text.Json;
using Bayou.ClusterTests.Failover;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.ClusterTests.Administration;

/// <summary>Channels of a cluster that are deleted for inactivity.</summary>
[Collection(ThreeNodes.Collection)]
[Trait("Features", "C8")]
[Trait("Stage", "extended")]
public sealed class InactiveChannelTests(ThreeNodes nodes)
{
    private const int ChannelCount = 6;

    [Fact]
    [Trait("Features", "H2")]
    public async Task IdleChannels_AreDeletedOnEveryServerAndRecreatedThroughAnother()
    {
        var cluster = await nodes.GetAsync();
        string[] channels = [.. Enumerable.Range(0, ChannelCount).Select(static _ => ThreeNodes.NewChannel("idle"))];
        await using var connection = await ServerCluster.ConnectAsync(cluster["a"]);
        var client = await StanClient.ConnectAsync(connection);
        foreach (var channel in channels)
        {
            await client.PublishAsync(channel, 1, 2);
        }

        await WaitForNoneAsync(cluster, channels);
        await using var elsewhere = await ServerCluster.ConnectAsync(cluster["b"]);
        var other = await StanClient.ConnectAsync(elsewhere);
        foreach (var channel in channels)
        {
            var subscription = await other.SubscribeAsync(channel);
            await other.PublishAsync(channel, "x");
            Assert.Equal(1ul, (await subscription.NextAsync()).Sequence);
        }

        Assert.Equal(channels.Order(StringComparer.Ordinal), await ChannelsOfAsync(cluster["c"], channels));
        await other.CloseAsync();
        await WaitForNoneAsync(cluster, channels);
    }

    [Fact]
    public async Task PublishersOnAllServers_NeverNoticeThatTheirChannelsEndAndBegin()
    {
        var cluster = await nodes.GetAsync();
        await Task.WhenAll(cluster.Nodes.Select(PublishNowAndThenAsync));
        Assert.Contains(cluster.Nodes.SelectMany(static node => node.Log.Split('\n')), static line =>
            line.Contains("\"brief.", StringComparison.Ordinal) && line.EndsWith("has been deleted", StringComparison.Ordinal));

        static async Task PublishNowAndThenAsync(ClusterNode node, int number)
        {
            string[] channels = [ThreeNodes.NewChannel("brief"), ThreeNodes.NewChannel("brief")];
            await using var connection = await ServerCluster.ConnectAsync(node);
            var client = await StanClient.ConnectAsync(connection);
            var gaps = new Random(number);
            for (var i = 0; i < 10; i++)
            {
                foreach (var channel in channels)
                {
                    await client.PublishAsync(channel, "x");
                }

                // The channels end at about this time.
                await Task.Delay(300 + gaps.Next(300));
            }
        }
    }

    private static async Task<string[]> ChannelsOfAsync(ClusterNode node, string[] channels) =>
        NamesOn(await node.Process.GetPageAsync("/streaming/channelsz"), channels);

    private static async Task WaitForNoneAsync(ServerCluster cluster, string[] channels)
    {
        foreach (var node in cluster.Nodes)
        {
            await node.Process.WaitForPageAsync("/streaming/channelsz", page => NamesOn(page, channels).Length == 0);
        }
    }

    private static string[] NamesOn(JsonElement page, string[] channels) => page.TryGetProperty("names", out var names)
        ? [.. names.EnumerateArray().Select(static name => name.GetString()!).Where(channels.Contains)]
        : [];
}
