namespace Bayou.Grains.Interfaces.Messages;

/// <summary>A durable subscription or queue group from another server or a backup, in the state in which it continues here.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.MirroredDurable")]
public sealed record MirroredDurable
{
    [Id(0)] public required string DurableName { get; init; }

    /// <summary>Empty for a durable of one client.</summary>
    [Id(1)] public required string QueueGroup { get; init; }

    /// <summary>The owner's client id; for a queue group, that of the member that left last.</summary>
    [Id(2)] public required string ClientId { get; init; }

    [Id(3)] public required string Inbox { get; init; }

    [Id(4)] public required int MaxInFlight { get; init; }

    [Id(5)] public required int AckWaitSeconds { get; init; }

    [Id(6)] public required ulong LastSent { get; init; }

    /// <summary>Sequences that were sent and not acknowledged; a superset if they are not known exactly.</summary>
    [Id(7)] public required IReadOnlyList<SequenceRange> Pending { get; init; }

    /// <summary>How many messages the other server counts as pending.</summary>
    [Id(8)] public required int PendingCount { get; init; }
}
