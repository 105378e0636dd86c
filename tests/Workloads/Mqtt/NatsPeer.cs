using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Mqtt;

/// <summary>A NATS program on the subjects of a fleet: it watches all messages, and sends some to the devices.</summary>
public sealed class NatsPeer
{
    private readonly Fleet _fleet;
    private readonly NatsClient _client;
    private readonly Destination _seen;
    private readonly HashSet<(Message, Server?)> _arrivals = [];

    public NatsPeer(Fleet fleet)
    {
        (_fleet, _client) = (fleet, fleet.Workload.Connect(fleet.Site, fleet.Account.Owner, "program"));
        _seen = fleet.Ledger.Open("nats subscriber of topics", _client.Name, fleet.Account, Promise.AtLeastOnce);
        _client.Subscribe($"{fleet.Root}.>", OnReceived);
    }

    public void Publish(MqttMessage draft, int size)
    {
        if (_client.Server is null)
        {
            return;
        }

        var (post, connections, headers) = (_fleet.Issue(_client.Name, _fleet.Site, draft, size), _client.Connections, new Headers());
        headers.AddRange(draft.Qos > 0 ? [("Nmqtt-Qos", $"{draft.Qos}")] : []);
        headers.AddRange(draft.IsRetained ? [("Nmqtt-Retain", "1")] : []);
        _fleet.Invite(post);
        _client.Publish(post.Message.Subject, post.Sent.Payload, headers);
        _fleet.AcknowledgeIfSteady(post, _fleet.World.Now, TimeSpan.FromSeconds(3), () => _client.Server is not null && _client.Connections == connections);
    }

    private void OnReceived(NatsMessage received)
    {
        if (_fleet.Find(received.Payload) is not { } post)
        {
            // An empty message clears a retained value.
            _ = received.Payload.Length == 0 ? null : _seen.Receive(received.Payload, $"on {received.Subject}");
            return;
        }

        // A message that a cut has held up on its route may meet this client again at the server to which it has moved.
        var isRepeat = !_arrivals.Add((post.Message, _client.Server))
            || (_seen.HasArrived(post.Message) && _fleet.WasSteady(_fleet.Site, post.Message.SentAt, _fleet.World.Now));
        _seen.Allow(post.Message);
        _seen.Receive(received.Payload, $"at {_client.Server}");
        if (received.Subject != post.Message.Subject)
        {
            _seen.Report("gets a message on another subject", post.Message);
        }

        if (post.IsWill && post.Site == _fleet.Site)
        {
            _fleet.Wills.OnSeen(post);
        }
        else if (isRepeat && !post.IsSentAgain && post.Site == _fleet.Site)
        {
            _seen.Report("repeated", post.Message);
        }
    }
}
