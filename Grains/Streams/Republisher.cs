using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Streams;

/// <summary>Republishes the messages of a stream once they are stored. Runs on the stream's leader.</summary>
internal sealed class Republisher(ChannelReplica channel, StreamSettings stream, IReadOnlyList<IReceiverProtocol> protocols)
{
    /// <summary>How long to wait for a message before checking whether to stop.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly SubjectTransform _transform = SubjectTransform.Of(stream.Republish!.Mapping);

    public async Task RunAsync(CancellationToken end)
    {
        var due = channel.Republished;
        using var reader = new RecordReader(channel.OpenReader());
        while (!end.IsCancellationRequested)
        {
            var last = channel.LastSequence;
            while (due.TryPeek(out var next) && next.Sequence <= last && !end.IsCancellationRequested)
            {
                Publish(reader, next.Sequence, next.Previous);
                due.TryDequeue(out _);
            }

            await channel.ReachesAsync(last + 1, Patience);
        }
    }

    /// <summary>Republishes one message. A message that was replaced meanwhile can usually still be read from the log.</summary>
    private void Publish(RecordReader reader, ulong sequence, ulong previous)
    {
        if (reader.TryRead(sequence, out var record) && _transform.TryApply(channel.Subjects.Of(record), out var subject))
        {
            foreach (var protocol in protocols)
            {
                protocol.Republish(stream, subject, record, previous);
            }
        }
    }
}
