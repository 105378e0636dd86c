using System.Text;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Streams;

/// <summary>The clients of a drawn consumer, at its own site or in a restored backup.</summary>
internal sealed class ConsumerClients(Workload workload, DrawnConsumer consumer, Site site, Destination received)
{
    private const int Idle = 100;
    private const int NeverPending = 1_000_000;

    private readonly List<JetStreamClient> _clients = [];
    private readonly HashSet<long> _sentFirst = [];
    private readonly Dictionary<long, TimeSpan> _confirmed = [];
    private readonly Dictionary<string, JetStreamClient> _pinned = [];
    private long _highestAcknowledged;

    private World World => workload.World;

    private Random Random => workload.Random;

    public void Start()
    {
        var count = consumer.IsPush && consumer.Config["deliver_group"] is null ? 1 : Random.Next(1, 4);
        for (var number = 0; number < count; number++)
        {
            var client = consumer.Stream.Connect(consumer.Name + "-", site);
            _clients.Add(client);
            if (consumer.IsPush)
            {
                Subscribe(client);
            }
            else
            {
                workload.Detach(PullAsync(client, isSpare: number > 0));
            }
        }
    }

    public Task StopAsync() => Task.WhenAll(_clients.Select(static client => client.Nats.CloseAsync()));

    /// <summary>Whether a fault may have taken a delivery that does not come again, since it needs no ack or a later ack counts for it.</summary>
    public bool MayHaveMissed(StoredMessage one) =>
        consumer.AckPolicy != "explicit" && (consumer.AckPolicy != "all" || one.Sequence < _highestAcknowledged)
        && (!consumer.Stream.IsCalmSince(consumer.AskedAt) || _clients.Exists(static client => client.Nats.Connections > 1));

    private void Subscribe(JetStreamClient client)
    {
        Headers position = [];
        client.Nats.Subscribe((string)consumer.Config["deliver_subject"]!, OnMessage, (string?)consumer.Config["deliver_group"]);

        void OnMessage(NatsMessage message)
        {
            if (Delivery.Of(message) is { } delivery)
            {
                position = [("Nats-Last-Consumer", $"{delivery.ConsumerSequence}"), ("Nats-Last-Stream", $"{delivery.Sequence}")];
                Take(client, delivery, nextInbox: null);
            }
            else if (message.Status == Idle && (message.ReplyTo ?? message.Headers["Nats-Consumer-Stalled"]) is { } flow)
            {
                workload.Ledger.Count("consumers: answers to flow control");
                client.Nats.Publish(flow, [], consumer.AckPolicy == "flow_control" ? position : null);
            }
        }
    }

    private async Task PullAsync(JetStreamClient client, bool isSpare)
    {
        var (inbox, seconds) = (consumer.Priority is null ? client.Nats.NewInbox() : null, 2.0 * World.Slowness);
        using var next = inbox is null ? null : client.Nats.Subscribe(inbox, message =>
        {
            if (Delivery.Of(message) is { } delivery)
            {
                Take(client, delivery, inbox);
            }
        });
        string? pin = null;
        while (!client.Nats.IsClosed)
        {
            var bytes = Random.Chance(0.3) ? Random.Size(2000, 20_000) : 0;
            var least = isSpare && consumer.Priority == "overflow" ? Random.Pick(2, NeverPending) : 0;
            var more = new JsonObject
            {
                ["max_bytes"] = bytes,
                ["idle_heartbeat"] = JetStreamClient.Nanoseconds(Random.Chance(0.2) ? seconds / 3 : 0),
                ["group"] = consumer.Priority is null ? null : DrawnConsumer.Group,
                [Random.Pick("min_pending", "min_ack_pending")] = least,
                ["priority"] = consumer.Priority == "prioritized" ? Random.Next(10) : 0,
                ["id"] = pin,
            };
            var askedAt = World.Now;
            var got = await client.PullAsync(consumer.Stream.Name, consumer.Name, Random.Size(2, 50), seconds, delivery => Take(client, delivery, inbox), more);

            // A pull with a pin that is not valid any more ends early.
            pin = got.Count > 0 ? got[^1].Headers["Nats-Pin-Id"] : World.Now - askedAt < TimeSpan.FromSeconds(seconds) ? null : pin;
            if ((bytes > 0 && got.Sum(static delivery => delivery.Payload.Length) > bytes) || (least == NeverPending && got.Count > 0))
            {
                workload.Ledger.Report($"{received.Kind}: gives a pull more than it allows", $"{client.Name} gets {got.Count} for {more.ToJsonString()}");
            }
        }
    }

    private void Take(JetStreamClient client, Delivery delivery, string? nextInbox)
    {
        var named = (bool)consumer.Config["headers_only"]! && delivery.Payload.Length == 0
            ? received.Invited.FirstOrDefault(
                one => one.Name == delivery.Headers[JetStreamClient.MessageId] && $"{one.Payload.Length}" == delivery.Headers["Nats-Msg-Size"])
            : null;

        // The first delivery may arrive after the second, around a change of the leader.
        var isFlagged = delivery.Count > 1 || _sentFirst.Add(delivery.Sequence);
        if (received.Receive(named?.Payload ?? delivery.Payload, $"{delivery} at {client.Name}", isFlagged) is not { } message)
        {
            return;
        }

        if (FindAnomaly(client, delivery, message) is { } anomaly)
        {
            received.Report(anomaly, message);
        }

        if (consumer.HasAcks)
        {
            workload.Detach(AnswerAsync(client, delivery, message, nextInbox));
        }
    }

    private string? FindAnomaly(JetStreamClient client, Delivery delivery, Message message) =>
        consumer.Priority == "pinned_client" && (delivery.Headers["Nats-Pin-Id"] is not { } pin || (!_pinned.TryAdd(pin, client) && _pinned[pin] != client))
            ? "sends to a client that is not pinned"
        : _confirmed.TryGetValue(delivery.Sequence, out var confirmedAt) && World.Now - confirmedAt > TimeSpan.FromSeconds(2)
            && consumer.Stream.IsCalmSince(World.Now) ? "sends again after a confirmed ack"
        : message.SentAt > consumer.Pause.From && World.Now < consumer.Pause.To && consumer.Stream.IsCalmSince(consumer.AskedAt) ? "sends while it is paused"
        : null;

    private async Task AnswerAsync(JetStreamClient client, Delivery delivery, Message message, string? nextInbox)
    {
        var way = Random.Next(World.IsStorming ? 0 : 3, 30);
        if (way == 0)
        {
            message.Note(client.Name, "does not answer");
            return;
        }

        if (way == 1)
        {
            client.Answer(delivery, "-NAK");
            return;
        }

        for (var rounds = way == 2 ? 2 : 0; rounds > 0; rounds--)
        {
            await World.WaitAsync(0.4);
            client.Answer(delivery, "+WPI");
        }

        received.Finish(message, client.Name);
        _highestAcknowledged = Math.Max(_highestAcknowledged, delivery.Sequence);
        if (way < 8 && nextInbox is not null)
        {
            client.Nats.Publish(delivery.AckSubject, Encoding.UTF8.GetBytes("""+NXT {"batch":1,"expires":1000000000}"""), replyTo: nextInbox);
        }
        else if (way > 14)
        {
            client.Answer(delivery);
        }
        else if (await client.ConfirmAsync(delivery))
        {
            message.Note(client.Name, "has its ack confirmed");
            _confirmed.TryAdd(delivery.Sequence, World.Now);
            received.ConfirmAck(message, World.Now);
        }
    }
}
