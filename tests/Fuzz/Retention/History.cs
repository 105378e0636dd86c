using System.Text;
using System.Text.Json;
using Bayou.Fuzz.Runs;

namespace Bayou.Fuzz.Retention;

/// <summary>Random steps on one stream, its consumers and its copy. Each step tells the <see cref="Ledger"/> what it may remove.</summary>
internal sealed partial class History(string stream, Client client, Dice dice, RunPlan plan)
{
    private readonly Ledger _ledger = new(isWorkQueue: dice.Between(0, 4) < 3);
    private readonly int _replicas = plan.Servers == 1 || dice.OneIn(5) ? 1 : plan.Servers;
    private readonly bool _mirrors = dice.OneIn(3);
    private readonly bool _mayCopy = dice.OneIn(2);

    /// <summary>A consumer of the copy, through which the history learns what is stored there without touching it.</summary>
    private Reader? _watcher;
    private bool _isCopyFull;
    private string _lastEdit = "nothing but publishes and acks";
    private int _names;

    public Client Client => client;

    public Dictionary<string, int> Counts { get; } = [];

    private string Copy => stream + "-copy";

    public async Task BeginAsync()
    {
        await client.RequireAsync("STREAM.CREATE." + stream, Config(limit: -1));
        await AddReaderAsync();
    }

    public async Task StepAsync()
    {
        var reader = _ledger.Readers.Count > 0 ? dice.Pick(_ledger.Readers) : null;
        var (ofReader, ofCopy) = (reader is null ? 0 : 1, _mayCopy ? 1 : 0);
        var (name, step) = dice.Weigh<(string, Func<Task>)>(
            (24, ("publish", PublishAsync)), (16 * ofReader, ("work", () => WorkAsync(reader!))), (3 * ofReader, ("listen", () => ToggleAsync(reader!))),
            (12 - (3 * _ledger.Readers.Count), ("new consumer", AddReaderAsync)), (8 * ofReader, ("new filter", () => FilterAsync(reader!))),
            (5 * ofReader, ("reset", () => ResetAsync(reader!))), (2 * ofReader, ("deleted consumer", () => DeleteAsync(reader!))),
            (reader is { IsPush: false, GivesUp: false } && !_mayCopy ? 2 : 0, ("slow work", () => WorkSlowlyAsync(reader!))),
            (8 * ofCopy, ("source", FeedAsync)), (3, ("purge", PurgeAsync)), (3, ("edited stream", EditAsync)), (3, ("restore", RestoreAsync)),
            (1 + ofCopy, ("stream made again", ReplaceAsync)), (_replicas > 1 ? 5 : 0, ("new leader", StepDownAsync)));
        await Task.Delay(plan.Pause);
        Count(name);
        _lastEdit = name is "publish" or "work" or "listen" ? _lastEdit : name;
        await step();
        if (dice.OneIn(2))
        {
            await AuditAsync();
        }
    }

    public async Task EndAsync()
    {
        await client.AskAsync("STREAM.DELETE." + Copy);
        await client.AskAsync("STREAM.DELETE." + stream);
    }

    private void Count(string name) => Counts[name] = Counts.GetValueOrDefault(name) + 1;

    private object Config(int limit, bool isLimits = false) => new
    {
        name = stream,
        subjects = new[] { stream + ".>" },
        retention = _ledger.IsWorkQueue ? "workqueue" : isLimits ? "limits" : "interest",
        num_replicas = _replicas,
        max_msgs = limit,
    };

    private string[] Filters(string kinds) => kinds == Job.Kinds ? [] : [.. kinds.Select(kind => $"{stream}.{kind}.*")];

    private ulong DrawSequence() => (ulong)dice.Between(1, (int)_ledger.LastSequence + 1);

    /// <summary>Some kinds; in a work queue only those that no other consumer has, and none if all are taken.</summary>
    private string DrawKinds(Reader? reader)
    {
        var free = Job.Kinds.Except(_ledger.Readers.Where(other => _ledger.IsWorkQueue && other != reader).SelectMany(static other => other.Kinds)).ToList();
        var some = string.Concat(free.Where(_ => dice.OneIn(2)));
        return some.Length > 0 || free.Count == 0 ? some : dice.Pick(free).ToString();
    }

    private async Task PublishAsync()
    {
        for (var i = dice.Between(1, 3); i > 0; i--)
        {
            var kind = dice.Pick([.. Job.Kinds]);
            var subject = $"{stream}.{kind}.{++_names}";

            // A client's header must not move the position of a source, whether it goes to the origin or to the copy.
            var forged = _mayCopy && dice.OneIn(12) ? $"{dice.Pick("", "X-")}Nats-Stream-Source: {stream} 1000 > >\r\n" : "";
            if (forged.Length > 0 && _watcher is not null && !_mirrors && !_isCopyFull)
            {
                await client.InsistAsync(Copy, "", forged);
                client.Note($"publish {Copy} {forged.Trim()}");
            }

            var ack = await client.InsistAsync(subject, subject, $"{forged}Nats-Msg-Id: {subject}\r\n");
            client.Note($"publish {subject} {forged.Trim()} -> {ack}");
            if (Client.IsGranted(ack))
            {
                _ledger.Store(new Job(subject, kind, ack.GetProperty("seq").GetUInt64()));
            }
        }
    }

