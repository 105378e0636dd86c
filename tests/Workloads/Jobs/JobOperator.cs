using System.Text.Json.Nodes;
using Bayou.Workloads.Backups;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Operators;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Jobs;

/// <summary>The operator's work on letters and their stream. One thing is done at a time.</summary>
internal sealed class JobOperator(Workload workload, JobQueue queue, LetterBox box, JetStreamClient client, WatchedStream letters)
{
    private readonly SiteOperator _hands = new(workload, queue.Site);
    private readonly StreamKeeper _keeper = new(workload, queue.Site, client, new StreamPast(workload.World, box.Name));

    private World World => workload.World;

    private string QualifiedBox => queue.Account.Qualify(box.Name);

    public async Task ResendAsync(Crew crew, Random random, double allShare)
    {
        var (isAll, killAfter) = (random.Chance(allShare), World.IsStorming && random.Chance(0.1) ? random.Seconds(0.002, 0.3) : (TimeSpan?)null);
        if (!workload.Step($"sends {(isAll ? "all" : "some")} letters of {crew.Name} again{(killAfter is null ? "" : ", and kills the command")}"))
        {
            return;
        }

        var chosen = await ListAsync(crew, random, isAll);
        queue.HasCopies |= isAll || chosen.Count > 0;
        foreach (var (_, job) in chosen)
        {
            crew.Of(job).Resends.Add(World.Now);
            job.Message.Note(workload.Name, $"sends its letter again to {crew.Name}");
        }

        await SettleAsync("resend", crew, isAll ? ["--all"] : [.. chosen.Select(static letter => $"{letter.Sequence}")], random, killAfter);
    }

    public async Task DropAsync(Crew crew, Random random)
    {
        if (workload.Step($"drops some letters of {crew.Name}"))
        {
            var chosen = await ListAsync(crew, random, isAll: false);
            chosen.ForEach(letter => ExcuseLetter(crew, letter.Job, World.Now, "drops its letter"));
            await SettleAsync("drop", crew, [.. chosen.Select(static letter => $"{letter.Sequence}")], random, killAfter: null);
        }
    }

    /// <summary>Runs <c>bayou stream resend</c> for a job in the queue, or for a letter with its subject.</summary>
    public async Task PublishAgainAsync(Crew crew, Random random)
    {
        var isLetter = crew.HasLetters && random.Chance(0.5);
        if (!workload.Step($"publishes {(isLetter ? "a letter" : "a job")} again"))
        {
            return;
        }

        var candidates = isLetter ? await ListAsync(crew, random, isAll: true)
            : [.. queue.Jobs.Where(static job => job.Sequence > 0).TakeLast(5).Select(static job => (job.Sequence, job))];
        if (candidates.Count > 0)
        {
            var (sequence, job) = random.Pick(candidates);
            job.IsCopied = queue.HasCopies = true;
            job.Message.Note(workload.Name, "publishes it again");
            string[] line = isLetter ? [QualifiedBox, $"{sequence}", "--to", job.Message.Subject] : [queue.Account.Qualify(JobQueue.Name), $"{sequence}"];
            await _hands.RunAsync(random.Pick(queue.Site.Processes), ["stream", "resend", .. line]);
        }
    }

    /// <summary>Saves the stream for letters, deletes it and restores it, by the API or by the commands.</summary>
    /// <param name="random">Numbers of this step.</param>
    /// <param name="deleted">Awaited while the stream is gone.</param>
    /// <param name="restoring">Called when the server is about to store the letters.</param>
    public async Task RestoreBoxAsync(Random random, Func<Task> deleted, Action restoring)
    {
        var (isByCommand, transfer, absence) = (random.Chance(0.3), new Transfer(random.Size(1 << 10, 128 << 10)), random.Seconds(0.01, 3));
        if (!workload.Step($"saves, deletes and restores {box.Name} by {(isByCommand ? "commands" : "the API")}"))
        {
            return;
        }

        var saved = (await letters.LookAsync()).Select(letter => (queue.Find(letter.Payload), letter.Headers[LetterBox.ConsumerHeader])).ToHashSet();
        Func<Task<bool>> restore;
        if (isByCommand && await _keeper.BackUpAsync(BackupWay.File, random) is { Saved: { } backup })
        {
            restore = async () =>
            {
                restoring();
                return (await workload.RestoreLiveAsync(Pick(), backup, QualifiedBox)).Messages is not null;
            };
        }
        else if (await client.SnapshotAsync(box.Name, transfer) is { } snapshot)
        {
            _keeper.NoteTry(BackupWay.Snapshot, isGood: true);
            restore = async () =>
            {
                var answer = await client.RestoreAsync(snapshot, transfer, restoring);
                workload.Tell($"the restore ends with {answer}");
                return answer.IsSuccess;
            };
        }
        else
        {
            _keeper.NoteTry(BackupWay.Snapshot, isGood: false);
            return;
        }

        box.Absences.Add((World.Now, TimeSpan.MaxValue));
        await DeleteBoxAsync(saved);
        await World.WaitAsync(absence.TotalSeconds);
        await deleted();
        if (!await World.EventuallyAsync(async () => await restore() || await IsRestoredAsync(saved)))
        {
            throw new StuckException("stream for letters: is never restored", "Each restore fails.");
        }

        box.Absences[^1] = box.Absences[^1] with { Until = World.Now };
        letters.Forget();

        Server Pick() => random.Pick(queue.Site.Processes);
    }

