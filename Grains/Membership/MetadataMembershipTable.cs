using System.Globalization;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Membership;
using Bayou.Grains.Replicas;
using Bayou.Records.Retries;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Bayou.Storage;
using Google.Protobuf;

namespace Bayou.Grains.Membership;

/// <summary>
/// Orleans' membership table in the metadata group, so that a cluster needs no database. The whole table is one row, and the table's version
/// is the ETag of everything in it: silos are few, and every change concerns all of them.
/// <para>
/// When a silo finds that another has changed the table, Orleans retries only after some seconds. To avoid that delay, silos that start together
/// join one after the other.
/// </para>
/// <para>
/// Orleans treats the silo with the latest start time as the newest at an address, and older ones as dead. The clock may have been ahead earlier, so a
/// joining silo removes dead entries at its address that seem newer.
/// </para>
/// </summary>
public sealed class MetadataMembershipTable(ReplicaHost host, ILocalSiloDetails own, TimeProvider time) : IMembershipTable
{
    internal const string Key = MetadataStateMachine.MembershipKey;

    /// <summary>Maximum attempts for a write that must succeed despite concurrent writers.</summary>
    private const int MaxAttempts = 20;

    /// <summary>How long to wait for another silo's turn. Joining takes a fraction of this, so a silo that takes longer is in trouble.</summary>
    private TimeSpan TurnLimit => CallTimes.Of(time).StepTimeout * 1.5;

    /// <summary>Polling interval for the turn, since the silo whose turn it is may vanish without notice.</summary>
    private TimeSpan TurnPause => CallTimes.Of(time).LongestPause / 2;

    /// <summary>Holds up Orleans' start until this silo belongs to a cluster and it is its turn to join.</summary>
    public async Task InitializeMembershipTable(bool tryInitTableVersion)
    {
        await host.ReadyAsync();
        for (var asked = time.GetTimestamp(); !await TryTakeTurnAsync(time.GetElapsedTime(asked) > TurnLimit);)
        {
            await Task.Delay(TurnPause, time);
        }
    }

    public Task DeleteMembershipTableEntries(string clusterId) => ChangeAsync(static table => table.Members.Clear());

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => ChangeAsync(table =>
    {
        for (var i = table.Members.Count - 1; i >= 0; i--)
        {
            var member = table.Members[i];
            if ((SiloStatus)member.Status == SiloStatus.Dead && Math.Max(member.AliveTime, member.StartTime) < beforeDate.UtcTicks)
            {
                table.Members.RemoveAt(i);
            }
        }
    });

    public async Task<MembershipTableData> ReadRow(SiloAddress key)
    {
        var (table, _) = await ReadAsync();
        var silo = key.ToParsableString();
        return ToData(table, table.Members.Where(member => member.Silo == silo));
    }

