using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Jobs;

/// <summary>
/// Jobs in a stream of any retention, for consumers with order by key and dead letters, whose workers refuse, forget and give up some. An operator steers the
/// consumers, sends letters again, and restores their stream.
/// </summary>
public sealed class JobsWorkload(World world) : Workload(world)
{
    private Site _site = null!;
    private ConsumerPolicies _policies = null!;
    private JobQueue _queue = null!;
    private LetterBox _box = null!;
    private Workers _workers = null!;
    private JetStreamClient _owner = null!;
    private JetStreamClient _publisher = null!;
    private WatchedStream _jobs = null!;
    private WatchedStream _letters = null!;
    private JobOperator _operator = null!;
    private Temper[] _tempers = [];
    private bool _isFlooded;

    public override double Share => 0.35;

    public override void Configure()
    {
        _site = Random.Chance(0.5) ? World.Main : Random.Pick(World.Sites);
        _policies = new ConsumerPolicies(Random, _site);
    }

    public override async Task SetUpAsync()
    {
        var account = Random.Pick(World.Accounts);
        var isBoxMissing = _policies.Of(Crew.FirstName)?[ConsumerPolicies.DeadLetters] is not null && Random.Chance(0.25);
        _box = new LetterBox(Random, _site, _policies.BoxName, isBoxMissing);

        // Only many bad jobs reach the limit on letters that wait. It stops a consumer whose letters are refused, unless they come from a policy.
        _isFlooded = Random.Chance(_box.IsMissing ? 0.5 : _box.Config["discard"] is null ? 0 : 0.08);
        _queue = new JobQueue(this, Random, _site, account, mayHaveLimits: !_isFlooded);
        _tempers = [.. Enumerable.Repeat(Temper.Good, Random.Pick(4, 12, 30)), Temper.Poison, .. Enum.GetValues<Temper>().Where(_ => Random.Chance(0.5))];
        (_owner, _publisher) = (ConnectJetStream(_site, account.Owner, "owner"), ConnectJetStream(_site, account.Owner, "publisher"));
        (_jobs, _letters) = (new WatchedStream(_owner, JobQueue.Name), new WatchedStream(_owner, _box.Name));
        (_workers, _operator) = (new Workers(this, new Random(Random.Next()), _queue), new JobOperator(this, _queue, _box, _owner, _letters));
        Tell($"has {_queue.Config.ToJsonString()} at {_site} in {account}, with the policies {_policies}");
        Tell(_box.IsMissing ? $"has no {_box.Name}" : $"has {_box.Config.ToJsonString()}");
        await _owner.CreateStreamAsync(_queue.Config);
        if (!_box.IsMissing)
        {
            await _owner.CreateStreamAsync(_box.Config);
        }

        var isPair = Random.Chance(0.35);
        await AddCrewAsync(Random, Crew.FirstName, isPair && _queue.IsWorkQueue ? JobQueue.Lanes[0] : null);
        if (isPair)
        {
            await AddCrewAsync(Random, Crew.SecondName, _queue.IsWorkQueue || Random.Chance(0.5) ? JobQueue.Lanes[1] : null);
        }

        _site.BeforeBackup.Add(() => GatherAsync(new Random(Random.Next())));
        _site.BackupBegins += _workers.Hurry;
    }

    public override Task RunAsync() => Task.WhenAll(OperateAsync(), FloodAsync(new Random(Random.Next())), PublishAsync(new Random(Random.Next())));

    public override async Task SettleAsync()
    {
        _workers.Hurry();
        await _operator.EndDoubtAsync();
        await _operator.RequireBackupsAsync(Random);
        if (!_queue.MayBeFull)
        {
            await this.RequireWriteAsync("stream of jobs", () => _queue.PublishAsync(_publisher, _jobs, Random, Temper.Good, isTiny: true));
        }

        if (!await AuditAsync() || _box.IsMissing || _isFlooded || !Random.Chance(0.6) || !Step("repairs the workers, and makes room for all letters"))
        {
            return;
        }

        _workers.AreRepaired = true;
        await _owner.InsistAsync($"STREAM.UPDATE.{_box.Name}", _box.Unlimited());
        foreach (var crew in _queue.Crews.FindAll(static crew => crew.HasLetters))
        {
            await _operator.ResendAsync(crew, Random, allShare: 1);
        }

        await AuditAsync();
    }

