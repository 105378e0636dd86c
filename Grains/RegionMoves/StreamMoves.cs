using Bayou.Grains.Administration;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.RegionMoves.Wire;
using Bayou.Grains.Replicas;
using Bayou.Records;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.RegionMoves;

/// <summary>
/// Keeps the moves of the streams that this silo leads going, those that leave and those that arrive. Each version of a stream's settings gets a run of its
/// own, which knows nothing but those settings, so a new leader goes on where a lost one was.
/// </summary>
public sealed partial class StreamMoves(
    ReplicaHost host, IGrainFactory grains, IOtherHomes homes, IHostApplicationLifetime application, TimeProvider time, ILogger<StreamMoves> logger)
    : BackgroundService
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>The pause between two checks while a stream moves: its leader and its settings arrive without a signal.</summary>
    private static readonly TimeSpan ShortPause = TimeSpan.FromMilliseconds(50);

    /// <summary>The limit of the first hold, which is less than clients wait for an answer. Each further one has twice the limit.</summary>
    private static readonly TimeSpan FirstHold = TimeSpan.FromSeconds(3);

    /// <summary>The longest hold.</summary>
    private static readonly TimeSpan LongestHold = TimeSpan.FromMinutes(1);

    /// <summary>How long a stream that has left stays, so that gateways pass on what they have kept back and what other clusters still send.</summary>
    private static readonly TimeSpan StayTime = TimeSpan.FromSeconds(3);

    private readonly OldHome _old = new(host, grains, homes, time);
    private readonly Dictionary<GroupId, Running> _running = [];

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, application.ApplicationStopping);
        await host.Registry.Encryption.Settled.WaitAsync(end.Token);
        while (true)
        {
            var changed = host.Registry.Changed;
            var isBusy = application.ApplicationStarted.IsCancellationRequested ? Look(end.Token) : host.Registry.Streams.Moving.Any();
            await (isBusy ? Task.Delay(ShortPause, time, end.Token) : changed.WaitAsync(end.Token));
        }
    }

    private static TimeSpan Doubled(TimeSpan first, int count) => count > 16 || first * (1 << count) > LongestHold ? LongestHold : first * (1 << count);

    /// <summary>Ends and begins runs; false if none is left, and no stream of the cluster moves.</summary>
    private bool Look(CancellationToken stopping)
    {
        foreach (var (group, running) in _running.Where(static pair => pair.Value.IsOver).ToList())
        {
            running.End.Cancel();
            if (running.Run.IsCompleted)
            {
                running.End.Dispose();
                _running.Remove(group);
            }
        }

        var isBusy = _running.Count > 0;
        foreach (var stream in host.Registry.Streams.Moving)
        {
            isBusy = true;
            if (host.FindChannel(new ChannelName(stream.Channel)) is { IsLeading: true, IsEnded: false } channel && channel.Stream?.Version == stream.Version
                && !_running.ContainsKey(channel.Group))
            {
                var end = CancellationTokenSource.CreateLinkedTokenSource(stopping);
                _running.Add(channel.Group, new Running(channel, stream.Version, end, RunAsync(channel, stream, end.Token)));
            }
        }

        return isBusy;
    }

    /// <summary>Repeats the step that the settings ask for until it is done or outdated. A repeated failure is logged once.</summary>
    private async Task RunAsync(ChannelReplica channel, StreamSettings stream, CancellationToken end)
    {
        var (reported, holdCount) = ("", 0);
        Report(stream);
        while (!end.IsCancellationRequested)
        {
            var (trouble, arrival) = ("", stream.IsArriving ? new Arrival(channel, stream, host, grains, homes, time) : null);
            try
            {
                if (await (arrival is null ? DepartAsync(channel, stream, end) : ArriveAsync(arrival, stream, end)))
                {
                    return;
                }
            }
            catch (OperationCanceledException)
            {
                // The settings or the leader have changed.
            }
            catch (Exception exception)
            {
                trouble = MoveCalls.IsTrouble(exception) ? exception.Message : exception.ToString();
            }

            if (trouble.Length > 0 && trouble != reported && !end.IsCancellationRequested)
            {
                LogTrouble(stream.Name, stream.IsArriving ? "from" : "to", stream.Move!.Cluster, trouble);
                channel.Feeds = stream.IsArriving ? [new SourceStats { Trouble = trouble }] : channel.Feeds;
            }

            // The old home keeps its clients waiting until a failed hold is over, and then has to serve them for a while.
            reported = trouble;
            var pause = arrival switch
            {
                { HasAll: true } => Doubled(Pause, holdCount++),
                { HasAskedToHold: true } => 3 * Doubled(FirstHold, holdCount++),
                _ => Pause,
            };
            await Task.Delay(pause, time, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void Report(StreamSettings stream)
    {
        var step = stream switch
        {
            { IsArriving: true } => "begins to move here from",
            { IsServed: false } => "is open in",
            { Move.Stage: MoveStage.Copying } => "is being copied to",
            { Move.Stage: MoveStage.Held } => "is held for its handover to",
            _ => "is given to",
        };
        LogStep(stream.Name, step, stream.Move!.Cluster);
    }

    private async Task<bool> ArriveAsync(Arrival arrival, StreamSettings copy, CancellationToken end)
    {
        if (await arrival.RunAsync(end))
        {
            LogArrived(copy.Name, copy.Move!.Cluster);
        }
        else
        {
            LogEnded(copy.Name, copy.Move!.Cluster);
        }

        return true;
    }

    /// <summary>One step at the old home; true if these settings ask for no further one.</summary>
    private async Task<bool> DepartAsync(ChannelReplica channel, StreamSettings stream, CancellationToken end)
    {
        var move = stream.Move!;
        if (!stream.IsServed)
        {
            await homes.AnnounceAsync();
            await Task.Delay(StayTime, time, end);
            await ChannelDeletion.DeleteAsync(host, grains, channel.Name, channel.Group);
            LogLeft(stream.Name, move.Cluster);
            return true;
        }

        if (move.Stage == MoveStage.Held)
        {
            var limit = Doubled(FirstHold, move.HoldCount - 1);
            await Task.Delay(limit, time, end);
            if (await _old.ReleaseAsync(stream))
            {
                LogReleased(stream.Name, move.Cluster, limit.TotalSeconds);
            }

            return false;
        }

        var answer = await homes.OfferAsync(stream, move.Stage == MoveStage.Given ? OfferKind.Given : OfferKind.Copy).WaitAsync(end);
        channel.MoveProgress = new MoveProgress(answer.Copied, answer.Problem is "" ? null : answer.Problem);
        return answer.Problem is "" ? answer.IsOpen && await _old.LeaveAsync(stream) : throw new IOException(answer.Problem);
    }

    [LoggerMessage(2460, LogLevel.Warning, "The move of stream {Stream} {Direction} cluster {Cluster} stands, retrying: {Trouble}")]
    private partial void LogTrouble(string stream, string direction, string cluster, string trouble);

    [LoggerMessage(2461, LogLevel.Information, "Stream {Stream} has moved here from cluster {Cluster}")]
    private partial void LogArrived(string stream, string cluster);

    [LoggerMessage(2462, LogLevel.Information, "Cluster {Cluster} has ended the move of stream {Stream}: no copy is kept here")]
    private partial void LogEnded(string stream, string cluster);

    [LoggerMessage(2463, LogLevel.Information, "Stream {Stream} has moved to cluster {Cluster}, and is deleted here")]
    private partial void LogLeft(string stream, string cluster);

    [LoggerMessage(2464, LogLevel.Warning, "Stream {Stream} serves its clients again: cluster {Cluster} has not taken it over within {Seconds} seconds")]
    private partial void LogReleased(string stream, string cluster, double seconds);

    [LoggerMessage(2465, LogLevel.Information, "Stream {Stream} {Step} cluster {Cluster}")]
    private partial void LogStep(string stream, string step, string cluster);

    private sealed record Running(ChannelReplica Channel, ulong Version, CancellationTokenSource End, Task Run)
    {
        public bool IsOver => End.IsCancellationRequested || !Channel.IsLeading || Channel.IsEnded || Channel.Stream?.Version != Version;
    }
}
