using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Interfaces;

/// <summary>Answers the streaming monitoring pages for the whole cluster, one call a page. Key 0.</summary>
[Alias("Bayou.IMonitoringGrain")]
public interface IMonitoringGrain : IGrainWithIntegerKey
{
    [Alias("GetTotals")]
    Task<StreamingTotals> GetTotalsAsync();

    /// <summary>Totals for an account's channels, grouped by number of replicas.</summary>
    [Alias("GetAccountUsage")]
    Task<AccountUsage[]> GetAccountUsageAsync(string account);

    /// <summary>The limits in force, with inherited values filled in.</summary>
    [Alias("GetLimits")]
    Task<LimitStats> GetLimitsAsync();

    /// <summary>A page of the channels' names, sorted ordinally.</summary>
    [Alias("GetChannelNames")]
    Task<StatsPage<string>> GetChannelNamesAsync(int offset, int limit);

    /// <summary>A page of the channels, sorted ordinally by name, with their subscriptions.</summary>
    [Alias("GetChannels")]
    Task<StatsPage<ChannelStats>> GetChannelsAsync(int offset, int limit);

    /// <summary>A page of the channels that match a pattern or name, sorted ordinally by name, with their subscriptions.</summary>
    [Alias("FindChannels")]
    Task<StatsPage<ChannelStats>> FindChannelsAsync(string pattern, int offset, int limit);

    /// <summary>One channel, or null; with its subscriptions where asked.</summary>
    [Alias("GetChannel")]
    Task<ChannelStats?> GetChannelAsync(ChannelName channel, bool withSubscriptions);

    /// <summary>A page of the sessions, sorted ordinally by client id; with their subscriptions where asked.</summary>
    [Alias("GetClients")]
    Task<StatsPage<ClientStats>> GetClientsAsync(int offset, int limit, bool withSubscriptions);

    /// <summary>The heartbeat inbox of each session, by client id.</summary>
    [Alias("GetHeartbeatInboxes")]
    Task<Dictionary<string, string>> GetHeartbeatInboxesAsync();

    /// <summary>One session, or null; with its subscriptions where asked.</summary>
    [Alias("GetClient")]
    Task<ClientStats?> GetClientAsync(ClientId client, bool withSubscriptions);
}

/// <summary>
/// One silo, keyed by the name that its peers know it by. Reports its replicas, and performs actions that only this silo can. A call fails if no silo of that
/// name is active.
/// </summary>
[Alias("Bayou.ISiloGrain")]
public interface ISiloGrain : IGrainWithStringKey
{
    /// <summary>The replicas of this silo.</summary>
    [Alias("DescribeReplicas"), ResponseTimeout("00:00:02")]
    Task<IReadOnlyList<ReplicaStats>> DescribeReplicasAsync();

    /// <summary>
    /// Transfers the leadership of a group from this silo to the silo with the given number. True once this silo no longer leads the group. With its own
    /// number the silo stands for election in a group without a leader, and answers whether there is one; a released silo does nothing.
    /// </summary>
    [Alias("Transfer"), ResponseTimeout("00:00:05")]
    Task<bool> TransferAsync(ulong group, ulong target);

    /// <summary>Facts about this silo's server. A released one does not know this call.</summary>
    [Alias("DescribeServer"), ResponseTimeout("00:00:02")]
    Task<ServerFacts> DescribeServerAsync(bool withDisk);

    /// <summary>Makes this silo record its tags in the metadata; false if those have no leader. Needs <see cref="FormatLevels.Placement"/>.</summary>
    [Alias("TellTags"), ResponseTimeout("00:00:05")]
    Task<bool> TellTagsAsync();

    /// <summary>The figures of the channels that this silo answers for.</summary>
    [Alias("CountChannels"), ResponseTimeout("00:00:02")]
    Task<ChannelCount[]> CountChannelsAsync();

    /// <summary>Totals for the channels of the given groups, as far as this silo has replicas of them.</summary>
    [Alias("SumChannels"), ResponseTimeout("00:00:02")]
    Task<ChannelSums> SumChannelsAsync(IReadOnlyList<ulong> groups);

    /// <summary>Figures for the channels of the given groups, as far as this silo has replicas of them, in no particular order.</summary>
    [Alias("ReadChannels"), ResponseTimeout("00:00:02")]
    Task<IReadOnlyList<ChannelStats>> ReadChannelsAsync(IReadOnlyList<ulong> groups, bool withSubscriptions);

    /// <summary>Reads the subscriptions of clients on channels that this silo has replicas of; includes the views only on request.</summary>
    [Alias("ReadSubscriptions"), ResponseTimeout("00:00:02")]
    Task<IReadOnlyList<SubscribedChannel>> ReadSubscriptionsAsync(IReadOnlyList<ulong> groups, IReadOnlyList<ClientId> clients, bool withViews);
}
