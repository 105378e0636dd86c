namespace Bayou.Grains.Interfaces.Administration;

/// <summary>
/// Key of a durable among those of its channel: the name and the client of one that a single client has, the name and the queue group of one that many share.
/// Where neither is said, the name alone.
/// </summary>
[GenerateSerializer, Immutable, Alias("Bayou.DurableKey")]
public sealed record DurableKey([property: Id(0)] string DurableName, [property: Id(1)] string? ClientId, [property: Id(2)] string? QueueGroup)
{
    public override string ToString() =>
        QueueGroup is not null ? $"{DurableName} of queue group {QueueGroup}"
        : ClientId is not null ? $"{DurableName} of client {ClientId}"
        : DurableName;
}

/// <summary>With which message a durable is to go on: one of these.</summary>
public sealed record DurablePosition
{
    /// <summary>The one with this sequence; where it is gone, the next.</summary>
    public ulong? Sequence { get; init; }

    /// <summary>The first one that was stored at this time or later.</summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>The newest one that there is.</summary>
    public bool IsNewest { get; init; }
}
