namespace Bayou.Grains.Interfaces.Administration;

/// <summary>The answer to an action on the cluster.</summary>
public sealed record AdminResult
{
    public required AdminOutcome Outcome { get; init; }

    /// <summary>One sentence for the operator.</summary>
    public required string Message { get; init; }

    /// <summary>Valid alternatives to what the request named.</summary>
    public IReadOnlyList<string> Allowed { get; init; } = [];

    /// <summary>Replicas that move, or would move in a dry run.</summary>
    public IReadOnlyList<ReplicaMove> Moves { get; init; } = [];

    /// <summary>Effect on a channel; null where none is concerned.</summary>
    public ChannelEffect? Effect { get; init; }

    /// <summary>Warnings for the operator that do not block the action.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];
}

/// <summary>Results of an action on the cluster.</summary>
public enum AdminOutcome
{
    /// <summary>The action is decided. Its consequences, such as moving data, may still be in progress.</summary>
    Done,

    /// <summary>Everything was already as requested.</summary>
    Unchanged,

    /// <summary>The request does not name its target.</summary>
    Incomplete,

    /// <summary>The request names something that does not exist.</summary>
    NotFound,

    /// <summary>The action is not possible as things stand; nothing was changed.</summary>
    Refused,

    /// <summary>No majority could decide, or the silo that was asked did not answer in time.</summary>
    Unavailable,
}

/// <summary>Effect of an action on a channel; for a dry run, the effect that it would have.</summary>
public sealed record ChannelEffect
{
    public required string Channel { get; init; }

    /// <summary>Number of messages that are removed.</summary>
    public ulong Messages { get; init; }

    /// <summary>Sequence of the oldest remaining message, or the last sequence plus one if none remains; null if the channel is deleted.</summary>
    public ulong? FirstSeq { get; init; }

    /// <summary>Sequence of the last message ever stored; null if the channel is deleted.</summary>
    public ulong? LastSeq { get; init; }

    /// <summary>Messages that a moved durable was sent, and will be sent again.</summary>
    public ulong? Again { get; init; }

    /// <summary>Messages that a moved durable has not acknowledged, and will not be sent any more.</summary>
    public ulong? Skipped { get; init; }

    /// <summary>Durables that are deleted or moved.</summary>
    public IReadOnlyList<DurableKey> Durables { get; init; } = [];

    /// <summary>Clients whose subscriptions end, listed once per subscription.</summary>
    public IReadOnlyList<string> Clients { get; init; } = [];
}

/// <summary>A replica that moves.</summary>
/// <param name="Group">The replica's group; 0 for a vote in the metadata group.</param>
/// <param name="Channel">The channel; null for the metadata.</param>
/// <param name="From">The old node; null if the group gains a replica.</param>
/// <param name="To">The new node; null if the group loses a replica.</param>
public sealed record ReplicaMove(ulong Group, string? Channel, string? From, string? To)
{
    /// <summary>The stream, if the channel was created as one.</summary>
    public string? Stream { get; init; }
}
