using System.Collections.Concurrent;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using JobTable = System.Collections.Concurrent.ConcurrentDictionary<string, System.Collections.Concurrent.ConcurrentDictionary<ulong, long>>;

namespace Bayou.Grains.Consumers;

/// <summary>
/// The jobs of a work queue that workers had when the filter of their consumer changed. Another consumer may have their subjects by now. It waits for such a
/// job until the worker has answered or its ack wait is over, and passes over one that was finished. Jobs that had failed by then are here too, without a wait.
/// One for each leader of a stream. Any thread.
/// </summary>
internal sealed class JobsInHand(TimeProvider time)
{
    /// <summary>Stands for the deadline of a job that its worker has finished.</summary>
    private const long Finished = long.MaxValue;

    private readonly long _started = time.GetTimestamp();

    /// <summary>The ends of the ack waits, by consumer and sequence.</summary>
    private readonly JobTable _deadlines = new(StringComparer.Ordinal);

    /// <summary>The same for jobs that a lost leader may have sent. The log has them in the consumer's record, and not as pending.</summary>
    private readonly JobTable _unsure = new(StringComparer.Ordinal);

    /// <summary>The newest job that was ever noted, so that all later ones cost one comparison.</summary>
    private ulong _last;

    /// <summary>The ticks since this leader began.</summary>
    public long Now => time.GetElapsedTime(_started).Ticks;

    private long UnixMilliseconds => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Notes the jobs that a consumer of an earlier leader had delivered under a former filter. On the channel's worker.</summary>
    public void Inherit(SubscriptionState consumer)
    {
        if (consumer.Consumer is { UnsureJobs.Count: > 0 } split)
        {
            var length = (long)ConsumerPlan.AckWaitOf(ConsumerCodec.ToSettings(split, consumer.DurableName), redeliveries: 0).TotalMilliseconds;
            var left = ConsumerPlan.TicksLeft(new RedeliveryWait { DueAt = split.UnsureUntil, Length = length }, UnixMilliseconds);
            ChangeUnsure(consumer.DurableName, static _ => false, split.UnsureJobs, Now + left);
        }

        if (consumer.Consumer is not { } record || consumer.Pending.IsEmpty || consumer.FirstUnacknowledged > record.PassedTo)
        {
            return;
        }

        // Where a consumer orders by key, only the pending messages with a count were delivered.
        var settings = ConsumerCodec.ToSettings(record, consumer.DurableName);
        var delivered = settings.OrderBy.Length > 0 ? consumer.Failed.Keys : ListPending(consumer);
        var (failed, now) = (ConsumerPlan.FailedOf(settings, SubscriptionSnapshot.Of(consumer)), UnixMilliseconds);
        Set(settings.Name, delivered.Where(sequence => sequence <= record.PassedTo && !failed.IsParked(sequence)).Select(sequence =>
            (sequence, consumer.Waits?.GetValueOrDefault(sequence) switch
            {
                _ when failed.IsGivenUp(sequence) => 0,
                { IsSent: true } backoff when settings.Backoff.Length > 0 => ConsumerPlan.TicksLeft(backoff, now),
                null or { IsSent: true } => ConsumerPlan.AckWaitOf(settings, redeliveries: 0).Ticks,
                _ => 0,
            })));
    }

    /// <summary>Replaces the jobs of a consumer, each with the ticks that are left of its ack wait. One call at a time.</summary>
    public void Set(string consumer, IEnumerable<(ulong Sequence, long Left)> jobs) =>
        Replace(_deadlines, consumer, jobs.Select(job => (job.Sequence, Now + job.Left)));

    /// <summary>Adds unsure jobs with the end of their ack wait, and drops those that the consumer no longer keeps. One call at a time.</summary>
    public void ChangeUnsure(string consumer, Func<ulong, bool> keeps, IEnumerable<ulong> added, long deadline)
    {
        var kept = (_unsure.GetValueOrDefault(consumer) ?? []).Where(job => job.Value > Now && keeps(job.Key)).Select(static job => (job.Key, job.Value));
        Replace(_unsure, consumer, added.Select(sequence => (sequence, deadline)).Concat(kept));
    }

