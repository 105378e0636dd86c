namespace Bayou.Import;

/// <summary>A subscription, or a queue group with its members.</summary>
public sealed record SourceSubscription
{
    /// <summary>Empty for a subscription that is not durable, and so ends with its last member.</summary>
    public required string DurableName { get; init; }

    /// <summary>The queue group's name without the durable name; empty outside a queue group.</summary>
    public required string QueueGroup { get; init; }

    /// <summary>The client that owns a plain durable; for other subscriptions, the client of the first member.</summary>
    public required string Client { get; init; }

    public required ulong LastSent { get; init; }

    /// <summary>Sequences that were sent and not acknowledged, in order.</summary>
    public required IReadOnlyList<ulong> Pending { get; init; }

    /// <summary>Empty for a durable that is offline.</summary>
    public required IReadOnlyList<SourceMember> Members { get; init; }

    /// <summary>The member that left last; set only for a durable that is offline.</summary>
    public SourceMember? LastMember { get; init; }
}

/// <summary>A receiver of a subscription.</summary>
/// <param name="Client">The member's client id; empty for the last member of a durable queue group that is offline.</param>
/// <param name="Inbox">The subject on which the member gets messages.</param>
/// <param name="AckInbox">The subject on which the member acknowledges messages.</param>
/// <param name="MaxInFlight">Most unacknowledged messages that the member takes.</param>
/// <param name="AckWaitSeconds">How long the member may take to acknowledge a message.</param>
public sealed record SourceMember(string Client, string Inbox, string AckInbox, int MaxInFlight, int AckWaitSeconds);
