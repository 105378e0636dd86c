using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;

namespace Bayou.Workloads.Buckets;

/// <summary>
/// An ordered consumer, as watchers and readers of objects use it: it pushes without acks, and after a gap or a silence a new one goes on behind the last
/// message.
/// </summary>
/// <param name="client">Its client.</param>
/// <param name="stream">The stream.</param>
/// <param name="filter">The subjects.</param>
/// <param name="policy">Where the first consumer begins.</param>
/// <param name="received">Gets each message once, in the order of the stream.</param>
internal sealed class OrderedReader(JetStreamClient client, string stream, string filter, string policy, Action<Delivery> received)
{
    private const int Idle = 100;
    private const double HeartbeatSeconds = 3;

    private TaskCompletionSource _broken = new();
    private long _last;
    private long _delivered;
    private bool _hasHeard;
    private bool _isStopped;

    private World World => client.Nats.World;

    /// <summary>Reads until it is stopped.</summary>
    public async Task RunAsync()
    {
        while (!_isStopped)
        {
            (_broken, _delivered) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), 0);
            var inbox = client.Nats.NewInbox();
            using var subscription = client.Nats.Subscribe(inbox, OnMessage);
            if (!(await client.CallAsync($"CONSUMER.CREATE.{stream}", RequestFor(inbox))).IsSuccess)
            {
                await World.WaitAsync(1);
                continue;
            }

            World.Ledger.Count("ordered consumers");
            do
            {
                _hasHeard = false;
            }
            while (!await World.InTimeAsync(_broken.Task, TimeSpan.FromSeconds(2 * HeartbeatSeconds)) && _hasHeard);
        }
    }

    public void Stop()
    {
        _isStopped = true;
        _broken.TrySetResult();
    }

    private JsonObject RequestFor(string inbox) => new()
    {
        ["stream_name"] = stream,
        ["config"] = new JsonObject
        {
            ["deliver_subject"] = inbox,
            ["filter_subject"] = filter,
            ["deliver_policy"] = _last == 0 ? policy : "by_start_sequence",
            ["opt_start_seq"] = _last == 0 ? 0 : _last + 1,
            ["ack_policy"] = "none",
            ["max_deliver"] = 1,
            ["flow_control"] = true,
            ["idle_heartbeat"] = JetStreamClient.Nanoseconds(HeartbeatSeconds),
            ["num_replicas"] = 1,
            ["mem_storage"] = true,
        },
    };

    private void OnMessage(NatsMessage message)
    {
        _hasHeard = true;
        if (_broken.Task.IsCompleted)
        {
            return;
        }

        if (Delivery.Of(message) is { } delivery && delivery.ConsumerSequence == _delivered + 1)
        {
            if (delivery.Sequence <= _last)
            {
                World.Ledger.Report("ordered consumer: goes back", $"{client.Name} gets a message {delivery}, after sequence {_last}");
            }

            (_delivered, _last) = (delivery.ConsumerSequence, delivery.Sequence);
            received(delivery);
        }
        else if (message.Status != Idle || (message.Headers["Nats-Last-Consumer"] is { } sent && sent != $"{_delivered}"))
        {
            _broken.SetResult();
        }
        else if ((message.ReplyTo ?? message.Headers["Nats-Consumer-Stalled"]) is { } flow)
        {
            client.Nats.Publish(flow, []);
        }
    }
}
