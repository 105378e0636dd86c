using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;
using static Bayou.Workloads.Streams.RemovalHistory;

namespace Bayou.Workloads.Streams;

/// <summary>A stream whose messages go: by limits that change, TTLs, rollups, purges and deletes, until it is perhaps sealed. All others must stay.</summary>
public sealed class LimitsWorkload(World world) : Workload(world)
{
    private const string Stream = "LIMITED";
    private const string All = "limited.>";
    private const int TooLarge = 10054;
    private const int Sealed = 10109;

    private readonly RemovalHistory _history = new();
    private DrawnStream _stream = null!;
    private Destination _stored = null!;
    private bool _hasTtls;
    private bool _hasMarkers;
    private bool _needsInterest;
    private double _rollups;
    private bool _maySeal;
    private TimeSpan? _sealedAt;

    public override double Share => 0.18;

    private bool MayRefuseAll => _maySeal || _history.Updates.Exists(static limits => limits.DiscardsNew);

    public override async Task SetUpAsync()
    {
        _stream = new DrawnStream(this, Stream);
        _stored = Ledger.Open("limited stream", Stream, _stream.Account, Promise.OnceInOrder);
        (_hasTtls, _needsInterest, _rollups) = (Random.Chance(0.5), Random.Chance(0.25), Random.Pick(0, 0.03, 0.1));
        _hasMarkers = _hasTtls && Random.Chance(0.4);
        var config = _stream.Config;
        (config["allow_msg_ttl"], config["allow_rollup_hdrs"], config["retention"]) = (_hasTtls, true, _needsInterest ? "interest" : "limits");
        (config["subject_delete_marker_ttl"], config["max_msg_size"]) = (JetStreamClient.Nanoseconds(_hasMarkers ? 1 : 0), Random.Pick(-1, -1, 1500));
        _history.Updates.Add(DrawLimits());
        await _stream.CreateAsync();
        _history.Updates[0].DoneAt = World.Now;
        if (_needsInterest)
        {
            var consumer = new JsonObject { ["durable_name"] = "idle", ["ack_policy"] = "explicit", ["filter_subject"] = "limited.a.*" };
            await _stream.Owner.CreateConsumerAsync(Stream, consumer);
        }
    }

    public override Task RunAsync() => Task.WhenAll([.. Enumerable.Range(0, Random.Next(1, 4)).Select(_ => PublishAsync()), ChangeAsync(), ProbeAsync()]);

    public override async Task SettleAsync()
    {
        if (!MayRefuseAll)
        {
            await this.RequireWriteAsync(_stored.Kind, () => PublishOneAsync(_stream.Owner));
        }

        await _stream.RestAsync();
        await JudgeAsync(_stream.Owner, _stored, backup: null);
        var info = new ApiAnswer(Message: null);
        if (!await World.EventuallyAsync(async () =>
            KeepsLimits(info = await _stream.Owner.RequireAsync($"STREAM.INFO.{Stream}", new JsonObject { ["subjects_filter"] = ">" }))))
        {
            Ledger.Report("limited stream: stays above its limits", info.Body.ToJsonString());
        }
        else if (_history.Updates.TrueForAll(limits => (long)info["state"]!["messages"]! > limits.Messages)
            || _history.Updates.TrueForAll(limits => (long)info["state"]!["bytes"]! > limits.Bytes))
        {
            // With discard new, a stream keeps what it has taken under an earlier, higher limit.
            Ledger.Report("limited stream: is above every limit that it has had", info.Body.ToJsonString());
        }
    }

    public override Task CheckRestoredAsync(RestoredBackup backup) =>
        _stream.InBackupAsync(backup, auditor => JudgeAsync(auditor, _stored.InBackup(backup), backup));

    private static bool IsWithin(ApiAnswer info, string limit, JsonNode? amount) =>
        (long)info["config"]![limit]! is var most && (most <= 0 || (long)amount! <= most);

    private static bool KeepsTotals(ApiAnswer info) =>
        IsWithin(info, "max_msgs", info["state"]!["messages"]) && IsWithin(info, "max_bytes", info["state"]!["bytes"]);

    [SuppressMessage("ApiDesign", "RS0030", Justification = "A message's age counts from the time of day that it has.")]
    private bool KeepsLimits(ApiAnswer info)
    {
        var (config, state) = (info["config"]!, info["state"]!);
        return ((string?)config["discard"] == "new" || KeepsTotals(info))
            && (state["subjects"]?.AsObject() ?? []).All(subject => IsWithin(info, "max_msgs_per_subject", subject.Value))
            && (_hasTtls || (long)config["max_age"]! == 0 || (long)state["messages"]! == 0
                || World.Time.GetUtcNow() - (DateTimeOffset)state["first_ts"]! < TimeSpan.FromTicks((long)config["max_age"]! / 100) + TimeSpan.FromSeconds(2));
    }

