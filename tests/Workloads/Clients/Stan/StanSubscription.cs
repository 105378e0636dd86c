namespace Bayou.Workloads.Clients.Stan;

/// <summary>The request for a subscription to a channel or a pattern.</summary>
public sealed record StanSubscription(string Channel)
{
    public string? Durable { get; init; }

    public string? Queue { get; init; }

    public int MaxInFlight { get; init; } = 1024;

    public int AckWaitSeconds { get; init; } = 3;

    public StartPosition Start { get; init; } = StartPosition.First;

    public long StartSequence { get; init; }

    public TimeSpan StartAgo { get; init; }
}

/// <summary>Values are those of the protocol.</summary>
public enum StartPosition
{
    NewOnly = 0,
    LastReceived = 1,
    TimeAgo = 2,
    Sequence = 3,
    First = 4,
}
