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

    private readonly World _world;
    private readonly AdminClient _admin;
    private readonly DrawnStream _stream;
    private readonly Destination _stored;
    private readonly List<long>[] _revisions = [[], [], []];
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
        var key = random.Next(_revisions.Length);
        var (known, shown) = (_revisions[key], (await ReadAsync("keys", key)).SingleOrDefault());
        var revision = (long?)shown?["value"]!["sequence"] ?? 0;
        if (revision < known.LastOrDefault())
        {
            _world.Ledger.Report("administered bucket: shows a revision that was replaced", $"k{key} of {Name} at {revision}, after {known[^1]}");
        }

        if (++_changes > History)
        {
            return;
        }

        var isStale = known.Count > 1 && random.Chance(0.2);
        var body = new JsonObject { ["bucket"] = Name, ["key"] = $"k{key}", ["revision"] = isStale ? known[^2] : revision };
        var message = !isStale && random.Chance(0.3) ? null : _world.Ledger.Issue(_admin.Nats.Name, _stream.Account, $"k{key}", random.Size(1, 200));
        if (message is not null)
        {
            body["base64"] = Convert.ToBase64String(message.Payload);
            _stored.Expect(message);
        }

        var answer = await _admin.TryAsync(message is null ? "buckets.delete_key" : "buckets.put", body);
        if (answer is { Status: HttpAnswer.Ok } && (long?)answer.ReadJson()!["effect"]?["last_seq"] is { } stored)
        {
            known.Add(stored);
            message?.Acknowledge($"revision {stored}");
            if (isStale)
            {
                _stored.Report("takes a value for a revision that was replaced", message!);
            }
        }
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

    private async Task<List<JsonNode>> ReadAsync(string page, int key) =>
        [.. (await _admin.ReadAsync($"buckets.{page}", $"bucket={Uri.EscapeDataString(Name)}&key=k{key}"))["keys"]!.AsArray().OfType<JsonNode>()];
}
