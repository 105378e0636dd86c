using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Jobs;

/// <summary>The stream of the jobs, with its retention and limits, and all that was published to it.</summary>
internal sealed class JobQueue
{
    public const string Name = "JOBS";
    public const string KeyHeader = "Job-Key";

    public static readonly string[] Lanes = ["a", "b"];

    private readonly Workload _workload;
    private readonly OrderedDictionary<Message, Job> _jobs = [];
    private readonly int _keys;
    private readonly double _expiringShare;
    private readonly double _largeShare;

    public JobQueue(Workload workload, Random random, Site site, Account account, bool mayHaveLimits)
    {
        (_workload, Site, Account) = (workload, site, account);
        (_keys, _expiringShare, _largeShare) = (random.Pick(3, 8, 8, 30, 200), random.Pick(0, 0, 0.15), random.Pick(0, 0.05));
        Config = new JsonObject
        {
            ["name"] = Name,
            ["subjects"] = new JsonArray("jobs.>"),
            ["retention"] = random.Pick("workqueue", "workqueue", "workqueue", "limits", "limits", "interest"),
            ["num_replicas"] = site.Replicas,
            ["placement"] = site.Placement,
            ["allow_msg_ttl"] = true,
            ["duplicate_window"] = JetStreamClient.Nanoseconds(TimeSpan.FromHours(1)),
        };
        switch (mayHaveLimits ? random.Next(7) : -1)
        {
            case 0:
                (Config["max_msgs"], Config["discard"]) = (random.Size(10, 200), "new");
                break;
            case 1 or 2:
                Config["max_msgs"] = random.Size(5, 50);
                break;
            case 3:
                Config["max_msgs_per_subject"] = random.Next(1, 4);
                break;
        }
    }

    public Site Site { get; }

    public Account Account { get; }

    public JsonObject Config { get; }

    public List<Crew> Crews { get; } = [];

    public IReadOnlyList<Job> Jobs => _jobs.Values;

    public bool IsWorkQueue => (string?)Config["retention"] == "workqueue";

    public bool RemovesAcknowledged => (string?)Config["retention"] != "limits";

    public bool MayBeFull => Config["discard"] is not null;

    /// <summary>Whether the operator has sent anything again, which may have added messages.</summary>
    public bool HasCopies { get; set; }

    private int? MostKept => Config["discard"] is null ? (int?)(Config["max_msgs"] ?? Config["max_msgs_per_subject"]) : null;

    public Job? Find(ReadOnlySpan<byte> payload) => _workload.Ledger.Find(payload) is { } message ? _jobs.GetValueOrDefault(message) : null;

    /// <summary>Whether its TTL, the operator or enough later messages may have removed a job.</summary>
    public bool MayHaveRemoved(Job job) => job.RemovableAt is not null || MayHaveDropped(job);

    public bool MayHaveDropped(Job job) => MostKept is { } most && (HasCopies || most <= Jobs.Count(other =>
        (other.Sequence == 0 || other.Sequence > job.Sequence) && (Config["max_msgs"] is not null || other.Message.Subject == job.Message.Subject)));

    /// <summary>The consumers of which one has to do a job: all those of a work queue, and elsewhere each by itself.</summary>
    public List<Crew> TeamOf(Crew crew) => IsWorkQueue ? Crews : [crew];

    public async Task<Message> PublishAsync(JetStreamClient publisher, WatchedStream view, Random random, Temper temper, bool isTiny)
    {
        var (lane, key) = (random.Pick(Lanes), random.Next(_keys));
        var size = isTiny ? 0 : random.Chance(_largeShare) ? random.Size(5000, 40_000) : random.Size(1, 300);
        var job = new Job(_workload.Ledger.Issue(publisher.Name, Account, $"jobs.{lane}.{key}", size), lane, key, temper);
        Headers headers = [(KeyHeader, $"{key}")];
        if (random.Chance(_expiringShare))
        {
            headers.Add("Nats-TTL", $"{random.Next(1, 10)}");
            job.RemovableAt = _workload.World.Now;
            job.Message.Note(publisher.Name, $"gives it {headers["Nats-TTL"]} s to live");
        }

        _jobs[job.Message] = job;
        Crews.ForEach(crew => crew.Invite(job));
        if (await publisher.PublishAsync(job.Message, headers, MayBeFull ? [ApiAnswer.StreamFull] : []) is { IsSuccess: true } answer)
        {
            job.Sequence = (long)answer["seq"]!;
            view.Note(new StoredMessage(job.Sequence, job.Message.Subject, headers, job.Message.Payload));
        }

        return job.Message;
    }
}
