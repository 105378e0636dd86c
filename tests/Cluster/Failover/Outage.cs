using System.Diagnostics;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Stan;

namespace Bayou.ClusterTests.Failover;

/// <summary>How long each of many channels took no publish after something happened to their cluster.</summary>
/// <param name="Led">Channels that the node led to which it happened, from the shortest to the longest.</param>
/// <param name="Others">The other channels.</param>
/// <param name="Refused">Publishes that were answered with an error and made again.</param>
internal sealed record Outage(IReadOnlyList<TimeSpan> Led, IReadOnlyList<TimeSpan> Others, int Refused)
{
    /// <summary>
    /// Lets something happen to a node, and publishes one message to every channel over another one at the same moment. A channel's outage ends with the
    /// acknowledgement; refused messages are published again.
    /// </summary>
    public static async Task<Outage> MeasureAsync(ServerCluster cluster, IReadOnlyList<string> channels, ClusterNode victim, Func<ClusterNode, Task> happens)
    {
        var leaders = cluster.Leaders();
        await using var connection = await ServerCluster.ConnectAsync(cluster.Except(victim).First());
        var client = await StanClient.ConnectAsync(connection);
        var refused = 0;
        var begun = Stopwatch.GetTimestamp();
        var happening = happens(victim);
        var outages = await Task.WhenAll(channels.Select(PublishAsync));
        await happening;
        await client.CloseAsync();
        var ofVictim = channels.Zip(outages).OrderBy(static pair => pair.Second).ToLookup(pair => leaders[pair.First] == victim, static pair => pair.Second);
        return new Outage([.. ofVictim[true]], [.. ofVictim[false]], refused);

        async Task<TimeSpan> PublishAsync(string channel)
        {
            var answer = await client.SendAsync(client.NewMessage(channel, "again"u8)).WaitAsync(Timeouts.Long);
            while (answer.Error.Length > 0)
            {
                Interlocked.Increment(ref refused);
                answer = await client.SendAsync(client.NewMessage(channel, "again"u8)).WaitAsync(Timeouts.Long);
            }

            return Stopwatch.GetElapsedTime(begun);
        }
    }
}
