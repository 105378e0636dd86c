using Bayou.Grains.Administration;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Calls;
using Bayou.Grains.Shared.Loading;
using Bayou.Records;
using Bayou.Replication;

namespace Bayou.Grains.Restores;

/// <summary>
/// The streams and channels of all accounts, as the loaders on a silo change them. A channel goes by its own name here, since two channels such as
/// <c>a.b</c> and <c>a_b</c> have one name as streams.
/// </summary>
internal sealed class ClusterStreams(ReplicaHost host, IGrainFactory grains, TimeProvider time) : ILoadTarget
{
    private IStreamsGrain Streams => grains.GetGrain<IStreamsGrain>(0);

    public string KeyOf(string name) => name;

    public Task<StreamChange> CheckNewAsync(StreamSettings stream) => LeaderCalls.RetryAsync(time, () => Streams.CheckAsync(stream, isNew: true));

    /// <summary>The room in a stream's account. The settings come from the backup and the operator can name no others, so its limit may be raised.</summary>
    public async Task<LoadRoom> FindRoomAsync(StreamSettings stream)
    {
        var wanted = stream.IsCapturing ? stream.Replicas : host.Services.Options.Replicas;
        var replicas = Math.Clamp(wanted, 1, Math.Max(1, host.Services.Peers.Current.Silos.Count));
        var quota = host.Quotas?.QuotaOf(stream.Channel, replicas, stream.IsInMemory()) ?? new StorageQuota();
        var usages = quota.MaxBytes is null ? [] : await LeaderCalls.RetryAsync(time, () => host.Quotas!.SumAsync(ChannelKey.Parse(stream.Channel).Account));
        var largestLimit = Math.Min(quota.MaxStreamBytes ?? long.MaxValue, quota.RoomBeside(usages, replicas, static usage => usage.ReservedBytes));
        return new LoadRoom(quota.RoomBeside(usages, replicas, static usage => usage.Bytes), largestLimit);
    }

    public async Task<StreamChange> CreateAsync(StreamSettings stream)
    {
        if (stream.IsCapturing)
        {
            return await LeaderCalls.RetryAsync(time, () => Streams.CreateAsync(stream));
        }

        if (await FindGroupAsync(stream.Channel) is not null)
        {
            return new StreamChange(StreamOutcome.Exists);
        }

        var created = await host.CreateChannelAsync(new ChannelName(stream.Channel));
        return created.Error is { } error
            ? new StreamChange(StreamOutcome.Unavailable, Reason: error)
            : new StreamChange(StreamOutcome.Done, stream) { Group = created.Group.Value };
    }

    public ValueTask<StreamSettings?> FindAsync(string name) => new(LeaderCalls.RetryAsync(time, () => Streams.FindAsync(name)));

    /// <summary>The settings of a move name the version that they replace. That spares another stream as a group does, and raises no format level.</summary>
    public Task<StreamChange> UpdateAsync(StreamSettings stream, ulong group) => Streams.UpdateAsync(stream, stream.Version == 0 ? group : null);

    public async Task<StreamChange> DeleteAsync(StreamSettings stream, ulong group)
    {
        if (await FindGroupAsync(stream.Channel) is not { } found || found.Value != group)
        {
            return new StreamChange(StreamOutcome.NotFound);
        }

        // Only a live copy has several loaders: a command may finish it at any moment. During an upgrade the deletion goes on without that check.
        if (stream.Phase == StreamPhase.Migrating && await host.RequireLevelAsync(FormatLevels.UpdatesByGroup) is null)
        {
            return new StreamChange(await ChannelDeletion.DeleteClosedAsync(host, found));
        }

        await ChannelDeletion.DeleteAsync(host, grains, new ChannelName(stream.Channel), found);
        return new StreamChange(StreamOutcome.Done);
    }

    /// <summary>The group that has a name now. A restore outlasts a time without a leader of the metadata.</summary>
    private Task<GroupId?> FindGroupAsync(string channel) => LeaderCalls.RetryAsync(time, async () =>
    {
        try
        {
            return await host.Metadata.FindChannelAsync(channel);
        }
        catch (ReplicaUnavailableException exception)
        {
            throw new LeaderMovedException("The metadata have no leader now.", exception);
        }
    });
}
