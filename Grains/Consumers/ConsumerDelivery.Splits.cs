using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Storage;
using Bayou.Storage.Subjects;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Keeps a job of a work queue with one consumer at a time when filters change. A consumer neither delivers a job beside its filter nor makes a letter of it,
/// and waits for one that a worker of another consumer still has. A job that is left to others stays pending in the log, since an ack would remove it.
/// </summary>
internal sealed partial class ConsumerDelivery
{
    /// <summary>How often to check whether the worker of another consumer has answered.</summary>
    private static readonly long HandOverPause = TimeSpan.FromMilliseconds(50).Ticks;

    /// <summary>The consumer's filter, from <see cref="HoldAsync"/> on the new one; null for all subjects.</summary>
    private SubjectFilter? _filter;

    /// <summary>Jobs beside the filter whose deliveries have failed; null until there is one.</summary>
    private HashSet<ulong>? _leftJobs;

    /// <summary>Until when the log has the next leader wait for the unsure jobs, on the clock of <see cref="Jobs"/>.</summary>
    private long _unsureLoggedTo;

    /// <summary>Shared by the consumers of a stream; null for a consumer that stands alone.</summary>
    public JobsInHand? Jobs { get; init; }

    /// <summary>Removes jobs from the stream whose acks the consumer's position cannot show.</summary>
    public Func<ulong[], Task> RemoveJobs { get; init; } = static _ => Task.CompletedTask;

    /// <summary>Whether there were such jobs when <see cref="HoldAsync"/> began. The delivery has to start from the log for them to come again.</summary>
    public bool HadLeftJobs { get; private set; }

    private bool IsOfWorkQueue => Channel.Stream?.Retention == StreamRetention.WorkQueue;

    /// <summary>
    /// Finds the jobs that other consumers have delivered and not finished, and that this one gets by its new filter but has passed over. Unless it takes them,
    /// no consumer would deliver them again. Call it after <see cref="HoldAsync"/>.
    /// </summary>
    public Task<List<ulong>> FindPassedJobsAsync() => Executor.RunAsync(() =>
    {
        RequireRunning();
        var takesJobs = IsOfWorkQueue && Settings.Acks == ConsumerAcks.Explicit && _number is not null;
        return Task.FromResult(takesJobs && Jobs is { } jobs ? jobs.ListOfOthers(Settings.Name).FindAll(IsGained) : []);

        bool IsGained(ulong sequence) => sequence <= _plan.LastSent && !_plan.IsUnacknowledged(sequence) && _leftJobs?.Contains(sequence) != true
            && IsBeside(_matches?.Filter, sequence) && !IsBeside(_filter, sequence);
    });

    /// <summary>Makes such jobs pending in the log, which needs the format level of dead letters, and queues them for their first delivery.</summary>
    /// <param name="sequences">The jobs.</param>
    /// <param name="isOrdered">Whether the new settings have an order. Then the delivery starts from the log, and finds the jobs there as held ones.</param>
    public Task TakeJobsAsync(List<ulong> sequences, bool isOrdered) => Executor.RunAsync(async () =>
    {
        await ProposeRevivalsAsync(sequences);
        if (!isOrdered && sequences.Count > 0)
        {
            RequireRunning();
            sequences.ForEach(sequence => _plan.Queue(sequence, deliveries: 0));
            await RequireReportAsync();
            await AwaitSavedWaitsAsync();
        }

        return true;
    });

    /// <summary>Queues such jobs again in a delivery that has started from the log, where they would wait for an ack wait first.</summary>
    public void QueueTakenJobs(List<ulong> sequences) => Executor.Post(() =>
    {
        if (_order is null)
        {
            sequences.ForEach(sequence => _plan.Queue(sequence, deliveries: 0));
        }
    });

    /// <summary>Whether a job was held or delivered under an earlier filter, and may belong to another consumer by now.</summary>
    private bool IsLeftToOthers(in Record record) => IsOfWorkQueue && _filter?.Matches(Channel.Subjects.Of(record)) == false;

    /// <summary>Whether a message was delivered under an earlier filter, and the present one leaves it out. Only such old messages are read for that.</summary>
    private bool IsBesideFilter(ulong sequence) => sequence <= PassedTo && IsBeside(_filter, sequence);

