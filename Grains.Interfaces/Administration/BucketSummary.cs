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

/// <summary>Some of the entries of a bucket or an object store.</summary>
/// <param name="Channel">The channel that holds them.</param>
/// <param name="Next">Where the next page begins; null if this is the last one.</param>
/// <param name="Entries">Those of this page.</param>
public sealed record EntryPage<T>(string Channel, string? Next, IReadOnlyList<T> Entries);

/// <summary>One revision of a key.</summary>
/// <param name="Key">The key.</param>
/// <param name="IsDeleted">With this revision the key was deleted.</param>
/// <param name="Value">The value; its sequence is the revision.</param>
public sealed record KeyEntry(string Key, bool IsDeleted, ShownMessage Value);

/// <summary>Which keys of a bucket are asked for, in their order.</summary>
/// <param name="Pattern">A key, or a pattern such as <c>orders.*</c>.</param>
/// <param name="After">Those behind this one; null from the first on.</param>
/// <param name="Limit">How many at most.</param>
/// <param name="MaxPayloadBytes">Length at which values are cut, at a character if they are text.</param>
public sealed record KeySelection(string Pattern, string? After, int Limit, int MaxPayloadBytes);