    /// <summary>Puts the unsure jobs that are still waited for into a consumer's record, for the next leader.</summary>
    /// <returns>The end of their wait in the record, which has <paramref name="spare"/> ticks more than they need; 0 if there are none.</returns>
    public long SaveUnsure(string consumer, ConsumerRecord record, long spare)
    {
        var waiting = (_unsure.GetValueOrDefault(consumer) ?? []).Where(job => job.Value > Now && job.Value != Finished).ToList();
        if (waiting.Count == 0)
        {
            return 0;
        }

        var until = waiting.Max(static job => job.Value) + spare;
        record.UnsureJobs.Add(waiting.Select(static job => job.Key).Order());
        record.UnsureUntil = UnixMilliseconds + ((until - Now) / TimeSpan.TicksPerMillisecond) + 1;
        return until;
    }

    /// <summary>Whether a new wait of an unsure job needs another record: the last one ends too soon, or may lack the job since its wait was over.</summary>
    public bool OutlastsLog(string consumer, ulong sequence, long left, long loggedTo) =>
        _unsure.TryGetValue(consumer, out var jobs) && jobs.TryGetValue(sequence, out var deadline) && deadline != Finished
        && (deadline <= Now || Now + left > loggedTo);

    public bool IsUnsure(string consumer, ulong sequence) => _unsure.TryGetValue(consumer, out var jobs) && jobs.ContainsKey(sequence);

    public void Forget(string consumer)
    {
        _deadlines.TryRemove(consumer, out _);
        _unsure.TryRemove(consumer, out _);
    }

    /// <summary>False if no consumer has this job here, which is the usual case.</summary>
    public bool MayHave(ulong sequence) => sequence <= Volatile.Read(ref _last);

    /// <summary>Notes the ticks that are left of a job's ack wait after an answer of its worker.</summary>
    public void Renew(string consumer, ulong sequence, long left) => Change(consumer, sequence, Now + left);

    public void Finish(string consumer, ulong sequence) => Change(consumer, sequence, Finished);

    public bool IsWithAnother(string consumer, ulong sequence) => FindDeadline(consumer, sequence) > Now;

    public bool IsFinishedByAnother(string consumer, ulong sequence) => FindDeadline(consumer, sequence) == Finished;

    /// <summary>The jobs of all consumers but one, in their order. Some may be finished.</summary>
    public List<ulong> ListOfOthers(string consumer) =>
        [.. _deadlines.Concat(_unsure).Where(other => other.Key != consumer).SelectMany(static other => other.Value.Keys).Distinct().Order()];

    private static IEnumerable<ulong> ListPending(SubscriptionState consumer)
    {
        foreach (var range in consumer.Pending.Ranges)
        {
            for (var sequence = range.First; sequence <= range.Last; sequence++)
            {
                yield return sequence;
            }
        }
    }

    private void Replace(JobTable table, string consumer, IEnumerable<(ulong Sequence, long Deadline)> jobs)
    {
        var deadlines = new ConcurrentDictionary<ulong, long>();
        foreach (var (sequence, deadline) in jobs)
        {
            deadlines[sequence] = deadline;
            Volatile.Write(ref _last, Math.Max(_last, sequence));
        }

        if (deadlines.IsEmpty)
        {
            table.TryRemove(consumer, out _);
        }
        else
        {
            table[consumer] = deadlines;
        }
    }

    private void Change(string consumer, ulong sequence, long deadline)
    {
        foreach (var table in (ReadOnlySpan<JobTable>)[_deadlines, _unsure])
        {
            if (table.TryGetValue(consumer, out var deadlines) && deadlines.TryGetValue(sequence, out var former) && former != Finished)
            {
                deadlines[sequence] = deadline;
            }
        }
    }

    /// <summary>The latest deadline that a job has with any consumer but one.</summary>
    private long FindDeadline(string except, ulong sequence)
    {
        var latest = 0L;
        foreach (var (consumer, deadlines) in _deadlines.Concat(_unsure))
        {
            latest = consumer == except ? latest : Math.Max(latest, deadlines.GetValueOrDefault(sequence));
        }

        return latest;
    }
}
