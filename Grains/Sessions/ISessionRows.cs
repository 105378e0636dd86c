using Bayou.Grains.Replicas;

namespace Bayou.Grains.Sessions;

/// <summary>Reads the stored states of all sessions at once, which grains cannot.</summary>
public interface ISessionRows
{
    /// <summary>Whether the sessions are in a database. In its failover they can vanish while the server runs.</summary>
    bool AreInDatabase => false;

    /// <summary>Client ids with the state of their sessions, as it was serialized.</summary>
    Task<IReadOnlyList<KeyValuePair<string, ReadOnlyMemory<byte>>>> ReadAsync();
}

/// <summary>Sessions as rows of the metadata on this silo.</summary>
internal sealed class MetadataSessionRows(ReplicaHost host) : ISessionRows
{
    private const string RowPrefix = SessionState.Name + "/";

    public async Task<IReadOnlyList<KeyValuePair<string, ReadOnlyMemory<byte>>>> ReadAsync()
    {
        return
        [
            .. (await host.Metadata.ListRowsAsync(RowPrefix))
                .Select(static row =>
                    KeyValuePair.Create(GrainId.TryParse(row.Key[RowPrefix.Length..], out var grain) ? grain.Key.ToString()! : "", row.Value.Value))
                .Where(static row => row.Key.Length > 0),
        ];
    }
}
