using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Shared.Calls;
using Bayou.Import;
using Bayou.Records.Jobs;
using Bayou.Replication;

namespace Bayou.Grains.Jobs;

/// <summary>A job of a silo, which calls grains and replicas.</summary>
internal abstract class SiloJob(JobKey key, object version, string? peer) : Job(key, version, peer)
{
    public override JobFailure Judge(Exception exception) => exception switch
    {
        SourceException => JobFailure.Obstacle,
        _ when IsLackOfRoom(exception) => JobFailure.Obstacle,
        _ when exception.IsFailedCall() => JobFailure.Passing,
        _ => base.Judge(exception),
    };

    protected static bool IsLackOfRoom(Exception exception) => exception is ReplicaUnavailableException
    {
        Reason: ReplicaUnavailability.DiskNearlyFull or ReplicaUnavailability.AccountFull or ReplicaUnavailability.ServerFull,
    };
}

/// <summary>
/// The job of a channel's leader. It ends as soon as this silo ceases to lead, even if it leads again a moment later: another leader may have written in
/// between. The replica is part of the version, so a job never goes on with a new channel of the same name.
/// </summary>
internal abstract class ChannelJob(ChannelReplica channel, JobKey key, object version, string? peer) : SiloJob(key, (channel, version), peer)
{
    protected ChannelReplica Channel => channel;

    /// <summary>Whether the job goes on while the stream is held for a move, and so takes no messages.</summary>
    protected virtual bool OutlastsHold => false;

    public override IDisposable Begin(Action end) => channel.ListenForEnd(() =>
    {
        if (!OutlastsHold || channel is not { IsHeld: true, IsLeading: true })
        {
            end();
        }
    });
}
