namespace Bayou.Grains.Interfaces.Administration;

/// <summary>
/// Identifies a durable within its channel: by name and client id for a durable of one client, by name and queue group for a shared one, or by name alone if
/// neither is given.
/// </summary>
[GenerateSerializer, Immutable, Alias("Bayou.DurableKey")]
public sealed record DurableKey([property: Id(0)] string DurableName, [property: Id(1)] string? ClientId, [property: Id(2)] string? QueueGroup)
{
    public override string ToString() =>
        QueueGroup is not null ? $"{DurableName} of queue group {QueueGroup}"
        : ClientId is not null ? $"{DurableName} of client {ClientId}"
        : DurableName;
}

/// <summary>The message at which a durable should continue. Set one of the properties.</summary>
public sealed record DurablePosition
{
    /// <summary>The message with this sequence, or the next one if it is gone.</summary>
    public ulong? Sequence { get; init; }

    /// <summary>The first message stored at this time or later.</summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>The newest message.</summary>
    public bool IsNewest { get; init; }
}
