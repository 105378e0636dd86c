using System.Collections.Concurrent;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Jobs;
using Bayou.Grains.Replicas;
using Bayou.Grains.Restores;
using Bayou.Grains.Shared.Loading;
using Bayou.Records.Jobs;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.LiveMigration;

/// <summary>
/// Follows the old server's list of streams in one account, over one connection. The leader of the metadata creates, changes and deletes the copies, and every
/// silo fills those that it leads. A stream in which nothing has changed costs no request of its own.
/// </summary>
internal sealed partial class AccountCopies(
    ReplicaHost host, IGrainFactory grains, string account, IOldAccount there, ConcurrentDictionary<string, long> finished, ILogger logger) : IDisposable
{
    /// <summary>Streams that are read at a time. Each may have some megabytes under way, all on one connection.</summary>
    private const int MaxReading = 8;

    /// <summary>The place of the job for a stream's settings. The job for its messages has place 0.</summary>
    private const int Arranging = 1;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly SemaphoreSlim _reading = new(MaxReading);

    /// <summary>Settings change one at a time, and deletions come first, since a new stream may need the subjects of a deleted one.</summary>
    private readonly SemaphoreSlim _arranging = new(1);

    /// <summary>The configuration of the old server that each copy has got.</summary>
    private readonly ConcurrentDictionary<string, string> _configs = new(StringComparer.Ordinal);

    private volatile Listing _listing = new([]);

    private TimeProvider Time => host.Services.Time;

    public void Dispose()
    {
        _reading.Dispose();
        _arranging.Dispose();
    }

    /// <summary>Runs until it is cancelled or the old server fails to list its streams, and leaves no job running.</summary>
    public async Task RunAsync(JobSupervisor supervisor, JobStatus status, CancellationToken end)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(end);
        var supervising = supervisor.RunAsync(ListJobs, () => _listing.Replaced.Task, over.Token);
        try
        {
            while (!supervising.IsCompleted)
            {
                var (begun, former) = (Time.GetTimestamp(), _listing);
                var listed = await there.ListAsync(end);
                NoteFinished(listed);
                _listing = new Listing(listed);
                former.Replaced.SetResult();
                status.Proceed();

                // An old server that is slow to answer spends at most half of its time on these lists.
                await Task.Delay(TimeSpan.FromTicks(Math.Max(Pause.Ticks, Time.GetElapsedTime(begun).Ticks)), Time, end);
            }
        }
        finally
        {
            await over.CancelAsync();
            await supervising;
        }
    }

    [LoggerMessage(2421, LogLevel.Warning, "Mirror of {What} failed, retrying: {Trouble}")]
    internal static partial void LogTrouble(ILogger logger, string what, string trouble);

    [LoggerMessage(2422, LogLevel.Information, "Mirror of {What} resumed")]
    internal static partial void LogWell(ILogger logger, string what);

    private StreamSettings? FindHere(string name) => host.Registry.Streams.Find(new ChannelKey(account, name).ToString());

    private void NoteFinished(Dictionary<string, OldStream?> listed)
    {
        foreach (var old in listed.Values.OfType<OldStream>())
        {
            if (FindHere(old.Name) is { } own && !own.Allows(StreamUse.Load) && own.Created == old.Created)
            {
                finished[own.Name] = own.Created;
            }
        }
    }

    private IEnumerable<Job> ListJobs()
    {
        var listed = _listing.Streams.Values.OfType<OldStream>().ToList();
        if (host.Metadata.IsLeading)
        {
            var changed = listed.Where(LacksSettings).Select(old => new ChannelKey(account, old.Name));
            foreach (var key in host.Registry.Streams.WithFeeds.Where(IsLeftOver).Select(static copy => ChannelKey.Parse(copy.Name)).Union(changed))
            {
                yield return new SettingsJob(this, key, logger);
            }
        }

        foreach (var old in listed)
        {
            if (FindHere(old.Name) is { Phase: StreamPhase.Migrating } copy && copy.Created == old.Created
                && host.FindChannel(new ChannelName(copy.Channel)) is { IsLeading: true, IsEnded: false, Stream.Phase: StreamPhase.Migrating } channel)
            {
                yield return new MessagesJob(this, channel, copy, logger);
            }
        }
    }

    /// <summary>Whether a copy's stream is gone from the list. An empty list may be that of a server that has lost its disk, so it deletes nothing.</summary>
    private bool IsLeftOver(StreamSettings copy)
    {
        var (key, listed) = (ChannelKey.Parse(copy.Name), _listing.Streams);
        return copy is { Phase: StreamPhase.Migrating } && key.Account == account && listed.Count > 0
            && (!listed.TryGetValue(key.Name, out var old) || (old is not null && old.Created != copy.Created));
    }

    /// <summary>Whether a stream has no copy yet, or its copy has an older configuration.</summary>
    private bool LacksSettings(OldStream old) => FindHere(old.Name) is { } here
        ? here.Phase == StreamPhase.Migrating && here.Created == old.Created && _configs.GetValueOrDefault(old.Name) != old.Config
        : finished.GetValueOrDefault(new ChannelKey(account, old.Name).ToString()) != old.Created;

    /// <summary>Deletes, creates or changes the copy of a stream.</summary>
    private async Task ArrangeAsync(string name, CancellationToken end)
    {
        await _arranging.WaitAsync(end);
        try
        {
            if (FindHere(name) is { } copy && IsLeftOver(copy))
            {
                _configs.TryRemove(name, out _);
                await DeleteAsync(copy, end);
            }

            if (_listing.Streams.GetValueOrDefault(name) is { } old && LacksSettings(old))
            {
                _configs[name] = await there.PutCopyAsync(old, dryRun: false) is { } problem ? throw new IOException(problem) : old.Config;
            }
        }
        finally
        {
            _arranging.Release();
        }
    }

    /// <summary>Deletes a copy if the other server confirms that its stream is gone, and if it has not been finished meanwhile.</summary>
    private async Task DeleteAsync(StreamSettings copy, CancellationToken end)
    {
        if ((await there.FindAsync(ChannelKey.Parse(copy.Name).Name, end))?.Created != copy.Created
            && await StreamLoader.TryResumeAsync(new ClusterStreams(host, grains, Time), grains, Time, copy) is { } loader
            && await loader.AbortAsync())
        {
            LogDeleted(logger, copy.Name);
        }
    }

    /// <summary>Brings a copy up to date after each listing that shows a change, until it is cancelled.</summary>
    private async Task FillAsync(MovingStream filling, StreamSettings copy, JobStatus status, CancellationToken end)
    {
        while (true)
        {
            var listing = _listing;
            if (listing.Streams.GetValueOrDefault(ChannelKey.Parse(copy.Name).Name) is { } old && old.Created == copy.Created && filling.Lacks(old))
            {
                await _reading.WaitAsync(end);
                try
                {
                    await filling.CatchUpAsync(there, old, end);
                }
                finally
                {
                    _reading.Release();
                }
            }

            status.Proceed();
            await listing.Replaced.Task.WaitAsync(end);
        }
    }

    [LoggerMessage(2423, LogLevel.Information, "Copy of stream {Stream} deleted: the other server has deleted that stream")]
    private static partial void LogDeleted(ILogger logger, string stream);

    /// <summary>The streams of the old server at one time, by name; null for one that does not answer.</summary>
    private sealed record Listing(Dictionary<string, OldStream?> Streams)
    {
        public TaskCompletionSource Replaced { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private sealed class SettingsJob(AccountCopies copies, ChannelKey stream, ILogger logger)
        : SiloJob(new(JobKind.StreamMigration, stream.ToString(), Arranging), version: 0, peer: null)
    {
        public override async Task<bool> TryAsync(JobStatus status, CancellationToken end)
        {
            await copies.ArrangeAsync(stream.Name, end);
            return false;
        }

        public override void LogStanding(string reason) => LogTrouble(logger, $"the settings of stream {stream}", reason);

        public override void LogResumed() => LogWell(logger, $"the settings of stream {stream}");
    }

    private sealed class MessagesJob(AccountCopies copies, ChannelReplica channel, StreamSettings copy, ILogger logger)
        : ChannelJob(channel, new(JobKind.StreamMigration, copy.Name), copy.Created, peer: null)
    {
        private MovingStream? _filling;

        public override async Task<bool> TryAsync(JobStatus status, CancellationToken end)
        {
            await copies.FillAsync(_filling ??= new MovingStream(Channel, copies.Time), copy, status, end);
            return false;
        }

        /// <summary>A finished stream may have origins of its own, whose figures must stay.</summary>
        public override void Show(string? reason)
        {
            if (Channel.Stream?.Phase == StreamPhase.Migrating)
            {
                Channel.Feeds = [new SourceStats { Trouble = reason }];
            }
        }

        public override void LogStanding(string reason) => LogTrouble(logger, $"stream {copy.Name}", reason);

        public override void LogResumed() => LogWell(logger, $"stream {copy.Name}");
    }
}
