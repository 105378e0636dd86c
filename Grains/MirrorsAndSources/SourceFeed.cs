using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Transforms;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Replication;

namespace Bayou.Grains.MirrorsAndSources;

/// <summary>Appends the messages of a source stream as if they were published here. Their ids count only if it <c>deduplicates</c>.</summary>
internal sealed class SourceFeed(ChannelReplica channel, StreamSettings stream, UpstreamReader reader, TimeProvider time, bool deduplicates)
    : UpstreamFeed(channel, stream, reader, time)
{
    private readonly SubjectTransform? _transform = SubjectTransform.Of(stream.Transform);

    protected override string Key { get; } = reader.Origin.Key;

    protected override async Task<(ulong After, long Timestamp)> BeginAsync(CopyMarks marks)
    {
        var (after, own) = await Channel.QueryStreamAsync(tail => tail.Sources.Find(Reader.Origin));

        // The time at which the last message was copied stands in for its time in the origin, which is not stored.
        return await Channel.ReachesAsync(own, Channel.CommitTimeout * 2.5)
            ? (after, own > 0 && marks.Origin != default ? MessageLookup.Read(Channel, own)?.Timestamp ?? 0 : 0)
            : throw new ReplicaUnavailableException("The last message of the other stream is not committed yet.") { Reason = ReplicaUnavailability.Unknown };
    }

    protected override StoredMessage Convert(StoredMessage message)
    {
        var copy = Reader.Transform(message);
        copy = UpstreamReader.TryTransform(_transform, copy) ?? copy;
        return copy with { Headers = SourceHeader.Write(message.Headers, Reader.Origin, message.Sequence, message.Subject) };
    }

    protected override async Task<PublishVerdict[]> AppendAsync(StoredMessage[] messages)
    {
        var builder = new RecordBatchBuilder(Channel.Encryption);
        foreach (var message in messages)
        {
            StreamCopy.Add(builder, message, withId: deduplicates);
        }

        var result = await Channel.AppendAsync(new BatchBytes(builder.Build(producerId: 0, batchNumber: 0)));
        return result.Error is { } error ? throw new InvalidOperationException(error) : result.Verdicts ?? [];
    }
}
