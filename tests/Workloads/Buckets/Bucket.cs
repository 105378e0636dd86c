using System.Globalization;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Buckets;

/// <summary>A key-value bucket as the client libraries use it, with all that was written to it and what must therefore be read.</summary>
internal sealed class Bucket(World world, Account account, string name, int history)
{
    public const string Operation = "KV-Operation";
    public const string Purge = "PURGE";

    private const int NotFound = 404;

    private readonly OrderedDictionary<string, BucketKey> _keys = [];

    public string Stream { get; } = $"KV_{name}";

    public string Subjects { get; } = $"$KV.{name}.>";

    public IReadOnlyList<BucketKey> Keys => _keys.Values;

    private Ledger Ledger => world.Ledger;

    public JsonObject ConfigAt(Site site) => new()
    {
        ["name"] = Stream,
        ["subjects"] = new JsonArray(Subjects),
        ["num_replicas"] = site.Replicas,
        ["placement"] = site.Placement,
        ["max_msgs_per_subject"] = history,
        ["discard"] = "new",
        ["allow_rollup_hdrs"] = true,
        ["allow_direct"] = true,
        ["deny_delete"] = true,
    };

    public BucketKey Key(string key) => _keys.TryGetValue(key, out var known) ? known : _keys[key] = new BucketKey($"$KV.{name}.{key}");

    /// <summary>Writes a value, or the marker of an operation, which has a payload here so that the ledger knows it.</summary>
    /// <returns>Its revision; null without an ack.</returns>
    public async Task<long?> WriteAsync(NatsClient client, BucketKey key, int size, string? operation = null, long? expected = null)
    {
        var (write, headers) = (new KeyWrite(Ledger.Issue(client.Name, account, key.Subject, size), expected), new Headers());
        headers.AddRange(operation is null ? [] : [(Operation, operation)]);
        headers.AddRange(operation == Purge ? [("Nats-Rollup", "sub")] : []);
        headers.AddRange(expected is null ? [] : [("Nats-Expected-Last-Subject-Sequence", $"{expected}")]);
        key.Writes.Add(write);
        var answer = await client.PublishOnceAsync(write.Message, headers, expected is null ? [] : [ApiAnswer.WrongLastSequence, ApiAnswer.LastSequenceInFlux]);
        if (answer.Error == ApiAnswer.WrongLastSequence)
        {
            write.Message.Refuse($"{answer}");
        }

        Ledger.Count($"buckets: {(expected is null ? operation ?? "PUT" : "updates")}, {(answer.IsSuccess ? "done" : "not done")}");
        return write.Revision = answer.IsSuccess ? (long)answer["seq"]! : null;
    }

    /// <summary>Removes a key's revisions up to a marker, and that too, as <c>nats kv compact</c> does.</summary>
    public Task CompactAsync(JetStreamClient client, BucketKey key, long marker)
    {
        key.Compactions.Add((world.Now, marker));
        return client.CallAsync($"STREAM.PURGE.{Stream}", new JsonObject { ["filter"] = key.Subject, ["seq"] = marker + 1 });
    }

    /// <summary>Reads a key directly, and judges the answer. Returns its revision, 0 if it has none, and null without an answer.</summary>
    public async Task<long?> GetAsync(NatsClient client, BucketKey key)
    {
        var begun = world.Now;
        if (await client.RequestAsync($"$JS.API.DIRECT.GET.{Stream}.{key.Subject}", []) is not { } answer
            || (answer.Status != NotFound && answer.Headers["Nats-Sequence"] is null))
        {
            return null;
        }

        Ledger.Count("buckets: gets");
        var revision = long.Parse(answer.Headers["Nats-Sequence"] ?? "0", CultureInfo.InvariantCulture);
        if (key.NewestOwed(begun, world.Now) is { } newest && newest.Revision > revision)
        {
            Ledger.Report("bucket: a get misses an acknowledged value", $"{client.Name} gets revision {revision} of {key.Subject}", newest.Message);
        }

        if (revision > 0)
        {
            CheckValue("bucket: a get", key.Subject, revision, answer.Payload);
        }

        return revision;
    }

