using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Mqtt;

/// <summary>The account of the deliveries with QoS 1 and 2 of one device, or of all members of a shared subscription.</summary>
public sealed class Inbox
{
    /// <summary>The manual lets a server take two seconds until it has stored the acks of a session.</summary>
    private static readonly TimeSpan AckTime = TimeSpan.FromSeconds(4);

    private readonly Fleet _fleet;
    private readonly OrderedDictionary<Post, (MqttConnection On, TimeSpan At)> _arrivals = [];

    /// <summary>The last delivery of each message for each filter that has an identifier, and under an empty text for the others.</summary>
    private readonly Dictionary<(Post Post, string Filter), (MqttConnection On, int Qos)> _copies = [];

    private readonly List<(Post Post, Device Device)> _deliveriesWithQos2 = [];

    public Inbox(Fleet fleet, string name, bool isShared = false)
    {
        // The members of a group are not in step.
        var promise = new Promise(Repeats.Allowed, isShared ? null : OrderKeyOf);
        (_fleet, IsShared) = (fleet, isShared);
        Owed = fleet.Ledger.Open(isShared ? "mqtt shared subscription" : "mqtt session", name, fleet.Account, promise);
    }

    public Destination Owed { get; }

    public bool IsShared { get; }

    /// <summary>Whether a NATS queue group has the share name.</summary>
    public bool HasQueueGroup { get; set; }

    public List<Device> Devices { get; } = [];

    public IEnumerable<Device> ReceiversWithQos2(Post post) => _deliveriesWithQos2.Where(one => one.Post == post).Select(static one => one.Device);

    /// <summary>Judges a delivery of a message that a subscription admits.</summary>
    public void Receive(Post post, MqttMessage delivery, Device device, MqttConnection connection)
    {
        Owed.Allow(post.Message);
        if (post is { IsSentAgain: true, IsStoredOnce: false })
        {
            // A paused server may store the first try minutes after another has stored the second.
            Owed.AllowLateCopy(post.Message);
        }

        Owed.Receive(delivery.Payload, $"with QoS {delivery.Qos} as {device.Name} at {connection.Server}", delivery.IsDuplicate);
        Owed.Finish(post.Message, device.Name);
        var copy = (post, IsShared ? "" : device.Subscriptions.FindFilter(delivery.NumberOf(PropertyKind.SubscriptionIdentifier)));
        if (_copies.TryGetValue(copy, out var former) && post.IsStoredOnce && post.Site == device.Site)
        {
            if (former.Qos == 2 && delivery.Qos == 2)
            {
                Report("gets a message of QoS 2 twice", post);
            }
            else if (former.On == connection)
            {
                Report("gets a message twice on one connection", post);
            }
        }

        _copies[copy] = (connection, delivery.Qos);
        _arrivals[post] = (connection, _fleet.World.Now);
        if (delivery.Qos == 2)
        {
            _deliveriesWithQos2.Add((post, device));
        }
    }

    /// <summary>Takes the acks for stored that a device sent at once, on a connection that went on while nothing failed. MQTT confirms none.</summary>
    public void ConfirmAcks()
    {
        foreach (var (post, (connection, at)) in _arrivals)
        {
            if (!IsShared && post.IsStoredOnce && post.Site == Devices[0].Site && !connection.WasSlow && !(connection.EndedAt < at + AckTime)
                && _fleet.WasSteady(post.Site, at, at + AckTime))
            {
                Owed.ConfirmAck(post.Message, at + AckTime);
            }
        }
    }

    public void Report(string anomaly, Post post) => _fleet.Ledger.Report($"{Owed.Kind}: {anomaly}", $"{post.Message} at {Owed.Name}", post.Message);

    public void Excuse(string reason, Predicate<Post>? which = null)
    {
        foreach (var message in Owed.Invited.Where(message => !Owed.HasArrived(message) && which?.Invoke(_fleet[message]) != false).ToList())
        {
            Owed.Excuse(message, reason);
        }
    }

    /// <summary>
    /// The standard keeps the order of one device's messages with the same topic and QoS. The manual ends its promises at the line to another site,
    /// so the messages from there have no order here, whether or not their device has changed its server. Nor has one that was sent again and expires:
    /// the copy that was acknowledged may be gone when a paused server stores another.
    /// </summary>
    private string OrderKeyOf(Message message) =>
        _fleet[message] is { Connection: not null } and not { IsSentAgain: true, Life: not null } and var post && post.Site == Devices[0].Site
            ? $"{message.Publisher} {post.Topic} {post.Sent.Qos}"
            : message.Name;
}
