using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Replicas;
using Bayou.Grains.Republishing;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Replication;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.MirrorsAndSources;

/// <summary>
/// Background work of streams: mirrors, sources and republishing. Each stream's leader copies, and a new leader goes on from what is stored. Checks for work
/// when channels change or get their leader here, and once a second.
/// </summary>
public sealed partial class StreamFeeds(
    ReplicaHost host, IGrainFactory grains, IEnumerable<IReceiverProtocol> protocols, IHostApplicationLifetime application, TimeProvider time,
    IRemoteStreams remote, ILogger<StreamFeeds> logger) : BackgroundService
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>The pause after a failure with an external origin, of whose return nothing tells this server.</summary>
    private static readonly TimeSpan ExternalPause = TimeSpan.FromMilliseconds(250);

    /// <summary>Shortest pause between two checks, since many channels may be created at once.</summary>
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(20);

    private readonly IReadOnlyList<IReceiverProtocol> _protocols = [.. protocols];
    private readonly Dictionary<GroupId, Running> _running = [];
    private TaskCompletionSource _woken = new(TaskCreationOptions.RunContinuationsAsynchronously);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // End the feeds before the silo stops, because the silo waits for calls that are under way.
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, application.ApplicationStopping);
        var announcing = AnnounceAsync(end.Token);

        // A server that stops still stores messages until it has handed its streams over.
        var republishing = Task.WhenAll(host.Registry.Republishing.Select(lane => new Republisher(lane, _protocols).RunAsync(stoppingToken)));
        host.ChannelLed += OnLed;
        try
        {
            await host.Registry.Encryption.Settled.WaitAsync(end.Token);
            while (true)
            {
                await Task.Delay(ShortestPause, time, end.Token);
                var woken = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                Interlocked.Exchange(ref _woken, woken);
                var changed = host.Registry.Changed;
                if (Look())
                {
                    var ending = _running.Values.Where(static running => running.End.IsCancellationRequested).Select(static running => running.Feeds);
                    await Task.WhenAny([changed, woken.Task, Task.Delay(Pause, time, end.Token), .. ending]);
                }
            }
        }
        finally
        {
            host.ChannelLed -= OnLed;
            foreach (var running in _running.Values)
            {
                await running.End.CancelAsync();
            }

            await republishing;
            await announcing;
        }
    }

    private void OnLed(ChannelReplica channel)
    {
        if (StreamCopiers.Copies(channel.Stream))
        {
            Volatile.Read(ref _woken).TrySetResult();
        }
    }

    /// <summary>Ends and begins feeds. False if a stream has yet to get its newest settings from its worker, which tells no one.</summary>
    private bool Look()
    {
        var isSettled = true;

        // New feeds begin only when the former ones have ended: two at a time would repeat messages, or change their order.
        foreach (var (group, running) in _running.Where(static pair => pair.Value.IsOver).ToList())
        {
            running.End.Cancel();
            if (running.Feeds.IsCompleted)
            {
                running.Listening.Dispose();
                _running.Remove(group);
            }
        }

        foreach (var newest in host.Registry.Streams.WithFeeds.Where(static stream => stream is { IsMovingIn: false, IsServed: true, IsHeld: false }))
        {
            if (host.FindChannel(new ChannelName(StreamChannels.ChannelOf(newest))) is not { IsLeading: true, IsEnded: false } channel)
            {
                continue;
            }

            if (channel.Stream?.Version != newest.Version || _running.GetValueOrDefault(channel.Group) is { IsOver: true, End.IsCancellationRequested: false })
            {
                isSettled = false;
            }
            else if (!_running.ContainsKey(channel.Group))
            {
                _running.Add(channel.Group, Begin(channel, newest));
            }
        }

        return isSettled;
    }

    private Running Begin(ChannelReplica channel, StreamSettings stream)
    {
        var end = new CancellationTokenSource();
        var listening = channel.ListenForEnd(() => _ = end.CancelAsync());
        var origins = stream.Mirror is { } mirror ? [mirror] : stream.Sources;
        SourceStats[] stats = [.. origins.Select(static _ => new SourceStats())];
        channel.Feeds = stats;
        var deduplicates = stream.Sources.Length > 0 && _protocols.Any(protocol => protocol.DeduplicatesSources(stream));
        var feeds = new List<Task>();
        var areElsewhere = Array.ConvertAll(origins, IsElsewhere);
        foreach (var (place, origin) in origins.Index())
        {
            var reader = new UpstreamReader(stream.Name, origin, grains, time, SuitsCopies, news => stats[place] = news)
            {
                External = origin.External is null && !areElsewhere[place] ? null : remote.OpenExternal(stream, origin),
            };
            UpstreamFeed feed = stream.Mirror is null
                ? new SourceFeed(channel, stream, reader, time, deduplicates)
                : new MirrorFeed(channel, stream, reader, time);
            feeds.Add(reader.External is null
                ? RunAsync(stream.Name, origin.KeyBeside(stream.Name), feed, reader, end.Token)
                : RunExternalAsync(channel, stream, feed, reader, end.Token));
        }

        return new Running(channel, stream.Version, end, listening, Task.WhenAll(feeds),
            () => !origins.Select(IsElsewhere).SequenceEqual(areElsewhere));

        bool IsElsewhere(StreamSource origin) => origin.IsLocal && remote.IsElsewhere(origin.KeyBeside(stream.Name));
    }

    private bool SuitsCopies(ConsumerSettings consumer) => _protocols.Any(protocol => protocol.SuitsCopies(consumer));

    private async Task AnnounceAsync(CancellationToken end)
    {
        await foreach (var what in host.Registry.Events.Waiting.ReadAllAsync(end))
        {
            if (what.Kind == StreamEventKind.SetAside)
            {
                LogSetAside(what.Stream, what.Sequence, what.Origin ?? what.Stream, what.Reason, what.Count);
            }
            else
            {
                LogReplaced(what.Origin, what.Stream, what.Sequence);
            }

            foreach (var protocol in _protocols)
            {
                protocol.Announce(what);
            }
        }
    }

    /// <summary>Runs the feed of an external origin. If the stream has ceased to copy that origin, the origin is told so.</summary>
    private async Task RunExternalAsync(ChannelReplica channel, StreamSettings stream, UpstreamFeed feed, UpstreamReader reader, CancellationToken end)
    {
        await using var external = reader.External!;
        await RunAsync(stream.Name, origin: null, feed, reader, end);
        var (now, name) = (channel.Stream ?? stream, reader.Origin.FullName);
        try
        {
            await (channel.IsEnded || !now.Sources.Append(now.Mirror).Any(origin => origin?.FullName == name) ? external.LeaveAsync() : Task.CompletedTask);
        }
        catch (IOException exception)
        {
            LogTrouble(stream.Name, exception.Message);
        }
    }

    /// <summary>Runs a feed until it is cancelled or outdated, and retries after every failure. A repeated failure is logged once.</summary>
    private async Task RunAsync(string stream, string? origin, UpstreamFeed feed, UpstreamReader reader, CancellationToken end)
    {
        var trouble = "";
        while (!end.IsCancellationRequested && !feed.IsOutdated)
        {
            var known = origin is null ? null : host.Registry.Streams.Find(origin);
            try
            {
                await feed.RunAsync(end);
            }
            catch (OperationCanceledException) when (end.IsCancellationRequested)
            {
                return;
            }
            catch (Exception exception)
            {
                if (exception is not (ReplicaUnavailableException or LeaderMovedException) && exception.Message != trouble)
                {
                    trouble = exception.Message;
                    LogTrouble(stream, origin is null ? $"origin {reader.Origin.Name}: {trouble}" : trouble);
                }

                if (exception is ReplicaUnavailableException { Reason: ReplicaUnavailability.DiskNearlyFull or ReplicaUnavailability.AccountFull })
                {
                    reader.ShowObstacle(exception.Message);
                }

                await (origin is null ? Task.WhenAny(Task.Delay(ExternalPause, time, end)) : PauseAsync(origin, known, end));
            }
        }
    }

    /// <summary>Pauses after a failure, but only until the origin is created, changed or deleted: its first messages may not live long.</summary>
    private async Task PauseAsync(string origin, StreamSettings? known, CancellationToken end)
    {
        var pause = Task.Delay(Pause, time, end);
        for (var changed = host.Registry.Changed; !pause.IsCompleted && host.Registry.Streams.Find(origin)?.Version == known?.Version;
            changed = host.Registry.Changed)
        {
            await Task.WhenAny(pause, changed);
        }
    }

    [LoggerMessage(2008, LogLevel.Warning, "Stream {Stream} failed to exchange messages with other streams, retrying: {Trouble}")]
    private partial void LogTrouble(string stream, string trouble);

    [LoggerMessage(2009, LogLevel.Warning, "Stream {Stream} has set aside message {Sequence} of {Origin}: {Reason} (set aside in this step: {Count})")]
    private partial void LogSetAside(string stream, ulong sequence, string origin, string? reason, int count);

    [LoggerMessage(2010, LogLevel.Warning,
        "Stream {Origin} was made anew or restored to an earlier state; stream {Stream} keeps what it has, and goes on copying at sequence {Sequence}")]
    private partial void LogReplaced(string? origin, string stream, ulong sequence);

    /// <summary>The feeds of a stream. An origin that has come to this cluster, or has left it, needs another kind of reader.</summary>
    private sealed record Running(
        ChannelReplica Channel, ulong Version, CancellationTokenSource End, IDisposable Listening, Task Feeds, Func<bool> HasOriginMoved)
    {
        public bool IsOver => End.IsCancellationRequested || !Channel.IsLeading || Channel.IsEnded || Channel.Stream?.Version != Version || HasOriginMoved();
    }
}
