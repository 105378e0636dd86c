using System.Text;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Grains.Feeds;

/// <summary>Reads the messages of another stream from its leader, and maps their subjects for this stream.</summary>
internal sealed class OriginReader(string stream, StreamOrigin origin, IGrainFactory grains, TimeProvider time, Action<OriginFigures> report)
{
    private readonly string[] _filters = origin.Filters;

    private readonly SubjectTransform[] _transforms =
        [.. origin.Mappings.Where(static mapping => mapping.Destination.Length > 0).Select(static mapping => SubjectTransform.Of(mapping))];

    private string? _channel;

    public StreamOrigin Origin => origin;

    /// <summary>Reads the next messages; empty after some seconds without a message. Everything up to <paramref name="after"/> is stored here.</summary>
    /// <exception cref="InvalidOperationException">There is no such stream, or no such consumer.</exception>
    public async Task<StreamExcerpt> ReadAsync(ulong after, long since)
    {
        _channel ??= (await grains.GetGrain<IStreamsGrain>(0).FindAsync(origin.KeyBeside(stream)))?.Channel;
        var excerpt = _channel is null ? null
            : origin.Consumer.Length > 0 ? await ReadByConsumerAsync(grains.GetStream(_channel), after)
            : await grains.GetStream(_channel).CopyAsync(new ExcerptRequest(after, since, _filters, origin.CopierOf(stream)));
        if (excerpt is null)
        {
            report(new OriginFigures(IsMissing: true));
            throw new InvalidOperationException($"There is no stream {origin.Name}.");
        }

        report(new OriginFigures(excerpt.PendingCount, UnixTime.ToNanoseconds(time.GetUtcNow())));
        return excerpt;
    }

    public ReadOnlySpan<byte> SubjectOf(StoredMessage message)
    {
        var subject = Encoding.UTF8.GetBytes(message.Subject);
        foreach (var transform in _transforms)
        {
            if (transform.TryApply(subject, out var transformed))
            {
                return transformed;
            }
        }

        return subject;
    }

    /// <summary>Reads what a prepared consumer selects, after moving that consumer past the messages that are stored here.</summary>
    private async Task<StreamExcerpt?> ReadByConsumerAsync(IStreamGrain source, ulong after)
    {
        if (await source.InspectConsumersAsync(origin.Consumer) is not [var consumer])
        {
            report(new OriginFigures(IsMissing: true));
            throw new InvalidOperationException($"Stream {origin.Name} has no consumer {origin.Consumer}.");
        }

        if (after > consumer.AckFloor)
        {
            await source.ResetConsumerAsync(origin.Consumer, after + 1);
        }

        return await source.CopyAsync(new ExcerptRequest(Math.Max(after, consumer.AckFloor), Since: 0, consumer.Settings.Filters, Copier: string.Empty));
    }
}
