using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Operators;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Backups;

/// <summary>
/// A stream that is filled, backed up, deleted and restored, at times with a second operator in the way. When it is full it refuses new messages, so only a
/// deletion may remove any.
/// </summary>
internal sealed class RestoredStream(Workload workload, Site site, JetStreamClient publisher, string name, Random random)
{
    private readonly StreamPast _past = new(workload.World, name);
    private readonly List<Message> _messages = [];
    private readonly int _count = random.Size(5, 80);
    private readonly int _size = random.Chance(0.1) ? random.Size(8 << 10, 32 << 10) : random.Size(10, 2000);
    private readonly string? _limit = random.Pick(null, null, "max_msgs", "max_bytes", "max_bytes");
    private bool _isPublishing;

    /// <summary>Whether its site had no key at first, so that its messages may grow in a restore.</summary>
    public required bool BeganPlain { get; init; }

    private World World => workload.World;

    private Account Account => publisher.Nats.Login.Account;

    public async Task LiveAsync(JetStreamClient first, JetStreamClient second, bool changesKey)
    {
        var (keeper, config) = (new StreamKeeper(workload, site, first, _past), DrawConfig());
        var (way, consumers) = (random.Pick(BackupWay.Snapshot, BackupWay.Snapshot, BackupWay.File, BackupWay.Generation), random.Pick(0, 0, 1, 3, 10));
        workload.Tell($"has {config.ToJsonString()} with {consumers} consumers");
        await first.CreateStreamAsync(config);
        for (var number = 1; number <= consumers; number++)
        {
            await first.CreateConsumerAsync(name, new JsonObject { ["durable_name"] = $"reader{number}", ["ack_policy"] = "explicit" });
        }

        await PublishAsync(_count);
        _isPublishing = !changesKey && random.Chance(0.6);
        var publishing = KeepPublishingAsync(new Random(random.Next()));
        if (workload.Step($"backs {name} up as a {way}") && await keeper.BackUpAsync(way, random) is { } backup)
        {
            await (changesKey && workload.Step($"gives {site} a new key") ? workload.ChangeKeyAsync(site) : Task.CompletedTask);
            await RestoreAsync(keeper, new StreamKeeper(workload, site, second, _past), backup, config);
        }

        _isPublishing = false;
        await publishing;
        await PublishAsync(random.Next(4));
    }

    /// <summary>Reads the stream as it is now, or as a backup of its site has it.</summary>
    public async Task AuditAsync(JetStreamClient auditor, RestoredBackup? backup)
    {
        var (begun, ended) = (backup?.BegunAt ?? World.Now, backup?.EndedAt ?? World.Now);
        var kind = backup is null ? "stream after a restore" : "backup of a stream after a restore";
        var (stored, restore) = (workload.Ledger.Open(kind, name, Account, Promise.Once), _past.StandingRestore(begun, ended));
        stored.Circumstance = message => CircumstanceOf(message.AcknowledgedAt <= restore?.Backup.BegunAt ? restore : null);
        foreach (var message in _messages.Where(message => message.SentAt <= ended))
        {
            (_past.Owes(message, begun, ended) ? stored.Expect : (Action<Message>)stored.Allow)(message);
        }

        var info = await auditor.InsistAsync($"STREAM.INFO.{name}");
        await (info.Error == ApiAnswer.StreamNotFound ? Task.CompletedTask : auditor.ReadIntoAsync(name, stored));
        stored.Close();
        if (backup is null && stored.Invited.Count(stored.HasArrived) is var count && count < restore?.Messages)
        {
            workload.Ledger.Report(
                $"restore: reports more messages than there are{(CircumstanceOf(restore) is { } circumstance ? $", {circumstance}" : "")}",
                $"{name} has {count}, and the restore of {restore.Backup} has reported {restore.Messages}");
        }
    }

    private string? CircumstanceOf(StreamPast.Restore? restore) =>
        restore is not null && _limit == "max_bytes" && BeganPlain && KeySettings.Of(site.Servers[0]).Count > 0
            ? $"from a plain {restore.Backup.Kind} under max_bytes and a key"
            : _past.HasFailedRestore ? "beside a restore that has failed" : null;

    private JsonObject DrawConfig()
    {
        const int Overhead = 80;
        var config = new JsonObject
        {
            ["name"] = name,
            ["subjects"] = new JsonArray($"kept.{name}.*"),
            ["num_replicas"] = site.Replicas,
            ["placement"] = site.Placement,
            ["discard"] = "new",
            ["compression"] = random.Pick("none", "none", "s2"),
            ["duplicate_window"] = JetStreamClient.Nanoseconds(TimeSpan.FromHours(1)),
        };
        if (_limit is not null)
        {
            config[_limit] = (long)(_count * random.Pick(0.8, 1, 1.1, 1.5) * (_limit == "max_bytes" ? _size + Overhead : 1));
        }

        return config;
    }

    private async Task RestoreAsync(StreamKeeper keeper, StreamKeeper other, StreamBackup backup, JsonObject config)
    {
        var (rival, delay, own) = (random.Pick(Rival.None, Rival.None, Rival.Restores, Rival.Creates, Rival.Creates), random.Seconds(0.001, 0.1), random.Next());
        if (!workload.Step($"deletes {name} and restores {backup}"))
        {
            return;
        }

        await keeper.DeleteAsync();
        var meddling = Task.FromResult(false);
        var isRestored = await keeper.RestoreAsync(backup, random, storing: () => meddling = MeddleAsync());
        if (!await meddling && !isRestored)
        {
            await keeper.ReplaceAsync(backup, random);
        }

        // Returns whether the second operator has left a stream that works.
        async Task<bool> MeddleAsync()
        {
            if (rival == Rival.None || !workload.Step($"a second operator {(rival == Rival.Restores ? "restores" : "deletes and creates")} {name} meanwhile"))
            {
                return false;
            }

            await World.WaitAsync(delay.TotalSeconds);
            if (rival == Rival.Restores)
            {
                return await other.RestoreAsync(backup, new Random(own));
            }

            await other.DeleteAsync();
            var created = await other.Client.CallAsync($"STREAM.CREATE.{name}", config);
            workload.Tell($"has created {name} again: {created}");
            await PublishAsync(5);
            return created.IsSuccess;
        }
    }

    private async Task KeepPublishingAsync(Random own)
    {
        for (var left = 60; _isPublishing && left > 0; left--)
        {
            await PublishAsync(1);
            await World.WaitAsync(own.Seconds(0.002, 0.5).TotalSeconds);
        }
    }

    private Task PublishAsync(int count) => Task.WhenAll(Enumerable.Range(0, count).Select(_ =>
    {
        _messages.Add(workload.Ledger.Issue(publisher.Name, Account, $"kept.{name}.{_messages.Count % 3}", _size));
        return publisher.PublishAsync(_messages[^1]);
    }));

    private enum Rival
    {
        None,
        Restores,
        Creates,
    }
}
