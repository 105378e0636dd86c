namespace Bayou.Grains.Interfaces.Messages;

/// <summary>A session as <c>/streaming/clientsz</c> shows it.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ClientFigures")]
public sealed record ClientStats(
    [property: Id(0)] string Id,
    [property: Id(1)] string HeartbeatInbox,
    [property: Id(2)] int SubscriptionCount,
    [property: Id(3)] IReadOnlyList<ChannelSubscriptions> Subscriptions);

/// <summary>The subscriptions that one client has on one channel.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.ChannelSubscriptions")]
public sealed record ChannelSubscriptions(
    [property: Id(0)] string Channel,
    [property: Id(1)] IReadOnlyList<MemberView> Subscriptions);

/// <summary>Subscriptions of some clients to one channel.</summary>
/// <param name="Channel">The channel's name.</param>
/// <param name="Counts">Number of subscriptions per client on the channel; clients without any are left out.</param>
/// <param name="Views">The subscriptions, where they were asked for.</param>
[GenerateSerializer, Immutable, Alias("Bayou.SubscribedChannel")]
public sealed record SubscribedChannel(
    [property: Id(0)] string Channel,
    [property: Id(1)] IReadOnlyDictionary<string, int> Counts,
    [property: Id(2)] IReadOnlyList<MemberView> Views);
