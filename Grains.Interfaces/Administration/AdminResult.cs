namespace Bayou.Grains.Interfaces.Administration;

/// <summary>The answer to an action on the cluster.</summary>
public sealed record AdminResult
{
    public required AdminOutcome Outcome { get; init; }

    /// <summary>One sentence for the operator.</summary>
    public required string Message { get; init; }

    /// <summary>Names that would have been possible instead.</summary>
    public IReadOnlyList<string> Allowed { get; init; } = [];

    /// <summary>Replicas that move, or would.</summary>
    public IReadOnlyList<ReplicaMove> Moves { get; init; } = [];

    /// <summary>Effect on a channel; null where none is concerned.</summary>
    public ChannelEffect? Effect { get; init; }

    /// <summary>Warnings for the operator that do not stand in the way.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];
}

/// <summary>Results of an action on the cluster.</summary>
public enum AdminOutcome
{
    /// <summary>The action is decided. What follows from it, such as moving data, may still go on.</summary>
    Done,

    /// <summary>Everything was as asked already.</summary>
    Unchanged,

    /// <summary>The request does not say what it is about.</summary>
    Incomplete,

    /// <summary>The request names something that is not there.</summary>
    NotFound,

    /// <summary>The action is not possible as things stand; nothing was changed.</summary>
    Refused,

    /// <summary>No majority could decide, or the silo that was asked did not answer in time.</summary>
    Unavailable,
}

/// <summary>Effect of an action on a channel; of a dry run, what it would.</summary>
public sealed record ChannelEffect
{
    public required string Channel { get; init; }

    /// <summary>Messages that go.</summary>
    public ulong Messages { get; init; }

    /// <summary>Sequence of the oldest message that is left, one more than the last where none is; null where the channel goes.</summary>
    public ulong? FirstSeq { get; init; }

    /// <summary>Sequence of the last message that there was; null where the channel goes.</summary>
    public ulong? LastSeq { get; init; }

    /// <summary>Messages that a moved durable was sent, and will be sent again.</summary>
    public ulong? Again { get; init; }

    /// <summary>Messages that a moved durable has not acknowledged, and will not be sent any more.</summary>
    public ulong? Skipped { get; init; }

    /// <summary>Durables that go, or move.</summary>
    public IReadOnlyList<DurableKey> Durables { get; init; } = [];

    /// <summary>Clients whose subscriptions end; once for each.</summary>
    public IReadOnlyList<string> Clients { get; init; } = [];
}

/// <summary>A replica that moves.</summary>
/// <param name="Group">Its group; 0 for a vote in the metadata.</param>
/// <param name="Channel">The channel; null for the metadata.</param>
/// <param name="From">The node that it leaves; null for one more than before.</param>
/// <param name="To">The node that it comes to; null for one less than before.</param>
public sealed record ReplicaMove(ulong Group, string? Channel, string? From, string? To);
