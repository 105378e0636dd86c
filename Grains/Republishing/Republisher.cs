using System.Runtime.CompilerServices;
using System.Text;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Shared.Transforms;
using Bayou.Grains.Streams;
using Bayou.Records;

namespace Bayou.Grains.Republishing;

/// <summary>Republishes the stored messages of one lane, each under the settings that its stream had when it was accepted.</summary>
internal sealed class Republisher(RepublishLane lane, IReadOnlyList<IReceiverProtocol> protocols)
{
    private readonly ConditionalWeakTable<StreamRepublish, SubjectTransform> _transforms = [];

    /// <summary>Republishes until it is ended, and then what is stored by then: no other silo would.</summary>
    public async Task RunAsync(CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            await lane.WaitAsync(end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
            PublishWaiting();
        }
    }

    public void PublishWaiting()
    {
        while (lane.Take() is { } due)
        {
            if (due.Batch is { } batch)
            {
                PublishHeld(due, batch);
            }
            else
            {
                PublishFromLog(due);
            }
        }
    }

    private static void SetAside(DueBatch due, ulong sequence, string? reason)
    {
        if (reason is not null)
        {
            due.Channel.Report(StreamEvent.SetAside(due.Stream.Name, origin: null, sequence, $"it cannot be republished: {reason}"));
        }
    }

    private void PublishHeld(DueBatch due, in RecordBatch batch)
    {
        var place = 0;
        foreach (var record in batch)
        {
            if (place < due.Messages.Length && record.Sequence == due.Messages[place].Sequence)
            {
                SetAside(due, record.Sequence, Publish(due, record, due.Messages[place++].Previous));
            }
        }
    }

    private void PublishFromLog(DueBatch due)
    {
        using var reader = new RecordReader(due.Channel.OpenReader());
        foreach (var (sequence, previous) in due.Messages)
        {
            try
            {
                SetAside(due, sequence, reader.TryRead(sequence, out var record) ? Publish(due, record, previous) : "it was removed meanwhile");
            }
            catch (Exception exception)
            {
                // Waiting for a repair would hold up the other streams of the lane.
                SetAside(due, sequence, exception.Message);
            }
        }
    }

    /// <summary>Republishes one message; returns why it cannot be.</summary>
    private string? Publish(DueBatch due, in Record record, ulong previous)
    {
        try
        {
            var transform = _transforms.GetValue(due.Stream.Republish!, static republish => SubjectTransform.Of(republish.Mapping));
            if (MessageSchedule.IsDelayed(record) || !transform.TryApply(due.Channel.Subjects.Of(record), out var subject))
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

            foreach (var protocol in protocols)
            {
                protocol.Republish(due.Stream, subject, record, previous);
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
