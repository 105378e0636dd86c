using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Interfaces;

/// <summary>
/// Key-value buckets for their operator. A change names the revision that it takes the place of, 0 for none, and is refused where another one came in between.
/// </summary>
public interface IBucketAdministration
{
    /// <summary>Some of the buckets, by name.</summary>
    Task<FigurePage<BucketSummary>> ListAsync(int offset, int limit);

    /// <summary>Keys with their newest values; null if there is no such bucket.</summary>
    Task<EntryPage<KeyEntry>?> ReadAsync(string bucket, KeySelection selection);

    /// <summary>All revisions that are left of a key, the oldest first; null if there is no such bucket.</summary>
    Task<EntryPage<KeyEntry>?> ReadRevisionsAsync(string bucket, string key, int maxPayloadBytes);

    /// <summary>Stores a value.</summary>
    Task<AdminResult> PutAsync(string bucket, string key, ReadOnlyMemory<byte> value, ulong revision, bool dryRun);

    /// <summary>Deletes a key; what its bucket keeps of earlier values stays.</summary>
    Task<AdminResult> DeleteAsync(string bucket, string key, ulong revision, bool dryRun);
}

/// <summary>Object stores for their operator. Reading changes nothing.</summary>
public interface IObjectAdministration
{
    /// <summary>Some of the object stores, by name.</summary>
    Task<FigurePage<BucketSummary>> ListAsync(int offset, int limit);

    /// <summary>Some of the objects of a store, behind the <see cref="EntryPage{T}.Next"/> of the page before; null if there is no such store.</summary>
    Task<EntryPage<StoredObject>?> ReadAsync(string store, string? after, int limit);

    /// <summary>The content of an object, or of the one that it links to; null if there is none.</summary>
    Task<ObjectContent?> OpenAsync(string store, string name);
}
