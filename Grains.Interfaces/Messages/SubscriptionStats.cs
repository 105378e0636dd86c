using Bayou.Grains.Interfaces.Identity;

namespace Bayou.Grains.Interfaces.Messages;

/// <summary>Figures of a subscription that its channel's log does not have.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.SubscriptionFigures")]
public sealed record SubscriptionStats(
    [property: Id(0)] ulong LastSent,
    [property: Id(1)] long PendingCount,
    [property: Id(2)] IReadOnlyList<MemberStats> Members);

/// <summary>One member's part of <see cref="SubscriptionStats"/>.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.MemberFigures")]
public sealed record MemberStats(
    [property: Id(0)] MemberId Member,
    [property: Id(1)] ulong LastSent,
    [property: Id(2)] long PendingCount,
    [property: Id(3)] bool IsStalled);

/// <summary>A subscription's member, or an offline durable, as the monitoring pages show it.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.MemberView")]
public sealed record MemberView(
    [property: Id(0)] string ClientId,
    [property: Id(1)] string Inbox,
    [property: Id(2)] string AckInbox,
    [property: Id(3)] string DurableName,
    [property: Id(4)] string QueueName,
    [property: Id(5)] bool IsDurable,
    [property: Id(6)] bool IsOffline,
    [property: Id(7)] int MaxInFlight,
    [property: Id(8)] int AckWaitSeconds,
    [property: Id(9)] ulong LastSent,
    [property: Id(10)] long PendingCount,
    [property: Id(11)] bool IsStalled)
{
    /// <summary>The number of the subscription, which all members of a queue group share.</summary>
    [Id(12)] public ulong Subscription { get; init; }

    /// <summary>The last sequence that the subscription sent to any of its members.</summary>
    [Id(13)] public ulong SubscriptionLastSent { get; init; }

    /// <summary>Number of the subscription's unacknowledged messages, including those that no member currently holds.</summary>
    [Id(14)] public long SubscriptionPendingCount { get; init; }

    /// <summary>Number of the messages that the subscription has yet to send; null from a leader before 0.5.0.</summary>
    [Id(15)] public ulong? SubscriptionLag { get; init; }
}
