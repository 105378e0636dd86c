namespace Bayou.Grains.Interfaces.Streams;

/// <summary>The rows in which this cluster keeps the lists of the other clusters' streams. Any silo answers.</summary>
[Alias("Bayou.IDirectoryGrain")]
public interface IDirectoryGrain : IGrainWithIntegerKey
{
    /// <summary>Long poll for the rows that are newer than a version; empty after a short wait without a change.</summary>
    [Alias("Watch")]
    Task<DirectoryRow[]> WatchAsync(ulong version);

    /// <summary>The rows that are newer than a version, with all that was written before this call.</summary>
    [Alias("Read")]
    Task<DirectoryRow[]> ReadAsync(ulong version);

    /// <summary>Writes a row if it still has the given version, which is 0 for a new one; false if it has another.</summary>
    /// <exception cref="InvalidOperationException">A server of the cluster is too old.</exception>
    [Alias("Put")]
    Task<bool> PutAsync(DirectoryRow row);

    /// <summary>This cluster's streams that store core messages, with all changes that were made before this call.</summary>
    [Alias("ListOwn")]
    Task<StreamSettings[]> ListOwnAsync();
}

/// <summary>A part of another cluster's list. A row is never removed, only emptied, so that a version says which rows a reader lacks.</summary>
/// <param name="Cluster">The cluster that has written the list.</param>
/// <param name="Part">The number of the part.</param>
/// <param name="Version">Grows with each change of any row.</param>
/// <param name="Content">The entries, as that cluster has encoded them.</param>
[GenerateSerializer, Immutable, Alias("Bayou.DirectoryRow")]
public sealed record DirectoryRow(
    [property: Id(0)] string Cluster, [property: Id(1)] int Part, [property: Id(2)] ulong Version, [property: Id(3)] byte[] Content);

/// <summary>The names and subjects that streams of this cluster are about to take. One activation in the cluster.</summary>
[Alias("Bayou.IClaimsGrain")]
public interface IClaimsGrain : IGrainWithIntegerKey
{
    /// <summary>Notes a claim, for a few seconds at most.</summary>
    [Alias("Put")]
    Task PutAsync(Guid id, NameClaim claim);

    [Alias("Remove")]
    Task RemoveAsync(Guid id);

    [Alias("List")]
    Task<NameClaim[]> ListAsync();
}

/// <summary>The wish of a stream for a name, or for more subjects.</summary>
/// <param name="Key">The stream's name with its account.</param>
/// <param name="IsNew">Whether the name is claimed too.</param>
/// <param name="Subjects">The subjects that the stream does not have yet.</param>
[GenerateSerializer, Immutable, Alias("Bayou.NameClaim")]
public sealed record NameClaim([property: Id(0)] string Key, [property: Id(1)] bool IsNew, [property: Id(2)] string[] Subjects);
