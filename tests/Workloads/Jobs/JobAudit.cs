using Bayou.Workloads.Clients.JetStream;

namespace Bayou.Workloads.Jobs;

/// <summary>
/// One look at the queue and the letters, after the faults. Each acknowledged job is done, or is a letter, or a request or limit has removed it, or it waits in
/// the queue for a reason that the manual gives.
/// </summary>
internal sealed class JobAudit
{
    /// <summary>With so many letters that are not stored, or that their keys wait for, a consumer that asked for them delivers nothing new.</summary>
    public const int MostWaitingLetters = 1024;

    private const string BeforeRestore = "given up before a restore of the stream for letters was over";

    /// <summary>A request to send letters again may last this long, and the servers may need as long to see that one of them is back.</summary>
    private static readonly TimeSpan ResendTime = TimeSpan.FromSeconds(10);

    private readonly JobQueue _queue;
    private readonly LetterBox _box;
    private readonly WatchedStream _letterView;
    private readonly HashSet<(Job? Job, string? Consumer)> _letters;
    private readonly List<Job> _stored;
    private readonly HashSet<Job> _storedForAll;
    private readonly HashSet<Job> _storedForOne;

    private JobAudit(JobQueue queue, LetterBox box, List<StoredMessage> stored, WatchedStream letters)
    {
        (_queue, _box, _letterView) = (queue, box, letters);
        _letters = [.. letters.Messages.Select(letter => (queue.Find(letter.Payload), letter.Headers[LetterBox.ConsumerHeader]))];
        _stored = [.. stored.Select(message => queue.Find(message.Payload)).OfType<Job>()];
        (_storedForAll, _storedForOne) = (JobsOf(isForOne: false), JobsOf(isForOne: true));

        HashSet<Job> JobsOf(bool isForOne) =>
            [.. stored.Where(message => IsForOne(message) == isForOne).Select(message => queue.Find(message.Payload)).OfType<Job>()];

        bool IsForOne(StoredMessage message) => !queue.IsWorkQueue && message.Headers[LetterBox.ResentHeader] is not null;
    }

    /// <summary>Reads the queue first, so that a job which becomes a letter meanwhile is seen at least once.</summary>
    public static async Task<JobAudit> TakeAsync(JobQueue queue, LetterBox box, WatchedStream jobs, WatchedStream letters)
    {
        var stored = await jobs.LookAsync();
        await letters.LookAsync();
        return new JobAudit(queue, box, stored, letters);
    }

    /// <summary>Whether the queue has a job for a consumer. The copy of a letter that was sent again is only for the consumer that gave it up.</summary>
    public bool IsStored(Crew crew, Job job) => _storedForAll.Contains(job) || (_storedForOne.Contains(job) && crew.HasLetters
        && (crew.Of(job).ResentAt is not null || crew.Of(job).TerminatedAt is not null || crew.MayHaveRunOut(job)));

    /// <summary>The acknowledged jobs of a consumer that are no letters, and were not finished by a time.</summary>
    public IEnumerable<Job> FindOpen(Crew crew, TimeSpan by) => _queue.Jobs.Where(job => job.Sequence > 0 && crew.Wants(job) && !_queue.TeamOf(crew).Exists(
        one => one.Of(job).DoneAt <= by || _letters.Contains((job, one.Name)) || (!one.HasLetters && one.Of(job).TerminatedAt <= by)));

    /// <summary>Whether a request or a limit may have removed the letter of a job by a time.</summary>
    public bool MayHaveLostLetter(Crew crew, Job job, TimeSpan by) => _queue.TeamOf(crew).Exists(
        one => one.HasLetters && (one.Of(job).LetterRemovableAt <= by || ((_box.IsInDoubt || _box.DropsOldLetters) && one.MayHaveGivenUp(job, by))));

    /// <summary>Whether a job may be gone by a time. A letter has escaped the limits of the queue, and stays safe from them when it is sent again.</summary>
    public bool IsExcused(Crew crew, Job job, TimeSpan by) =>
        job.RemovableAt <= by || MayHaveLostLetter(crew, job, by) || (_queue.MayHaveDropped(job) && !IsKeptByLetter(crew, job, by));

    /// <summary>Names what a job that is gone had gone through by a time; null for nothing special.</summary>
    public string? ExplainLoss(Crew crew, Job job, TimeSpan by) => MeetsRestore(crew, job, by) ? BeforeRestore : null;

    /// <summary>The symptoms of all jobs that are not accounted for now.</summary>
    public List<(string Symptom, Crew Crew, Job Job)> FindComplaints(TimeSpan now) =>
        [.. _queue.Crews.SelectMany(crew => Judge(crew, now).Select(complaint => (complaint.Symptom, crew, complaint.Job)))];

