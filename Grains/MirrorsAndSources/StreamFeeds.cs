using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Jobs;
using Bayou.Grains.Replicas;
using Bayou.Grains.Republishing;
using Bayou.Records.Jobs;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.MirrorsAndSources;

/// <summary>Background work of streams: mirrors, sources and republishing. Each stream's leader copies, and a new leader goes on from what is stored.</summary>
public sealed partial class StreamFeeds(
    ReplicaHost host, IGrainFactory grains, IEnumerable<IReceiverProtocol> protocols, IHostApplicationLifetime application, TimeProvider time,
    IRemoteStreams remote, ILogger<StreamFeeds> logger) : LeaderJobs(host, application)
{
    private readonly FeedServices _services = new(host, grains, [.. protocols], remote, time, logger);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // These two outlast the feeds, because a server that stops still stores messages until it has handed its streams over.
        var announcing = AnnounceAsync(stoppingToken);
        var republishing = Task.WhenAll(Host.Registry.Republishing.Select(lane => new Republisher(lane, _services.Protocols).RunAsync(stoppingToken)));
        await base.ExecuteAsync(stoppingToken);
        await Task.WhenAll(republishing, announcing);
    }

    private protected override IEnumerable<Job> ListJobs()
    {
        var streams = Host.Registry.Streams;
        List<Job> jobs = [];

        // A stream that has lost its last origin, or has been deleted, may still have consumers to delete.
        foreach (var name in streams.WithFeeds.Select(static stream => stream.Name).Union(Host.Metadata.Consumers.Streams, StringComparer.Ordinal))
        {
            var stream = streams.Find(name);
            if (stream is null && Host.Metadata.IsLeading)
            {
                jobs.Add(new DeletedCopyJob(name, _services));
            }
            else if (stream is not null && stream.Allows(StreamUse.Store) && FindLed(stream) is { } channel)
            {
                var elsewhereCount = 0;
                foreach (var (place, origin) in stream.Origins.Index())
                {
                    var isElsewhere = origin.IsLocal && _services.Remote.IsElsewhere(origin.KeyBeside(stream.Name));
                    elsewhereCount += isElsewhere ? 1 : 0;
                    jobs.Add(new FeedJob(channel, stream, origin, place, isElsewhere, _services));
                }

                jobs.Add(new ConsumerCleanupJob(channel, stream, elsewhereCount, _services));
            }
        }

        return jobs;
    }

    private async Task AnnounceAsync(CancellationToken end)
    {
        await foreach (var what in Host.Registry.Events.Waiting.ReadAllAsync(end))
        {
            if (what.Kind == StreamEventKind.SetAside)
            {
                LogSetAside(_services.Logger, what.Stream, what.Sequence, what.Origin ?? what.Stream, what.Reason, what.Count);
            }
            else
            {
                LogReplaced(_services.Logger, what.Origin, what.Stream, what.Sequence);
            }

            foreach (var protocol in _services.Protocols)
            {
                protocol.Announce(what);
            }
        }
    }

    [LoggerMessage(2009, LogLevel.Warning, "Stream {Stream} has set aside message {Sequence} of {Origin}: {Reason} (set aside in this step: {Count})")]
    private static partial void LogSetAside(ILogger logger, string stream, ulong sequence, string origin, string? reason, int count);

    [LoggerMessage(2010, LogLevel.Warning,
        "Stream {Origin} was made anew or restored to an earlier state; stream {Stream} keeps what it has, and goes on copying at sequence {Sequence}")]
    private static partial void LogReplaced(ILogger logger, string? origin, string stream, ulong sequence);
}
