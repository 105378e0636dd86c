using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Metadata;

/// <summary>Sends reports of replicas to the metadata. If a report is lost because the metadata has no leader, the replica repeats it.</summary>
internal sealed partial class MetadataReports(Func<MetadataReplica> metadata, ILogger logger)
{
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

    [LoggerMessage(2202, LogLevel.Error,
        "Replica {Replica} of group {Group} differs from its leader; its files are moved to quarantine, and it is copied again")]
    private partial void LogDiverged(GroupId group, ReplicaId replica);
}
