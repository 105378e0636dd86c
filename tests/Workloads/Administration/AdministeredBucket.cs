using System.Text;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.Http;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Streams;

namespace Bayou.Workloads.Administration;

/// <summary>A bucket whose keys the operator alone writes. Its history is long enough for all values.</summary>
internal sealed class AdministeredBucket
{
    private const string Bucket = "desk";
    private const int History = 64;

    /// <summary>Only the writes after the faults use the last key, so its history has room for them.</summary>
    private const int LastKey = 3;

    private readonly World _world;
    private readonly AdminClient _admin;
    private readonly DrawnStream _stream;
    private readonly Destination _stored;
    private readonly List<long>[] _revisions = [[], [], [], []];
    private int _changes;

    public AdministeredBucket(Workload workload, AdminClient admin, DrawnStream beside)
    {
        (_world, _admin, _stream) = (workload.World, admin, new DrawnStream(workload, $"KV_{Bucket}", beside));
        (_stream.Config["subjects"], _stream.Config["max_msgs_per_subject"]) = (new JsonArray($"$KV.{Bucket}.>"), History);
        _stored = _world.Ledger.Open("administered bucket", _stream.Name, _stream.Account, new Promise(Repeats.Never, static message => message.Subject));
    }

    private string Name => _stream.Account.Qualify(Bucket);

    public Task CreateAsync() => _stream.CreateAsync();

    /// <summary>Changes a key at the revision that the page shows, or at one that has been replaced.</summary>
    public async Task ChangeAsync(Random random)
    {
        var key = random.Next(LastKey);
        var (known, revision) = (_revisions[key], await ReadRevisionAsync(key));
        if (++_changes > History)
        {
            return;
        }

        if (known.Count > 1 && random.Chance(0.2))
        {
            // Whatever the answer is, this value must never be stored.
            var stale = Issue(key, random);
            stale.Refuse("its revision was replaced");
            if (await WriteAsync(key, known[^2], stale))
            {
                _stored.Report("takes a value for a revision that was replaced", stale);
            }
        }
        else
        {
            await WriteAsync(key, revision, random.Chance(0.3) ? null : Issue(key, random));
        }
    }

    public async Task RequireWritesAsync(Random random)
    {
        if (!await _world.EventuallyAsync(async () => await WriteAsync(LastKey, await ReadRevisionAsync(LastKey), Issue(LastKey, random))))
        {
            _world.Ledger.Report("administered bucket: takes no value after the faults", Name);
        }
        else if (!await _world.EventuallyAsync(DeleteAsync))
        {
            _world.Ledger.Report("administered bucket: deletes no key after the faults", Name);
        }

        // A deletion whose answer was lost counts too.
        async Task<bool> DeleteAsync() => await WriteAsync(LastKey, await ReadRevisionAsync(LastKey), message: null)
            || (await ReadAsync("revisions", LastKey)).Exists(static entry => (bool?)entry["deleted"] == true);
    }

    public async Task AuditAsync()
    {
        for (var key = 0; key < _revisions.Length; key++)
        {
            var entries = await ReadAsync("revisions", key);
            entries.FindAll(static entry => (bool?)entry["deleted"] != true).ForEach(entry =>
                _stored.Receive(Encoding.UTF8.GetBytes((string)entry["value"]!["text"]!), $"at revision {entry["value"]!["sequence"]}"));
            if (_revisions[key].Except(entries.Select(static entry => (long)entry["value"]!["sequence"]!)).ToList() is [var lost, ..])
            {
                _world.Ledger.Report("administered bucket: lacks a revision", $"k{key} of {Name} lacks {lost}");
            }
        }

        _stored.Close();
    }

    public Task CheckRestoredAsync(RestoredBackup backup) => _stream.InBackupAsync(backup, async auditor =>
    {
        var twin = _stored.InBackup(backup);
        (await auditor.ReadAsync(_stream.Name)).FindAll(static stored => stored.Payload.Length > 0)
            .ForEach(stored => twin.Receive(stored.Payload, $"at revision {stored.Sequence}"));
        twin.Close();
    });

    private Message Issue(int key, Random random)
    {
        var message = _world.Ledger.Issue(_admin.Nats.Name, _stream.Account, $"k{key}", random.Size(1, 200));
        _stored.Expect(message);
        return message;
    }

    private async Task<long> ReadRevisionAsync(int key)
    {
        var revision = (long?)(await ReadAsync("keys", key)).SingleOrDefault()?["value"]!["sequence"] ?? 0;
        if (revision < _revisions[key].LastOrDefault())
        {
            _world.Ledger.Report("administered bucket: shows a revision that was replaced", $"k{key} of {Name} at {revision}, after {_revisions[key][^1]}");
        }

        return revision;
    }

    /// <summary>Asks once to put a message, or to delete the key if there is none; true if the answer names a new revision.</summary>
    private async Task<bool> WriteAsync(int key, long revision, Message? message)
    {
        var body = new JsonObject { ["bucket"] = Name, ["key"] = $"k{key}", ["revision"] = revision };
        if (message is not null)
        {
            body["base64"] = Convert.ToBase64String(message.Payload);
        }

        var answer = await _admin.TryAsync(message is null ? "buckets.delete_key" : "buckets.put", body);
        if (answer is not { Status: HttpAnswer.Ok } || (long?)answer.ReadJson()!["effect"]?["last_seq"] is not { } stored)
        {
            return false;
        }

        _revisions[key].Add(stored);
        message?.Acknowledge($"revision {stored}");
        return true;
    }

    private async Task<List<JsonNode>> ReadAsync(string page, int key) =>
        [.. (await _admin.ReadAsync($"buckets.{page}", $"bucket={Uri.EscapeDataString(Name)}&key=k{key}"))["keys"]!.AsArray().OfType<JsonNode>()];
}
