using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Placement;
using Bayou.Grains.Replicas;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Orleans.Concurrency;

namespace Bayou.Grains.Monitoring;

/// <summary>Answers requests for one silo. Stateless.</summary>
[NamedSiloPlacement, Reentrant]
[GrainType("silo")]
public sealed class SiloGrain(ReplicaHost host, ReplicaReader replicas, ChannelReader channels, ChannelCensus census) : Grain, ISiloGrain
{
    public Task<IReadOnlyList<ReplicaStats>> DescribeReplicasAsync() => replicas.ReadAsync();

    public Task<ChannelCount[]> CountChannelsAsync() => census.ReadAsync();

    public Task<bool> TransferAsync(ulong group, ulong target) => host.TransferAsync(new GroupId(group), new SiloNumber(target));

    public Task<ServerFacts> DescribeServerAsync(bool withDisk) => replicas.DescribeServerAsync(withDisk);

    public async Task<bool> TellTagsAsync()
    {
        try
        {
            await host.TellTagsAsync();
            return true;
        }
        catch (ReplicaUnavailableException)
        {
            return false;
        }
    }

    public Task<ChannelSums> SumChannelsAsync(IReadOnlyList<ulong> groups) => channels.SumAsync(groups);

    public Task<IReadOnlyList<ChannelStats>> ReadChannelsAsync(IReadOnlyList<ulong> groups, bool withSubscriptions) =>
        channels.ReadAsync(groups, withSubscriptions);

    public Task<IReadOnlyList<SubscribedChannel>> ReadSubscriptionsAsync(
        IReadOnlyList<ulong> groups, IReadOnlyList<ClientId> clients, bool withViews) =>
        channels.ReadSubscriptionsAsync(groups, clients.Select(client => client.Value), withViews);
}
