namespace Bayou.Grains.Interfaces.Administration;

/// <summary>A key-value bucket or an object store; what is null has no limit.</summary>
public sealed record BucketSummary
{
    public required string Name { get; init; }

    /// <summary>Number of keys or objects. Deleted ones leave a mark, and count. Null if the bucket's figures did not arrive in time.</summary>
    public long? Entries { get; init; }

    /// <summary>Bytes that the bucket's contents take, as limits count them; null if the bucket's figures did not arrive in time.</summary>
    public ulong? Bytes { get; init; }

    /// <summary>Values that a key keeps; null for an object store.</summary>
    public long? History { get; init; }

    /// <summary>Seconds after which a value or an object goes.</summary>
    public long? MaxAge { get; init; }

    public long? MaxBytes { get; init; }

    public long? MaxValueBytes { get; init; }

    public int Replicas { get; init; }
}
