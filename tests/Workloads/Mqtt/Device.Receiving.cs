using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Mqtt;

/// <summary>The messages that a device is owed, and those that it gets.</summary>
public sealed partial class Device
{
    /// <summary>Retained messages and deliveries with QoS 0, which do not wait in the session.</summary>
    private readonly Destination _direct;

    private readonly List<(Post Post, Subscription Subscription, MqttConnection Connection)> _passing = [];
    private readonly Dictionary<string, Post> _lastRetained = [];

    /// <summary>Topics that its user may not subscribe to.</summary>
    public MqttFilter? Denied { get; set; }

    /// <summary>Whether all its subscriptions keep the flag of a retained message as it was published, and so ask for no stored ones.</summary>
    public bool KeepsRetainFlag { get; set; }

    /// <summary>Whether none of its subscriptions wants its own messages.</summary>
    public bool SkipsOwn { get; set; }

    /// <summary>Notes what the device is owed of a message that is published now.</summary>
    public void Invite(Post post)
    {
        if (post.Site != Site || post.Life is not null || Denied?.Matches(post.Topic) == true || (SkipsOwn && post.Message.Publisher == Name))
        {
            return;
        }

        var matching = Subscriptions.All.Where(one => one.IsActive && one.Filter.Matches(post.Topic)).ToList();
        if (post.Sent.Qos > 0 && matching.Exists(static one => one.Filter.Qos > 0))
        {
            Inbox.Owed.Expect(post.Message);
        }
        else if (matching is [var first, ..] && !Inbox.IsShared && Client.Connection is { } connection)
        {
            _passing.Add((post, first, connection));
        }
    }

    /// <summary>Reports the deliveries with QoS 0 that have not come, although neither end has left and nothing has failed.</summary>
    public void CheckPassing()
    {
        foreach (var (post, subscription, connection) in _passing)
        {
            var (from, to) = (post.Message.SentAt - TimeSpan.FromSeconds(1), post.Message.SentAt + TimeSpan.FromSeconds(3));
            if (post.Connection is { } sender && !(sender.EndedAt < to) && subscription.GrantedAt < from && connection.AcceptedAt < from && !connection.WasSlow
                && !(subscription.LeavingAt < to) && !(connection.EndedAt < to) && to < World.Now && _fleet.WasSteady(Site, from, to))
            {
                _fleet.Ledger.Count("mqtt: deliveries with QoS 0 that are owed");
                if (!_direct.HasArrived(post.Message) && !Inbox.Owed.HasArrived(post.Message))
                {
                    _direct.Report("misses a delivery with QoS 0 without any fault", post.Message);
                }
            }
        }
    }

    /// <summary>The properties that must arrive as they were sent. Only user properties have an order.</summary>
    private static IEnumerable<MqttProperty> Lasting(MqttMessage message) => message.Properties.Where(static property => property.Kind
        is PropertyKind.PayloadFormat or PropertyKind.ContentType or PropertyKind.ResponseTopic or PropertyKind.CorrelationData or PropertyKind.User)
        .OrderBy(static property => property.Kind);

    /// <summary>Excuses the messages of a subscription, except those that another one has been owed all along.</summary>
    private void OnLeft(Subscription subscription)
    {
        // The messages of a shared subscription go to its other members.
        if (subscription.GrantedAt is not null && !Inbox.IsShared)
        {
            Inbox.Excuse($"{Name} ends {subscription.Filter.Text}", post => subscription.Filter.Matches(post.Topic) && !Subscriptions.All.Any(
                other => other.IsActive && other.Filter.Qos > 0 && other.GrantedAt < post.Message.SentAt && other.Filter.Matches(post.Topic)));
        }
    }

    private void OnReceived(MqttMessage delivery)
    {
        var connection = Client.Connection!;
        if (delivery.Payload.Length == 0 && _fleet.Retained.WasCleared(delivery.Topic))
        {
            return;
        }

        var (post, isStored) = (_fleet.Find(delivery.Payload), delivery.IsRetained && !KeepsRetainFlag);
        var admitting = Subscriptions.All.Where(one => post is not null && (isStored ? one.Filter.Matches(post.Topic) : one.Admits(post))).ToList();
        if (admitting.Count == 0 || Denied?.Matches(post!.Topic) == true)
        {
            _direct.Receive(delivery.Payload, $"on {delivery.Topic} at {connection.Server}");
            return;
        }

        CheckContent(post!, delivery, isStored);
        var isDirect = isStored || delivery.Qos == 0;
        if (delivery.IsDuplicate && Client.IsHoldingAcks)
        {
            (isDirect ? _direct : Inbox.Owed).OweRepeat(post!.Message);
        }

        if (isDirect)
        {
            _direct.Allow(post!.Message);
            _direct.Receive(delivery.Payload, $"{(isStored ? "as retained" : "with QoS 0")} at {connection.Server}");
        }
        else
        {
            CheckTime(post!, delivery, admitting);
            Inbox.Receive(post!, delivery, this, connection);
        }

        if (isStored && !delivery.IsDuplicate)
        {
            _lastRetained[post!.Topic] = post;
            _fleet.Retained.Check(post, Site, admitting.Min(static one => one.AskedAt), Name);
        }
        else if (!isStored && SkipsOwn && post!.Connection == connection)
        {
            _direct.Report("gets its own message in spite of No Local", post.Message);
        }
    }

    private void CheckContent(Post post, MqttMessage delivery, bool isStored)
    {
        var anomaly = delivery.Topic != post.Topic ? "another topic"
            : delivery.Qos > post.Sent.Qos ? "a higher QoS"
            : delivery.IsRetained != post.Sent.IsRetained && (isStored || KeepsRetainFlag) ? "another retain flag"
            : !Hello.IsVersion5 ? null
            : !Lasting(delivery).SequenceEqual(Lasting(post.Sent)) ? "other properties"
            : (delivery.NumberOf(PropertyKind.MessageExpiry) ?? long.MaxValue) > post.Sent.NumberOf(PropertyKind.MessageExpiry) ? "a longer expiry"
            : null;
        if (anomaly is not null)
        {
            _fleet.Ledger.Report($"mqtt device: gets a message with {anomaly}", $"{Name} gets {delivery} for {post.Sent}", post.Message);
        }
    }

    /// <summary>Reports a first delivery from the session that is too old: for its subscription, for its expiry, or for the retained value before it.</summary>
    private void CheckTime(Post post, MqttMessage delivery, List<Subscription> admitting)
    {
        if (delivery.IsDuplicate || Inbox.Owed.HasArrived(post.Message) || post.IsSentAgain || post.Site != Site
            || post.Message.AcknowledgedAt is not { } acknowledged)
        {
            return;
        }

        if (!Inbox.IsShared && admitting.TrueForAll(one => acknowledged < one.AskedAt))
        {
            Inbox.Report("gets a message from before its subscription", post);
        }

        if ((World.Now - acknowledged).TotalSeconds > post.Life + 2 && _fleet.WasSteady(Site, acknowledged, World.Now))
        {
            Inbox.Report("gets an expired message", post);
        }

        if (_lastRetained.GetValueOrDefault(post.Topic) is { Connection: not null } retained && post.Precedes(retained) && post.Sent.Qos == retained.Sent.Qos
            && post.Message.Publisher == retained.Message.Publisher)
        {
            post.Message.Note(Name, $"has got {retained.Message} as retained, which was published later");
            Inbox.Report("gets an older message behind the retained value", post);
        }
    }
}
