using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Replication;

namespace Bayou.Grains.Feeds;

/// <summary>
/// Appends the messages of a source stream as if they were published here, resuming after the last one that is stored. Runs on the stream's leader.
/// </summary>
internal sealed class SourceFeed(ChannelReplica channel, StreamSettings stream, OriginReader reader, TimeProvider time)
{
    /// <summary>How soon to try again where the stream has no room.</summary>
    private static readonly TimeSpan FullPause = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly SubjectTransform? _transform = SubjectTransform.Of(stream.Transform);

    public async Task RunAsync(CancellationToken end)
    {
        var origin = reader.Origin;
        var (after, own) = await channel.QueryStreamAsync(tail => tail.Sources.GetValueOrDefault(origin.Key));
        if (!await channel.ReachesAsync(own, Patience))
        {
            // The source may delete messages that are reported as copied, so only committed messages are reported.
            throw new ReplicaUnavailableException("The last message of the other stream is not committed yet.") { Reason = ReplicaUnavailability.Unknown };
        }

        var since = 0L;
        if (after == 0)
        {
            after = origin.StartSequence > 0 ? origin.StartSequence - 1 : 0;
            since = after > 0 ? 0 : origin.StartTime;
        }

        while (!end.IsCancellationRequested)
        {
            var excerpt = await reader.ReadAsync(after, since);
            (after, since) = (excerpt.Last, 0);
            if (excerpt.Messages.Length > 0 && await AppendAsync(excerpt.Messages) is { } refused)
            {
                after = refused - 1;
                await Task.Delay(FullPause, time, end);
            }
        }
    }

    /// <summary>Appends messages. Returns the source sequence of the first one that was refused, as for lack of room; null if there is none.</summary>
    private async Task<ulong?> AppendAsync(StoredMessage[] messages)
    {
        var builder = new RecordBatchBuilder();
        foreach (var message in messages)
        {
            var subject = reader.SubjectOf(message);

            // Without the publisher's id: other sources may use the same ids, and each source has already removed its own duplicates.
            builder.AddAsIs(
                _transform?.TryApply(subject, out var transformed) == true ? transformed : subject, replyTo: [], messageId: [],
                SourceHeader.Write(message.Headers, reader.Origin, message.Sequence, stream.IsCounter ? message.Subject : null), message.Payload,
                message.IsEncrypted);
        }

        var appended = channel.Enqueue(new BatchBytes(builder.Build(origin: 0, batchNumber: 0)));
        channel.Run();
        var result = await appended;
        if (result.Error is { } error)
        {
            throw new InvalidOperationException(error);
        }

        var refused = Array.FindIndex(result.Verdicts ?? [], static verdict => verdict.Reason != PublishRefusal.Duplicate);
        return refused < 0 ? null : messages[result.Verdicts![refused].Place].Sequence;
    }
}
