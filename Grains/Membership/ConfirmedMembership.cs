using Bayou.Grains.Replicas;

namespace Bayou.Grains.Membership;

/// <summary>A membership table that refuses to mark another silo as dead unless <see cref="DeathWatch"/> confirms it.</summary>
public sealed class ConfirmedMembership(IMembershipTable table, DeathWatch deaths, ReplicaHost host) : IMembershipTable
{
    /// <summary>Delays joining until the metadata leader hears this server; otherwise the new silo would be declared dead for its silence.</summary>
    public async Task InitializeMembershipTable(bool tryInitTableVersion)
    {
        await host.ReadyAsync();
        await table.InitializeMembershipTableAsync(tryInitTableVersion, CancellationToken.None);
    }

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        entry.Status == SiloStatus.Dead && !deaths.Confirms(entry.SiloAddress, entry.SiloName)
            ? Task.FromResult(false)
            : table.UpdateRowAsync(entry, etag, tableVersion, CancellationToken.None);

    public Task DeleteMembershipTableEntries(string clusterId) => table.DeleteMembershipTableEntriesAsync(clusterId, CancellationToken.None);

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => table.CleanupDefunctSiloEntriesAsync(beforeDate, CancellationToken.None);

    public Task<MembershipTableData> ReadRow(SiloAddress key) => table.ReadRowAsync(key, CancellationToken.None);

    /// <summary>Writes a death that is overdue before it answers.</summary>
    public async Task<MembershipTableData> ReadAll()
    {
        var read = await table.ReadAllAsync(CancellationToken.None);
        if (read.Members.FirstOrDefault(row => row.Item1.Status != SiloStatus.Dead && deaths.IsOverdue(row.Item1.SiloAddress)) is not var (entry, etag))
        {
            return read;
        }

        entry.Status = SiloStatus.Dead;
        await table.UpdateRowAsync(entry, etag, read.Version.Next(), CancellationToken.None);
        return await table.ReadAllAsync(CancellationToken.None);
    }

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) => table.InsertRowAsync(entry, tableVersion, CancellationToken.None);

    public Task UpdateIAmAlive(MembershipEntry entry) => table.UpdateIAmAliveAsync(entry, CancellationToken.None);
}
