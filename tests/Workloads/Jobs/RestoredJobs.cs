using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Jobs;

/// <summary>
/// Holds a restored backup against the jobs: each one that was open when it was taken is a letter there, or still reaches a worker.
/// One whose ack was confirmed before stays done.
/// </summary>
internal sealed class RestoredJobs(Workload workload, JobQueue queue, LetterBox box, RestoredBackup backup)
{
    private const string DoneBefore = "although its ack was stored before the backup";

    /// <summary>A letter that was refused is tried again within this time.</summary>
    private static readonly TimeSpan Retry = TimeSpan.FromSeconds(5);

    private readonly JetStreamClient _client = workload.ConnectJetStream(backup.Copy, queue.Account.Owner, "auditor");

    private World World => workload.World;

    public async Task CheckAsync()
    {
        var (jobs, letters) = (new WatchedStream(_client, JobQueue.Name), new WatchedStream(_client, box.Name));
        var audit = await JobAudit.TakeAsync(queue, box, jobs, letters);
        var mayLackBox = box.Absences.Exists(absence => absence.From <= backup.EndedAt && absence.Until >= backup.BegunAt);

        var owed = queue.Crews.ConvertAll(crew => (Crew: crew, Jobs: audit.FindOpen(crew, backup.EndedAt).Where(job =>
            job.Message.AcknowledgedAt <= backup.BegunAt
            && !audit.IsExcused(crew, job, backup.EndedAt)
            && !(mayLackBox && queue.TeamOf(crew).Exists(one => one.MayHaveGivenUp(job, backup.EndedAt)))).ToList()));
        if (letters.Info.IsSuccess)
        {
            letters.Info["config"]!["retention"] = "limits";
            await letters.LiftLimitsAsync(backup.Copy);
        }

        foreach (var (crew, open) in owed)
        {
            workload.Ledger.Count("jobs: owed by a restored backup", open.Count);
            open.FindAll(job => !audit.IsStored(crew, job)).ForEach(job => Report("lost", Moving(crew, job), crew, job));

            // A work queue shows by itself what is still to be done. Without letters nothing shows which jobs the copy gives up.
            if (!queue.IsWorkQueue && letters.Info.IsSuccess && (crew.HasLetters || !crew.HasMaxDeliver) && open.Exists(job => audit.IsStored(crew, job)))
            {
                await DrainAsync(crew, open.FindAll(job => audit.IsStored(crew, job) && !crew.Of(job).IsPutOff), letters);
            }
        }

        if (queue.IsWorkQueue)
        {
            await CheckDoneJobsAreGoneAsync(jobs);
        }

        await _client.Nats.CloseAsync();
    }

    private async Task CheckDoneJobsAreGoneAsync(WatchedStream jobs)
    {
        List<(Crew Crew, Job Job)> kept = [];
        await World.EventuallyAsync(async () =>
        {
            kept =
            [
                .. from message in await jobs.LookAsync()
                   let job = queue.Find(message.Payload)
                   from crew in queue.Crews
                   where job is not null && WasDone(crew, job, message.Sequence)
                   select (crew, job),
            ];
            return kept.Count == 0;
        });
        kept.ForEach(one => Report("is in its work queue again", DoneBefore, one.Crew, one.Job));
    }

    private bool WasDone(Crew crew, Job job, long sequence) =>
        crew.Of(job).Confirmed is { } confirmed && confirmed.At <= backup.BegunAt && confirmed.Sequence == sequence;

    /// <summary>Lets nothing wait any more, and acknowledges all that comes.</summary>
    private async Task DrainAsync(Crew crew, List<Job> open, WatchedStream letters)
    {
        var config = (await _client.RequireAsync($"CONSUMER.INFO.{JobQueue.Name}.{crew.Name}"))["config"]!.DeepClone().AsObject();
        (config.Block("metadata")["bayou.order_by"], config["max_ack_pending"]) = ("off", 1000);
        await _client.CreateConsumerAsync(JobQueue.Name, config);
        var subject = (string?)config["deliver_subject"];
        using var subscription = subject is null ? null : _client.Nats.Subscribe(subject, message => Take(Delivery.Of(message)!), "workers");
        await World.EventuallyAsync(async () =>
        {
            if (subject is null)
            {
                await _client.PullAsync(JobQueue.Name, crew.Name, 2000, seconds: 1, Take);
            }

            var stored = (await letters.LookAsync()).Where(letter => letter.Headers[LetterBox.ConsumerHeader] == crew.Name);
            var given = stored.Select(letter => queue.Find(letter.Payload)).ToHashSet();
            open.RemoveAll(given.Contains);
            return open.Count == 0;
        });
        open.ForEach(job => Report("passed over", Moving(crew, job), crew, job));

        void Take(Delivery delivery)
        {
            var job = queue.Find(delivery.Payload)!;
            if (!crew.WasReset && !queue.HasCopies && WasDone(crew, job, delivery.Sequence))
            {
                Report("comes again", DoneBefore, crew, job);
            }

            open.Remove(job);
            _client.Answer(delivery);
        }
    }

    /// <summary>Tells a job that may have been on its way to the letters, or back, from one that stayed where it was.</summary>
    private string? Moving(Crew crew, Job job) =>
        queue.TeamOf(crew).Exists(one => MayHaveMoved(one, job)) ? "on its way between its stream and the letters" : null;

    private bool MayHaveMoved(Crew crew, Job job)
    {
        // Its last delivery ends with a term, a nak or the ack wait, which a delay or a backoff makes up to twice as long.
        var (handling, since) = (crew.Of(job), backup.BegunAt - (2 * crew.AckWait) - Retry);
        var deliveries = handling.DeliveredAt.FindAll(time => time <= backup.EndedAt);
        var mayBeGivenUp = crew.HasLetters && deliveries.Count > 0 && crew.MayHaveGivenUp(job, backup.EndedAt);
        var mayBeSentAgain = handling.ResentAt <= backup.EndedAt || (queue.HasCopies && deliveries.Exists(time => time >= since));
        var mayHaveWaited = box.WasLimited || box.Absences.Exists(absence => absence.From <= backup.EndedAt && absence.Until >= since)
            || queue.Site.Troubles.AreBetween(since, backup.EndedAt);
        var wasLetterBefore = handling.LetterSeenAt <= backup.BegunAt;
        return mayBeGivenUp && (mayBeSentAgain || (!wasLetterBefore && (deliveries[^1] >= since || mayHaveWaited)));
    }

    private void Report(string anomaly, string? circumstance, Crew crew, Job job) => workload.Ledger.Report(
        $"restored job: {anomaly}{(circumstance is null ? "" : $", {circumstance}")}",
        $"{job.Message} of {crew.Name} in {backup.Name}, of {backup.BegunAt.TotalSeconds:F3} to {backup.EndedAt.TotalSeconds:F3} s",
        job.Message);
}
