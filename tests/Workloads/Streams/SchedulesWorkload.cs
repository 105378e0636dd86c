using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Streams;

/// <summary>Schedules that fire once or again and again, some of which are ended, and messages that leave a marker when they expire.</summary>
public sealed class SchedulesWorkload(World world) : Workload(world)
{
    private const string Stream = "PLANS";
    private const string Sampled = "plans.sampled";
    private const int MarkerSeconds = 6;
    private const int MostRepeating = 3;

    private readonly List<Plan> _plans = [];
    private DrawnStream _stream = null!;
    private Destination _fired = null!;

    public override double Share => 0.15;

    public override async Task SetUpAsync()
    {
        _stream = new DrawnStream(this, Stream);
        _fired = Ledger.Open("schedule", Stream, _stream.Account, Promise.Once);
        (_stream.Config["allow_msg_schedules"], _stream.Config["subject_delete_marker_ttl"]) = (true, JetStreamClient.Nanoseconds(MarkerSeconds));
        await _stream.CreateAsync();
    }

    public override Task RunAsync() => Task.WhenAll(PlanAsync(), EndPlansAsync(), ExpireAsync());

    public override async Task SettleAsync()
    {
        await this.RequireWriteAsync("stream with schedules", async () =>
        {
            var message = Ledger.Issue(_stream.Owner.Name, _stream.Account, "plans.last");
            await _stream.Owner.PublishAsync(message);
            return message;
        });
        await JudgeAsync(_stream.Owner, _fired, backup: null);

        // A backup may still follow.
        _plans.FindAll(static plan => plan.Due is null).ForEach(plan => _fired.Excuse(plan.Message, "its schedule is ended"));
        await _stream.Owner.RequireAsync($"STREAM.PURGE.{Stream}", new JsonObject { ["filter"] = "plans.plan.*" });
    }

    public override Task CheckRestoredAsync(RestoredBackup backup) =>
        _stream.InBackupAsync(backup, auditor => JudgeAsync(auditor, _fired.InBackup(backup), backup));

    private async Task PlanAsync()
    {
        var client = _stream.Connect("planner");
        while (await PauseAsync(0.7))
        {
            var repeats = Random.Chance(0.3) && _plans.Count(static plan => plan is { Due: null, EndAskedAt: null }) < MostRepeating;
            var (seconds, key) = (Random.Next(2, 6) * World.Slowness, _plans.Count);
            var plan = new Plan(
                Ledger.Issue(client.Name, _stream.Account, $"plans.plan.{key}", Random.Size(1, 2000)),
                $"plans.due.{key}",
                repeats ? null : World.Time.GetUtcNow() + Random.Seconds(0.5, 20) - TimeSpan.FromSeconds(1),
                IsSampling: Random.Chance(0.15));
            var headers = plan.Due is { } due ? [("Nats-Schedule", $"@at {due.UtcDateTime:O}")] : Random.Pick<Headers>(
                [("Nats-Schedule", $"@every {seconds}s")], [("Nats-Schedule", $"*/{seconds} * * * * *"), ("Nats-Schedule-Time-Zone", "UTC")]);
            headers.Add("Nats-Schedule-Target", plan.Target);
            headers.AddRange(Random.Chance(0.2) ? [("Nats-Schedule-TTL", Random.Pick("never", "9h"))] : []);
            headers.AddRange(repeats && Random.Chance(0.3) ? [("Nats-Schedule-Rollup", "sub")] : []);
            headers.AddRange(plan.IsSampling ? [("Nats-Schedule-Source", Sampled)] : []);
            plan.Message.Note(client.Name, $"gives it {headers}");
            _plans.Add(plan);
            _fired.Expect(plan.Message);
            var answer = await client.PublishAsync(plan.Message, headers);
            plan.Sequence = answer.IsSuccess ? (long)answer["seq"]! : null;
            if (plan.IsSampling)
            {
                await client.PublishAsync(Ledger.Issue(client.Name, _stream.Account, Sampled));
            }
        }
    }

