namespace Bayou.Grains.Interfaces.Administration;

/// <summary>A key-value bucket or an object store. A limit of null means no limit.</summary>
public sealed record BucketSummary
{
    public required string Name { get; init; }

    /// <summary>Number of keys or objects, including the markers of deleted ones. Null if the bucket's figures did not arrive in time.</summary>
    public long? Entries { get; init; }

    /// <summary>Bytes that the bucket's contents take, as limits count them; null if the bucket's figures did not arrive in time.</summary>
    public ulong? Bytes { get; init; }

    /// <summary>Number of values kept per key; null for an object store.</summary>
    public long? History { get; init; }

    /// <summary>Seconds after which a value or an object expires.</summary>
    public long? MaxAge { get; init; }

    public long? MaxBytes { get; init; }

    public long? MaxValueBytes { get; init; }

    /// <summary>Number of replicas that the bucket is to have.</summary>
    public int Replicas { get; init; }
}

/// <summary>A page of the entries of a bucket or an object store.</summary>
/// <param name="Channel">The channel that holds the entries.</param>
/// <param name="Next">Where the next page begins; null if this is the last one.</param>
/// <param name="Entries">The entries of this page.</param>
public sealed record EntryPage<T>(string Channel, string? Next, IReadOnlyList<T> Entries);

/// <summary>One revision of a key.</summary>
/// <param name="Key">The key.</param>
/// <param name="IsDeleted">Whether this revision deleted the key.</param>
/// <param name="Value">The value; its sequence is the revision.</param>
public sealed record KeyEntry(string Key, bool IsDeleted, ShownMessage Value);

/// <summary>Selects a page of a bucket's keys, in key order.</summary>
/// <param name="Pattern">A key, or a pattern such as <c>orders.*</c>.</param>
/// <param name="After">The page begins after this key; null to begin with the first key.</param>
/// <param name="Limit">Maximum number of keys.</param>
/// <param name="MaxPayloadBytes">Length at which values are cut; text is cut at a character boundary.</param>
public sealed record KeySelection(string Pattern, string? After, int Limit, int MaxPayloadBytes);