    private static string Join(string anomaly, string? circumstance) => circumstance is null ? $"job: {anomaly}" : $"job: {anomaly}, {circumstance}";

    private bool IsKeptByLetter(Crew crew, Job job, TimeSpan by) =>
        _queue.TeamOf(crew).FindAll(one => one.Of(job).ResentAt <= by) is [_, ..] senders && !senders.Exists(one => MayHaveDeletedLetterEarly(one, job));

    /// <summary>A letter that was sent again goes at once if the format level cannot be raised, since a server is away.</summary>
    private bool MayHaveDeletedLetterEarly(Crew crew, Job job) =>
        crew.Of(job).Resends.Exists(time => _queue.Site.Troubles.AreBetween(time - ResendTime, time + ResendTime));

    private bool MeetsRestore(Crew crew, Job job, TimeSpan by) =>
        _box.Absences.Exists(absence => absence.From <= by && _queue.TeamOf(crew).Exists(one => one.HasLetters && one.MayHaveGivenUp(job, absence.Until)));

    private IEnumerable<(string Symptom, Job Job)> Judge(Crew crew, TimeSpan now)
    {
        var mine = _stored.FindAll(job => crew.HasWanted(job) && IsStored(crew, job)
            && (crew.Of(job).Confirmed is null || job.IsCopied || crew.WasReset || _queue.HasCopies));
        var givenUp = mine.FindAll(job => crew.HasLetters && crew.MayHaveGivenUp(job, now));
        var refused = givenUp.FindAll(job => LetterBox.MayRefuse(_letterView, job)).ToHashSet();
        var parked = givenUp.FindAll(job => crew.MayWait && (_letters.Contains((job, crew.Name)) || MayHaveLostLetter(crew, job, now)));
        var putOff = mine.FindAll(job => crew.Of(job) is { IsPutOff: true, Confirmed: null });
        var waits = new Waits(crew, mine, [.. refused, .. parked], putOff);
        foreach (var job in FindOpen(crew, now))
        {
            var symptom = !IsStored(crew, job) ? IsExcused(crew, job, now) ? null : Join("lost", ExplainLoss(crew, job, now))
                : StaysByItself(job) || (MayBeOnlyForOther(job) && IsExcused(crew, job, now)) ? null
                : !waits.Explain(job) ? Join("stays in its stream for ever", ExplainStay(crew, job, mine, givenUp, now))
                : null;
            if (symptom is not null)
            {
                yield return (symptom, job);
            }
        }

        // A limit may have dropped the original before this consumer had a letter of it, while another one has got a copy.
        bool MayBeOnlyForOther(Job job) => !_storedForAll.Contains(job) && _queue.Crews.Any(other => other != crew && other.Of(job).ResentAt is not null);

        bool StaysByItself(Job job)
        {
            var hasRunOut = _queue.TeamOf(crew).Exists(one => !one.HasLetters && one.MayHaveRunOut(job));
            return crew.Of(job).IsPutOff || refused.Contains(job) || hasRunOut || MayHaveLostLetter(crew, job, now);
        }
    }

    /// <summary>Names what may hold up a job for which the manual has no reason to wait.</summary>
    private string? ExplainStay(Crew crew, Job job, List<Job> mine, List<Job> givenUp, TimeSpan now)
    {
        var isGivenUpAndKept = givenUp.Contains(job) && !_queue.RemovesAcknowledged;
        var isBehindLetterOfRestore = crew.MayWait && new Waits(crew, mine, givenUp.FindAll(other => MeetsRestore(crew, other, now)), []).Explain(job);
        return isGivenUpAndKept && MeetsRestore(crew, job, now) ? BeforeRestore
            : isBehindLetterOfRestore ? BeforeRestore
            : null;
    }

    /// <summary>All that some jobs may hold up: their keys, and at a limit the whole consumer.</summary>
    private sealed class Waits
    {
        private readonly Crew _crew;
        private readonly HashSet<Job> _blockers;
        private readonly HashSet<string> _keys;
        private readonly bool _isStopped;

        public Waits(Crew crew, List<Job> stored, List<Job> givenUp, List<Job> putOff)
        {
            (_crew, _blockers) = (crew, [.. givenUp, .. putOff]);
            _keys = crew.IsOrdered ? [.. _blockers.Select(crew.KeyOf)] : [];
            _isStopped = (givenUp.Count >= MostWaitingLetters && !crew.HasLettersByPolicy) || putOff.Count >= crew.LeastMaxPending
                || stored.Count(job => _keys.Contains(crew.KeyOf(job))) >= crew.MostHeld;
        }

        public bool Explain(Job job) => _isStopped || _blockers.Contains(job) || _keys.Contains(_crew.KeyOf(job));
    }
}