    private Task<JsonElement> PutAsync(Reader reader, string kinds, ulong start = 0, int idleSeconds = 0, int ackSeconds = 1, string action = "") =>
        client.AskAsync($"CONSUMER.CREATE.{(reader == _watcher ? Copy : stream)}.{reader.Name}", new
        {
            stream_name = reader == _watcher ? Copy : stream,
            action,
            config = new Dictionary<string, object?>
            {
                ["durable_name"] = reader.Name,
                ["ack_policy"] = "explicit",
                ["ack_wait"] = ackSeconds * 1_000_000_000L,
                ["filter_subjects"] = Filters(kinds),
                ["deliver_subject"] = reader.IsPush ? reader.Inbox : null,
                ["idle_heartbeat"] = reader.HasHeartbeats ? 500_000_000 : null,
                ["max_deliver"] = reader.GivesUp ? 1 : null,
                ["deliver_policy"] = start > 0 ? "by_start_sequence" : null,
                ["opt_start_seq"] = start > 0 ? start : null,
                ["inactive_threshold"] = idleSeconds > 0 ? idleSeconds * 1_000_000_000L : null,
            }.Where(static field => field.Value is not null).ToDictionary(),
        });

    private async Task AddReaderAsync()
    {
        var (kinds, isPush) = (DrawKinds(reader: null), dice.OneIn(2));
        var reader = new Reader($"c{++_names}", kinds, isPush)
        {
            HasHeartbeats = isPush && dice.OneIn(3),
            GivesUp = dice.OneIn(8),
            Start = !_ledger.IsWorkQueue && dice.OneIn(4) ? DrawSequence() : 0,
        };
        if (kinds.Length > 0 && Client.IsGranted(await PutAsync(reader, kinds, reader.Start)))
        {
            _ledger.Add(reader, reader.Start);
            Listen(reader);
        }
    }

    private void Listen(Reader reader) => reader.Subscription ??= client.Connection.Subscribe(reader.Inbox, reader.Arrivals.Enqueue);

    private Task ToggleAsync(Reader reader)
    {
        if (reader is { IsPush: true, Subscription: { } subscription })
        {
            client.Connection.Unsubscribe(subscription);
            reader.Subscription = null;
        }
        else
        {
            Listen(reader);
        }

        client.Note($"{reader.Name} {(reader.Subscription is null ? "stops listening" : "listens")}");
        return Task.CompletedTask;
    }

    /// <summary>Takes some messages, and answers some of those that the consumer holds, however long ago it got them.</summary>
    private async Task WorkAsync(Reader reader)
    {
        // Dice of its own: how many messages are there depends on timing, which must not shift the later steps.
        var own = dice.Fork();
        await PullAsync(reader, own.Between(1, 4));
        foreach (var job in reader.Held.Keys.Where(_ => own.OneIn(2)).ToList())
        {
            await AnswerAsync(reader, job, own.Pick("+ACK", "+ACK", "+ACK", "+TERM", "-NAK", "+WPI"));
        }
    }

    private async Task AnswerAsync(Reader reader, Job job, string answer)
    {
        var subject = reader.Held[job];
        if (answer is "+ACK" or "+TERM")
        {
            _ledger.Acknowledge(reader, job);
            reader.Held.Remove(job);
            Count("acknowledged");
        }

        client.Note($"{reader.Name} answers {job} with {answer}");
        await client.TryAsync(subject, Encoding.UTF8.GetBytes(answer));
    }

    /// <summary>A consumer with a message under way is not inactive, though its client works for longer than the threshold.</summary>
    private async Task WorkSlowlyAsync(Reader reader)
    {
        const int AckSeconds = 600;
        if (!_ledger.Kept.Any(job => job.OwedTo.Contains(reader)) || _ledger.Kept.Any(reader.Held.ContainsKey))
        {
            return;
        }

        await PutAsync(reader, reader.Kinds, reader.Start, ackSeconds: AckSeconds);
        await PullAsync(reader, batch: 1);
        if (_ledger.Kept.Any(job => reader.Held.ContainsKey(job) && job.OwedTo.Contains(reader)))
        {
            await PutAsync(reader, reader.Kinds, reader.Start, idleSeconds: 1, AckSeconds);
            await Task.Delay(TimeSpan.FromSeconds(2.5));
        }

        if (!Client.IsGranted(await PutAsync(reader, reader.Kinds, reader.Start, action: "update")))
        {
            throw new FindingException(new("a consumer was deleted as inactive with a message under way", reader.Name));
        }

        foreach (var job in reader.Held.Keys.ToList())
        {
            await AnswerAsync(reader, job, "+ACK");
        }
    }

