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
        try
        {
            while (true)
            {
                await Task.Delay(ShortestPause, time, end.Token);
                var changed = host.Registry.Changed;
                Look();
                await Task.WhenAny(changed, Task.Delay(Pause, time, end.Token));
            }
        }
        finally
        {
            foreach (var running in _running.Values)
            {
                await running.End.CancelAsync();
            }
        }
    }

    private void Look()
    {
        foreach (var (group, running) in _running.Where(static pair => pair.Value.IsOver).ToList())
        {
            running.End.Cancel();
            running.Listening.Dispose();
            _running.Remove(group);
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
        for (var i = 0; i < origins.Length; i++)
        {
            var place = i;
            var reader = new OriginReader(stream.Name, origins[i], grains, time, news => figures[place] = news);
            Func<CancellationToken, Task> feed =
                stream.Mirror is null ? new SourceFeed(channel, stream, reader, time).RunAsync : new MirrorFeed(channel, reader).RunAsync;
            _ = RunAsync(stream.Name, feed, end.Token);
        }

        if (stream.Republish is not null)
        {
            _ = RunAsync(stream.Name, new Republisher(channel, stream, _protocols).RunAsync, end.Token);
        }

        return new Running(channel, stream.Version, end, listening);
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

                await Task.Delay(Pause, time, CancellationToken.None);
            }
        }
    }

    [LoggerMessage(2008, LogLevel.Warning, "Stream {Stream} failed to exchange messages with other streams, retrying: {Trouble}")]
    private partial void LogTrouble(string stream, string trouble);

    private sealed record Running(ChannelReplica Channel, ulong Version, CancellationTokenSource End, IDisposable Listening)
    {
        public bool IsOver => End.IsCancellationRequested || !Channel.IsLeading || Channel.IsEnded || Channel.Stream?.Version != Version;
    }
}