    /// <summary>Draws limits into the stream's settings. Markers take room that the history does not know, so they come without limits for the whole.</summary>
    private Limits DrawLimits()
    {
        var limits = new Limits(
            World.Now,
            !_hasMarkers && Random.Chance(0.3) ? Random.Size(1, 100) : null,
            !_hasMarkers && Random.Chance(0.3) ? Random.Size(2500, 60_000) : null,
            Random.Chance(0.3) ? Random.Size(1, 10) : null,
            Random.Chance(0.25) ? Random.Seconds(1, 30) * World.Slowness : null,
            Random.Chance(0.3));
        var config = _stream.Config;
        (config["max_msgs"], config["max_bytes"], config["max_msgs_per_subject"]) = (limits.Messages ?? -1, limits.Bytes ?? -1, limits.PerSubject ?? -1);
        config["max_age"] = JetStreamClient.Nanoseconds(limits.Age ?? TimeSpan.Zero);
        config["duplicate_window"] = JetStreamClient.Nanoseconds(Random.Pick(0, 1));
        config["discard"] = limits.DiscardsNew ? "new" : "old";
        config["discard_new_per_subject"] = limits is { DiscardsNew: true, PerSubject: not null } && Random.Chance(0.5);
        return limits;
    }

    private async Task PublishAsync()
    {
        var client = _stream.Connect("publisher");
        while (await PauseAsync(0.25))
        {
            await PublishOneAsync(client);
        }
    }

    private async Task<Message> PublishOneAsync(JetStreamClient client)
    {
        var message = Ledger.Issue(client.Name, _stream.Account, $"limited.{Random.Pick("a", "a", "b")}.{Random.Size(1, 8)}", Random.Size(1, 2000));
        var entry = new Entry(
            message,
            !_hasTtls || Random.Chance(0.6) ? null : Random.Chance(0.2) ? TimeSpan.MaxValue : TimeSpan.FromSeconds(Random.Size(1, 20) * World.Slowness),
            Random.Chance(_rollups) ? Random.Pick("sub", "sub", "all") : null,
            !_needsInterest || SubjectFilter.Covers("limited.a.*", message.Subject));
        Headers headers = Random.Chance(0.3) ? [(JetStreamClient.MessageId, message.Name)] : [];
        headers.AddRange(entry.Ttl is { } ttl ? [("Nats-TTL", ttl == TimeSpan.MaxValue ? "never" : $"{(int)ttl.TotalSeconds}s")] : []);
        headers.AddRange(entry.Rollup is { } rollup ? [("Nats-Rollup", rollup)] : []);
        _history.Entries.Add(entry);
        _stored.Allow(message);
        var answer = new ApiAnswer(await client.Nats.RequestAsync(message.Subject, message.Payload, headers));
        if (answer.IsSuccess)
        {
            message.Acknowledge($"{answer} for {headers}");
            entry.Sequence = (long)answer["seq"]!;
            if (message.SentAt > _sealedAt)
            {
                _stored.Report("takes a message though it is sealed", message);
            }
        }
        else if (!answer.IsPassing)
        {
            Ledger.Count("limits: publishes refused");
            message.Refuse($"{answer}");
            Ledger.CheckRefusal(message, answer, MayRefuseAll ? [TooLarge, Sealed, ApiAnswer.StreamFull] : [TooLarge]);
        }

        return message;
    }

    private async Task ChangeAsync()
    {
        var pause = Random.Pick(1.5, 4, 15);
        while (await PauseAsync(pause))
        {
            var sequence = (_history.Entries.Count == 0 ? null : _history.Entries[^Random.Size(1, _history.Entries.Count)].Sequence) ?? 2;
            var (filter, keep) = (Random.Pick(All, "limited.a.*", "limited.a.1", "limited.b.2"), Random.Size(1, 20));
            var purge = new Removal("a purge", World.Now, filter, 0, long.MaxValue, 0);
            var body = filter == All ? [] : new JsonObject { ["filter"] = filter };
            await (Random.Next(8) switch
            {
                0 => RemoveAsync("PURGE", body, purge),
                1 when sequence > 1 => RemoveAsync("PURGE", With(body, "seq", sequence), purge with { Last = sequence - 1 }),
                2 => RemoveAsync("PURGE", With(body, "keep", keep), purge with { Keep = keep }),
                3 or 4 => UpdateAsync(),
                _ => RemoveAsync(
                    "MSG.DELETE",
                    new JsonObject { ["seq"] = sequence, ["no_erase"] = Random.Chance(0.5) },
                    new Removal("a delete", World.Now, All, sequence, sequence, 0)),
            });
        }

        static JsonObject With(JsonObject body, string key, long value)
        {
            body[key] = value;
            return body;
        }
    }

