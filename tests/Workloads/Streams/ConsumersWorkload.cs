using System.Text.Json.Nodes;
using Bayou.Workloads.Buckets;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Streams;

/// <summary>Consumers of all kinds on a stream that removes nothing. They are made, paused, changed and deleted under traffic.</summary>
public sealed class ConsumersWorkload(World world) : Workload(world)
{
    private const string Stream = "FEED";
    private const int MostConsumers = 4;

    private readonly List<Message> _messages = [];
    private readonly OrderedDictionary<DrawnConsumer, ConsumerClients> _consumers = [];
    private readonly HashSet<DrawnConsumer> _paused = [];
    private DrawnStream _stream = null!;
    private Destination _stored = null!;
    private Destination _ordered = null!;
    private OrderedReader _reader = null!;

    public override double Share => 0.2;

    private List<DrawnConsumer> Living => [.. _consumers.Keys.Where(static consumer => consumer.DeletedAt is null)];

    public override async Task SetUpAsync()
    {
        _stream = new DrawnStream(this, Stream);
        _stream.Config["first_seq"] = Random.Pick(0, 0, 1L << 40);
        _stored = Ledger.Open("consumed stream", Stream, _stream.Account, Promise.OnceInOrder);
        _ordered = Ledger.Open("ordered consumer", $"reader of {Stream}", _stream.Account, Promise.OnceInOrder);
        await _stream.CreateAsync();
        _reader = new OrderedReader(_stream.Connect("watcher"), Stream, "feed.b.*", "all", delivery => _ordered.Receive(delivery.Payload, $"{delivery}"));
        Detach(_reader.RunAsync());
    }

    public override Task RunAsync() => Task.WhenAll([.. Enumerable.Range(0, Random.Next(1, 3)).Select(_ => PublishAsync()), SteerAsync()]);

    public override async Task SettleAsync()
    {
        await this.RequireWriteAsync(_stored.Kind, () => PublishOneAsync(_stream.Owner));
        await _stream.RestAsync();
        var stored = await _stream.Owner.ReadAsync(Stream);
        stored.ForEach(one => _stored.Receive(one.Payload, $"stored at sequence {one.Sequence}"));
        _stored.Close();
        await Task.WhenAll(_consumers.Select(pair => DrainAsync(pair.Key, pair.Value, stored)).Append(_ordered.DrainAsync()));
        _reader.Stop();

        // The ordered reader's consumers go by themselves. A create that was held up may bring a deleted one back.
        var names = Living.ConvertAll(static consumer => consumer.Name);
        var doubtful = _consumers.Keys.Where(one => one.DeletedAt is not null && !_stream.IsCalmSince(one.AskedAt)).Select(static one => one.Name);
        List<string> listed = [];
        if (!await World.EventuallyAsync(async () => await ListsAsync("NAMES", static one => one) && await ListsAsync("LIST", static one => one["name"]!)))
        {
            Ledger.Report("consumers: the list is wrong", $"{Stream} lists {string.Join(' ', listed)} for {string.Join(' ', names)}");
        }

        async Task<bool> ListsAsync(string list, Func<JsonNode, JsonNode> nameOf)
        {
            listed = [.. ((await _stream.Owner.RequireAsync($"CONSUMER.{list}.{Stream}"))["consumers"]?.AsArray() ?? []).Select(one => (string)nameOf(one!)!)];
            return listed.Except(doubtful).ToHashSet().SetEquals(names);
        }
    }

    public override Task CheckRestoredAsync(RestoredBackup backup) => _stream.InBackupAsync(backup, async auditor =>
    {
        await auditor.ReadIntoAsync(Stream, _stored.InBackup(backup));
        var durables = Living.Where(one => one.CreatedAt < backup.BegunAt && one.AckPolicy == "explicit" && one.Config["durable_name"] is not null);
        await Task.WhenAll(durables.Select(async consumer =>
        {
            var received = consumer.Received.InBackup(backup, Promise.AtLeastOnce);
            var clients = new ConsumerClients(this, consumer, backup.Copy, received);
            clients.Start();
            await received.DrainAsync();
            if (!await auditor.AwaitEndAsync(Stream, consumer.Name))
            {
                Ledger.Report($"{received.Kind}: never comes to its end", received.Name);
            }

            await clients.StopAsync();
        }));
    });

    private async Task DrainAsync(DrawnConsumer consumer, ConsumerClients clients, List<StoredMessage> stored)
    {
        var info = new ApiAnswer(Message: null);
        if (consumer.DeletedAt is null && !await World.EventuallyAsync(async () =>
            (long)(info = await _stream.Owner.RequireAsync($"CONSUMER.INFO.{Stream}.{consumer.Name}"))["num_pending"]! == 0
            && (!consumer.HasAcks || (long)info["num_ack_pending"]! == 0)))
        {
            Ledger.Report($"{consumer.Received.Kind}: never comes to its end, with the ack policy {consumer.AckPolicy}", info.Body.ToJsonString());
        }
        else
        {
            consumer.Settle(stored, clients.MayHaveMissed);
            await consumer.Received.DrainAsync();
        }

        await clients.StopAsync();
    }

    private async Task PublishAsync()
    {
        var client = _stream.Connect("publisher");
        while (await PauseAsync(0.35))
        {
            await PublishOneAsync(client);
        }
    }

