namespace Bayou.Gateway.Pages.Administration;

/// <summary>The content of <c>/bayou/messages</c>.</summary>
internal sealed record MessagesReport : Report
{
    public required string Channel { get; init; }

    /// <summary>Sequence of the oldest message in the channel; one more than the newest where it holds none.</summary>
    public required ulong FirstSeq { get; init; }

    public required ulong LastSeq { get; init; }

    /// <summary>Messages on this page.</summary>
    public required int Count { get; init; }

    /// <summary>Oldest first.</summary>
    public required IReadOnlyList<MessageReport> Messages { get; init; }
}
