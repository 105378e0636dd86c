namespace Bayou.Gateway.Pages.Administration;

/// <summary>The content of <c>/bayou/channels</c>.</summary>
internal sealed record ChannelsReport : PagedReport
{
    public required IReadOnlyList<ChannelOverview> Channels { get; init; }

    /// <summary>Nodes that did not answer in time: what they lead is shown as the one that answers knows it.</summary>
    public required IReadOnlyList<string> Unanswered { get; init; }
}
