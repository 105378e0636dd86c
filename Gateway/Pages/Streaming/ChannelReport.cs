using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Gateway.Pages.Streaming;

/// <summary>A channel in <c>/streaming/channelsz</c>.</summary>
internal sealed record ChannelReport
{
    public required string Name { get; init; }
    public long Msgs { get; init; }
    public long Bytes { get; init; }
    public ulong FirstSeq { get; init; }
    public ulong LastSeq { get; init; }
    public int SubsCount { get; init; }

    /// <summary>Left out when not asked for, or when there are none.</summary>
    public IReadOnlyList<MemberReport>? Subscriptions { get; init; }

    public static ChannelReport Of(ChannelStats stats) => new()
    {
        Name = stats.Name,
        Msgs = stats.Messages,
        Bytes = stats.Bytes,
        FirstSeq = stats.FirstSequence,
        LastSeq = stats.LastSequence,
        SubsCount = stats.SubscriptionCount,
        Subscriptions = MemberReport.List(stats.Subscriptions),
    };
}
