using System.Text.Json.Serialization;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>A subscription, or a queue group with its members, as <c>/bayou/subscriptions</c> shows it.</summary>
internal sealed record SubscriptionOverview
{
    public required string Channel { get; init; }

    /// <summary>The durable's name; null if the subscription is not durable.</summary>
    public string? DurableName { get; init; }

    /// <summary>The queue group; null for a subscription of one client.</summary>
    public string? QueueGroup { get; init; }

    /// <summary>Offline is a durable without a receiver; stalled means that every receiver has as much in flight as it may.</summary>
    public required SubscriptionHealth State { get; init; }

    /// <summary>Sequence of the last message that was sent to any member.</summary>
    public required ulong LastSent { get; init; }

    /// <summary>Messages not yet sent to the subscription.</summary>
    public required ulong Lag { get; init; }

    /// <summary>Messages that were sent and not acknowledged.</summary>
    public required long Pending { get; init; }

    /// <summary>The receivers; for an offline subscription, the last ones that it had.</summary>
    public required IReadOnlyList<SubscriptionMember> Members { get; init; }

    public static IEnumerable<SubscriptionOverview> AllOf(ChannelStats channel) =>
        channel.Subscriptions.GroupBy(static view => view.Subscription).Select(members => Of(channel, [.. members]));

    private static SubscriptionOverview Of(ChannelStats channel, IReadOnlyList<MemberView> members)
    {
        var any = members[0];
        var (durable, group) = NamesOf(any);

        // Messages before the channel's first sequence are gone, so they do not count as lag.
        var passed = Math.Max(any.SubscriptionLastSent, channel.FirstSequence - Math.Min(1, channel.FirstSequence));
        return new SubscriptionOverview
        {
            Channel = channel.Name,
            DurableName = durable,
            QueueGroup = group,
            State = any.IsOffline ? SubscriptionHealth.Offline : members.All(static member => member.IsStalled) ? SubscriptionHealth.Stalled
                : SubscriptionHealth.Active,
            LastSent = any.SubscriptionLastSent,
            Lag = any.SubscriptionLag ?? channel.LastSequence - Math.Min(passed, channel.LastSequence),
            Pending = any.SubscriptionPendingCount,
            Members = [.. members.Select(SubscriptionMember.Of)],
        };
    }

    /// <summary>
    /// Finds the durable and group names. A durable group's queue name is <c>durable:group</c>, as in NATS Streaming; the first colon splits it.
    /// </summary>
    private static (string? Durable, string? Group) NamesOf(MemberView view)
    {
        if (view.QueueName.Length == 0)
        {
            return (view.IsDurable ? view.DurableName : null, null);
        }

        var colon = view.IsDurable ? view.QueueName.IndexOf(':', StringComparison.Ordinal) : -1;
        return colon < 0 ? (null, view.QueueName) : (view.QueueName[..colon], view.QueueName[(colon + 1)..]);
    }
}

/// <summary>The state of a subscription.</summary>
[JsonConverter(typeof(EnumWord<SubscriptionHealth>))]
public enum SubscriptionHealth
{
    /// <summary>At least one receiver can take more messages.</summary>
    Active,

    /// <summary>A durable whose client, or the last member of whose group, is gone.</summary>
    Offline,

    /// <summary>Every receiver has reached its limit of messages in flight.</summary>
    Stalled,
}

/// <summary>A receiver of a subscription. The ack wait is in seconds.</summary>
internal sealed record SubscriptionMember(
    string ClientId, string Inbox, ulong LastSent, long Pending, int MaxInFlight, int AckWait, bool Stalled)
{
    public static SubscriptionMember Of(MemberView view) =>
        new(view.ClientId, view.Inbox, view.LastSent, view.PendingCount, view.MaxInFlight, view.AckWaitSeconds, view.IsStalled);
}

/// <summary>The content of <c>/bayou/subscriptions</c>. It is paged by channels, not by subscriptions.</summary>
internal sealed record SubscriptionsReport : PagedReport
{
    public required IReadOnlyList<SubscriptionOverview> Subscriptions { get; init; }

    /// <summary>Nodes that did not answer in time; the channels that they lead are shown as the answering node knows them.</summary>
    public required IReadOnlyList<string> Unanswered { get; init; }
}