    private async Task RemoveAsync(string operation, JsonObject body, Removal removal)
    {
        if (Step($"asks {Stream} for {operation} {body.ToJsonString()}"))
        {
            _history.Removals.Add(removal);
            var answer = await _stream.Owner.CallAsync($"STREAM.{operation}.{Stream}", body);
            removal.DoneAt = answer.IsSuccess ? World.Now : null;
            Ledger.Count($"limits: {operation}", answer.IsSuccess ? 1 : 0);
            if (answer.IsSuccess && removal.AskedAt > _sealedAt)
            {
                Ledger.Report("limited stream: removes messages though it is sealed", $"{operation} {body.ToJsonString()}: {answer}");
            }
        }
    }

    private async Task UpdateAsync()
    {
        var (limits, seals) = (DrawLimits(), Random.Chance(0.1));
        _stream.Config["sealed"] = seals;
        if (!_maySeal && Step($"updates {Stream} to {limits}{(seals ? ", and seals it" : "")}"))
        {
            _maySeal = seals;
            _history.Updates.Add(limits);
            if ((await _stream.Owner.CallAsync($"STREAM.UPDATE.{Stream}", _stream.Config)).IsSuccess)
            {
                Ledger.Count(seals ? "limits: seals" : "limits: updates");
                (limits.DoneAt, _sealedAt) = (World.Now, seals ? World.Now : null);
            }
        }
    }

    /// <summary>Looks for single messages while the others work, since most of them will be gone in the end.</summary>
    private async Task ProbeAsync()
    {
        var client = _stream.Connect("reader");
        while (await PauseAsync(0.3))
        {
            if (_history.Entries.Count == 0 || _history.Entries[^Random.Size(1, _history.Entries.Count)] is not { Sequence: { } sequence } entry)
            {
                continue;
            }

            var (askedAt, isDirect) = (World.Now, _stream.AllowsDirect && Random.Chance(0.5));
            var answer = new ApiAnswer(await client.Nats.RequestAsync(
                $"$JS.API.{(isDirect ? "DIRECT.GET" : "STREAM.MSG.GET")}.{Stream}", Encoding.UTF8.GetBytes($"{{\"seq\":{sequence}}}")));
            var payload = answer["message"] is { } found ? StoredMessage.Of(found).Payload
                : isDirect && answer.Message is { Status: 0 } direct ? direct.Payload
                : null;
            if (payload is not null && Ledger.Find(payload) != entry.Message)
            {
                _stored.Report("answers a get with another message", entry.Message);
            }
            else if (payload is not null || answer.Error == ApiAnswer.MessageNotFound || answer.Message?.Status == 404)
            {
                Judge(_stored, entry, payload is not null, askedAt, World.Now);
            }
        }
    }

    private async Task JudgeAsync(JetStreamClient client, Destination destination, RestoredBackup? backup)
    {
        var begunAt = backup?.BegunAt ?? World.Now;
        var stored = await _stream.AuditAsync(client);
        Ledger.Count("limits: markers", stored.RemoveAll(static one => one.Headers["Nats-Marker-Reason"] is not null));
        stored.ForEach(one => destination.Receive(one.Payload, $"stored at sequence {one.Sequence}"));
        foreach (var entry in _history.Entries.Where(entry => entry.Message.AcknowledgedAt <= begunAt))
        {
            Judge(destination, entry, destination.HasArrived(entry.Message), begunAt, backup?.EndedAt ?? World.Now);
        }
    }

    /// <summary>Judges that a message was there, or not, at some moment between two times.</summary>
    private void Judge(Destination destination, Entry entry, bool isThere, TimeSpan from, TimeSpan to)
    {
        // The clocks of servers jump by seconds.
        var (message, slack) = (entry.Message, TimeSpan.FromSeconds(_stream.IsCalmSince(TimeSpan.Zero) ? 0.5 : 6));
        Ledger.Count(isThere ? "limits: messages found" : "limits: messages gone");
        message.Note(destination.Name, isThere ? "has it" : "has it not");
        if (!isThere)
        {
            entry.SeenGoneAt ??= World.Now;
            if (!_history.MayBeGone(entry, to, World.Now - message.SentAt + slack))
            {
                destination.Report("lost", message);
            }
        }
        else if (_history.FindSureRemoval(entry, from) is { } removal)
        {
            destination.Report($"has a message after {removal}", message);
        }
        else if (!_maySeal && _stream.IsCalmSince(from) && from - message.AcknowledgedAt - slack - TimeSpan.FromSeconds(1) > entry.Ttl)
        {
            destination.Report("has a message after its TTL", message);
        }
    }
}
