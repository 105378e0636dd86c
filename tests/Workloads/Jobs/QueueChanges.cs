using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Jobs;

/// <summary>Requests by which the owner steers the queue and its consumers while jobs wait. Each is sent once, whatever comes of it.</summary>
internal sealed class QueueChanges(Workload workload, JobQueue queue, LetterBox box, JetStreamClient client)
{
    private World World => workload.World;

    public Task PauseAsync(Crew crew, Random random)
    {
        var until = World.Time.GetUtcNow() + random.Seconds(0.2, 8);
        return AskAsync($"CONSUMER.PAUSE.{JobQueue.Name}.{crew.Name}", new JsonObject { ["pause_until"] = $"{until.UtcDateTime:O}" });
    }

    public Task ResetAsync(Crew crew, Random random) =>
        AskAsync($"CONSUMER.RESET.{JobQueue.Name}.{crew.Name}", random.Chance(0.75) ? [] : new JsonObject { ["seq"] = 1 }, () => crew.WasReset = true);

    public Task StepDownAsync(Random random) => AskAsync($"STREAM.LEADER.STEPDOWN.{random.Pick(JobQueue.Name, box.Name)}", body: null);

    public Task LimitBoxAsync(Random random)
    {
        var isLifted = random.Chance(0.6);
        return AskAsync($"STREAM.UPDATE.{box.Name}", isLifted ? box.Unlimited() : WithoutLoss(random), () => box.WasLimited |= !isLifted);
    }

    /// <summary>Gives the stream for letters interest retention, under which it would drop them, and takes that back.</summary>
    public async Task MistypeBoxAsync(Random random)
    {
        var (request, time) = ($"STREAM.UPDATE.{box.Name}", random.Seconds(0.01, 2));
        if (await AskAsync(request, box.Unlimited().Merge(new JsonObject { ["retention"] = "interest" })) is not null)
        {
            await World.WaitAsync(time.TotalSeconds);
            await client.InsistAsync(request, box.Unlimited());
        }
    }

    /// <summary>Deletes a job, by preference one that holds up others, or purges its subject.</summary>
    public Task RemoveAsync(Crew crew, Random random)
    {
        var open = queue.Jobs.Where(job => job is { Sequence: > 0, RemovableAt: null } && crew.Of(job).DoneAt is null).ToList();
        var stuck = open.FindAll(job => crew.Of(job).IsPutOff || crew.Of(job).TerminatedAt is not null);
        if (open.Count == 0)
        {
            return Task.CompletedTask;
        }

        var (chosen, isPurge) = (random.Pick(stuck.Count > 0 && random.Chance(0.7) ? stuck : open), random.Chance(0.25));
        var (subject, sequence) = (chosen.Message.Subject, chosen.Sequence);
        return isPurge
            ? AskAsync($"STREAM.PURGE.{JobQueue.Name}", new JsonObject { ["filter"] = subject, ["seq"] = sequence + 1 }, Excuse)
            : AskAsync($"STREAM.MSG.DELETE.{JobQueue.Name}", new JsonObject { ["seq"] = sequence, ["no_erase"] = random.Chance(0.7) }, Excuse);

        void Excuse()
        {
            foreach (var job in queue.Jobs.Where(job => job == chosen || (isPurge && job.Message.Subject == subject && job.Sequence <= sequence)))
            {
                job.RemovableAt ??= World.Now;
                job.Message.Note(workload.Name, "removes it");
            }
        }
    }

    public async Task UpdateAsync(Crew crew, Random random)
    {
        var (change, order, pending) = (random.Next(4), random.Pick([.. ConsumerPolicies.Orders, "off", "off"]), random.Size(3, 1000));
        var config = crew.Config.DeepClone().AsObject().Merge(change switch
        {
            0 => Key(ConsumerPolicies.OrderBy, order),
            1 when crew is { IsOrdered: true, HasLetters: true } => Key(ConsumerPolicies.OnDeadLetter, random.Pick("wait", "continue")),
            2 => new JsonObject { ["max_ack_pending"] = pending },
            _ => new JsonObject { ["description"] = $"as of {World.Now}" },
        });
        var request = new JsonObject { ["stream_name"] = JobQueue.Name, ["config"] = config };
        var answer = await AskAsync($"CONSUMER.CREATE.{JobQueue.Name}.{crew.Name}", request, () =>
        {
            crew.IsReordered |= change <= 1;
            crew.IsOrdered |= change == 0;
            crew.MayWait |= change <= 1 && crew is { IsOrdered: true, HasLetters: true };
            crew.LeastMaxPending = Math.Min(crew.LeastMaxPending, (int)config["max_ack_pending"]!);
        });
        crew.HasUpdateInDoubt |= answer is { IsPassing: true };
        if (answer is { IsSuccess: true })
        {
            crew.Config["metadata"] = config["metadata"]!.DeepClone();
        }

        static JsonObject Key(string name, string value) => new() { ["metadata"] = new JsonObject { [$"bayou.{name}"] = value } };
    }

    /// <summary>A limit on the size of a message can come later without removing a letter, whatever the stream discards.</summary>
    private JsonObject WithoutLoss(Random random) => box.Unlimited().Merge(new JsonObject { ["max_msg_size"] = random.Size(1, 4000) });

    /// <summary>Sends a request as a step; null if that is left out.</summary>
    private async Task<ApiAnswer?> AskAsync(string request, JsonNode? body, Action? before = null)
    {
        if (!workload.Step($"asks {request} {body?.ToJsonString()}"))
        {
            return null;
        }

        before?.Invoke();
        var answer = await client.CallAsync(request, body);
        workload.Ledger.Count($"job operator: {string.Join('.', request.Split('.')[..2])}, {(answer.IsSuccess ? "done" : "not done")}");
        if (!answer.IsSuccess)
        {
            workload.Tell($"gets {answer}");
        }

        return answer;
    }
}