    /// <summary>Ends schedules in each way that there is: by a header, a message on their subject, a delete or a purge.</summary>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "A schedule is due at a time of day.")]
    private async Task EndPlansAsync()
    {
        var client = _stream.Owner;
        while (await PauseAsync(3))
        {
            var open = _plans.FindAll(plan => plan is { Sequence: not null, EndAskedAt: null } && !(plan.Due < World.Time.GetUtcNow()));
            if (open.Count == 0 || Random.Pick(open) is not { Message.Subject: var subject } plan || !Step($"ends the schedule on {subject}"))
            {
                continue;
            }

            plan.EndAskedAt = World.Now;
            _fired.Excuse(plan.Message, "its schedule is ended");
            var answer = await (Random.Next(4) switch
            {
                0 => client.PublishAsync(
                    Ledger.Issue(client.Name, _stream.Account, "plans.ended"), [("Nats-Schedule-Next", "purge"), ("Nats-Scheduler", subject)]),
                1 => client.PublishAsync(Ledger.Issue(client.Name, _stream.Account, subject)),
                2 => client.CallAsync($"STREAM.MSG.DELETE.{Stream}", new JsonObject { ["seq"] = plan.Sequence }),
                _ => client.CallAsync($"STREAM.PURGE.{Stream}", new JsonObject { ["filter"] = subject }),
            });
            plan.Message.Note(client.Name, $"has ended it with {answer}");
            plan.EndedBy = answer.IsSuccess ? (long?)answer["seq"] ?? (long?)(await client.CallAsync($"STREAM.INFO.{Stream}"))["state"]?["last_seq"] : null;
        }
    }

    /// <summary>Looks at the subject of an expired message in the middle of its marker's life.</summary>
    private async Task ExpireAsync()
    {
        var client = _stream.Connect("tenant");
        for (var key = 0; await PauseAsync(1); key++)
        {
            var message = Ledger.Issue(client.Name, _stream.Account, $"plans.short.{key}");
            await client.PublishAsync(message, [("Nats-TTL", $"{MarkerSeconds}")]);
            await World.WaitAsync(1.5 * MarkerSeconds);
            var answer = await client.CallAsync($"STREAM.MSG.GET.{Stream}", new JsonObject { ["last_by_subj"] = message.Subject });
            if (answer["message"] is { } found && StoredMessage.Of(found).Headers["Nats-Marker-Reason"] == "MaxAge")
            {
                Ledger.Count("schedules: markers");
            }
            else if (message.AcknowledgedAt is not null && !answer.IsPassing && _stream.IsCalmSince(message.SentAt)
                && World.Now - message.SentAt < TimeSpan.FromSeconds(1.8 * MarkerSeconds))
            {
                Ledger.Report("expiry: leaves no marker", $"{answer}", message);
            }
        }
    }

    /// <summary>Waits until each schedule that is to fire once has done so, and each other one has fired from now on.</summary>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "A schedule is due at a time of day.")]
    private async Task JudgeAsync(JetStreamClient client, Destination fired, RestoredBackup? backup)
    {
        var (stored, since) = (new List<StoredMessage>(), World.Time.GetUtcNow());
        var owed = fired.Missing.ToList();
        await World.EventuallyAsync(async () =>
        {
            stored.AddRange(await client.ReadAsync(Stream, stored.Count == 0 ? 1 : stored[^1].Sequence + 1));
            return !_plans.Exists(IsAwaited);
        });
        foreach (var plan in _plans)
        {
            var copies = stored.FindAll(one => one.Subject == plan.Target);
            copies.ForEach(copy => plan.Message.Note(Stream, $"has a copy at {copy.Sequence} of {copy.Time:O} with {copy.Headers}"));
            Ledger.Count("schedules: copies", copies.Count);
            copies.Take(plan.Due is null ? 1 : copies.Count).ToList().ForEach(_ => fired.Receive(plan.Message.Payload, "as a copy"));
            var anomaly = copies.Count == 0 ? null
                : IsAwaited(plan) ? "stops repeating"
                : copies[0].Time < plan.Due ? "fires early"
                : backup is null && copies[^1].Sequence > plan.EndedBy ? "fires after its end"
                : plan.Due is null && copies.DistinctBy(static copy => copy.Headers["Nats-Schedule-Next"]).Count() < copies.Count ? "fires twice for one time"
                : copies.Exists(copy => !plan.MayPublish(Ledger.Find(copy.Payload))) ? "publishes a wrong content"
                : null;
            if (anomaly is not null)
            {
                fired.Report(anomaly, plan.Message);
            }
        }

        fired.Close();

        bool IsAwaited(Plan plan) =>
            owed.Contains(plan.Message) && !stored.Exists(one => one.Subject == plan.Target && (plan.Due is not null || one.Time > since));
    }

    /// <summary>A schedule. One that repeats has no <paramref name="Due"/>.</summary>
    private sealed record Plan(Message Message, string Target, DateTimeOffset? Due, bool IsSampling)
    {
        public long? Sequence { get; set; }

        public TimeSpan? EndAskedAt { get; set; }

        /// <summary>A sequence behind which no copy may follow.</summary>
        public long? EndedBy { get; set; }

        public bool MayPublish(Message? content) => content == Message || (IsSampling && content?.Subject == Sampled);
    }
}
