using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Edges;

/// <summary>A stream that other domains copy, with its publisher.</summary>
internal sealed class Origin(Workload workload, Site site, Account account, string name, string subject, string retention)
{
    private readonly JetStreamClient _client = workload.ConnectJetStream(site, account.Owner, "till");
    private readonly Destination _stored = workload.Ledger.Open("origin", $"{name} of {site}", account, Promise.OnceInOrder);

    public Site Site => site;

    public string Name => name;

    /// <summary>Whether it drops a message for which it has no consumer.</summary>
    public bool NeedsInterest => retention == "interest";

    /// <summary>Whether a message stays when it has been copied.</summary>
    public bool Keeps => retention == "limits";

    /// <summary>The streams that copy it, at least in the end.</summary>
    public List<RelayedStream> Copies { get; } = [];

    /// <summary>Whether all copies are known to have their consumers here.</summary>
    public bool IsRead { get; set; }

    public IEnumerable<Message> Messages => _stored.Invited;

    /// <summary>Its entry as a mirror or source. A filter that takes all its subjects changes nothing but the way.</summary>
    public JsonObject Describe(bool isFiltered) => new()
    {
        ["name"] = name,
        ["filter_subject"] = isFiltered ? $"{subject}.*" : null,
        ["external"] = new JsonObject { ["api"] = $"$JS.{site.Domain}.API" },
    };

    public Task CreateAsync() => _client.CreateStreamAsync(new JsonObject
    {
        ["name"] = name,
        ["subjects"] = new JsonArray($"{subject}.>"),
        ["retention"] = retention,
        ["num_replicas"] = site.Replicas,
        ["placement"] = site.Placement,
        ["duplicate_window"] = JetStreamClient.Nanoseconds(TimeSpan.FromHours(1)),
    });

    /// <summary>Waits until a stream of interest has a consumer for each copy.</summary>
    public async Task AwaitReadersAsync() => IsRead = NeedsInterest && await AwaitStateAsync(state => (int)state["consumer_count"]! >= Copies.Count);

    /// <summary>Checks that copies which have ended leave no consumer behind.</summary>
    public async Task AwaitNoReadersAsync()
    {
        if (!await AwaitStateAsync(static state => (int)state["consumer_count"]! == 0))
        {
            workload.Ledger.Report("origin: keeps the consumer of a copy that has ended", $"{this}: {await _client.CallAsync($"CONSUMER.NAMES.{name}")}");
        }
    }

    public async Task RunAsync()
    {
        while (await workload.PauseAsync(0.6))
        {
            await PublishAsync();
        }
    }

    public Task RequireWriteAsync() => workload.RequireWriteAsync(_stored.Kind, PublishAsync);

    public async Task<Message> PublishAsync()
    {
        var message = workload.Ledger.Issue(_client.Name, account, $"{subject}.{workload.Random.Next(3)}", workload.Random.Size(1, 3000));
        _stored.Expect(message);
        foreach (var copy in Copies)
        {
            copy.Destination.Expect(message);
            if (NeedsInterest && !IsRead)
            {
                copy.Destination.Excuse(message, "its stream of interest may have no consumer");
            }
        }

        await _client.PublishAsync(message);
        return message;
    }

    /// <summary>Checks that it has all messages, or none if copying removes them.</summary>
    public async Task SettleAsync()
    {
        if (Keeps)
        {
            await _client.ReadIntoAsync(name, _stored);
            return;
        }

        _stored.Waive();
        if (!await AwaitStateAsync(static state => (long)state["messages"]! == 0))
        {
            var consumers = await _client.CallAsync($"CONSUMER.NAMES.{name}");
            var left = (await _client.ReadAsync(name)).ConvertAll(stored => workload.Ledger.Find(stored.Payload)!);
            workload.Ledger.Report("origin: keeps messages that a copy should have taken", $"{this} has {left.Count}: {consumers}", left.FirstOrDefault());
        }
    }

    public Task CheckRestoredAsync(RestoredBackup backup) => backup.Original == site
        ? Copies[0].CheckRestoredAsync(
            backup,
            name,
            _stored.InBackup(backup),
            message => Keeps || (!NeedsInterest && Copies.Exists(copy => copy.HasComeAfter(message, backup.EndedAt))))
        : Task.CompletedTask;

    public override string ToString() => $"{name} ({retention}) of {site}";

    private Task<bool> AwaitStateAsync(Func<JsonNode, bool> holds) =>
        workload.World.EventuallyAsync(async () => (await _client.CallAsync($"STREAM.INFO.{name}"))["state"] is { } state && holds(state));
}
