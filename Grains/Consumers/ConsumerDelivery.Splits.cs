using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Storage;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Keeps a job of a work queue with one consumer at a time when filters change. A consumer delivers no job beside its filter, not even again, and waits for
/// one that a worker of another consumer still has. A job that is left to others stays pending in the log, since an ack would remove it from the queue.
/// </summary>
internal sealed partial class ConsumerDelivery
{
    /// <summary>How often to check whether the worker of another consumer has answered.</summary>
    private static readonly long HandOverPause = TimeSpan.FromMilliseconds(50).Ticks;

    /// <summary>Jobs beside the filter whose deliveries have failed; null until there is one.</summary>
    private HashSet<ulong>? _leftJobs;

    /// <summary>Shared by the consumers of a stream; null for a consumer that stands alone.</summary>
    public JobsInHand? Jobs { get; init; }

    /// <summary>Whether the delivery has to start from the log for these jobs to come again. Read it after <see cref="HoldAsync"/>.</summary>
    public bool HasLeftJobs => _leftJobs is { Count: > 0 };

    private bool IsOfWorkQueue => Channel.Stream?.Retention == StreamRetention.WorkQueue;

    /// <summary>Whether a job was held or delivered under an earlier filter, and may belong to another consumer by now.</summary>
    private bool IsLeftToOthers(in Record record) => IsOfWorkQueue && _matches?.Filter.Matches(Channel.Subjects.Of(record)) == false;

    /// <summary>Whether a message was delivered under an earlier filter, and the present one leaves it out. Only such old messages are read for that.</summary>
    private bool IsBesideFilter(ulong sequence)
    {
        try
        {
            return sequence <= PassedTo && !IsStopped && _matches is { } matches && TryRead(_reader, sequence, out var record)
                && !matches.Filter.Matches(Channel.Subjects.Of(record));
        }
        catch (UnreadableException)
        {
            // The segment is being repaired. Until then the message counts as this consumer's.
            return false;
        }
    }

    /// <summary>Drops a job whose delivery has failed if it is beside the filter. An ack of all would take it along, so such a consumer keeps it.</summary>
    private bool TryLeave(ulong sequence)
    {
        if (sequence > PassedTo || !IsOfWorkQueue || Settings.Acks != ConsumerAcks.Explicit || !IsBesideFilter(sequence))
        {
            return false;
        }

        (_leftJobs ??= []).Add(sequence);
        _plan.End(sequence);
        _order?.Finish(sequence);
        return true;
    }

    private void ShareJobsInHand()
    {
        if (IsOfWorkQueue)
        {
            var delivered = _plan.FindUnacknowledged(sequence => !_plan.Failed.IsGivenUp(sequence));
            Jobs?.Set(Settings.Name, delivered.Select(sequence => (sequence, _plan.FindAckDeadline(sequence) - Now)));
        }
    }

    /// <summary>Tells the other consumers what a worker has answered, after the plan has taken the answer.</summary>
    private void ShareAnswer(JobsInHand jobs, in ConsumerAck ack, bool isFinished)
    {
        if (ack.Meaning == AckMeaning.Done && _leftJobs?.Remove(ack.Sequence) == true)
        {
            Acknowledge(new SequenceRange(ack.Sequence, ack.Sequence));
            isFinished = true;
        }

        // A job that is terminated keeps its deadline, so that it can go to its stream for dead letters first.
        if (isFinished)
        {
            jobs.Finish(Settings.Name, ack.Sequence);
        }
        else if (ack.Meaning is AckMeaning.Progress or AckMeaning.Again)
        {
            jobs.Renew(Settings.Name, ack.Sequence, _plan.FindAckDeadline(ack.Sequence) - Now);
        }
    }

    private bool IsFinishedByAnother(ulong sequence) => Jobs is { } jobs && jobs.MayHave(sequence) && jobs.IsFinishedByAnother(Settings.Name, sequence);

    /// <summary>A job that was delivered under the present filter is this consumer's, whatever a new leader finds pending with the former one.</summary>
    private bool IsWithAnother(ulong sequence) => Jobs is { } jobs && jobs.MayHave(sequence)
        && !(sequence > PassedTo && _plan.IsUnacknowledged(sequence)) && jobs.IsWithAnother(Settings.Name, sequence);
}
