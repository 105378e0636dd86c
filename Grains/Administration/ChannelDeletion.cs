using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Replicas;
using Bayou.Records;
using Bayou.Records.Retries;
using Bayou.Replication;

namespace Bayou.Grains.Administration;

/// <summary>Deletes a channel or stream with nothing but the metadata, so that one without a leader can be deleted too.</summary>
internal static class ChannelDeletion
{
    /// <summary>
    /// A leader that answers in time ends the channel in its log first: a leader of an earlier version tells its consumers only then. Returns once this server
    /// no longer lists the channel.
    /// </summary>
    /// <exception cref="ReplicaUnavailableException">The metadata have no leader.</exception>
    public static async Task DeleteAsync(ReplicaHost host, IGrainFactory grains, ChannelName channel, GroupId group)
    {
        if (!host.Registry.IsAbsent(channel))
        {
            var ending = grains.GetChannel(channel.Value).DeleteAsync(group.Value, withReceivers: true, dryRun: false);
            ending.Ignore();
            await Task.WhenAny(ending).EndsWithinAsync(CallTimes.Of(host.Services.Time).StepTimeout / 2, host.Services.Time);
        }

        await RemoveAsync(host, group, byLoader: false);
    }

    /// <summary>Deletes a stream that is being filled, unless it opens first. Its leader is not asked, since only the metadata can decide that.</summary>
    public static async Task<StreamOutcome> DeleteClosedAsync(ReplicaHost host, GroupId group) =>
        (await RemoveAsync(host, group, byLoader: true)).StreamOutcome;

    private static async Task<MetadataResult> RemoveAsync(ReplicaHost host, GroupId group, bool byLoader)
    {
        var result = await host.Metadata.DeleteChannelAsync(group, byLoader);
        await host.Metadata.PassBarrierAsync();
        await host.Metadata.Replica.Worker.PassAsync();
        return result;
    }
}
