using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Streams;

/// <summary>A consumer with drawn settings on a stream that removes nothing, and the messages that those settings give it.</summary>
internal sealed class DrawnConsumer
{
    public const string Group = "main";

    private readonly Workload _workload;
    private readonly string[] _filters;
    private Func<StoredMessage, bool>? _isFromStart;

    public DrawnConsumer(Workload workload, DrawnStream stream, string name)
    {
        var (random, slowness) = (workload.Random, workload.World.Slowness);
        (_workload, Stream, Name, IsPush, AskedAt) = (workload, stream, name, random.Chance(0.45), workload.World.Now);
        _filters = random.Pick<string[]>([$"{stream.Root}.>"], [$"{stream.Root}.a.*"], [$"{stream.Root}.a.1", $"{stream.Root}.b.*"]);
        AckPolicy = random.Pick("explicit", "explicit", "explicit", "explicit", "all", "none", IsPush ? "flow_control" : "explicit");
        DeliverPolicy = random.Pick("all", "all", "new", "last", "last_per_subject", "by_start_sequence", "by_start_time");
        Priority = IsPush ? null : random.Pick(null, null, "overflow", "pinned_client", "pinned_client", "prioritized");
        var isDurable = random.Chance(0.7);
        Config = new JsonObject
        {
            [isDurable ? "durable_name" : "name"] = name,
            ["inactive_threshold"] = JetStreamClient.Nanoseconds(isDurable ? 0 : 7200),
            [_filters.Length > 1 ? "filter_subjects" : "filter_subject"] = _filters.Length > 1 ? new JsonArray(_filters[0], _filters[1]) : _filters[0],
            ["ack_policy"] = AckPolicy,
            ["deliver_policy"] = DeliverPolicy,
            ["replay_policy"] = slowness == 1 && random.Chance(0.15) ? "original" : "instant",
            ["headers_only"] = random.Chance(0.2),
            ["max_ack_pending"] = AckPolicy == "none" ? 0 : random.Pick(AckPolicy == "flow_control" ? 50 : 1, 20, 1000),
            ["ack_wait"] = HasAcks ? JetStreamClient.Nanoseconds(random.Seconds(0.5, 6)) : 0,
            ["sample_freq"] = random.Chance(0.15) ? "50%" : null,
        };
        if (IsPush)
        {
            var hasFlowControl = random.Chance(0.5);
            (Config["deliver_subject"], Config["deliver_group"]) = ($"{stream.Root}-to.{name}", HasAcks && random.Chance(0.5) ? Group : null);
            (Config["flow_control"], Config["rate_limit_bps"]) = (hasFlowControl, random.Chance(0.2) ? 400_000 : 0);
            Config["idle_heartbeat"] = JetStreamClient.Nanoseconds(hasFlowControl || random.Chance(0.3) ? 2 * slowness : 0);
        }
        else if (Priority is not null)
        {
            (Config["priority_policy"], Config["priority_groups"]) = (Priority, new JsonArray(Group));
            Config["priority_timeout"] = JetStreamClient.Nanoseconds(Priority == "pinned_client" ? 3 * slowness : 0);
        }

        Received = workload.Ledger.Open(IsPush ? "drawn push consumer" : "drawn pull consumer", name, stream.Account, new Promise(Repeats.Flagged));
        Received.Circumstance = _ => AckPolicy == "explicit" ? null : $"with the ack policy {AckPolicy}";
    }

    public DrawnStream Stream { get; }

    public string Name { get; }

    public JsonObject Config { get; }

    public bool IsPush { get; }

    public string AckPolicy { get; }

    public string DeliverPolicy { get; }

    public string? Priority { get; }

    public bool HasAcks => AckPolicy is "explicit" or "all";

    public Destination Received { get; }

    public TimeSpan AskedAt { get; }

    public TimeSpan? CreatedAt { get; private set; }

    public TimeSpan? DeletedAt { get; set; }

    /// <summary>From when to when it is surely paused.</summary>
    public (TimeSpan From, TimeSpan To) Pause { get; set; }

    public void Invite(Message message)
    {
        if (Wants(message.Subject))
        {
            Received.Allow(message);
        }
    }

    /// <summary>Creates it by one of the subjects that there are for that. A start by sequence or time is that of <paramref name="start"/>.</summary>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "A start by time compares the times of day that messages have.")]
    public async Task CreateAsync(StoredMessage start)
    {
        if (DeliverPolicy == "by_start_sequence")
        {
            (Config["opt_start_seq"], _isFromStart) = (start.Sequence, one => one.Sequence >= start.Sequence);
        }
        else if (DeliverPolicy == "by_start_time")
        {
            (Config["opt_start_time"], _isFromStart) = (start.Time, one => one.Time >= start.Time);
        }

        _workload.Tell($"makes {Config.ToJsonString()}");
        var request = _workload.Random.Next(3) switch
        {
            0 when Config["durable_name"] is not null => $"CONSUMER.DURABLE.CREATE.{Stream.Name}.{Name}",
            1 when _filters is [var filter] => $"CONSUMER.CREATE.{Stream.Name}.{Name}.{filter}",
            _ => $"CONSUMER.CREATE.{Stream.Name}.{Name}",
        };
        await Stream.Owner.RequireAsync(request, new JsonObject { ["stream_name"] = Stream.Name, ["config"] = Config.DeepClone() });
        CreatedAt = _workload.World.Now;
    }

    /// <summary>Makes it owe the stored messages that are surely from its start on, and reports those that it has sent from before its start.</summary>
    public void Settle(List<StoredMessage> stored, Func<StoredMessage, bool> mayBeMissed)
    {
        var wanted = stored.Where(one => Wants(one.Subject)).Select(one => (Stored: one, Message: _workload.Ledger.Find(one.Payload)!)).ToList();
        foreach (var (place, (one, message)) in wanted.Index())
        {
            var newer = wanted.Skip(place + 1).Where(other => DeliverPolicy == "last" || other.Stored.Subject == one.Subject);
            var (isOwed, isBefore) = DeliverPolicy switch
            {
                "all" => (true, false),
                "new" => (message.SentAt > CreatedAt, message.AcknowledgedAt < AskedAt),
                "last" or "last_per_subject" => (message.SentAt > CreatedAt || !newer.Any(), newer.Any(other => other.Message.AcknowledgedAt < AskedAt)),

                // A time that the leader's clock has yet to reach means the end of the stream, as for nats-server.
                "by_start_time" => (_isFromStart!(one), !_isFromStart(one) && message.AcknowledgedAt < AskedAt),
                _ => (_isFromStart!(one), !_isFromStart(one)),
            };
            if (isBefore && Received.HasArrived(message))
            {
                Received.Report($"gets a message from before its start by {DeliverPolicy}", message);
            }
            else if (isOwed && DeletedAt is null && !mayBeMissed(one))
            {
                Received.Expect(message);
            }
        }
    }

    private bool Wants(string subject) => Array.Exists(_filters, filter => SubjectFilter.Covers(filter, subject));
}