    private async Task FilterAsync(Reader reader)
    {
        var kinds = DrawKinds(reader);
        _ledger.Narrow(reader, kinds);
        reader.Kinds = Client.IsGranted(await PutAsync(reader, kinds, reader.Start)) ? kinds : reader.Kinds;
    }

    /// <summary>To the ack floor, backward or forward.</summary>
    private async Task ResetAsync(Reader reader)
    {
        var next = dice.OneIn(4) ? 0 : DrawSequence();
        _ledger.Skip(reader, next);
        if (Client.IsGranted(await client.AskAsync($"CONSUMER.RESET.{stream}.{reader.Name}", new { seq = next })) && next > 0)
        {
            _ledger.Offer(reader, next);
        }
    }

    private async Task DeleteAsync(Reader reader)
    {
        _ledger.Delete(reader);
        await client.AskAsync($"CONSUMER.DELETE.{stream}.{reader.Name}");
    }

    /// <summary>Makes the copy, perhaps without room; or changes or removes its source. It drops no message, so it can prove what it got.</summary>
    private async Task FeedAsync()
    {
        var isFirst = _watcher is null;
        if (_mirrors && !isFirst)
        {
            return;
        }

        var feed = new Feed(dice.OneIn(2) ? Job.Kinds : dice.Pick("a", "b"), dice.OneIn(3) ? DrawSequence() : 0);
        var (origin, isRemoved) = (new Dictionary<string, object> { ["name"] = stream }, !isFirst && dice.OneIn(4));
        if (Filters(feed.Kinds) is [var filter])
        {
            origin["filter_subject"] = filter;
        }

        if (feed.Start > _ledger.LastSequence && dice.OneIn(2))
        {
            origin["opt_start_time"] = DateTime.UtcNow;
        }
        else if (feed.Start > 0)
        {
            origin["opt_start_seq"] = feed.Start;
        }

        // Only a new copy is short of room: a lower limit would remove what it has.
        _isCopyFull = isFirst && !_mirrors && dice.OneIn(3);
        var (subjects, sources) = (new[] { Copy }, isRemoved ? [] : new[] { origin });
        await client.RequireAsync($"STREAM.{(isFirst ? "CREATE" : "UPDATE")}.{Copy}", _mirrors
            ? new { name = Copy, num_replicas = _replicas, mirror = origin }
            : new { name = Copy, num_replicas = _replicas, subjects, discard = "new", max_msgs = _isCopyFull ? 2 : -1, sources });
        _ledger.SetFeed(isRemoved ? null : feed, isFirst);
        if (isFirst)
        {
            Listen(_watcher = new Reader("watcher", Job.Kinds, isPush: true));
            await PutAsync(_watcher, Job.Kinds);
        }
    }

    private async Task PurgeAsync()
    {
        var (kinds, way, sequence) = (dice.Pick(Job.Kinds, "a", "b", "c"), dice.Between(0, 3), DrawSequence());
        if (way == 0)
        {
            _ledger.Remove(job => job.Sequence == sequence, "it was deleted by its sequence");
            await client.AskAsync("STREAM.MSG.DELETE." + stream, new { seq = sequence, no_erase = dice.OneIn(2) });
            return;
        }

        var (before, keep) = (way == 1 ? sequence : 0, way == 2 ? dice.Between(1, 4) : 0);
        _ledger.Purge(kinds, before, keep);
        await client.AskAsync("STREAM.PURGE." + stream, new { filter = Filters(kinds).FirstOrDefault(), seq = before, keep });
    }

    /// <summary>Changes the limit; an interest stream may also keep everything for a while.</summary>
    private async Task EditAsync()
    {
        var limit = dice.OneIn(2) ? -1 : dice.Between(4, 12);
        _ledger.SetLimit(limit);
        await client.RequireAsync("STREAM.UPDATE." + stream, Config(limit, isLimits: dice.OneIn(3)));
    }

    private async Task RestoreAsync() => Count(await client.RestoreAsync(stream) ? "restored" : "backup broken off");

    private async Task ReplaceAsync()
    {
        _ledger.DeleteStream();
        await client.AskAsync("STREAM.DELETE." + stream);
        await client.RequireAsync("STREAM.CREATE." + stream, Config(limit: -1));
    }

    private async Task StepDownAsync()
    {
        var name = _watcher is not null && dice.OneIn(3) ? Copy : stream;
        client.Note($"STREAM.LEADER.STEPDOWN.{name} -> {(await client.TryAsync("$JS.API.STREAM.LEADER.STEPDOWN." + name, []))?.Text.Split(',', 2)[^1]}");
    }
}
