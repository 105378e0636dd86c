using System.Globalization;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;
using static Bayou.Workloads.Jobs.ConsumerPolicies;

namespace Bayou.Workloads.Jobs;

/// <summary>
/// A consumer of the jobs. An update without an answer may be carried out at any time, so its judges go by all settings that it may have, not by the last.
/// </summary>
internal sealed class Crew
{
    public const string FirstName = "jobs-first";
    public const string SecondName = "jobs-second";

    private readonly JobQueue _queue;
    private readonly Dictionary<Job, Handling> _handlings = [];
    private readonly string? _firstLane;
    private readonly JsonObject _keys;

    public Crew(Workload workload, Random random, JobQueue queue, string name, string? lane, ConsumerPolicies policies, bool hasBox)
    {
        (_queue, Name, _firstLane, Lane) = (queue, name, lane, lane);
        Arrivals = workload.Ledger.Open("job consumer", $"{JobQueue.Name}.{name}", queue.Account, Promise.AtLeastOnce);
        AckWait = random.Seconds(1.5, 8);
        var policy = policies.Of(name);
        var own = policy is null ? policies.DrawKeys(random, hasBox && random.Chance(0.9)) : [];
        if (policy is not null && random.Chance(0.25))
        {
            own = random.Pick<JsonObject>(new() { [OrderBy] = "off" }, new() { [DeadLetters] = "" }, new() { [OrderBy] = random.Pick(Orders) });
        }

        _keys = new JsonObject().Merge(policy ?? []).Merge(own);
        if (!hasBox && HasLetters)
        {
            // A policy gives no letters where their stream is missing.
            _keys.Remove(DeadLetters);
            _keys.Remove(OnDeadLetter);
        }

        IsOrdered = Key(OrderBy) is not (null or "off");
        if (policy is not null && !(IsOrdered && HasLetters))
        {
            // Nor does it give the keys that need what the client has declined.
            _keys.Remove(OnDeadLetter);
        }

        if (policy is not null && !IsOrdered)
        {
            _keys.Remove(MaxHeld);
        }

        Config = new JsonObject
        {
            ["durable_name"] = name,
            ["ack_policy"] = "explicit",
            ["ack_wait"] = JetStreamClient.Nanoseconds(AckWait),
            ["max_deliver"] = random.Chance(0.35) ? random.Next(1, 6) : -1,
            ["max_ack_pending"] = LeastMaxPending = random.Chance(0.25) ? random.Size(3, 60) : 1000,
            ["metadata"] = new JsonObject(own.Select(static key => KeyValuePair.Create($"bayou.{key.Key}", (JsonNode?)$"{key.Value}"))),
        };
        Narrow(lane);
        if (random.Chance(0.25) && (int)Config["max_deliver"]! is < 0 or > 2)
        {
            Config["backoff"] = new JsonArray(JetStreamClient.Nanoseconds(AckWait), JetStreamClient.Nanoseconds(AckWait * 1.5));
        }

        if (random.Chance(0.4))
        {
            (Config["deliver_subject"], Config["deliver_group"]) = ($"job-workers.{name}", "workers");
        }

        HasLettersByPolicy = HasLetters && !own.ContainsKey(DeadLetters);
        MayWait = IsOrdered && HasLetters && Key(OnDeadLetter) == "wait";
    }

    public string Name { get; }

    public JsonObject Config { get; }

    /// <summary>Judges that only its own jobs arrive, and that none circles.</summary>
    public Destination Arrivals { get; }

    /// <summary>The one lane that its filter matches now; null for all.</summary>
    public string? Lane { get; private set; }

    /// <summary>When the server confirmed a narrower filter.</summary>
    public TimeSpan? NarrowedAt { get; set; }

    /// <summary>Its shortest wait for an ack.</summary>
    public TimeSpan AckWait { get; }

    public int LeastMaxPending { get; set; }

    public bool HasLetters => Key(DeadLetters) is { Length: > 0 };

    /// <summary>Whether it has letters without having asked for them, so that no number of refused ones may stop it.</summary>
    public bool HasLettersByPolicy { get; }

    public bool HasMaxDeliver => (int)Config["max_deliver"]! > 0;

    public int MostHeld => Key(MaxHeld) is { } most ? int.Parse(most, CultureInfo.InvariantCulture) : int.MaxValue;

    /// <summary>Whether it has, or once had, an order by key.</summary>
    public bool IsOrdered { get; set; }

    /// <summary>Whether the key of a letter waits, or once did.</summary>
    public bool MayWait { get; set; }

    /// <summary>Whether its keys or what they wait for have changed, so that no order is promised across the change.</summary>
    public bool IsReordered { get; set; }

    public bool WasReset { get; set; }

    public bool HasUpdateInDoubt { get; set; }

    /// <summary>The consumer sequences that its workers have got.</summary>
    public HashSet<long> SeenDeliveries { get; } = [];

    /// <summary>Whether it may have made deliveries that reached no worker. An audit finds that out.</summary>
    public bool MayHaveUnseenDeliveries { get; set; }

    public bool Wants(Job job) => Lane is null || Lane == job.Lane;

    public bool HasWanted(Job job) => _firstLane is null || _firstLane == job.Lane;

    public Handling Of(Job job) => _handlings.TryGetValue(job, out var handling) ? handling : _handlings[job] = new Handling();

    /// <summary>Deliveries that no worker has seen count too, so under <c>max_deliver</c> any job may be given up.</summary>
    public bool MayHaveGivenUp(Job job, TimeSpan by) => Of(job).TerminatedAt <= by || (HasMaxDeliver && job.Message.SentAt <= by && HasWanted(job));

    /// <summary>Whether a job may have had all its deliveries, as far as the last audit knows.</summary>
    public bool MayHaveRunOut(Job job) => HasMaxDeliver && HasWanted(job) && (MayHaveUnseenDeliveries || Of(job).HighestCount >= (int)Config["max_deliver"]!);

    public string KeyOf(Job job) => IsReordered ? "" : Key(OrderBy) switch
    {
        "subject" or "tokens:2,3" => job.Message.Subject,
        "tokens:2" => job.Lane,
        "json:id" => "",
        _ => $"{job.Key}",
    };

    public void Invite(Job job)
    {
        if (HasWanted(job))
        {
            Arrivals.Allow(job.Message);
        }
    }

    public void Narrow(string? lane) => (Lane, Config["filter_subject"]) = (lane, lane is null ? "jobs.>" : $"jobs.{lane}.*");

    /// <summary>Creates the consumer, and holds its metadata against the client's own keys and the policy.</summary>
    public async Task CreateAsync(JetStreamClient owner)
    {
        var metadata = (await owner.CreateConsumerAsync(JobQueue.Name, Config))["config"]!["metadata"];
        foreach (var key in new[] { OrderBy, MaxHeld, DeadLetters, OnDeadLetter })
        {
            var usual = key == OnDeadLetter ? "continue" : "";
            if (((string?)metadata?[$"bayou.{key}"] ?? usual) != (Key(key) ?? usual))
            {
                owner.Nats.World.Ledger.Report(
                    "job consumer: has other keys than its request and policy give", $"{Name} has {metadata?.ToJsonString()} for {_keys.ToJsonString()}");
            }
        }
    }

    private string? Key(string name) => _keys[name]?.ToString();
}