    public override Task CheckRestoredAsync(RestoredBackup backup) =>
        backup.Original == _site ? new RestoredJobs(this, _queue, _box, backup).CheckAsync() : Task.CompletedTask;

    private async Task<Crew> AddCrewAsync(Random random, string name, string? lane)
    {
        var crew = new Crew(this, random, _queue, name, lane, _policies, hasBox: !_box.IsMissing);
        _queue.Crews.Add(crew);
        _queue.Jobs.ToList().ForEach(crew.Invite);
        Tell($"has the consumer {crew.Config.ToJsonString()}");
        await crew.CreateAsync(_owner);
        _workers.Hire(crew);
        return crew;
    }

    private async Task PublishAsync(Random random)
    {
        var (pause, running) = (random.Pick(0.1, 0.2, 0.4), new List<Task>());
        while (await PauseAsync(pause))
        {
            running.Add(_queue.PublishAsync(_publisher, _jobs, random, random.Pick(_tempers), isTiny: false));
            if (running.Count(static publish => !publish.IsCompleted) > 3)
            {
                await running[^1];
            }
        }

        await Task.WhenAll(running);
    }

    private async Task FloodAsync(Random random)
    {
        const int AtOnce = 100;
        if (_isFlooded && Step("publishes a flood of bad jobs"))
        {
            for (var sent = 0; sent < JobAudit.MostWaitingLetters + (2 * AtOnce) && World.IsStorming; sent += AtOnce)
            {
                await Task.WhenAll(Enumerable.Range(0, AtOnce).Select(_ => _queue.PublishAsync(_publisher, _jobs, random, Temper.Poison, isTiny: true)));
            }
        }
    }

    /// <summary>Puts bad jobs into the hands of the workers, who give them up when they are hurried, beside an operation that lasts only moments.</summary>
    private async Task GatherAsync(Random random)
    {
        if (World.IsStorming && random.Chance(0.7))
        {
            _workers.HoldOn();
            Detach(Task.WhenAll(Enumerable.Range(0, 12).Select(_ => _queue.PublishAsync(_publisher, _jobs, random, Temper.Poison, isTiny: true))));
            await World.WaitAsync(0.1);
        }
    }

    private async Task OperateAsync()
    {
        var changes = new QueueChanges(this, _queue, _box, _owner);
        List<Func<Crew, Random, Task>> all = [changes.PauseAsync, changes.ResetAsync, changes.RemoveAsync, changes.UpdateAsync, SplitAsync];
        all.AddRange((_, random) => BesideLettersAsync(changes.StepDownAsync, random), (_, random) => SendAwayAsync(random));
        all.Add(_operator.PublishAgainAsync);
        if (!_box.IsMissing && !_isFlooded)
        {
            all.AddRange(ResendAsync, ResendAsync, _operator.DropAsync, (_, random) => changes.LimitBoxAsync(random));
            all.AddRange(RestoreBoxAsync, RestoreBoxAsync, (_, random) => BesideLettersAsync(changes.MistypeBoxAsync, random));
        }

        // A world has only some kinds, since most of them weaken what can be said of the others.
        var chosen = all.FindAll(_ => Random.Chance(0.25));
        chosen.Add(Random.Pick(all));
        while (await PauseAsync(3))
        {
            await Random.Pick(chosen)(Random.Pick(_queue.Crews), new Random(Random.Next()));
        }
    }

    /// <summary>Makes a change while letters are on their way: a next leader tries them again, and their stream may no longer take them.</summary>
    private async Task BesideLettersAsync(Func<Random, Task> change, Random random)
    {
        await GatherAsync(random);
        _workers.Hurry();
        await World.WaitAsync(random.Seconds(0.001, 0.05).TotalSeconds);
        await change(random);
    }

    private Task RestoreBoxAsync(Crew crew, Random random) => _operator.RestoreBoxAsync(random, () => GatherAsync(random), _workers.Hurry);

