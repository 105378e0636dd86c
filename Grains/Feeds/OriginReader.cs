using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Grains.Feeds;

/// <summary>Reads the messages of another stream from its leader, and maps their subjects for this stream.</summary>
internal sealed class OriginReader(string stream, StreamOrigin origin, IGrainFactory grains, TimeProvider time, Action<OriginFigures> show)
{
    private readonly string[] _filters = origin.Filters;

    private readonly SubjectTransform[] _transforms =
        [.. origin.Mappings.Where(static mapping => mapping.Destination.Length > 0).Select(static mapping => SubjectTransform.Of(mapping))];

    private string? _channel;

    public StreamOrigin Origin => origin;

    /// <summary>Reads the next messages; empty after some seconds without a message.</summary>
    /// <param name="after">The position in the origin.</param>
    /// <param name="since">The time from which to read, in place of the position; 0 for none.</param>
    /// <param name="report">What is stored of the messages up to there.</param>
    /// <param name="isResumed">Whether the position is that of an earlier run, which may not have reported its last messages.</param>
    /// <exception cref="InvalidOperationException">There is no such stream, or no such consumer.</exception>
    public async Task<StreamExcerpt> ReadAsync(ulong after, long since, CopyReport report, bool isResumed)
    {
        _channel ??= (await grains.GetGrain<IStreamsGrain>(0).FindAsync(origin.KeyBeside(stream)))?.Channel;
        var excerpt = _channel is null ? null
            : origin.Consumer.Length > 0 ? await ReadByConsumerAsync(grains.GetStream(_channel), after, report, isResumed)
            : await grains.GetStream(_channel).CopyAsync(new ExcerptRequest(after, since, _filters, origin.CopierOf(stream)) { Report = report });
        if (excerpt is null)
        {
            _channel = null;
            show(new OriginFigures(IsMissing: true));
            throw new InvalidOperationException($"There is no stream {origin.Name}.");
        }

        show(new OriginFigures(excerpt.PendingCount, UnixTime.ToNanoseconds(time.GetUtcNow())));
        return excerpt;
    }

    /// <summary>A message under the subject that the origin's transforms give it.</summary>
    public StoredMessage Transform(StoredMessage message)
    {
        foreach (var transform in _transforms)
        {
            if (transform.TryApply(message.EncodeSubject(), out var transformed))
            {
                return message.WithSubject(transformed);
            }
        }

        return message;
    }

    /// <summary>Reads what a prepared consumer selects, and moves that consumer up to the position. The report is what acknowledges.</summary>
    private async Task<StreamExcerpt?> ReadByConsumerAsync(IStreamGrain source, ulong after, CopyReport report, bool isResumed)
    {
        if (await source.InspectConsumersAsync(origin.Consumer) is not [var consumer])
        {
            _channel = null;
            show(new OriginFigures(IsMissing: true));
            throw new InvalidOperationException($"Stream {origin.Name} has no consumer {origin.Consumer}.");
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
}
