using System.Text;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Streams;

namespace Bayou.Workloads.Administration;

/// <summary>An object store that a client fills, and whose objects the operator lists and downloads.</summary>
internal sealed class AdministeredObjects
{
    private const string Store = "desk";

    private readonly World _world;
    private readonly AdminClient _admin;
    private readonly DrawnStream _stream;
    private readonly List<(string Name, byte[] Content)> _objects = [];
    private int _puts;

    public AdministeredObjects(Workload workload, AdminClient admin, DrawnStream beside)
    {
        (_world, _admin, _stream) = (workload.World, admin, new DrawnStream(workload, $"OBJ_{Store}", beside));
        _stream.Config["subjects"] = new JsonArray($"$O.{Store}.C.>", $"$O.{Store}.M.>");
    }

    public Task CreateAsync() => _stream.CreateAsync();

    /// <summary>The first object is large enough for an answer in parts.</summary>
    public async Task PutAsync(Random random)
    {
        var (name, content, owner) = ($"file{++_puts}", new List<byte>(), _stream.Owner);
        var (chunks, size) = _objects.Count == 0 ? (3, 100_000) : (random.Next(1, 5), random.Size(10, 5000));
        for (var number = 0; number < chunks; number++)
        {
            var chunk = _world.Ledger.Issue(owner.Name, _stream.Account, $"$O.{Store}.C.{name}", size);
            if (!(await owner.PublishAsync(chunk, tries: 1)).IsSuccess)
            {
                return;
            }

            content.AddRange(chunk.Payload);
        }

        var description = new JsonObject { ["name"] = name, ["bucket"] = Store, ["nuid"] = name, ["size"] = content.Count, ["chunks"] = chunks };
        var subject = $"$O.{Store}.M.{Convert.ToBase64String(Encoding.UTF8.GetBytes(name))}";
        if (new ApiAnswer(await owner.Nats.RequestAsync(subject, Encoding.UTF8.GetBytes(description.ToJsonString()))).IsSuccess)
        {
            _objects.Add((name, [.. content]));
            await CheckAsync(_objects[^1..]);
        }
    }

    public async Task RequireWriteAsync(Random random)
    {
        var before = _objects.Count;
        if (!await _world.EventuallyAsync(async () =>
        {
            await PutAsync(random);
            return _objects.Count > before;
        }))
        {
            _world.Ledger.Report("administered object: is never stored after the faults", $"{_stream.Name} at {_stream.Site}");
        }
    }

    public Task AuditAsync() => CheckAsync(_objects);

    private async Task CheckAsync(List<(string Name, byte[] Content)> objects)
    {
        var store = $"store={Uri.EscapeDataString(_stream.Account.Qualify(Store))}";
        var listed = await ListAsync(store);
        foreach (var (name, content) in objects)
        {
            if (!listed.Any(entry => (string?)entry!["name"] == name && (long)entry["size"]! == content.Length))
            {
                _world.Ledger.Report("administered object: is not listed", $"{name}: {listed.ToJsonString()}");
            }
            else if (!(await _admin.DownloadAsync("object_stores.content", $"{store}&name={name}")).SequenceEqual(content))
            {
                _world.Ledger.Report("administered object: has another content", name);
            }
        }
    }

    private async Task<JsonArray> ListAsync(string store)
    {
        var listed = new JsonArray();
        for (var after = ""; after is not null;)
        {
            var page = await _admin.ReadAsync("object_stores.objects", $"{store}&limit=100{after}");
            page["objects"]!.AsArray().ToList().ForEach(entry => listed.Add(entry!.DeepClone()));
            after = (string?)page["next"] is { } next ? $"&after={Uri.EscapeDataString(next)}" : null;
        }

        return listed;
    }
}
