using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Streams;

namespace Bayou.Workloads.Administration;

/// <summary>A stream that the operator creates, purges and deletes. Its name is used once, so a request that comes late harms no later one.</summary>
internal sealed class AdministeredStream(Workload workload, AdminClient admin, DrawnStream stream)
{
    private const string Consumer = "worker";

    private readonly Destination _stored = workload.Ledger.Open("administered stream", stream.Name, stream.Account, Promise.OnceInOrder);
    private readonly List<(Message Message, long Sequence)> _acknowledged = [];
    private readonly HashSet<Message> _purged = [];
    private TimeSpan? _createdAt;
    private bool _isDeleted;

    private World World => workload.World;

    private string Name => stream.Account.Qualify(stream.Name);

    public async Task LiveAsync(Random random)
    {
        var config = stream.Config.DeepClone().AsObject();
        config.Where(static pair => pair.Value is null).ToList().ForEach(pair => config.Remove(pair.Key));
        await admin.ActAsync("streams.create", new JsonObject { ["stream"] = Name, ["config"] = config });
        _createdAt = World.Now;
        await PublishAsync(random);
        if (_acknowledged.Count == 0)
        {
            return;
        }

        var (message, sequence) = random.Chance(0.5) ? _acknowledged[0] : random.Pick(_acknowledged);
        if (World.Ledger.Find(await admin.DownloadAsync("messages.payload", $"stream={Uri.EscapeDataString(Name)}&sequence={sequence}")) != message)
        {
            _stored.Report("shows another payload", message);
        }

        await SteerConsumerAsync();
        await PurgeAsync(random);

        // A soak compares memory, so it must not gather streams.
        if (random.Chance(0.6) || World.Soak is not null)
        {
            await AuditAsync();
            _isDeleted = true;
            await admin.DeleteAsync("streams.delete", new JsonObject { ["stream"] = Name });
        }
    }

    public async Task AuditAsync()
    {
        if (_isDeleted)
        {
            return;
        }

        foreach (var stored in await stream.Owner.ReadAsync(stream.Name))
        {
            if (_stored.Receive(stored.Payload, $"stored at sequence {stored.Sequence}") is { } message && _purged.Contains(message))
            {
                _stored.Report("keeps what was purged", message);
            }
        }

        _stored.Close();
    }

    public Task CheckRestoredAsync(RestoredBackup backup) => !_isDeleted && _createdAt < backup.BegunAt
        ? stream.InBackupAsync(backup, auditor => auditor.ReadIntoAsync(stream.Name, _stored.InBackup(backup)))
        : Task.CompletedTask;

    /// <summary>Each message is sent once, so that no second try follows a purge. The first may need an answer in parts.</summary>
    private async Task PublishAsync(Random random)
    {
        for (var (number, count) = (0, random.Next(3, 12)); number < count; number++)
        {
            await PublishOneAsync(random, number == 0 && random.Chance(0.25) ? random.Next(250_000, 600_000) : random.Size(1, 2000));
        }

        if (_acknowledged.Count == 0 && !World.IsStorming)
        {
            await workload.RequireWriteAsync(_stored.Kind, () => PublishOneAsync(random, size: 100));
        }
    }

    private async Task<Message> PublishOneAsync(Random random, int size)
    {
        var message = World.Ledger.Issue(stream.Owner.Name, stream.Account, $"{stream.Root}.{random.Next(3)}", size);
        _stored.Expect(message);
        if (await stream.Owner.PublishAsync(message, tries: 1) is { IsSuccess: true } ack)
        {
            _acknowledged.Add((message, (long)ack["seq"]!));
        }

        return message;
    }

    private async Task SteerConsumerAsync()
    {
        var (doubts, wait, info) = (admin.Doubts, JetStreamClient.Nanoseconds(2), $"CONSUMER.INFO.{stream.Name}.{Consumer}");
        await ActAsync("create", []);
        await ActAsync("update", new JsonObject { ["config"] = new JsonObject { ["ack_wait"] = wait } });
        await ActAsync("pause", new JsonObject { ["until"] = "10000h" });

        // A request that comes late may undo a later one.
        if (admin.Doubts == doubts && await stream.Owner.PullAsync(stream.Name, Consumer, batch: 1, seconds: 0.3) is [var delivery])
        {
            World.Ledger.Report("administered consumer: delivers while it is paused", $"{Name}: {delivery}");
        }

        await ActAsync("pause", []);
        if (admin.Doubts == doubts)
        {
            if (await stream.Owner.InsistAsync(info) is var shown && (long?)shown["config"]?["ack_wait"] != wait)
            {
                World.Ledger.Report("administered consumer: lacks its update", $"{Name}: {shown}");
            }

            if (!await World.EventuallyAsync(async () => (await stream.Owner.PullAsync(stream.Name, Consumer, batch: 1, seconds: 2)).Count > 0))
            {
                World.Ledger.Report("administered consumer: delivers nothing after its pause", Name);
            }
        }

        await admin.DeleteAsync("consumers.delete", new JsonObject { ["stream"] = Name, ["consumer"] = Consumer });

        Task ActAsync(string action, JsonObject body)
        {
            (body["stream"], body["consumer"]) = (Name, Consumer);
            return admin.ActAsync($"consumers.{action}", body);
        }
    }

    private async Task PurgeAsync(Random random)
    {
        var (subject, before, isDry) = (random.Chance(0.5) ? $"{stream.Root}.0" : null, random.Pick(_acknowledged).Sequence, random.Chance(0.25));
        var taken = _acknowledged.FindAll(one => !isDry && one.Sequence < before && (subject is null || one.Message.Subject == subject));
        taken.ForEach(one => _stored.Excuse(one.Message, "a purge"));
        await admin.ActAsync("streams.purge", new JsonObject { ["stream"] = Name, ["subject"] = subject, ["before"] = before, ["dry_run"] = isDry });
        _purged.UnionWith(taken.Select(static one => one.Message));
    }
}