    public async Task<MembershipTableData> ReadAll()
    {
        var (table, _) = await ReadAsync();
        if (table.Members.Any(IsOver))
        {
            await ChangeAsync(EndEarlierLives);
            (table, _) = await ReadAsync();
        }

        return ToData(table, table.Members);
    }

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) =>
        TryWriteAsync(tableVersion, (table, row) =>
        {
            if (table.Members.Any(member => member.Silo == row.Silo))
            {
                return false;
            }

            // In Orleans a silo inserts only its own row.
            (row.Node, row.Start) = Own;
            table.Members.Add(row);
            return true;
        }, entry);

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        TryWriteAsync(tableVersion, (table, row) =>
        {
            if (etag != tableVersion.VersionEtag || IndexOf(table, row.Silo) is not (>= 0 and var index))
            {
                return false;
            }

            row.Node = table.Members[index].Node;
            row.Start = table.Members[index].Start;
            table.Members[index] = row;
            if (IsTurnOver(table, row))
            {
                table.Joining = null;
            }

            return true;
        }, entry);

    /// <summary>Changes only the time and leaves the table's version alone, so it never makes another silo's write fail.</summary>
    public Task UpdateIAmAlive(MembershipEntry entry) => ChangeAsync(table =>
    {
        if (IndexOf(table, entry.SiloAddress.ToParsableString()) is >= 0 and var index)
        {
            table.Members[index].AliveTime = entry.IAmAliveTime.Ticks;
        }
    });

    /// <summary>
    /// Marks the earlier processes of restarted nodes as dead. The cluster admits only one process per node at a time, so the earlier one has ended, and other
    /// silos need not spend seconds on finding that out.
    /// </summary>
    private void EndEarlierLives(MembershipRow table)
    {
        foreach (var member in table.Members.Where(IsOver))
        {
            member.Status = (int)SiloStatus.Dead;
            table.Version++;
        }
    }

    private bool IsOver(MemberRow member) =>
        (SiloStatus)member.Status != SiloStatus.Dead && host.IsOver(new SiloNumber(member.Node), new SiloStart(member.Start));

    private (ulong Node, ulong Start) Own => (host.Life.Silo.Value, host.Life.Start.Value);

    private async Task<bool> TryTakeTurnAsync(bool isLate)
    {
        try
        {
            return await TakeTurnAsync(isLate);
        }
        catch (ReplicaUnavailableException)
        {
            // The cluster has lost its majority or its leader again, as it may at any moment.
            return false;
        }
    }

    private async Task<bool> TakeTurnAsync(bool isLate)
    {
        var isOwn = false;
        await ChangeAsync(table =>
        {
            EndEarlierLives(table);
            var (node, start) = Own;
            foreach (var replaced in table.Members.Where(member => member.Node == node && (SiloStatus)member.Status != SiloStatus.Dead))
            {
                // An earlier silo of this process.
                replaced.Status = (int)SiloStatus.Dead;
                table.Version++;
            }

            if (isLate || table.Joining is not { } other || host.IsOver(new SiloNumber(other.Node), new SiloStart(other.Start))
                || host.IsDead(new SiloNumber(other.Node)))
            {
                table.Joining = new Turn { Node = node, Start = start };
            }

            isOwn = table.Joining.Node == node && table.Joining.Start == start;
            if (isOwn)
            {
                ForgetSuccessors(table);
            }
        });
        return isOwn;
    }

    /// <summary>Removes dead silos that had this one's address, and started later by their clocks.</summary>
    private void ForgetSuccessors(MembershipRow table)
    {
        for (var i = table.Members.Count - 1; i >= 0; i--)
        {
            var silo = SiloAddress.FromParsableString(table.Members[i].Silo);
            if ((SiloStatus)table.Members[i].Status == SiloStatus.Dead
                && silo.Endpoint.Equals(own.SiloAddress.Endpoint) && silo.Generation >= own.SiloAddress.Generation)
            {
                table.Members.RemoveAt(i);
            }
        }
    }

    /// <summary>Whether the silo whose turn it is has finished joining, successfully or not.</summary>
    private static bool IsTurnOver(MembershipRow table, MemberRow changed) => table.Joining is { } turn
        && changed.Node == turn.Node && changed.Start == turn.Start && (SiloStatus)changed.Status is not (SiloStatus.Created or SiloStatus.Joining);

    private static int IndexOf(MembershipRow table, string silo)
    {
        for (var i = 0; i < table.Members.Count; i++)
        {
            if (table.Members[i].Silo == silo)
            {
                return i;
            }
        }

        return -1;
    }

    private static MembershipTableData ToData(MembershipRow table, IEnumerable<MemberRow> rows)
    {
        var etag = EtagOf(table);
        return new MembershipTableData(
            [.. rows.Select(row => Tuple.Create(MembershipRowCodec.ToEntry(row), etag))],
            new TableVersion(table.Version, etag));
    }

    /// <summary>Reads the current table, never a stale one: a silo that acted on an old table would be corrected, but late.</summary>
    private async Task<(MembershipRow Table, ulong Version)> ReadAsync()
    {
        var row = await host.Metadata.ReadRowAsync(Key);
        return row is { } found ? (MembershipRow.Parser.ParseFrom(found.Value.Span), found.Version) : (new MembershipRow(), 0);
    }

    private async Task<bool> TryWriteAsync(TableVersion tableVersion, Func<MembershipRow, MemberRow, bool> change, MembershipEntry entry)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var (table, version) = await ReadAsync();
            if (EtagOf(table) != tableVersion.VersionEtag || !change(table, MembershipRowCodec.ToRow(entry)))
            {
                return false;
            }

            table.Version = tableVersion.Version;
            if (!(await host.Metadata.PutRowAsync(Key, version, table.ToByteArray())).IsConflict)
            {
                return true;
            }
        }

        return false;
    }

    private static string EtagOf(MembershipRow table) => table.Version.ToString(CultureInfo.InvariantCulture);

    private async Task ChangeAsync(Action<MembershipRow> change)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var (table, version) = await ReadAsync();
            var before = table.Clone();
            change(table);
            if (table.Equals(before) || !(await host.Metadata.PutRowAsync(Key, version, table.ToByteArray())).IsConflict)
            {
                return;
            }
        }

        throw new TimeoutException("The membership table was changed by others again and again.");
    }
}
