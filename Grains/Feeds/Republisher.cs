using System.Text;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Streams;
using Bayou.Records;

namespace Bayou.Grains.Feeds;

/// <summary>Republishes the messages of a stream once they are stored. Runs on the stream's leader.</summary>
internal sealed class Republisher(ChannelReplica channel, StreamSettings stream, IReadOnlyList<IReceiverProtocol> protocols)
{
    /// <summary>How long to wait for a message before looking again.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly SubjectTransform _transform = SubjectTransform.Of(stream.Republish!.Mapping);
    private readonly RepublishQueue _due = channel.Republished;

    /// <summary>Republishes until it is ended, and then what is stored by then: the next leader does not know of it.</summary>
    public async Task RunAsync(CancellationToken end)
    {
        using var reader = new RecordReader(channel.OpenReader());
        while (true)
        {
            var isOver = end.IsCancellationRequested;
            var last = channel.LastSequence;
            for (; _due.TryPeek(last, out var next); _due.RemoveFirst())
            {
                // A message that was replaced meanwhile can usually still be read from the log.
                if (reader.TryRead(next.Sequence, out var record) && Publish(record, next.Previous) is { } reason)
                {
                    channel.Report(StreamEvent.SetAside(stream.Name, origin: null, next.Sequence, $"it cannot be republished: {reason}"));
                }
            }

            if (isOver)
            {
                return;
            }

            await ((Task)channel.ReachesAsync(last + 1, Patience)).WaitAsync(end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Republishes one message; returns why it cannot be.</summary>
    private string? Publish(in Record record, ulong previous)
    {
        if (!_transform.TryApply(channel.Subjects.Of(record), out var subject))
        {
            return null;
        }

        if (NewRecord.CheckSubject(subject) is not RecordFault.None and var fault)
        {
            return fault.Describe();
        }

        if (!ChannelPattern.IsValid(Encoding.UTF8.GetString(subject)))
        {
            return RecordFault.SubjectInvalid.Describe();
        }

        try
        {
            foreach (var protocol in protocols)
            {
                protocol.Republish(stream, subject, record, previous);
            }

            return null;
        }
        catch (Exception exception)
        {
            // Another try would fail in the same way, and hold up all later messages.
            return exception.Message;
        }
    }
}
