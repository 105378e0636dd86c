using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Jobs;

/// <summary>
/// Work queues and streams of interest whose only reader is a mirror or a stream with sources at the same site. The copy is at times full, so that jobs wait
/// in their queues and then move all at once.
/// </summary>
public sealed class JobCopiesWorkload(World world) : Workload(world)
{
    private const string Copy = "HANDED";

    private readonly List<string> _queues = [];
    private StreamProgress _progress = null!;
    private List<StoredMessage> _stored = [];
    private Site _site = null!;
    private Account _account = null!;
    private JetStreamClient _owner = null!;
    private JsonObject _config = null!;
    private Destination _copied = null!;
    private TaskCompletionSource _backup = new();

    public override double Share => 0.2;

    public override async Task SetUpAsync()
    {
        (_site, _account) = (Random.Chance(0.5) ? World.Main : Random.Pick(World.Sites), Random.Pick(World.Accounts));
        _owner = ConnectJetStream(_site, _account.Owner, "owner");
        _progress = new StreamProgress(this, Copy);
        _copied = Ledger.Open("copy of a queue", Copy, _account, Promise.OnceInOrder);
        _queues.AddRange(Enumerable.Range(1, Random.Pick(1, 1, 2)).Select(static number => $"HANDOVER{number}"));
        foreach (var queue in _queues)
        {
            var retention = Random.Pick("workqueue", "workqueue", "interest");
            Tell($"has {queue} with the retention {retention} at {_site} in {_account}");
            await _owner.CreateStreamAsync(Place(new JsonObject
            {
                ["name"] = queue,
                ["subjects"] = new JsonArray($"{queue}.>"),
                ["retention"] = retention,
                ["duplicate_window"] = JetStreamClient.Nanoseconds(TimeSpan.FromHours(1)),
            }));
        }

        var isMirror = _queues.Count == 1 && Random.Chance(0.3);
        var origins = _queues.ConvertAll(static queue => (JsonNode)new JsonObject { ["name"] = queue });
        _config = Place(new JsonObject { ["name"] = Copy, [isMirror ? "mirror" : "sources"] = isMirror ? origins[0] : new JsonArray([.. origins]) });
        if (Random.Chance(0.8))
        {
            (_config["discard"], _config["max_msgs"]) = ("new", Random.Size(1, 20));
        }

        Tell($"has {_config.ToJsonString()}");
        await _owner.CreateStreamAsync(_config);

        // A stream of interest keeps nothing for a copy that it has not heard of yet.
        await World.WaitAsync(3);
        _site.BackupBegins += () => _backup.TrySetResult();
    }

    public override Task RunAsync() => Task.WhenAll([OperateAsync(), _progress.WatchAsync(_owner, meanSeconds: 0.7), .. _queues.Select(PublishAsync)]);

    public override async Task SettleAsync()
    {
        await Task.WhenAll(_queues.Select(queue => this.RequireWriteAsync("queue with a copy", () => PublishOneAsync(_owner, queue))));
        _stored = await CollectAsync(_site, _owner, _copied);
    }

    public override async Task CheckRestoredAsync(RestoredBackup backup)
    {
        if (backup.Original == _site)
        {
            var (auditor, copied) = (ConnectJetStream(backup.Copy, _account.Owner, "auditor"), _copied.InBackup(backup));
            copied.Circumstance = message => WasAtRest(message, backup) ? null : "on its way from its queue";
            await CollectAsync(backup.Copy, auditor, copied);
            await auditor.Nats.CloseAsync();
        }
    }

    /// <summary>Whether a job is known to have been in the copy before a backup, or to have stayed in its queue until after it.</summary>
    private bool WasAtRest(Message message, RestoredBackup backup) => _stored.Find(stored => Ledger.Find(stored.Payload) == message) is { } copy
        && (_progress.HadReached(copy.Sequence, backup.BegunAt) || _progress.ReachedOnlyAfter(copy.Sequence, backup.EndedAt));

    private JsonObject Place(JsonObject config) => config.Merge(new JsonObject { ["num_replicas"] = _site.Replicas, ["placement"] = _site.Placement });

    private async Task PublishAsync(string queue)
    {
        var publisher = ConnectJetStream(_site, _account.Owner, "publisher");
        while (await PauseAsync(0.2))
        {
            await PublishOneAsync(publisher, queue);
        }
    }

    private async Task<Message> PublishOneAsync(JetStreamClient publisher, string queue)
    {
        var message = Ledger.Issue(publisher.Name, _account, $"{queue}.{Random.Next(4)}", Random.Size(1, 3000));
        _copied.Expect(message);
        await publisher.PublishAsync(message);
        return message;
    }

    private async Task OperateAsync()
    {
        while (World.IsStorming)
        {
            var (stream, random) = (Random.Pick([Copy, .. _queues]), new Random(Random.Next()));
            _backup = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            await Task.WhenAny(_backup.Task, PauseAsync(5));
            await World.WaitAsync(random.Seconds(0.0005, 0.05).TotalSeconds);
            if (random.Chance(0.15) && Step($"has the leader of {stream} step down"))
            {
                await _owner.CallAsync($"STREAM.LEADER.STEPDOWN.{stream}");
            }
            else if ((int?)_config["max_msgs"] + random.Size(2, 30) is { } most && Step($"makes room for {most} jobs in {Copy}"))
            {
                _config["max_msgs"] = most;
                await _owner.CallAsync($"STREAM.UPDATE.{Copy}", _config);
            }
        }
    }

    /// <summary>Lifts the limit, waits until the queues have handed over all that is owed, and reads the copy.</summary>
    private async Task<List<StoredMessage>> CollectAsync(Site site, JetStreamClient client, Destination copied)
    {
        var view = new WatchedStream(client, Copy);
        await view.LookAsync();
        await (view.Info.IsSuccess ? view.LiftLimitsAsync(site) : throw new StuckException("copy of a queue: is gone", $"{site} answers {view.Info}"));
        await World.EventuallyAsync(async () => !copied.Missing.Except((await view.LookAsync()).Select(stored => Ledger.Find(stored.Payload))).Any());
        view.Messages.ForEach(stored => copied.Receive(stored.Payload, $"stored in {Copy} at sequence {stored.Sequence}"));
        copied.Close();
        return view.Messages;
    }
}
