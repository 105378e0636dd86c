using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Jobs;
using Bayou.Grains.Replicas;
using Bayou.Records;
using Bayou.Records.Jobs;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.MirrorsAndSources;

/// <summary>Services that all mirrors and sources share.</summary>
internal sealed record FeedServices(
    ReplicaHost Host, IGrainFactory Grains, IReadOnlyList<IReceiverProtocol> Protocols, IRemoteStreams Remote, TimeProvider Time, ILogger Logger)
{
    /// <summary>When this server started, in Unix nanoseconds.</summary>
    public long Started { get; } = UnixTime.ToNanoseconds(Time.GetUtcNow());
}

/// <summary>Runs the feed of one origin. An origin that comes to this cluster or leaves it needs another kind of reader, and so another job.</summary>
internal sealed partial class FeedJob(ChannelReplica channel, StreamSettings stream, StreamSource origin, int place, bool isElsewhere, FeedServices services)
    : ChannelJob(channel, new(stream.Mirror is null ? JobKind.Source : JobKind.Mirror, stream.Name, place), (stream.Version, isElsewhere), origin.Name)
{
    private (UpstreamReader Reader, UpstreamFeed Feed)? _open;

    /// <summary>The figures of all origins of the stream, of which this job writes its own.</summary>
    private SourceStats[] _figures = [];

    /// <summary>The version of a local origin when the last try began; null if there was no such stream.</summary>
    private ulong? _originVersion;

    private bool IsExternal => origin.External is not null || isElsewhere;

    /// <summary>The pause after a failure with an external origin. It is short because this server is not told when that origin is back.</summary>
    private TimeSpan ExternalPause => CallTimes.Of(services.Time).JobPause / 4;

    public override IDisposable Begin(Action end)
    {
        // The supervisor begins the jobs of a stream one by one, so only the first of them makes the array.
        _figures = Channel.Feeds;
        if (stream.Origins.Length is var count && _figures.Length != count)
        {
            Channel.Feeds = _figures = [.. Enumerable.Repeat(new SourceStats(), count)];
        }

        _figures[place] = new SourceStats();
        return base.Begin(end);
    }

    public override async Task<bool> TryAsync(JobStatus status, CancellationToken end)
    {
        var (reader, feed) = _open ??= Open(status, await SiteMark.FindAsync(Channel, stream, services));
        try
        {
            while (!end.IsCancellationRequested && !feed.IsOutdated)
            {
                _originVersion = FindOriginVersion();
                await feed.RunAsync(end);
            }
        }
        catch (Exception exception) when (IsLackOfRoom(exception))
        {
            // The next read will succeed, and must not count as progress.
            reader.ShowObstacle(exception.Message);
            throw;
        }

        return true;
    }

    /// <summary>Stops waiting when a local origin is created, changed or deleted, since its first messages may not live long.</summary>
    public override async Task PauseAsync(TimeSpan usual, TimeProvider time, CancellationToken end)
    {
        var (pause, registry) = (Task.Delay(IsExternal ? ExternalPause : usual, time, end), services.Host.Registry);
        for (var changed = registry.Changed; !pause.IsCompleted && FindOriginVersion() == _originVersion; changed = registry.Changed)
        {
            await Task.WhenAny(pause, changed);
        }
    }

    /// <summary>Closes the reader of an external origin. If the stream is gone, the origin is told so at once, in case it can hear.</summary>
    public override async Task CloseAsync()
    {
        await using var external = _open?.Reader.External;
        if (external is not null && (Channel.IsEnded || services.Host.Registry.PlacementOf(Channel.Group)?.Stream is null))
        {
            await external.LeaveAsync();
        }
    }

    /// <summary>A missing origin or consumer and a refused batch come as invalid operations.</summary>
    public override JobFailure Judge(Exception exception) => exception is InvalidOperationException ? JobFailure.Obstacle : base.Judge(exception);

    public override void Show(string? reason) => _figures[place] = _figures[place] with { Trouble = reason };

    public override void LogStanding(string reason) => LogTrouble(services.Logger, stream.Name, IsExternal ? $"origin {origin.Name}: {reason}" : reason);

    private ulong? FindOriginVersion() => IsExternal ? null : services.Host.Registry.Streams.Find(origin.KeyBeside(stream.Name))?.Version;

    private (UpstreamReader, UpstreamFeed) Open(JobStatus status, ulong site)
    {
        var protocols = services.Protocols;
        var reader = new UpstreamReader(stream.Name, origin, services.Grains, services.Time, SuitsCopies, Note)
        {
            External = IsExternal ? services.Remote.OpenExternal(stream, origin, site) : null,
        };
        UpstreamFeed feed = stream.Mirror is null
            ? new SourceFeed(Channel, stream, reader, services.Time, protocols.Any(protocol => protocol.DeduplicatesSources(stream)))
            : new MirrorFeed(Channel, stream, reader, services.Time);
        return (reader, feed);

        bool SuitsCopies(ConsumerSettings consumer) => protocols.Any(protocol => protocol.SuitsCopies(consumer));

        void Note(SourceStats news)
        {
            if (news.Trouble is { } reason)
            {
                status.StandQuietly(reason);
            }
            else if (_open?.Reader.HasUnstored == true)
            {
                // To read again what could not be stored is no progress.
                news = news with { Trouble = _figures[place].Trouble };
            }
            else
            {
                status.Proceed();
            }

            _figures[place] = news;
        }
    }

    [LoggerMessage(2008, LogLevel.Warning, "Stream {Stream} failed to exchange messages with other streams, retrying: {Trouble}")]
    private static partial void LogTrouble(ILogger logger, string stream, string trouble);
}
