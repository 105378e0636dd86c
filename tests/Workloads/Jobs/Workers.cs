using Bayou.Workloads.Clients.JetStream;

namespace Bayou.Workloads.Jobs;

/// <summary>The workers of all consumers. They answer each job as its temper says, and judge what a delivery itself can show.</summary>
internal sealed class Workers(Workload workload, Random random, JobQueue queue)
{
    /// <summary>How far a fault can move the clocks of two leaders apart.</summary>
    private static readonly TimeSpan ClockSkew = TimeSpan.FromSeconds(4);

    private readonly double _longestWork = random.Pick(0.01, 0.3, 1.2);
    private TaskCompletionSource _hurry = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TimeSpan _awayUntil;
    private bool _holdOn;
    private double _hurriedWork;

    /// <summary>Delays outlast a restart once one was asked for while all servers were up, since that raises the format level.</summary>
    private bool _areDelaysSaved;

    /// <summary>Whether they can do the jobs that they gave up before.</summary>
    public bool AreRepaired { get; set; }

    private World World => workload.World;

    public void Hire(Crew crew)
    {
        for (var left = random.Next(1, 4); left > 0; left--)
        {
            var worker = workload.ConnectJetStream(queue.Site, queue.Account.Owner, "worker");
            workload.Detach(crew.Config["deliver_subject"] is { } subject ? ListenAsync(worker, crew, $"{subject}") : PullAsync(worker, crew));
        }
    }

    public void SendAway(TimeSpan time) => _awayUntil = World.Now + time;

    /// <summary>Has them keep each new job for a second, until they are hurried.</summary>
    public void HoldOn() => _holdOn = true;

