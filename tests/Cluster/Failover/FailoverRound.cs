using System.Diagnostics;
using Bayou.ClusterTests.Hosting;

namespace Bayou.ClusterTests.Failover;

/// <summary>Times that the loss of a channel's leader cost.</summary>
/// <param name="Node">The node that led.</param>
/// <param name="Takeover">From the signal to the acknowledgement of the first publish after it, through another node.</param>
/// <param name="Slowest">The longest that a publish to the channel took.</param>
/// <param name="Refusals">Publishes to the channel that were refused.</param>
/// <param name="ElsewhereChannels">Channels that other nodes led, which were published to at the same time.</param>
/// <param name="SlowestElsewhere">The longest that a publish to those took.</param>
/// <param name="RefusalsElsewhere">Publishes to those that were refused.</param>
/// <param name="Silence">The longest time without a delivery to the channel's subscriber; zero if it had none.</param>
/// <param name="ConsumerSilence">The same for its consumer of JetStream.</param>
internal sealed record FailoverRound(
    string Node,
    TimeSpan Takeover,
    TimeSpan Slowest,
    IReadOnlyList<string> Refusals,
    int ElsewhereChannels,
    TimeSpan SlowestElsewhere,
    IReadOnlyList<string> RefusalsElsewhere,
    TimeSpan Silence,
    TimeSpan ConsumerSilence)
{
    /// <summary>Has the leader of the first channel killed, or stopped in order, while all channels are published to; then starts it again.</summary>
    public static async Task<FailoverRound> RunAsync(
        ServerCluster cluster, IReadOnlyList<string> channels, Func<ClusterNode, Task> end, bool hasReaders = false)
    {
        var leader = cluster.LeaderOf(channels[0]);
        ClusterNode[] others = [.. cluster.Except(leader)];
        string[] elsewhere = [.. channels.Where(channel => cluster.LeaderOf(channel) != leader)];
        var publishers = new List<SteadyPublisher>();
        await using var subscriber = hasReaders ? await SteadySubscriber.StartAsync(others[1], channels[0]) : null;
        await using var consumer = hasReaders ? await SteadyConsumer.StartAsync(others[1], channels[0], PullHabit.Prompt) : null;
        try
        {
            publishers.Add(await SteadyPublisher.StartAsync(others[0], channels[0]));
            foreach (var channel in elsewhere)
            {
                publishers.Add(await SteadyPublisher.StartAsync(others[1], channel));
            }

            await NextDeliveriesAsync();
            var signalled = Stopwatch.GetTimestamp();
            var next = publishers[0].NextAckAsync(signalled);
            var ended = end(leader);
            var takeover = await next;
            await ended;
            await NextDeliveriesAsync();
            foreach (var publisher in publishers)
            {
                await publisher.StopAsync();
            }

            return new FailoverRound(
                leader.Name,
                takeover,
                publishers[0].Slowest,
                publishers[0].Refusals,
                elsewhere.Length,
                publishers.Skip(1).Select(static publisher => publisher.Slowest).DefaultIfEmpty().Max(),
                [.. publishers.Skip(1).SelectMany(static publisher => publisher.Refusals.Select(refusal => $"{publisher.Channel}: {refusal}"))],
                subscriber?.Pauses.Longest ?? TimeSpan.Zero,
                consumer?.Pauses.Longest ?? TimeSpan.Zero);
        }
        finally
        {
            foreach (var publisher in publishers)
            {
                await publisher.DisposeAsync();
            }

            await cluster.RestoreAsync();
        }

        Task NextDeliveriesAsync() => hasReaders ? Task.WhenAll(subscriber!.Pauses.NextAsync(), consumer!.Pauses.NextAsync()) : Task.CompletedTask;
    }

    public override string ToString() => string.Create(
        System.Globalization.CultureInfo.InvariantCulture,
        $"{Node}: next ack after {Takeover.TotalMilliseconds:F0} ms, slowest {Slowest.TotalMilliseconds:F0} ms, {Refusals.Count} refused; elsewhere "
            + $"({ElsewhereChannels} channels) slowest {SlowestElsewhere.TotalMilliseconds:F0} ms, {RefusalsElsewhere.Count} refused");
}
