using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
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

        await host.Metadata.DeleteChannelAsync(group);
        await host.Metadata.PassBarrierAsync();
        await host.Metadata.Replica.Worker.PassAsync();
    }
}
