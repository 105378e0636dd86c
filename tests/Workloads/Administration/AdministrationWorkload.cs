using System.Text;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.Http;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Streams;

namespace Bayou.Workloads.Administration;

/// <summary>An operator who works on streams, consumers, keys, objects and channels through the client port, as the commands and the dashboard do.</summary>
public sealed class AdministrationWorkload(World world) : Workload(world)
{
    private readonly List<AdministeredStream> _streams = [];
    private DrawnStream _home = null!;
    private AdminClient _admin = null!;
    private AdministeredBucket _bucket = null!;
    private AdministeredObjects _objects = null!;
    private int _channels;

    public override double Share => 0.2;

    public override async Task SetUpAsync()
    {
        _home = new DrawnStream(this, "ADMIN");
        _admin = new AdminClient(Connect(_home.Site, World.System.Owner, "administrator"));
        (_bucket, _objects) = (new AdministeredBucket(this, _admin, _home), new AdministeredObjects(this, _admin, _home));
        await Task.WhenAll(_bucket.CreateAsync(), _objects.CreateAsync());
    }

    public override Task RunAsync()
    {
        // An account's own users may work on its streams too.
        var keeper = new AdminClient(Connect(_home.Site, Random.Pick(World.System, _home.Account).Owner, "keeper"));
        return Task.WhenAll(
            RepeatAsync(5, "works on a new stream", random => WorkOnStreamAsync(keeper, random)),
            RepeatAsync(1, "changes a key", _bucket.ChangeAsync),
            RepeatAsync(8, "stores an object", _objects.PutAsync),
            RepeatAsync(6, "works on a new channel", WorkOnChannelAsync));
    }

    public override async Task SettleAsync()
    {
        // Under faults any write may fail. Now one of each kind must succeed.
        await Task.WhenAll(
            WorkOnStreamAsync(_admin, Random), _bucket.RequireWritesAsync(Random), _objects.RequireWriteAsync(Random), WorkOnChannelAsync(Random));
        await Task.WhenAll([_bucket.AuditAsync(), _objects.AuditAsync(), .. _streams.Select(static stream => stream.AuditAsync())]);
    }

    public override Task CheckRestoredAsync(RestoredBackup backup) =>
        Task.WhenAll([_bucket.CheckRestoredAsync(backup), .. _streams.Select(stream => stream.CheckRestoredAsync(backup))]);

    private async Task RepeatAsync(double meanSeconds, string action, Func<Random, Task> work)
    {
        while (await PauseAsync(meanSeconds))
        {
            var random = new Random(Random.Next());
            if (Step(action))
            {
                await work(random);
            }
        }
    }

    private Task WorkOnStreamAsync(AdminClient admin, Random random)
    {
        _streams.Add(new AdministeredStream(this, admin, new DrawnStream(this, $"ADMIN{_streams.Count + 1}", _home)));
        return _streams[^1].LiveAsync(random);
    }

    /// <summary>Creates a channel, publishes, removes some of the messages, reads the others, and deletes it.</summary>
    private async Task WorkOnChannelAsync(Random random)
    {
        var (name, sequences) = (_home.Account.Qualify($"desk.{++_channels}"), new OrderedDictionary<Message, long>());
        var stored = Ledger.Open("administered channel", name, _home.Account, Promise.OnceInOrder);
        await _admin.ActAsync("channels.create", new JsonObject { ["channel"] = name });
        for (var left = random.Next(3, 10); left > 0; left--)
        {
            await PublishAsync();
        }

        if (sequences.Count == 0 && !World.IsStorming)
        {
            await this.RequireWriteAsync(stored.Kind, PublishAsync);
        }

        var removed = sequences.Count == 0 ? [] : await RemoveAsync(name, sequences, stored, random);
        foreach (var shown in (await _admin.ReadAsync("messages", $"channel={Uri.EscapeDataString(name)}&limit=100"))["messages"]!.AsArray())
        {
            if (stored.Receive(Encoding.UTF8.GetBytes((string)shown!["text"]!), $"at sequence {shown["sequence"]}") is { } message && removed.Contains(message))
            {
                stored.Report("keeps what was removed", message);
            }
        }

        stored.Close();
        await _admin.DeleteAsync("channels.delete", new JsonObject { ["channel"] = name, ["force"] = true });

        async Task<Message> PublishAsync()
        {
            var message = Ledger.Issue(_admin.Nats.Name, _home.Account, name, random.Size(1, 200));
            stored.Expect(message);
            var body = new JsonObject { ["channel"] = name, ["text"] = Encoding.UTF8.GetString(message.Payload) };
            if (await _admin.TryAsync("channels.publish", body) is { Status: HttpAnswer.Ok } answer)
            {
                message.Acknowledge($"{answer}");
                sequences[message] = (long)answer.ReadJson()!["effect"]!["last_seq"]!;
            }

            return message;
        }
    }

    /// <summary>Returns the messages that must be gone.</summary>
    private async Task<List<Message>> RemoveAsync(string name, OrderedDictionary<Message, long> sequences, Destination stored, Random random)
    {
        var (deleted, before) = (random.Pick(sequences.Keys), random.Pick(sequences.Values));
        var removed = sequences.Keys.Where(message => sequences[message] < before).ToList();
        removed.Append(deleted).ToList().ForEach(message => stored.Excuse(message, "the operator removes it"));
        await _admin.DeleteAsync("channels.delete_message", new JsonObject { ["channel"] = name, ["sequence"] = sequences[deleted] });
        await _admin.ActAsync("channels.purge", new JsonObject { ["channel"] = name, ["before"] = before });
        return [deleted, .. removed];
    }
}
