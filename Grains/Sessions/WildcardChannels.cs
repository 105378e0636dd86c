using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Metadata;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;

namespace Bayou.Grains.Sessions;

/// <summary>
/// Finds and calls channels for the wildcard subscriptions of this silo's sessions. A new channel wakes all of them at once, so their calls are throttled to
/// let the silo's other work go on.
/// </summary>
public sealed class WildcardChannels(ReplicaHost host, IGrainFactory grains, TimeProvider time) : IDisposable
{
    /// <summary>Maximum number of channels per wildcard subscription. Its client waits ten seconds for all of them.</summary>
    public const int MaxCount = 1000;

    /// <summary>Calls under way at a time: enough to share the syncs of the disk.</summary>
    private const int Parallelism = 64;

    private readonly SemaphoreSlim _room = new(Parallelism);

    public void Dispose() => _room.Dispose();

    /// <summary>Completed with the newest group once there is one that came after <paramref name="known"/>.</summary>
    internal Task<GroupId> WaitForNewAsync(GroupId known, CancellationToken cancellation) => host.Registry.Arrivals.WaitForAsync(known, cancellation);

    /// <summary>
    /// The channels that currently match a pattern and whose groups came after <paramref name="known"/>. Those of mere streams are left out, since NATS
    /// Streaming has no right to them.
    /// </summary>
    internal async Task<Matches> MatchAsync(string pattern, GroupId known = default)
    {
        await host.Metadata.PassBarrierAsync();
        return await host.Metadata.QueryAsync(machine =>
        {
            var found = machine.Match(pattern, known).Where(IsChannel).ToList();
            var excess = found.Count == 0 ? 0 : machine.Match(pattern).Count(IsChannel) - MaxCount;
            return new Matches(machine.NewestGroup, found, Math.Clamp(excess, 0, found.Count));
        });

        static bool IsChannel(KeyValuePair<GroupId, string> channel) => !StreamChannels.IsStream(channel.Value);
    }

    /// <summary>The channels on which a subscription to a pattern may have members. Earlier releases joined streams too.</summary>
    internal async Task<List<string>> ListJoinedAsync(string pattern)
    {
        await host.Metadata.PassBarrierAsync();
        return await host.Metadata.QueryAsync(machine => machine.Match(pattern).Select(static channel => channel.Value).ToList());
    }

    /// <summary>Returns the given channels that do not exist now.</summary>
    internal async Task<IEnumerable<string>> FindMissingAsync(IReadOnlyCollection<string> channels)
    {
        var missing = channels.Where(channel => host.Registry.PlacementOf(new ChannelName(channel)) is null);
        if (missing.Any())
        {
            // This silo may not have heard of them yet.
            await host.Metadata.PassBarrierAsync();
        }

        return missing;
    }

    /// <summary>Subscribes on a channel. The member receives after <see cref="StartAsync"/>.</summary>
    internal Task<SubscribeResult> SubscribeAsync(string channel, GroupId group, SubscribeRequest request) =>
        CallAsync(() => grains.GetChannel(channel).SubscribeAsync(request, group: group.Value));

    internal Task<string?> UnsubscribeAsync(string channel, UnsubscribeRequest request) =>
        CallAsync(() => grains.GetChannel(channel).UnsubscribeAsync(request));

    /// <summary>Starts delivery to a member.</summary>
    internal Task StartAsync(SubscribeResult member) => AckInbox.TryParse(member.AckInbox, out var inbox)
        ? CallAsync(async () =>
        {
            await grains.GetGrain<ISubscriptionGrain>(inbox.Subscription.ToGrainKey()).StartAsync(new MemberId(member.MemberId));
            return true;
        })
        : throw new InvalidDataException($"A channel's ack inbox is none: {member.AckInbox}.");

    private async Task<T> CallAsync<T>(Func<Task<T>> call)
    {
        await _room.WaitAsync();
        try
        {
            return await LeaderCalls.RetryAsync(time, call);
        }
        finally
        {
            _room.Release();
        }
    }

    /// <summary>Channels that match.</summary>
    /// <param name="Newest">The cluster's newest group at the time of the lookup.</param>
    /// <param name="Channels">The channels' names by group, oldest first.</param>
    /// <param name="Excess">How many of the last channels exceed the limit per subscription.</param>
    internal sealed record Matches(GroupId Newest, IReadOnlyList<KeyValuePair<GroupId, string>> Channels, int Excess);
}