    private async Task<Message> PublishOneAsync(JetStreamClient client)
    {
        var message = Ledger.Issue(client.Name, _stream.Account, $"feed.{Random.Pick("a", "b")}.{Random.Size(1, 5)}", Random.Size(1, 1200));
        _messages.Add(message);
        _stored.Expect(message);
        _consumers.Keys.ToList().ForEach(consumer => consumer.Invite(message));
        if (SubjectFilter.Covers("feed.b.*", message.Subject))
        {
            _ordered.Expect(message);
        }

        await client.PublishAsync(message);
        return message;
    }

    private async Task SteerAsync()
    {
        while (await PauseAsync(2))
        {
            var living = Living;
            if (living.Count == 0 || (living.Count < MostConsumers && Random.Chance(0.45)))
            {
                await AddAsync();
                continue;
            }

            var consumer = Random.Pick(living);
            await (Random.Next(10) switch
            {
                0 => DeleteAsync(consumer),
                1 or 2 => PauseConsumerAsync(consumer, Random.Seconds(0.5, 8)),
                3 or 4 when consumer.HasAcks => UpdateAsync(consumer, Random.Pick(1, 20, 1000), Random.Seconds(0.5, 6)),
                _ => Task.WhenAll(living.Where(static one => one.Priority == "pinned_client").Select(UnpinAsync)),
            });
        }
    }

    private async Task AddAsync()
    {
        var newest = await _stream.Owner.CallAsync($"STREAM.MSG.GET.{Stream}", new JsonObject { ["last_by_subj"] = $"feed.a.{Random.Size(1, 5)}" });
        var start = newest["message"] is { } found
            ? StoredMessage.Of(found)
            : new StoredMessage(Random.Size(1, 30), "", [], []) { Time = World.Time.GetUtcNow() };
        var consumer = new DrawnConsumer(this, _stream, $"reader{_consumers.Count}");
        var isCrowded = Random.Chance(0.5);
        if (Step($"adds {consumer.Name}{(isCrowded ? " in a crowd" : "")}"))
        {
            await (isCrowded ? GatherCrowdAsync(consumer) : Task.CompletedTask);
            _consumers[consumer] = new ConsumerClients(this, consumer, _stream.Site, consumer.Received);
            _messages.ForEach(consumer.Invite);
            await consumer.CreateAsync(start);
            _consumers[consumer].Start();
        }
    }

    /// <summary>Ends at a moment when new watchers come into the log, which takes a second, and other clients ask for the consumer.</summary>
    private async Task GatherCrowdAsync(DrawnConsumer consumer)
    {
        var watcher = new JsonObject { ["deliver_subject"] = "feed-to.crowd", ["ack_policy"] = "none", ["mem_storage"] = true, ["max_deliver"] = 1 };
        Detach(RepeatAsync($"CONSUMER.CREATE.{Stream}", new JsonObject { ["stream_name"] = Stream, ["config"] = watcher }, times: 6, seconds: 0.003));
        await World.WaitAsync(1.01);
        Detach(RepeatAsync($"CONSUMER.INFO.{Stream}.{consumer.Name}", request: null, times: 30, seconds: 0.001));

        async Task RepeatAsync(string subject, JsonObject? request, int times, double seconds)
        {
            for (var i = 0; i < times; i++)
            {
                Detach(_stream.Owner.CallAsync(subject, request));
                await World.WaitAsync(seconds);
            }
        }
    }

    private async Task DeleteAsync(DrawnConsumer consumer)
    {
        if (Step($"deletes {consumer.Name}"))
        {
            consumer.DeletedAt = World.Now;
            await _stream.Owner.InsistAsync($"CONSUMER.DELETE.{Stream}.{consumer.Name}");
            await _consumers[consumer].StopAsync();
        }
    }

    private async Task PauseConsumerAsync(DrawnConsumer consumer, TimeSpan length)
    {
        if (Step($"pauses {consumer.Name} for {length.TotalSeconds:F2} s"))
        {
            var (end, isFirst) = (World.Now + length - TimeSpan.FromSeconds(0.3), _paused.Add(consumer));
            consumer.Pause = default;
            var answer = await _stream.Owner.CallAsync(
                $"CONSUMER.PAUSE.{Stream}.{consumer.Name}", new JsonObject { ["pause_until"] = World.Time.GetUtcNow() + length });
            Ledger.Count("consumers: pauses", answer.IsSuccess ? 1 : 0);

            // An earlier request may still be under way, and would replace this one.
            consumer.Pause = answer.IsSuccess && isFirst ? (World.Now, end) : default;
        }
    }

    private async Task UpdateAsync(DrawnConsumer consumer, int mostPending, TimeSpan ackWait)
    {
        if (Step($"gives {consumer.Name} room for {mostPending} messages and an ack wait of {ackWait.TotalSeconds:F2} s"))
        {
            (consumer.Config["max_ack_pending"], consumer.Config["ack_wait"]) = (mostPending, JetStreamClient.Nanoseconds(ackWait));
            var request = new JsonObject { ["stream_name"] = Stream, ["action"] = "update", ["config"] = consumer.Config.DeepClone() };
            Ledger.Count("consumers: updates", (await _stream.Owner.CallAsync($"CONSUMER.CREATE.{Stream}.{consumer.Name}", request)).IsSuccess ? 1 : 0);
        }
    }

    private async Task UnpinAsync(DrawnConsumer consumer)
    {
        if (Step($"unpins the client of {consumer.Name}"))
        {
            var answer = await _stream.Owner.CallAsync($"CONSUMER.UNPIN.{Stream}.{consumer.Name}", new JsonObject { ["group"] = DrawnConsumer.Group });
            Ledger.Count("consumers: unpins", answer.IsSuccess ? 1 : 0);
        }
    }
}
