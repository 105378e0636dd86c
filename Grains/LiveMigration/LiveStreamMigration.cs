using System.Collections.Concurrent;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Replicas;
using Bayou.Replication;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.LiveMigration;

/// <summary>
/// Keeps the copies of another server's streams up to date, by its list of streams for each account. The leader of the metadata creates, changes and deletes
/// the copies, and every silo fills those that it leads. A stream in which nothing has changed costs no request of its own.
/// </summary>
public sealed partial class LiveStreamMigration(
    ReplicaHost host, OldServer server, IGrainFactory grains, IHostApplicationLifetime application, TimeProvider time, ILogger<LiveStreamMigration> logger)
    : BackgroundService
{
    /// <summary>Streams of one account that are read at a time. Each may have some megabytes under way, all on one connection.</summary>
    private const int MaxReading = 8;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    /// <summary>The last problem of each stream and account, so that each problem is logged once.</summary>
    private readonly ConcurrentDictionary<string, string> _troubles = new(StringComparer.Ordinal);

    /// <summary>A stream that was finished must not become a copy again after it is deleted.</summary>
    private readonly ConcurrentDictionary<string, long> _finished = new(StringComparer.Ordinal);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, application.ApplicationStopping);
        await Task.WhenAll(server.Accounts.Select(account => FollowAsync(account, end.Token)));
    }

    private async Task FollowAsync(string account, CancellationToken stopping)
    {
        while (true)
        {
            await Task.Delay(Pause, time, stopping);
            if (host.IsFormed && application.ApplicationStarted.IsCancellationRequested)
            {
                await TryAsync($"account {account}", () => FollowOnceAsync(account, stopping));
            }
        }
    }

    /// <summary>Follows an account for as long as one connection answers.</summary>
    private async Task FollowOnceAsync(string account, CancellationToken stopping)
    {
        await using var connection = await server.ConnectAsync(account, stopping);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        using var turns = new SemaphoreSlim(MaxReading);
        var (copies, configs) = (new Dictionary<ChannelReplica, Running>(), new Dictionary<string, string>(StringComparer.Ordinal));
        var arranging = Task.CompletedTask;
        try
        {
            while (true)
            {
                var begun = time.GetTimestamp();
                var listed = await connection.Account.ListAsync(stopping);
                var pause = Task.Delay(TimeSpan.FromTicks(Math.Max(Pause.Ticks, time.GetElapsedTime(begun).Ticks)), time, stopping);
                Note($"account {account}", "");
                NoteFinished(account, listed);
                if (arranging.IsCompleted && host.Metadata.IsLeading)
                {
                    arranging = ArrangeAsync(account, connection.Account, listed, configs, end.Token);
                }

                foreach (var (channel, old) in FindLed(account, listed, copies))
                {
                    var copy = copies.GetValueOrDefault(channel)?.Copy ?? new MovingStream(channel, time);
                    if (copy.Lacks(old))
                    {
                        copies[channel] = new Running(copy, CatchUpAsync(channel, turns, () => copy.CatchUpAsync(connection.Account, old, end.Token)));
                    }
                }

                await pause;
            }
        }
        finally
        {
            await end.CancelAsync();
            await Task.WhenAll(copies.Values.Select(static running => running.Task).Append(arranging));
        }
    }

    private void NoteFinished(string account, Dictionary<string, OldStream?> listed)
    {
        foreach (var old in listed.Values.OfType<OldStream>())
        {
            if (host.Registry.Streams.Find(new ChannelKey(account, old.Name).ToString()) is { IsMovingIn: false } own && own.Created == old.Created)
            {
                _finished[own.Name] = own.Created;
            }
        }
    }

    /// <summary>The copies that this silo leads, and that are not being filled now. Forgets those that it has ceased to lead.</summary>
    private List<(ChannelReplica Channel, OldStream Old)> FindLed(
        string account, Dictionary<string, OldStream?> listed, Dictionary<ChannelReplica, Running> copies)
    {
        foreach (var (channel, running) in copies)
        {
            if (running.Task.IsCompleted && channel is not { IsLeading: true, IsEnded: false, Stream.IsMovingIn: true })
            {
                copies.Remove(channel);
            }
        }

        return
        [
            .. from old in listed.Values.OfType<OldStream>()
               let stream = host.Registry.Streams.Find(new ChannelKey(account, old.Name).ToString())
               where stream is { IsMovingIn: true, IsArriving: false } && stream.Created == old.Created
               let channel = host.FindChannel(new ChannelName(stream.Channel))
               where channel is { IsLeading: true, IsEnded: false, Stream.IsMovingIn: true } && copies.GetValueOrDefault(channel)?.Task.IsCompleted != false
               select (channel, old),
        ];
    }

    private async Task CatchUpAsync(ChannelReplica channel, SemaphoreSlim turns, Func<Task> catchUp)
    {
        await turns.WaitAsync(CancellationToken.None);
        var trouble = await TryAsync($"stream {channel.Stream!.Name}", catchUp);
        turns.Release();
        if (channel.Stream.IsMovingIn)
        {
            channel.Feeds = [new SourceStats { Trouble = trouble }];
        }
    }

    /// <summary>Creates, changes and deletes copies. <paramref name="configs"/> has the configurations of the old server that the copies have got.</summary>
    private async Task ArrangeAsync(
        string account, IOldAccount there, Dictionary<string, OldStream?> listed, Dictionary<string, string> configs, CancellationToken end)
    {
        // An account without any stream may be a server that has lost its disk. Then the copies are all that is left.
        foreach (var copy in host.Registry.Streams.WithFeeds.Where(stream => stream is { IsMovingIn: true, IsArriving: false } && listed.Count > 0))
        {
            var key = ChannelKey.Parse(copy.Name);
            if (key.Account == account && (!listed.TryGetValue(key.Name, out var old) || (old is not null && old.Created != copy.Created)))
            {
                configs.Remove(key.Name);
                await TryAsync($"the settings of stream {copy.Name}", () => DeleteAsync(copy, there, end));
            }
        }

        foreach (var old in listed.Values.OfType<OldStream>().TakeWhile(_ => !end.IsCancellationRequested))
        {
            var name = new ChannelKey(account, old.Name).ToString();
            var here = host.Registry.Streams.Find(name);
            if (here is null ? _finished.GetValueOrDefault(name) != old.Created
                : here.IsMovingIn && here.Created == old.Created && configs.GetValueOrDefault(old.Name) != old.Config)
            {
                await TryAsync($"the settings of stream {name}", async () =>
                    configs[old.Name] = await there.PutCopyAsync(old, dryRun: false) is { } problem ? throw new IOException(problem) : old.Config);
            }
        }
    }

    /// <summary>Deletes a copy if the other server confirms that its stream is gone, and if it has not been finished meanwhile.</summary>
    private async Task DeleteAsync(StreamSettings copy, IOldAccount there, CancellationToken end)
    {
        var streams = grains.GetGrain<IStreamsGrain>(0);
        if ((await there.FindAsync(ChannelKey.Parse(copy.Name).Name, end))?.Created != copy.Created
            && await streams.FindAsync(copy.Name) is { IsMovingIn: true })
        {
            await streams.DeleteAsync(copy.Name);
            LogDeleted(copy.Name);
        }
    }

    /// <summary>Runs an action, and logs and returns its failure; a later round retries it.</summary>
    private async Task<string?> TryAsync(string what, Func<Task> act)
    {
        var trouble = "";
        try
        {
            await act();
        }
        catch (Exception exception) when (exception is OperationCanceledException or Interfaces.LeaderMovedException
            or ReplicaUnavailableException { Reason: not (ReplicaUnavailability.DiskNearlyFull or ReplicaUnavailability.AccountFull) })
        {
            // The copy has ended, or another silo leads it now.
            return null;
        }
        catch (Exception exception)
        {
            trouble = OldServer.IsTrouble(exception) || exception.IsFailedCall() || exception is InvalidDataException
                ? exception.Message
                : exception.ToString();
        }

        Note(what, trouble);
        return trouble.Length > 0 ? trouble : null;
    }

    private void Note(string what, string trouble)
    {
        if (trouble.Length == 0)
        {
            if (_troubles.TryRemove(what, out _))
            {
                LogResumed(what);
            }
        }
        else if (_troubles.GetValueOrDefault(what) != trouble)
        {
            _troubles[what] = trouble;
            LogTrouble(what, trouble);
        }
    }

    [LoggerMessage(2421, LogLevel.Warning, "Mirror of {What} failed, retrying: {Trouble}")]
    private partial void LogTrouble(string what, string trouble);

    [LoggerMessage(2422, LogLevel.Information, "Mirror of {What} resumed")]
    private partial void LogResumed(string what);

    [LoggerMessage(2423, LogLevel.Information, "Copy of stream {Stream} deleted: the other server has deleted that stream")]
    private partial void LogDeleted(string stream);

    private sealed record Running(MovingStream Copy, Task Task);
}
