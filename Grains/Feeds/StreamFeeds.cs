using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata;
using Bayou.Grains.Replicas;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Replication;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Feeds;

/// <summary>
/// Background work of streams: mirrors, sources and republishing. Each stream's leader does it, and a new leader goes on from what is stored. Checks for work
/// when channels change, and once a second.
/// </summary>
public sealed partial class StreamFeeds(
    ReplicaHost host, IGrainFactory grains, IEnumerable<IReceiverProtocol> protocols, IHostApplicationLifetime application, TimeProvider time,
    ILogger<StreamFeeds> logger) : BackgroundService
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>Shortest pause between two checks, since many channels may be created at once.</summary>
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(20);

    private readonly IReadOnlyList<IReceiverProtocol> _protocols = [.. protocols];
    private readonly Dictionary<GroupId, Running> _running = [];

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // End the feeds before the silo stops, because the silo waits for calls that are under way.
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, application.ApplicationStopping);
        var announcing = AnnounceAsync(end.Token);
        try
        {
            while (true)
            {
                await Task.Delay(ShortestPause, time, end.Token);
                var changed = host.Registry.Changed;
                Look();
                var ending = _running.Values.Where(static running => running.IsOver).Select(static running => running.Feeds);
                await Task.WhenAny([changed, Task.Delay(Pause, time, end.Token), .. ending]);
            }
        }
        finally
        {
            foreach (var running in _running.Values)
            {
                await running.End.CancelAsync();
            }

            await announcing;
        }
    }

    private void Look()
    {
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

        foreach (var channel in host.Registry.Streams.WithFeeds.Select(stream => host.FindChannel(new ChannelName(StreamChannels.ChannelOf(stream)))))
        {
            if (channel is { IsLeading: true, IsEnded: false, Stream: { } stream } && StreamTable.HasFeeds(stream) && !_running.ContainsKey(channel.Group))
            {
                _running.Add(channel.Group, Begin(channel, stream));
            }
        }
    }

    private Running Begin(ChannelReplica channel, StreamSettings stream)
    {
        var end = new CancellationTokenSource();
        var listening = channel.ListenForEnd(() => _ = end.CancelAsync());
        var origins = stream.Mirror is { } mirror ? [mirror] : stream.Sources;
        OriginFigures[] figures = [.. origins.Select(static _ => new OriginFigures())];
        channel.Feeds = figures;
        var feeds = new List<Task>();
        for (var i = 0; i < origins.Length; i++)
        {
            var place = i;
            var reader = new OriginReader(stream.Name, origins[i], grains, time, news => figures[place] = news);
            OriginFeed feed = stream.Mirror is null ? new SourceFeed(channel, stream, reader, time) : new MirrorFeed(channel, stream, reader, time);
            feeds.Add(RunAsync(stream.Name, feed.RunAsync, end.Token));
        }

        if (stream.Republish is not null)
        {
            feeds.Add(RunAsync(stream.Name, new Republisher(channel, stream, _protocols).RunAsync, end.Token));
        }

        return new Running(channel, stream.Version, end, listening, Task.WhenAll(feeds));
    }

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

    /// <summary>Runs a feed until it is cancelled, and retries after every failure. A repeated failure is logged once.</summary>
    private async Task RunAsync(string stream, Func<CancellationToken, Task> feed, CancellationToken end)
    {
        var trouble = "";
        while (!end.IsCancellationRequested)
        {
            try
            {
                await feed(end);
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
                    LogTrouble(stream, trouble);
                }

                await Task.Delay(Pause, time, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    [LoggerMessage(2008, LogLevel.Warning, "Stream {Stream} failed to exchange messages with other streams, retrying: {Trouble}")]
    private partial void LogTrouble(string stream, string trouble);

    [LoggerMessage(2009, LogLevel.Warning, "Stream {Stream} has set aside message {Sequence} of {Origin}: {Reason} (set aside in this step: {Count})")]
    private partial void LogSetAside(string stream, ulong sequence, string origin, string? reason, int count);

    [LoggerMessage(2010, LogLevel.Warning,
        "Stream {Origin} was made anew or restored to an earlier state; stream {Stream} keeps what it has, and goes on copying at sequence {Sequence}")]
    private partial void LogReplaced(string? origin, string stream, ulong sequence);

    private sealed record Running(ChannelReplica Channel, ulong Version, CancellationTokenSource End, IDisposable Listening, Task Feeds)
    {
        public bool IsOver => End.IsCancellationRequested || !Channel.IsLeading || Channel.IsEnded || Channel.Stream?.Version != Version;
    }
}
