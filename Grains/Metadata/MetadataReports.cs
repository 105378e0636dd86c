using System.Collections.Concurrent;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Metadata;

/// <summary>Sends reports of replicas to the metadata. If a report is lost because the metadata has no leader, the replica repeats it.</summary>
internal sealed partial class MetadataReports(Func<MetadataReplica> metadata, ILogger logger)
{
    private readonly ConcurrentDictionary<GroupId, bool> _restarting = new();

    /// <summary>Reports that no copy of a channel is left, so that it begins empty. Nothing happens if the channel's replicas have changed meanwhile.</summary>
    public async Task BeginEmptyAsync(string channel, ChannelPlacement placement)
    {
        if (!_restarting.TryAdd(placement.Group, value: true))
        {
            return;
        }

        try
        {
            await SayAsync(async () =>
            {
                await metadata().PassBarrierAsync();
                if (await metadata().QueryAsync(machine => machine.Find(placement.Group)) is { } now
                    && now.Replicas.SequenceEqual(placement.Replicas) && now.Leaving.SequenceEqual(placement.Leaving))
                {
                    LogBegunEmpty(new ChannelName(channel).Described);
                    await metadata().RecreateAsync(channel, now);
                }
            });
        }
        finally
        {
            _restarting.TryRemove(placement.Group, out _);
        }
    }

    /// <summary>Logs that a channel goes on with the replicas that are left.</summary>
    public void GoOn(string channel, bool mayLackEntries)
    {
        if (mayLackEntries)
        {
            LogMinorityLeft(new ChannelName(channel).Described);
        }
        else
        {
            LogHalfLeft(new ChannelName(channel).Described);
        }
    }

    /// <summary>Logs what the operator can do for a damaged replica that waits for these servers, or has no other to wait for.</summary>
    public void StaysDamaged(string channel, IReadOnlyList<string> awaited)
    {
        if (awaited.Count == 0)
        {
            LogOnlyCopyDamaged(new ChannelName(channel).Described);
        }
        else
        {
            LogDamageWaits(new ChannelName(channel).Described, string.Join(", ", awaited));
        }
    }

    /// <summary>Reports that a replica differs from its leader, so that it starts over under another id.</summary>
    public void Renew(Replica replica)
    {
        LogDiverged(replica.Group, replica.Id);
        _ = SayAsync(() => metadata().RenewReplicaAsync(replica.Group, replica.Id));
    }

    /// <summary>Reports that a group has removed its leaving replicas.</summary>
    public void Settle(GroupId group, IReadOnlyList<ulong> replicas) => _ = SayAsync(() => metadata().SettleGroupAsync(group, replicas));

    /// <summary>Reports that a channel has ended.</summary>
    public void Delete(GroupId group) => _ = SayAsync(() => metadata().DeleteChannelAsync(group));

    private static async Task SayAsync(Func<Task> say)
    {
        try
        {
            await say();
        }
        catch (ReplicaUnavailableException)
        {
            // The metadata have no leader, or it is unknown whether the report was applied.
        }
    }

    [LoggerMessage(2264, LogLevel.Warning, "No copy of {Name} is left: its messages and consumers are lost, and it begins empty")]
    private partial void LogBegunEmpty(string name);

    [LoggerMessage(2261, LogLevel.Warning, "Most copies of {Name} are lost: it goes on with those left, which may lack its newest messages and acks")]
    private partial void LogMinorityLeft(string name);

    [LoggerMessage(2262, LogLevel.Warning, "Half of the copies of {Name} are gone: it goes on with the others, which have all its messages")]
    private partial void LogHalfLeft(string name);

    [LoggerMessage(2271, LogLevel.Warning,
        "The copy of {Name} on this server is damaged, has no leader, and waits for {Servers}. Start what is down. To go on without the newest messages "
            + "instead, run \"bayou cluster remove\" for such a server while it is down, also if it was replaced or is being removed")]
    private partial void LogDamageWaits(string name, string servers);

    [LoggerMessage(2272, LogLevel.Warning, "The only copy of {Name} is damaged, and no server can mend it. Delete it, and restore it from a backup")]
    private partial void LogOnlyCopyDamaged(string name);

    [LoggerMessage(2202, LogLevel.Error,
        "Replica {Replica} of group {Group} differs from its leader; its files are moved to quarantine, and it is copied again")]
    private partial void LogDiverged(GroupId group, ReplicaId replica);
}
