using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Shared.Transforms;
using Bayou.Records;

namespace Bayou.Grains.MirrorsAndSources;

/// <summary>Reads the messages of another stream from its leader, and maps their subjects for this stream.</summary>
internal sealed class UpstreamReader(
    string stream, StreamSource origin, IGrainFactory grains, TimeProvider time, Func<ConsumerSettings, bool> suitsCopies, Action<SourceStats> show)
{
    private readonly string[] _filters = origin.Filters;

    private readonly SubjectTransform[] _transforms =
        [.. origin.Mappings.Where(static mapping => mapping.Destination.Length > 0).Select(static mapping => SubjectTransform.Of(mapping))];

    private SourceStats _stats = new();
    private string? _obstacle;
    private string? _channel;
    private bool _hasWrongConsumer;

    public StreamSource Origin => origin;

    /// <summary>Reads the origin if it is in another account or domain.</summary>
    public IExternalReader? External { get; init; }

    /// <summary>Whether messages were read, and the feed has not yet said with <see cref="ShowObstacle"/> what became of them.</summary>
    public bool HasUnstored { get; private set; }

    /// <summary>Shows why the copying stream does not take the next message, or with null that it does.</summary>
    public void ShowObstacle(string? obstacle)
    {
        (_obstacle, HasUnstored) = (obstacle, false);
        Show(_stats);
    }

    /// <summary>Reads the next messages; empty after some seconds without a message.</summary>
    /// <param name="after">The position in the origin.</param>
    /// <param name="since">The time from which to read, in place of the position; 0 for none.</param>
    /// <param name="report">What is stored of the messages up to there.</param>
    /// <param name="isResumed">Whether the position is that of an earlier run, which may not have reported its last messages.</param>
    /// <param name="end">Ends the wait for the origin.</param>
    /// <exception cref="InvalidOperationException">There is no such stream, or no consumer that suits.</exception>
    public async Task<StreamExcerpt> ReadAsync(ulong after, long since, CopyReport report, bool isResumed, CancellationToken end)
    {
        var excerpt = await FetchAsync(after, since, report, isResumed, end);
        HasUnstored = excerpt.Messages.Length > 0;
        return excerpt;
    }

    /// <summary>Null if the transform does not apply. A delayed message keeps its subject, by which consumers know that only its copy is for them.</summary>
    public static StoredMessage? TryTransform(SubjectTransform? transform, StoredMessage message) =>
        transform is not null && message.EncodeSubject() is var subject && !MessageSchedule.IsDelayed(subject, message.Headers)
        && transform.TryApply(subject, out var transformed)
            ? message.WithSubject(transformed)
            : null;

    /// <summary>A message under the subject that the origin's transforms give it.</summary>
    public StoredMessage Transform(StoredMessage message)
    {
        foreach (var transform in _transforms)
        {
            if (TryTransform(transform, message) is { } transformed)
            {
                return transformed;
            }
        }

        return message;
    }

    private async Task<StreamExcerpt> FetchAsync(ulong after, long since, CopyReport report, bool isResumed, CancellationToken end)
    {
        if (External is { } external)
        {
            try
            {
                if (isResumed)
                {
                    await external.RewindAsync();
                }

                return await external.ReadAsync(after, since, report.LastTimestamp, report.Origin.Created, end);
            }
            finally
            {
                Show(external.Stats);
            }
        }

        // The call is repeated because the origin may have no leader yet, or may be changing it.
        var excerpt = await LeaderCalls.RetryAsync(time, TryReadAsync, end) ?? throw Fail(new(IsMissing: true), $"There is no stream {origin.Name}.");
        Show(new SourceStats(excerpt.PendingCount, UnixTime.ToNanoseconds(time.GetUtcNow())) { HasWrongConsumer = _hasWrongConsumer });
        return excerpt;

        async Task<StreamExcerpt?> TryReadAsync()
        {
            _channel ??= (await grains.GetGrain<IStreamsGrain>(0).FindAsync(origin.KeyBeside(stream)))?.Channel;
            return _channel is null ? null
                : origin.Consumer.Length > 0 ? await ReadByConsumerAsync(grains.GetStream(_channel), after, report, isResumed)
                : await grains.GetStream(_channel).CopyAsync(new ExcerptRequest(after, since, _filters, origin.CopierOf(stream)) { Report = report });
        }
    }

    /// <summary>Reads what a prepared consumer selects, and moves that consumer up to the position. Only the report acknowledges messages.</summary>
    private async Task<StreamExcerpt?> ReadByConsumerAsync(IStreamGrain source, ulong after, CopyReport report, bool isResumed)
    {
        if (await source.InspectConsumersAsync(origin.Consumer) is not { } consumers)
        {
            return null;
        }

        if (consumers is not [var consumer])
        {
            throw Fail(new(IsMissing: true) { LacksConsumer = true }, $"Stream {origin.Name} has no consumer {origin.Consumer}.");
        }

        // A copy would take messages away from the clients of an unsuitable consumer. Earlier versions allowed that, so a copy that has begun goes on.
        _hasWrongConsumer = !suitsCopies(consumer.Settings);
        if (_hasWrongConsumer && after == 0)
        {
            throw Fail(new() { HasWrongConsumer = true }, $"Consumer {origin.Consumer} of stream {origin.Name} needs the ack policy flow_control.");
        }

        var reported = Math.Max(report.PassedTo, consumer.AckFloor);
        report = isResumed && after > reported ? report with { Stored = [new SequenceRange(reported + 1, after)] } : report;
        var request = new ExcerptRequest(Math.Max(after, consumer.AckFloor), Since: 0, consumer.Settings.Filters, Copier: string.Empty);
        var excerpt = await source.CopyAsync(request with { Report = report, Consumer = origin.Consumer });
        if (after > consumer.AckFloor && excerpt is not null && (excerpt.Origin ?? report.Origin) == report.Origin)
        {
            await source.ResetConsumerAsync(origin.Consumer, after + 1);
        }

        return excerpt;
    }

    /// <summary>Shows why the origin cannot be read, and has the next try look for it again.</summary>
    private InvalidOperationException Fail(SourceStats stats, string reason)
    {
        _channel = null;
        Show(stats with { Trouble = reason });
        return new InvalidOperationException(reason);
    }

    private void Show(SourceStats stats) => show((_stats = stats) with { Trouble = stats.Trouble ?? _obstacle });
}