    /// <summary>Waits out a deletion in doubt, after the faults. If the stream for letters is there then, the deletion has not hit it.</summary>
    public async Task EndDoubtAsync()
    {
        if (box.IsInDoubt)
        {
            await World.WaitAsync(StreamKeeper.DoubtSeconds);
            box.IsInDoubt = !(await client.InsistAsync($"STREAM.INFO.{box.Name}")).IsSuccess;
            workload.Ledger.Count($"deletions in doubt: stream for letters {(box.IsInDoubt ? "is gone" : "is there")} afterwards");
        }
    }

    /// <summary>Makes up for failed backups of the stream for letters, unless a late deletion has hit it.</summary>
    public Task RequireBackupsAsync(Random random) => box.IsInDoubt ? Task.CompletedTask : _keeper.RequireBackupsAsync(random);

    /// <summary>Looks at what a restore has left that did not report success, and deletes an unfinished stream, as the manual says.</summary>
    private async Task<bool> IsRestoredAsync(HashSet<(Job?, string?)> saved)
    {
        var begun = World.Now;
        await World.WaitAsync(2);
        var info = await client.InsistAsync($"STREAM.INFO.{box.Name}");
        var isFinished = info["config"] is { } config && await IsOpenAsync(config);
        if (info.IsSuccess && !isFinished)
        {
            await DeleteBoxAsync(saved);
        }
        else if (!info.IsSuccess && box.IsInDoubt)
        {
            // The restore may have completed and taken letters, before a late deletion has hit it.
            ExcuseUnsaved(saved, begun);
        }

        return isFinished;
    }

    /// <summary>An unfinished stream shows all its settings. Only a change is refused, so this asks for one that changes nothing.</summary>
    private async Task<bool> IsOpenAsync(JsonNode config)
    {
        var answer = new ApiAnswer(Message: null);
        await World.EventuallyAsync(async () => !(answer = await client.CallAsync($"STREAM.UPDATE.{box.Name}", config.DeepClone())).IsPassing || IsRestoring());
        return !IsRestoring() && answer.Error != ApiAnswer.StreamNotFound;

        bool IsRestoring() => $"{answer["error"]?["description"]}".EndsWith("being restored", StringComparison.Ordinal);
    }

    private async Task DeleteBoxAsync(HashSet<(Job?, string?)> saved)
    {
        var (begun, request) = (World.Now, $"STREAM.DELETE.{box.Name}");
        if ((await client.CallAsync(request)).IsPassing)
        {
            box.IsInDoubt = true;
            await client.InsistAsync(request);
        }

        ExcuseUnsaved(saved, begun);
    }

    private void ExcuseUnsaved(HashSet<(Job?, string?)> saved, TimeSpan since)
    {
        foreach (var crew in queue.Crews)
        {
            foreach (var job in queue.Jobs.Where(job => crew.MayHaveGivenUp(job, World.Now) && !saved.Contains((job, crew.Name))))
            {
                ExcuseLetter(crew, job, since, "has deleted the stream for letters, and perhaps a letter of it that was not saved");
            }
        }
    }

    private void ExcuseLetter(Crew crew, Job job, TimeSpan since, string reason)
    {
        crew.Of(job).LetterRemovableAt ??= since;
        job.Message.Note(workload.Name, reason);
    }

    private async Task<List<(long Sequence, Job Job)>> ListAsync(Crew crew, Random random, bool isAll)
    {
        var listed = new List<(long Sequence, Job Job)>();
        foreach (var letter in (await letters.LookAsync()).Where(letter => letter.Headers[LetterBox.ConsumerHeader] == crew.Name))
        {
            if (queue.Find(letter.Payload) is { } job)
            {
                crew.Of(job).LetterSeenAt ??= World.Now;
                listed.Add((letter.Sequence, job));
            }
        }

        return isAll ? listed : [.. listed.Where(_ => random.Chance(0.4)).Take(100)];
    }

    private async Task SettleAsync(string verb, Crew crew, string[] which, Random random, TimeSpan? killAfter)
    {
        if (which.Length > 0)
        {
            await _hands.RunAsync(random.Pick(queue.Site.Processes), ["consumer", verb, queue.Account.Qualify(JobQueue.Name), crew.Name, .. which], killAfter);
        }
    }
}
