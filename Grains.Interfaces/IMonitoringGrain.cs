using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Interfaces;

/// <summary>Answers the streaming monitoring pages for the whole cluster, one call a page. Key 0.</summary>
[Alias("Bayou.IMonitoringGrain")]
public interface IMonitoringGrain : IGrainWithIntegerKey
{
    [Alias("GetTotals")]
    Task<StreamingTotals> GetTotalsAsync();

    /// <summary>Sums over the channels of an account, by the number of their replicas.</summary>
    [Alias("GetAccountUsage")]
    Task<AccountUsage[]> GetAccountUsageAsync(string account);

    /// <summary>The limits in force, with what was inherited filled in.</summary>
    [Alias("GetLimits")]
    Task<LimitFigures> GetLimitsAsync();

    /// <summary>A page of the channels' names, sorted ordinally.</summary>
    [Alias("GetChannelNames")]
    Task<FigurePage<string>> GetChannelNamesAsync(int offset, int limit);

    /// <summary>A page of the channels, sorted ordinally by name, with their subscriptions.</summary>
    [Alias("GetChannels")]
    Task<FigurePage<ChannelFigures>> GetChannelsAsync(int offset, int limit);

    /// <summary>The same of the channels that a pattern takes in, or of the one that it names.</summary>
    [Alias("FindChannels")]
    Task<FigurePage<ChannelFigures>> FindChannelsAsync(string pattern, int offset, int limit);

    /// <summary>One channel, or null; with its subscriptions where asked.</summary>
    [Alias("GetChannel")]
    Task<ChannelFigures?> GetChannelAsync(ChannelName channel, bool withSubscriptions);

    /// <summary>A page of the sessions, sorted ordinally by client id; with their subscriptions where asked.</summary>
    [Alias("GetClients")]
    Task<FigurePage<ClientFigures>> GetClientsAsync(int offset, int limit, bool withSubscriptions);

    /// <summary>One session, or null; with its subscriptions where asked.</summary>
    [Alias("GetClient")]
    Task<ClientFigures?> GetClientAsync(ClientId client, bool withSubscriptions);
}

/// <summary>
/// One silo, by the name that its peers know it by: says what it holds, and does what only it can. A call fails where no silo of that
/// name is active.
/// </summary>
[Alias("Bayou.ISiloGrain")]
public interface ISiloGrain : IGrainWithStringKey
{
    /// <summary>The replicas of this silo.</summary>
    [Alias("DescribeReplicas"), ResponseTimeout("00:00:02")]
    Task<IReadOnlyList<ReplicaFigures>> DescribeReplicasAsync();

    /// <summary>Has another silo, by its number, lead a group that is led here. True once this silo does not lead it any more.</summary>
    [Alias("Transfer"), ResponseTimeout("00:00:05")]
    Task<bool> TransferAsync(ulong group, ulong target);

    /// <summary>Sums over channels that this silo has replicas of, by their groups.</summary>
    [Alias("SumChannels"), ResponseTimeout("00:00:02")]
    Task<ChannelSums> SumChannelsAsync(IReadOnlyList<ulong> groups);

    /// <summary>Channels that this silo has replicas of, by their groups, in no particular order.</summary>
    [Alias("ReadChannels"), ResponseTimeout("00:00:02")]
    Task<IReadOnlyList<ChannelFigures>> ReadChannelsAsync(IReadOnlyList<ulong> groups, bool withSubscriptions);

    /// <summary>Reads the subscriptions of clients on channels that this silo has replicas of; the views only where asked.</summary>
    [Alias("ReadSubscriptions"), ResponseTimeout("00:00:02")]
    Task<IReadOnlyList<SubscribedChannel>> ReadSubscriptionsAsync(IReadOnlyList<ulong> groups, IReadOnlyList<ClientId> clients, bool withViews);
}
