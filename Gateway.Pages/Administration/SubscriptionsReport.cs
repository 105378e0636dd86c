namespace Bayou.Gateway.Pages.Administration;

/// <summary>The content of <c>/bayou/subscriptions</c>. It is paged by channels, not by subscriptions.</summary>
internal sealed record SubscriptionsReport : PagedReport
{
    public required IReadOnlyList<SubscriptionOverview> Subscriptions { get; init; }

    /// <summary>Nodes that did not answer in time: what they lead is shown as the one that answers knows it.</summary>
    public required IReadOnlyList<string> Unanswered { get; init; }
}
