using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Gateway.Pages.Streaming;

/// <summary>A session in <c>/streaming/clientsz</c>.</summary>
internal sealed record ClientReport
{
    public required string Id { get; init; }
    public required string HbInbox { get; init; }
    public int SubsCount { get; init; }

    /// <summary>By channel; left out when not asked for, or when there are none.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<MemberReport>?>? Subscriptions { get; init; }

    public static ClientReport Of(ClientStats stats) => new()
    {
        Id = stats.Id,
        HbInbox = StanKeys.Read(stats.HeartbeatInbox).Subject,
        SubsCount = stats.SubscriptionCount,
        Subscriptions = stats.Subscriptions.Count == 0
            ? null
            : new OrderedDictionary<string, IReadOnlyList<MemberReport>?>(
                stats.Subscriptions.Select(static one => KeyValuePair.Create(one.Channel, MemberReport.List(one.Subscriptions)))),
    };
}
