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
/// The streams and channels of all accounts, as an operator's restore changes them. A channel goes by its own name here, since two channels such as
/// <c>a.b</c> and <c>a_b</c> have one name as streams.
/// </summary>
internal sealed class ClusterStreams(ReplicaHost host, IGrainFactory grains, TimeProvider time) : ILoadTarget
{
    private IStreamsGrain Streams => grains.GetGrain<IStreamsGrain>(0);

    public Task<StreamChange> CheckNewAsync(StreamSettings stream) => LeaderCalls.RetryAsync(time, () => Streams.CheckAsync(stream, isNew: true));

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

    public Task<StreamChange> UpdateAsync(StreamSettings stream, ulong group) => Streams.UpdateAsync(stream, group);

    public async Task<StreamChange> DeleteAsync(StreamSettings stream, ulong group)
    {
        if (await FindGroupAsync(stream.Channel) is not { } found || found.Value != group)
        {
            return new StreamChange(StreamOutcome.NotFound);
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
