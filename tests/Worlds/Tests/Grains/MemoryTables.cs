using System.Globalization;
using Orleans.Storage;

namespace Bayou.Worlds.Tests.Grains;

/// <summary>A membership table that all silos reach at once.</summary>
internal sealed class MemoryMembership : IMembershipTable
{
    private readonly Dictionary<SiloAddress, (string Name, SiloStatus Status)> _rows = [];
    private int _version;

    public Task<MembershipTableData> ReadAll() => Task.FromResult(new MembershipTableData(
        [.. _rows.Select(static row =>
            Tuple.Create(new MembershipEntry { SiloAddress = row.Key, SiloName = row.Value.Name, Status = row.Value.Status }, "row"))],
        new TableVersion(_version, "table")));

    public Task<MembershipTableData> ReadRow(SiloAddress key) => ReadAll();

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion)
    {
        if (tableVersion.Version != _version + 1)
        {
            return Task.FromResult(false);
        }

        (_rows[entry.SiloAddress], _version) = ((entry.SiloName, entry.Status), tableVersion.Version);
        return Task.FromResult(true);
    }

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) => InsertRow(entry, tableVersion);

    public Task InitializeMembershipTable(bool tryInitTableVersion) => Task.CompletedTask;

    public Task UpdateIAmAlive(MembershipEntry entry) => Task.CompletedTask;

    public Task DeleteMembershipTableEntries(string clusterId) => throw new NotSupportedException();

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => throw new NotSupportedException();
}

/// <summary>The state of one grain, as Orleans' serializer for storage writes it.</summary>
internal sealed class MemoryRow(IGrainStorageSerializer serializer) : IGrainStorage
{
    private BinaryData? _value;

    public int Version { get; set; }

    public bool IsAway { get; set; }

    private string ETag => Version.ToString(CultureInfo.InvariantCulture);

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        (grainState.ETag, grainState.State) = (ETag, _value is null ? grainState.State : serializer.Deserialize<T>(_value));
        return IsAway ? throw new IOException("away") : Task.CompletedTask;
    }

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState)
    {
        _value = grainState.ETag == ETag ? serializer.Serialize(grainState.State) : throw new InconsistentStateException("conflict");
        Version++;
        grainState.ETag = ETag;
        return Task.CompletedTask;
    }

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) => throw new NotSupportedException();
}