    /// <summary>Whether the stream has a message, and a filter leaves it out.</summary>
    private bool IsBeside(SubjectFilter? filter, ulong sequence)
    {
        try
        {
            return filter is not null && !IsStopped && TryRead(_reader, sequence, out var record) && !filter.Matches(Channel.Subjects.Of(record));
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

    /// <summary>The same for a job whose letter is owed.</summary>
    private bool TryLeaveGivenUp(ulong sequence) => _plan.Failed.IsGivenUp(sequence) && !_plan.Failed.IsParked(sequence) && TryLeave(sequence);

    /// <summary>The jobs that a filter leaves out, and whose letters are owed or waited for.</summary>
    private List<ulong> FindGivenUpJobsBeside(SubjectFilter? filter) =>
        IsOfWorkQueue && HasDeadLetters ? [.. _plan.Failed.GivenUp.Where(sequence => IsBeside(filter, sequence))] : [];

    /// <summary>
    /// Notes the jobs that a new filter leaves out, and that a worker may have from a lost leader although the log shows only their reservation. They do not
    /// become pending: most were never sent, and must neither fill this consumer's places nor count as failed.
    /// </summary>
    private void ShareUnsureJobs(SubjectFilter? filter)
    {
        if (!IsOfWorkQueue || Settings.Acks != ConsumerAcks.Explicit || Jobs is not { } jobs)
        {
            return;
        }

        var unsure = jobs.Now < _plan.FirstWait ? ListMaybeSent().Where(sequence => IsBeside(filter, sequence) && !IsBeside(_filter, sequence)) : [];
        jobs.ChangeUnsure(Settings.Name, keeps: sequence => IsBeside(filter, sequence) && !Channel.IsDeleted(sequence), unsure, _plan.FirstWait);
    }

    /// <summary>The jobs that an earlier leader may have sent, and that have no ack wait here.</summary>
    private IEnumerable<ulong> ListMaybeSent()
    {
        var (last, keys) = (Math.Min(_plan.MaybeSent, Channel.LastSequence), new HashSet<ulong>());
        foreach (var sequence in _plan.FindUnacknowledged(_plan.IsInherited))
        {
            yield return sequence;
        }

        // Only the first pending message of a key can have been sent.
        for (var sequence = 0UL; _order is { } order && order.TryFindInherited(sequence + 1, out sequence) && sequence <= last;)
        {
            if (_keys!.FindHash(sequence) is { } key && !order.IsBusy(key) && keys.Add(key))
            {
                yield return sequence;
            }
        }

        for (var sequence = _plan.LastSent; _selection.TryFindNext(sequence, last, out sequence);)
        {
            yield return sequence;
        }
    }

    private void ShareJobsInHand()
    {
        if (IsOfWorkQueue)
        {
            var delivered = _plan.FindUnacknowledged(sequence => !_plan.Failed.IsParked(sequence)).Concat(_leftJobs ?? []);
            Jobs?.Set(Settings.Name, delivered.Select(sequence => (sequence, _plan.FindAckDeadline(sequence) - Now)));
        }
    }

    /// <summary>Tells the other consumers what a worker has answered, after the plan has taken the answer.</summary>
    /// <returns>Whether the answer has finished a job that was not pending, which is left to <see cref="RemoveJobs"/>.</returns>
    private bool ShareAnswer(JobsInHand jobs, in ConsumerAck ack, bool isFinished)
    {
        if (ack.Meaning == AckMeaning.Done && _leftJobs?.Remove(ack.Sequence) == true)
        {
            Acknowledge(new SequenceRange(ack.Sequence, ack.Sequence));
            isFinished = true;
        }

        var isUnsure = jobs.IsUnsure(Settings.Name, ack.Sequence);
        var isToRemove = !isFinished && isUnsure && (ack.Meaning == AckMeaning.Done || (ack.Meaning == AckMeaning.Ended && !HasDeadLetters));
        if (isFinished || isToRemove)
        {
            jobs.Finish(Settings.Name, ack.Sequence);
        }
        else if (ack.Meaning != AckMeaning.Done)
        {
            var left = isUnsure && ack.Meaning == AckMeaning.Progress ? _plan.FirstWait : _plan.FindAckDeadline(ack.Sequence) - Now;
            jobs.Renew(Settings.Name, ack.Sequence, left);
        }

        return isToRemove;
    }

    private bool IsFinishedByAnother(ulong sequence) => Jobs is { } jobs && jobs.MayHave(sequence) && jobs.IsFinishedByAnother(Settings.Name, sequence);

    /// <summary>A job that was delivered under the present filter is this consumer's, whatever a new leader finds pending with the former one.</summary>
    private bool IsWithAnother(ulong sequence) => Jobs is { } jobs && jobs.MayHave(sequence)
        && !(sequence > PassedTo && _plan.IsUnacknowledged(sequence)) && jobs.IsWithAnother(Settings.Name, sequence);
}
