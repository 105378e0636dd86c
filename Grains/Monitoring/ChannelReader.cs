using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Leaders;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;

namespace Bayou.Grains.Monitoring;

/// <summary>Reads the figures of this silo's replicas and their subscriptions. Channels without a replica on this silo are left out.</summary>
public sealed class ChannelReader(ReplicaHost host, SiloDeliveries deliveries, IGrainFactory grains)
{
    public async Task<ChannelSums> SumAsync(IEnumerable<ulong> groups)
    {
        var channels = await Task.WhenAll(Find(groups).Select(channel => channel.QueryStatsAsync(machine =>
        (
            machine.SubscriptionCount,
            machine.ReadableCount,
            Bytes: (long)machine.Bytes,
            Stored: (long)machine.LastSequence,
            Consumers: machine.LastingConsumerCount + deliveries.CountVolatileConsumers(channel.Group)))));
        return new ChannelSums(
            channels.Sum(channel => channel.SubscriptionCount),
            channels.Sum(channel => channel.ReadableCount),
            channels.Sum(channel => channel.Bytes))
        {
            // Streams can begin at sequences whose sum overflows. A rate is the difference of two sums, which stays right if they wrap.
            Stored = channels.Aggregate(0L, static (sum, channel) => unchecked(sum + channel.Stored)),
            Consumers = channels.Sum(channel => channel.Consumers),
        };
    }

    public async Task<IReadOnlyList<ChannelStats>> ReadAsync(IEnumerable<ulong> groups, bool withSubscriptions) =>
        await Task.WhenAll(Find(groups).Select(channel => ReadAsync(channel, withSubscriptions)));

    public async Task<IReadOnlyList<SubscribedChannel>> ReadSubscriptionsAsync(IEnumerable<ulong> groups, IEnumerable<string> clients, bool withViews)
    {
        var wanted = clients.ToHashSet(StringComparer.Ordinal);
        var channels = await Task.WhenAll(Find(groups).Select(channel => ReadSubscriptionsAsync(channel, wanted, withViews)));
        return [.. channels.Where(channel => channel.Counts.Count > 0)];
    }

    private IEnumerable<ChannelReplica> Find(IEnumerable<ulong> groups) =>
        groups.Select(group => host.FindChannel(new GroupId(group))).OfType<ChannelReplica>();

    /// <summary>Reads the channel after its subscriptions, so that no subscription appears to be ahead of the channel.</summary>
    private async Task<ChannelStats> ReadAsync(ChannelReplica channel, bool withSubscriptions)
    {
        var views = withSubscriptions ? await ViewAsync(await channel.QueryStatsAsync(machine => Summarise(channel, machine, static _ => true))) : [];
        return await channel.QueryStatsAsync(machine => new ChannelStats(
            machine.Name,
            machine.ReadableCount,
            (long)machine.Bytes,
            machine.LastSequence == 0 ? 0 : machine.FirstSequence,
            machine.LastSequence,
            machine.SubscriptionCount,
            views.ConvertAll(view => view with { SubscriptionLag = machine.CountMessages(view.SubscriptionLastSent + 1, machine.LastSequence) }))
        {
            Mirror = machine.Mirror,
        });
    }

    private async Task<SubscribedChannel> ReadSubscriptionsAsync(ChannelReplica channel, HashSet<string> clients, bool withViews)
    {
        var summaries = await channel.QueryStatsAsync(machine => Summarise(
            channel, machine, subscription => subscription.Members.Any(member => clients.Contains(member.Client.Value))));
        var counts = summaries.SelectMany(summary => summary.Members).CountBy(member => member.Client.Value)
            .Where(count => clients.Contains(count.Key)).ToDictionary();
        var views = withViews ? (await ViewAsync(summaries)).Where(view => clients.Contains(view.ClientId)).ToList() : [];
        return new SubscribedChannel(channel.Name.Value, counts, views);
    }

    private static List<SubscriptionSummary> Summarise(ChannelReplica channel, ChannelStateMachine machine, Func<SubscriptionState, bool> isWanted) =>
        [.. machine.Subscriptions
            .Where(isWanted)
            .Select(subscription => SubscriptionSummary.Of(subscription, channel.Group))];

    private async Task<List<MemberView>> ViewAsync(IEnumerable<SubscriptionSummary> summaries) =>
        [.. (await Task.WhenAll(summaries.Select(ViewAsync))).SelectMany(views => views)];

    private async Task<IEnumerable<MemberView>> ViewAsync(SubscriptionSummary summary)
    {
        if (summary.Members.Count == 0)
        {
            return summary.ViewOffline() is { } offline ? [offline] : [];
        }

        var id = new SubscriptionId(summary.Group, summary.Number);
        var stats = await InspectAsync(id) ?? summary.Logged;
        return summary.Members.Select(member => summary.View(member, stats));
    }

    /// <summary>A subscription's live figures; null while the channel's leadership moves, so that one channel does not fail a whole page.</summary>
    private async Task<SubscriptionStats?> InspectAsync(SubscriptionId id)
    {
        try
        {
            return await grains.GetGrain<ISubscriptionGrain>(id.ToGrainKey()).InspectAsync();
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            return null;
        }
    }
}