    /// <summary>Reports a value that was not written under this key and revision.</summary>
    public void CheckValue(string kind, string subject, long revision, byte[] payload)
    {
        var message = Ledger.Find(payload);
        var write = _keys.GetValueOrDefault(subject[(Subjects.Length - 1)..])?.Writes.Find(write => write.Message == message);
        if (write is null || (write.Revision ?? revision) != revision)
        {
            Ledger.Report($"{kind} has a value under another key or revision", $"{subject} at {revision}: {Ledger.Excerpt(payload)}", message);
        }
    }

    /// <summary>
    /// Reads all revisions, of the bucket or of a restored backup that was taken between two times. A write that was acknowledged before must be among them,
    /// unless later ones that are there have pushed it out.
    /// </summary>
    public async Task AuditAsync(JetStreamClient auditor, string kind, TimeSpan begun, TimeSpan ended)
    {
        var stored = (await ReadAtRestAsync(auditor)).ToLookup(static message => message.Subject, StringComparer.Ordinal);
        var destination = Ledger.Open(kind, Stream, account, Promise.Once);
        destination.Circumstance = message =>
            Keys.First(key => key.Subject == message.Subject).Writes.Exists(write => write.Message.SentAt <= ended && !(write.Message.AcknowledgedAt <= begun))
            && begun < ended
                ? "its key was written meanwhile"
                : null;
        foreach (var key in Keys)
        {
            var (revisions, floor) = (stored[key.Subject].ToList(), key.FloorAt(ended));
            floor = Math.Max(floor, revisions.FindLast(static revision => revision.Headers[Operation] == Purge)?.Sequence - 1 ?? 0);
            floor = Math.Max(floor, revisions.Count >= history ? revisions[^history].Sequence - 1 : 0);
            foreach (var write in key.Writes)
            {
                (write.Message.AcknowledgedAt <= begun && write.Revision > floor ? destination.Expect : (Action<Message>)destination.Allow)(write.Message);
            }

            if (revisions.Count > history || revisions.Skip(1).Any(static revision => revision.Headers[Operation] == Purge))
            {
                Ledger.Report($"{kind}: keeps a replaced value", $"{key.Subject} has {string.Join(", ", revisions.Select(static one => one.Sequence))}");
            }
        }

        foreach (var message in stored.SelectMany(static revisions => revisions))
        {
            destination.Receive(message.Payload, $"stored in {Stream} at sequence {message.Sequence}");
            CheckValue($"{kind}:", message.Subject, message.Sequence, message.Payload);
        }

        destination.Close();
    }

    /// <summary>Reports an update that was taken although its key had a later revision than the one that it expected.</summary>
    public void CheckUpdates()
    {
        foreach (var (key, update) in Keys.SelectMany(static key => key.Writes.Select(write => (key, write))).Where(static one => one.write.Expected >= 0))
        {
            var after = Math.Max(update.Expected!.Value, key.FloorAt(world.Now));
            if (key.Writes.Find(write => write.Revision > after && write.Revision < update.Revision) is { } between)
            {
                Ledger.Report(
                    "bucket: takes an update that expects a former revision",
                    $"{key.Subject} had revision {between.Revision}, and {update.Expected} was expected",
                    update.Message);
            }
        }
    }

    /// <summary>Reads again if a write that was in doubt has come meanwhile, or the reading would have both the old value and the new one.</summary>
    private async Task<List<StoredMessage>> ReadAtRestAsync(JetStreamClient auditor)
    {
        var last = (long)(await auditor.RequireAsync($"STREAM.INFO.{Stream}"))["state"]!["last_seq"]!;
        var stored = await auditor.ReadAsync(Stream);
        return stored.Exists(message => message.Sequence > last) ? await auditor.ReadAsync(Stream) : stored;
    }
}