    /// <summary>Has them come back and finish what they have in hand, so that many jobs move in the next moments.</summary>
    public void Hurry()
    {
        (_awayUntil, _holdOn, _hurriedWork) = (TimeSpan.Zero, false, random.Pick(0.004, 0.02, 0.3));
        _hurry.SetResult();
        _hurry = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private Task<bool> StayAwayAsync() => World.InTimeAsync(_hurry.Task, _awayUntil > World.Now ? _awayUntil - World.Now : TimeSpan.Zero);

    private async Task PullAsync(JetStreamClient worker, Crew crew)
    {
        while (!World.Ended.IsCancellationRequested)
        {
            await StayAwayAsync();
            var asked = World.Now;
            await worker.PullAsync(JobQueue.Name, crew.Name, random.Size(1, 60), World.IsStorming ? 2 : 5, delivery => Take(worker, crew, delivery, asked));
        }
    }

    private async Task ListenAsync(JetStreamClient worker, Crew crew, string subject)
    {
        while (!World.Ended.IsCancellationRequested)
        {
            var asked = World.Now;
            using (worker.Nats.Subscribe(subject, message => Take(worker, crew, Delivery.Of(message)!, asked), "workers"))
            {
                while (_awayUntil <= World.Now)
                {
                    await World.WaitAsync(1);
                }
            }

            await StayAwayAsync();
        }
    }

    /// <summary>Takes a delivery, which the server cannot have made before <paramref name="asked"/>.</summary>
    private void Take(JetStreamClient worker, Crew crew, Delivery delivery, TimeSpan asked)
    {
        if (crew.Arrivals.Receive(delivery.Payload, $"{delivery}") is null || queue.Find(delivery.Payload) is not { } job)
        {
            return;
        }

        var handling = crew.Of(job);
        handling.DeliveredAt.Add(World.Now);
        handling.HighestCount = Math.Max(handling.HighestCount, delivery.Count);
        crew.SeenDeliveries.Add(delivery.ConsumerSequence);
        if (handling.Deliveries == 1)
        {
            CheckOrder(crew, job, delivery);
            handling.IsBesideFilter = !crew.Wants(job) && crew.NarrowedAt < asked && delivery.Count == 1 && !queue.HasCopies;
        }

        CheckRepeat(crew, job, delivery, asked);
        workload.Detach(WorkAsync(worker, crew, job, delivery, asked > job.Message.SentAt ? asked : job.Message.SentAt));
    }

    private void CheckOrder(Crew crew, Job job, Delivery delivery)
    {
        var key = crew.KeyOf(job);
        if (crew is { IsOrdered: true, IsReordered: false } && !job.IsCopied && delivery.Headers[LetterBox.ResentHeader] is null
            && queue.Jobs.FirstOrDefault(HoldsKey) is { } before)
        {
            job.Message.Note(crew.Name, $"has not finished {before.Message}, of the same key:\n{before.Message.Life()}");
            var anomaly = crew.MayHaveGivenUp(before, World.Now) ? "overtakes a letter that its key waits for" : "overtakes an unfinished job of its key";
            Report(anomaly, crew, job);
        }

        bool HoldsKey(Job other) => other.Sequence > 0 && other.Sequence < delivery.Sequence && crew.HasWanted(other) && crew.Of(other).DoneAt is null
            && crew.KeyOf(other) == key && !(crew.MayHaveGivenUp(other, World.Now) && (!crew.MayWait || crew.Of(other).LetterRemovableAt is not null))
            && !queue.MayHaveRemoved(other);
    }

    private void CheckRepeat(Crew crew, Job job, Delivery delivery, TimeSpan asked)
    {
        var handling = crew.Of(job);
        if (!queue.IsWorkQueue && delivery.Headers[LetterBox.ResentHeader] is not null && !crew.MayHaveGivenUp(job, World.Now))
        {
            Report("is sent again to a consumer that never gave it up", crew, job);
        }

        if (crew.WasReset || queue.HasCopies)
        {
            return;
        }

        if (handling.Confirmed is { } confirmed && confirmed.At < asked && confirmed.Sequence == delivery.Sequence)
        {
            Report("comes again after its ack was confirmed", crew, job);
        }

        if (handling.Delay is { } delay && World.Now < delay.Until - (queue.Site.Troubles.AreBetween(delay.From, World.Now) ? ClockSkew : TimeSpan.Zero))
        {
            handling.Delay = null;
            Report("comes before the delay of its nak is over", crew, job);
        }

        if (handling.Deliveries == 1 && queue.IsWorkQueue && queue.Crews.TrueForAll(one => one.Of(job).Deliveries > 0)
            && queue.Crews.Count > 1 && queue.Crews.Exists(one => one.Of(job).IsBesideFilter))
        {
            Report("goes to two consumers of a work queue", crew, job);
        }
    }

    private async Task WorkAsync(JetStreamClient worker, Crew crew, Job job, Delivery delivery, TimeSpan notBefore)
    {
        var (handling, isFirst) = (crew.Of(job), crew.Of(job).Deliveries == 1);
        if (World.IsStorming && await World.InTimeAsync(_hurry.Task, _holdOn ? TimeSpan.FromSeconds(1) : random.Seconds(0.001, _longestWork)))
        {
            await World.InTimeAsync(_hurry.Task, random.Seconds(_hurriedWork / 50, _hurriedWork));
        }

        if (random.Chance(0.05))
        {
            worker.Answer(delivery, "+WPI");
        }

        // After the storm no job takes time any more, or a key with many would outlast the patience.
        switch (handling.DoneAt is not null || AreRepaired ? Temper.Good : job.Temper)
        {
            case Temper.Flaky when World.IsStorming && handling.Deliveries <= 2:
                await NakAsync(worker, job, delivery, random.Chance(0.5) ? random.Seconds(0.01, 2) : TimeSpan.Zero);
                break;
            case Temper.Forgotten when World.IsStorming && isFirst:
                job.Message.Note(worker.Name, "forgets it");
                break;
            case Temper.PutOff when World.IsStorming && isFirst:
                var (from, delay) = (World.Now, random.Chance(0.5) ? TimeSpan.FromHours(1) : crew.AckWait * 2);
                handling.IsPutOff = delay > World.Patience;
                var isConfirmed = await NakAsync(worker, job, delivery, delay);
                _areDelaysSaved |= isConfirmed && handling.Deliveries == 1 && !queue.Site.Troubles.AreBetween(from - TimeSpan.FromSeconds(10), World.Now);
                if (isConfirmed && _areDelaysSaved && World.Now - notBefore < crew.AckWait * 0.9
                    && handling.Deliveries == 1 && delivery.Count == 1)
                {
                    handling.Delay = (from, from + (delay * 0.95));
                }

                break;
            case Temper.Hopeless when crew.HasMaxDeliver:
                await NakAsync(worker, job, delivery, TimeSpan.Zero);
                break;
            case Temper.Hopeless or Temper.Poison:
                handling.TerminatedAt ??= World.Now;
                job.Message.Note(worker.Name, "terminates it");
                workload.Ledger.Count("jobs: terminated");
                worker.Answer(delivery, random.Pick("+TERM", "+TERM cannot be done", $"+TERM {new string('x', 600)}"));
                break;
            default:
                await FinishAsync(worker, handling, job, delivery);
                break;
        }
    }

    private Task<bool> NakAsync(JetStreamClient worker, Job job, Delivery delivery, TimeSpan delay)
    {
        job.Message.Note(worker.Name, $"puts it off for {delay.TotalSeconds:F2} s");
        return worker.ConfirmAsync(delivery, delay > TimeSpan.Zero ? $"-NAK {{\"delay\":{JetStreamClient.Nanoseconds(delay)}}}" : "-NAK");
    }

    private async Task FinishAsync(JetStreamClient worker, Handling handling, Job job, Delivery delivery)
    {
        handling.DoneAt ??= World.Now;
        job.Message.Note(worker.Name, "acknowledges it");
        workload.Ledger.Count("jobs: done");
        if (!handling.IsPutOff && random.Chance(0.5))
        {
            worker.Answer(delivery);
        }
        else if (await worker.ConfirmAsync(delivery))
        {
            handling.Confirmed ??= (World.Now, delivery.Sequence);
        }
    }

    private void Report(string anomaly, Crew crew, Job job) => workload.Ledger.Report($"job: {anomaly}", $"{job.Message} at {crew.Name}", job.Message);
}
