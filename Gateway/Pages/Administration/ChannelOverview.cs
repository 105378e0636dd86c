using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>A channel as <c>/bayou/channels</c> shows it.</summary>
internal sealed record ChannelOverview
{
    public required string Name { get; init; }

    /// <summary>Messages that the channel holds.</summary>
    public required long Messages { get; init; }

    /// <summary>Their size, as limits count it.</summary>
    public required long Bytes { get; init; }

    /// <summary>Sequence of the oldest message; one more than the last sequence if there is none, 0 if there never was one.</summary>
    public required ulong FirstSeq { get; init; }

    public required ulong LastSeq { get; init; }

    /// <summary>Number of subscriptions; a queue group counts as one.</summary>
    public required int Subscriptions { get; init; }

    /// <summary>Number of durables without a receiver.</summary>
    public required int Offline { get; init; }

    /// <summary>Messages not yet sent to the subscription that is farthest behind.</summary>
    public required ulong MaxLag { get; init; }

    /// <summary>Messages that were sent and not acknowledged, summed over all subscriptions.</summary>
    public required long Pending { get; init; }

    public static ChannelOverview Of(ChannelStats channel)
    {
        var subscriptions = SubscriptionOverview.AllOf(channel).ToList();
        return new ChannelOverview
        {
            Name = channel.Name,
            Messages = channel.Messages,
            Bytes = channel.Bytes,
            FirstSeq = channel.FirstSequence,
            LastSeq = channel.LastSequence,
            Subscriptions = subscriptions.Count,
            Offline = subscriptions.Count(static subscription => subscription.State == SubscriptionHealth.Offline),
            MaxLag = subscriptions.Select(static subscription => subscription.Lag).DefaultIfEmpty().Max(),
            Pending = subscriptions.Sum(static subscription => subscription.Pending),
        };
    }
}

/// <summary>The content of <c>/bayou/channels</c>.</summary>
internal sealed record ChannelsReport : PagedReport
{
    public required IReadOnlyList<ChannelOverview> Channels { get; init; }

    /// <summary>Nodes that did not answer in time; the channels that they lead are shown as the answering node knows them.</summary>
    public required IReadOnlyList<string> Unanswered { get; init; }
}
