namespace Bayou.Import;

/// <summary>A subscription, or a queue group with its members.</summary>
public sealed record SourceSubscription
{
    /// <summary>Empty for a subscription that is gone with its last member.</summary>
    public required string DurableName { get; init; }

    /// <summary>Without the durable name; empty for a subscription of one client.</summary>
    public required string QueueGroup { get; init; }

    /// <summary>Client of a plain durable: whose it is. Of others: the client of its first member.</summary>
    public required string Client { get; init; }

    public required ulong LastSent { get; init; }

    /// <summary>Sequences that were sent and not acknowledged, in order.</summary>
    public required IReadOnlyList<ulong> Pending { get; init; }

    /// <summary>None for a durable that is offline.</summary>
    public required IReadOnlyList<SourceMember> Members { get; init; }

    /// <summary>The member that left last; only of a durable that is offline.</summary>
    public SourceMember? LastMember { get; init; }
}

/// <summary>A receiver of a subscription.</summary>
/// <param name="Client">Its client's id; empty for the last one of a durable queue group that has none.</param>
/// <param name="Inbox">Where it gets messages.</param>
/// <param name="AckInbox">Where it acknowledges them.</param>
/// <param name="MaxInFlight">Messages that it takes without acknowledging any.</param>
/// <param name="AckWaitSeconds">How long it may take to acknowledge one.</param>
public sealed record SourceMember(string Client, string Inbox, string AckInbox, int MaxInFlight, int AckWaitSeconds);
