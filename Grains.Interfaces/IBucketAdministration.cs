using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Interfaces;

/// <summary>
/// Operator actions on key-value buckets. A change names the revision that it replaces, 0 for none, and is refused if another change came in between.
/// </summary>
public interface IBucketAdministration
{
    /// <summary>A page of the buckets, sorted by name.</summary>
    Task<StatsPage<BucketSummary>> ListAsync(int offset, int limit);

    /// <summary>Keys with their newest values; null if there is no such bucket.</summary>
    Task<EntryPage<KeyEntry>?> ReadAsync(string bucket, KeySelection selection);

    /// <summary>All remaining revisions of a key, oldest first; null if there is no such bucket.</summary>
    Task<EntryPage<KeyEntry>?> ReadRevisionsAsync(string bucket, string key, int maxPayloadBytes);

    /// <summary>Stores a value.</summary>
    Task<AdminResult> PutAsync(string bucket, string key, ReadOnlyMemory<byte> value, ulong revision, bool dryRun);

    /// <summary>Deletes a key. Earlier values stay for as long as the bucket keeps them.</summary>
    Task<AdminResult> DeleteAsync(string bucket, string key, ulong revision, bool dryRun);
}

/// <summary>Read-only access to object stores for the operator.</summary>
public interface IObjectAdministration
{
    /// <summary>A page of the object stores, sorted by name.</summary>
    Task<StatsPage<BucketSummary>> ListAsync(int offset, int limit);

    /// <summary>A page of a store's objects, after the <see cref="EntryPage{T}.Next"/> of the previous page; null if there is no such store.</summary>
    Task<EntryPage<StoredObject>?> ReadAsync(string store, string? after, int limit);

    /// <summary>The content of an object, or of the one that it links to; null if there is none.</summary>
    Task<ObjectContent?> OpenAsync(string store, string name);
}
