using Bayou.Grains.Administration;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Jobs;
using Bayou.Grains.Metadata;
using Bayou.Grains.RegionMoves.Wire;
using Bayou.Grains.Replicas;
using Bayou.Records.Jobs;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.RegionMoves;

/// <summary>Services that all moves share.</summary>
internal sealed record MoveServices(ReplicaHost Host, IGrainFactory Grains, IOtherHomes Homes, OldHome Old, TimeProvider Time, ILogger Logger);

/// <summary>
/// Does the step of a move that one version of a stream's settings asks for, at the old home or the new one. It knows nothing but those settings, so a new
/// leader goes on where a lost one was.
/// </summary>
internal sealed partial class MoveJob(ChannelReplica channel, StreamSettings stream, MoveServices services)
    : ChannelJob(channel, new(JobKind.Move, stream.Name), stream.Version, stream.Move!.Cluster)
{
    /// <summary>The limit of the first hold, which is less than clients wait for an answer. Each further one has twice the limit.</summary>
    private static readonly TimeSpan FirstHold = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan LongestHold = TimeSpan.FromMinutes(1);

    /// <summary>A stream that has left stays for this long, so that the messages which gateways and other clusters still have for it are passed on.</summary>
    private static readonly TimeSpan StayTime = TimeSpan.FromSeconds(3);

    /// <summary>The last try at the new home.</summary>
    private Arrival? _arrival;

    private int _failedHolds;

    protected override bool OutlastsHold => true;

    private StreamMove Move => stream.Move!;

    private bool IsArriving => stream.Phase == StreamPhase.Arriving;

    public override IDisposable Begin(Action end)
    {
        var step = stream switch
        {
            { Phase: StreamPhase.Arriving } => "begins to move here from",
            { Phase: StreamPhase.Left } => "is open in",
            { Move.Stage: MoveStage.Copying } => "is being copied to",
            { Move.Stage: MoveStage.Held } => "is held for its handover to",
            _ => "is given to",
        };
        LogStep(services.Logger, stream.Name, step, Move.Cluster);
        return base.Begin(end);
    }

    public override Task<bool> TryAsync(JobStatus status, CancellationToken end) => IsArriving ? ArriveAsync(status, end) : DepartAsync(end);

    /// <summary>Waits longer after a failed hold: the old home keeps its clients waiting until that hold runs out, and then needs time to serve them.</summary>
    public override Task PauseAsync(TimeSpan usual, TimeProvider time, CancellationToken end)
    {
        var pause = _arrival switch
        {
            { HasAll: true } => Doubled(CallTimes.Of(time).JobPause, _failedHolds++),
            { HasAskedToHold: true } => 3 * Doubled(FirstHold, _failedHolds++),
            _ => usual,
        };
        return Task.Delay(pause, time, end);
    }

    /// <summary>The old home reads the reason of the new one from the first origin of the copy.</summary>
    public override void Show(string? reason)
    {
        if (!IsArriving)
        {
            Channel.MoveProgress = new MoveProgress(Channel.MoveProgress?.Copied ?? 0, reason);
        }
        else if (Channel.Stream?.Phase == StreamPhase.Arriving)
        {
            Channel.Feeds = [new SourceStats { Trouble = reason }];
        }
    }

    public override void LogStanding(string reason) => LogTrouble(services.Logger, stream.Name, IsArriving ? "from" : "to", Move.Cluster, reason);

    private static TimeSpan Doubled(TimeSpan first, int count) => Backoff.After(count, first, LongestHold);

    private async Task<bool> ArriveAsync(JobStatus status, CancellationToken end)
    {
        _arrival = new Arrival(Channel, stream, services.Host, services.Grains, services.Homes, services.Time) { OnProgress = status.Proceed };
        if (await _arrival.RunAsync(end))
        {
            LogArrived(services.Logger, stream.Name, Move.Cluster);
        }
        else
        {
            LogEnded(services.Logger, stream.Name, Move.Cluster);
        }

        return true;
    }

    /// <summary>One step at the old home; true if these settings ask for no further one.</summary>
    private async Task<bool> DepartAsync(CancellationToken end)
    {
        if (stream.Phase == StreamPhase.Left)
        {
            await services.Homes.AnnounceAsync();
            await Task.Delay(StayTime, services.Time, end);

            // The new home reads its origins by the same consumers, so they must not be deleted with the stream.
            var version = services.Host.Metadata.Consumers.Read(stream.Name, owner: "").Version;
            if (version > 0 && !await ConsumerRows.TryWriteAsync(services.Host.Metadata, stream.Name, version, owner: "", consumers: []))
            {
                return false;
            }

            await ChannelDeletion.DeleteAsync(services.Host, services.Grains, Channel.Name, Channel.Group);
            LogLeft(services.Logger, stream.Name, Move.Cluster);
            return true;
        }

        if (Move.Stage == MoveStage.Held)
        {
            var limit = Doubled(FirstHold, Move.HoldCount - 1);
            await Task.Delay(limit, services.Time, end);
            if (await services.Old.ReleaseAsync(stream))
            {
                LogReleased(services.Logger, stream.Name, Move.Cluster, limit.TotalSeconds);
            }

            return false;
        }

        var answer = await services.Homes.OfferAsync(stream, Move.Stage == MoveStage.Given ? OfferKind.Given : OfferKind.Copy).WaitAsync(end);
        Channel.MoveProgress = new MoveProgress(answer.Copied, Channel.MoveProgress?.Trouble);
        if (answer.Problem.Length > 0)
        {
            throw new IOException(answer.Problem);
        }

        return answer.IsOpen && await services.Old.LeaveAsync(stream);
    }

    [LoggerMessage(2460, LogLevel.Warning, "The move of stream {Stream} {Direction} cluster {Cluster} is stuck, retrying: {Trouble}")]
    private static partial void LogTrouble(ILogger logger, string stream, string direction, string cluster, string trouble);

    [LoggerMessage(2461, LogLevel.Information, "Stream {Stream} has moved here from cluster {Cluster}")]
    private static partial void LogArrived(ILogger logger, string stream, string cluster);

    [LoggerMessage(2462, LogLevel.Information, "Cluster {Cluster} has ended the move of stream {Stream}: no copy is kept here")]
    private static partial void LogEnded(ILogger logger, string stream, string cluster);

    [LoggerMessage(2463, LogLevel.Information, "Stream {Stream} has moved to cluster {Cluster}, and is deleted here")]
    private static partial void LogLeft(ILogger logger, string stream, string cluster);

    [LoggerMessage(2464, LogLevel.Warning, "Stream {Stream} serves its clients again: cluster {Cluster} has not taken it over within {Seconds} seconds")]
    private static partial void LogReleased(ILogger logger, string stream, string cluster, double seconds);

    [LoggerMessage(2465, LogLevel.Information, "Stream {Stream} {Step} cluster {Cluster}")]
    private static partial void LogStep(ILogger logger, string stream, string step, string cluster);
}