    private async Task ResendAsync(Crew crew, Random random)
    {
        if (random.Chance(0.5))
        {
            await SendAwayAsync(random);
        }

        if (crew.HasLetters)
        {
            await _operator.ResendAsync(crew, random, allShare: 0.6);
        }
    }

    private async Task SendAwayAsync(Random random)
    {
        var time = random.Seconds(3, 12) * World.Slowness;
        if (Step($"stops the workers for {time.TotalSeconds:F2} s"))
        {
            _workers.SendAway(time);
            await World.WaitAsync(2);
        }
    }

    /// <summary>Narrows the filter of a work queue's only consumer, and gives the other lane to a new one.</summary>
    private async Task SplitAsync(Crew crew, Random random)
    {
        if (!_queue.IsWorkQueue || _queue.Crews.Count > 1 || crew.HasUpdateInDoubt || !Step("splits the queue between two consumers"))
        {
            return;
        }

        crew.Narrow(JobQueue.Lanes[0]);
        crew.IsReordered = true;
        var request = new JsonObject { ["stream_name"] = JobQueue.Name, ["config"] = crew.Config.DeepClone() };
        var answer = await _owner.InsistAsync($"CONSUMER.CREATE.{JobQueue.Name}.{crew.Name}", request);
        if (crew.MayWait && ((string?)answer["error"]?["description"])?.Contains("a key waits for the dead letter", StringComparison.Ordinal) == true)
        {
            Tell($"gets {answer}");
            crew.Narrow(lane: null);
            return;
        }

        await _owner.CreateConsumerAsync(JobQueue.Name, crew.Config);
        crew.NarrowedAt = World.Now;
        (await AddCrewAsync(random, Crew.SecondName, JobQueue.Lanes[1])).IsReordered = true;
    }

    /// <summary>The consumer's sequence counts its deliveries, but a reset or a fault may set it back.</summary>
    private async Task LookForUnseenAsync(Crew crew) => crew.MayHaveUnseenDeliveries = crew.WasReset || _site.Troubles.AreBetween(TimeSpan.Zero, World.Now)
        || (long)(await _owner.RequireAsync($"CONSUMER.INFO.{JobQueue.Name}.{crew.Name}"))["delivered"]!["consumer_seq"]! > crew.SeenDeliveries.Count;

    /// <summary>The id keeps a second try out. Only a job that was sent again or reset, or a stream that has lost its ids, explains a second letter.</summary>
    private void ReportRepeatedLetters()
    {
        foreach (var crew in _queue.Crews.Where(crew => !crew.WasReset && !_queue.HasCopies && _box.Absences is []))
        {
            var jobs = _letters.Messages.Where(letter => letter.Headers[LetterBox.ConsumerHeader] == crew.Name).Select(letter => _queue.Find(letter.Payload));
            foreach (var (job, count) in jobs.OfType<Job>().CountBy(static job => job).Where(static pair => pair.Value > 1))
            {
                Ledger.Report("job: has two letters", $"{job.Message} has {count} of {crew.Name}", job.Message);
            }
        }
    }

    /// <summary>Waits until all jobs are accounted for, and reports those that never are.</summary>
    private async Task<bool> AuditAsync()
    {
        List<(string Symptom, Crew Crew, Job Job)> complaints = [];
        await World.EventuallyAsync(async () =>
        {
            await Task.WhenAll(_queue.Crews.Where(static crew => crew is { HasMaxDeliver: true, HasLetters: false }).Select(LookForUnseenAsync));
            complaints = (await JobAudit.TakeAsync(_queue, _box, _jobs, _letters)).FindComplaints(World.Now);
            return complaints.Count == 0;
        });
        Ledger.Count("jobs: letters at an audit", _letters.Messages.Count);
        ReportRepeatedLetters();
        foreach (var crew in complaints.Select(static complaint => complaint.Crew).Distinct())
        {
            var info = await _owner.CallAsync($"CONSUMER.INFO.{JobQueue.Name}.{crew.Name}");
            info.Body.Remove("config");
            Tell($"finds {crew.Name} as {info.Body.ToJsonString()}");
        }

        complaints.ForEach(complaint => Ledger.Report(complaint.Symptom, $"{complaint.Job.Message} at {complaint.Crew.Name}", complaint.Job.Message));
        return complaints.Count == 0;
    }
}
