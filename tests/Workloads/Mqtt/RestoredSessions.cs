using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Mqtt;

/// <summary>
/// Connects the lasting devices to a restored backup, without subscribing. Their sessions must be there with the messages that waited, and get new ones.
/// </summary>
internal sealed class RestoredSessions(Fleet fleet, RestoredBackup backup)
{
    /// <summary>So many further messages are sent at most, to tell a session that skips some from one that gets none.</summary>
    private const int MostFollowers = 512;

    private readonly OrderedDictionary<Inbox, Destination> _twins = [];
    private readonly List<(Subscription Subscription, Device Device)> _sure = [];
    private readonly Dictionary<Inbox, Message> _newest = [];
    private readonly List<Redialer> _lines = [];

    private World World => fleet.World;

    public async Task CheckAsync(IEnumerable<Device> devices)
    {
        _sure.AddRange(
            from device in devices
            where device.IsLasting && device.Site == backup.Original
            from one in device.Subscriptions.All
            where one.Filter.Qos > 0 && one.GrantedAt <= backup.BegunAt && !(one.LeavingAt <= backup.EndedAt)
            select (one, device));
        if (_sure.Count == 0)
        {
            return;
        }

        var returning = _sure.Select(static sure => sure.Device).Distinct().ToList();
        returning.Select(static device => device.Inbox).Distinct().ToList().ForEach(OpenTwin);
        var publisher = new MqttClient(World, fleet.Workload.NewClientName("commander"));
        await ConnectAsync(publisher, new MqttHello(publisher.Name, fleet.Account.Owner, IsVersion5: true));
        if (fleet.Random.Chance(0.5))
        {
            await PublishAsync(publisher, _sure.Count);
        }

        foreach (var device in returning)
        {
            await ReturnAsync(device);
        }

        await PublishAsync(publisher, _sure.Count);
        await World.WaitAsync(1);
        for (var count = 16; count <= MostFollowers && !_twins.All(twin => HasNewest(twin.Key)); count *= 2)
        {
            await PublishAsync(publisher, count);
            await World.WaitAsync(1);
        }

        // The newest does not end the wait: an overlapping subscription of QoS 0 gets it at once, ahead of all that has waited.
        await World.EventuallyAsync(() => Task.FromResult(_twins.Values.All(static twin => twin.IsSettled)));
        _twins.Values.ToList().ForEach(static twin => twin.Close());
        _lines.ForEach(static line => line.Stop());
    }

    private void OpenTwin(Inbox inbox)
    {
        inbox.ConfirmAcks();
        var twin = _twins[inbox] = inbox.Owed.InBackup(backup, Promise.AtLeastOnce);
        foreach (var message in twin.Invited.ToList())
        {
            // A loss at the original site is reported there.
            var post = fleet[message];
            if (!inbox.Owed.HasArrived(message) || !_sure.Exists(sure => sure.Device.Inbox == inbox && Takes(sure, post.Topic))
                || (inbox.IsShared && MayBeWithAnother(inbox, post)))
            {
                twin.Excuse(message, "it need not have waited in a session that is checked");
            }
        }

        if (inbox.IsShared)
        {
            twin.Missing.ToList().ForEach(_ => fleet.Ledger.Count("mqtt: messages that a restored shared subscription owes"));
        }

        twin.Circumstance = message => message.SentAt <= backup.EndedAt ? null
            : twin.Invited.SkipWhile(other => other != message).Skip(1).Any(twin.HasArrived)
                ? "published after the restore, before others that arrive"
                : "published after the restore";
    }

    /// <summary>
    /// Whether a message of a shared subscription may have left it before the backup. A delivery of QoS 2 stays with its member, who may not be checked. Of a
    /// message that was sent twice, the acknowledged copy may have gone to a queue group, and the other one may have been stored after the backup.
    /// </summary>
    private bool MayBeWithAnother(Inbox inbox, Post post) =>
        (post.IsSentAgain && inbox.HasQueueGroup) || inbox.ReceiversWithQos2(post).Any(member => !_sure.Exists(sure => sure.Device == member));

    /// <summary>Whether the last new message that is owed has come.</summary>
    private bool HasNewest(Inbox inbox) => _newest.GetValueOrDefault(inbox) is not { } newest || _twins[inbox].HasArrived(newest);

    private static bool Takes((Subscription Subscription, Device Device) sure, string topic) =>
        sure.Subscription.Filter.Matches(topic) && sure.Device.Denied?.Matches(topic) != true;

    private async Task ConnectAsync(MqttClient client, MqttHello hello)
    {
        _lines.Add(new Redialer(client, backup.Copy, fleet.Random, () => hello));
        _lines[^1].Start();
        await _lines[^1].RequireConnectedAsync($"restored mqtt device: {(hello.SessionExpiry == 0 ? "a new one cannot" : "can never")} connect");
    }

    private async Task ReturnAsync(Device device)
    {
        var (client, twin) = (new MqttClient(World, $"{device.Name}@{backup.Copy}"), _twins[device.Inbox]);
        var id = device.Line.Connections.FindLast(one => one.AcceptedAt <= backup.BegunAt)!.Hello.ClientId;
        client.Received = delivery =>
        {
            // A later SUBSCRIBE brings a message once more as the retained value, and that has an ack of its own.
            if (delivery.IsRetained && !device.KeepsRetainFlag && fleet.Find(delivery.Payload) is { } retained && twin.IsDoneInBackup(retained.Message))
            {
                return;
            }

            if (fleet.Find(delivery.Payload) is { } post && device.Subscriptions.All.Any(one => Takes((one, device), post.Topic)))
            {
                twin.Allow(post.Message);
            }
            else if (delivery.IsDuplicate && fleet.Ledger.Find(delivery.Payload) is { } foreign && foreign.SentAt > backup.EndedAt)
            {
                fleet.Ledger.Report("restored mqtt session: gets a new message of another topic in place of a repeat", $"{client.Name}: {delivery}", foreign);
                return;
            }

            _ = delivery.Payload.Length == 0 ? null : twin.Receive(delivery.Payload, $"as {client.Name}", delivery.IsDuplicate);
        };
        await ConnectAsync(client, device.Hello with { ClientId = id });
        fleet.Ledger.Count("mqtt: restored sessions");
        if (!client.Connection!.IsSessionPresent)
        {
            fleet.Ledger.Report("restored mqtt session: is gone", $"{device.Name} in {backup.Name}");
        }
    }

    /// <summary>Publishes to the subscriptions in turn, and waits for the acknowledgements.</summary>
    private async Task PublishAsync(MqttClient publisher, int count)
    {
        for (var number = 0; number < count && publisher.Connection is not null; number++)
        {
            var topic = _sure[number % _sure.Count].Subscription.Filter.TopicFilter.Replace('+', 'x').Replace('#', 'x');
            var post = fleet.Issue(publisher.Name, backup.Copy, new MqttMessage(topic, [], Qos: 1));
            foreach (var sure in _sure.Where(sure => Takes(sure, topic)))
            {
                _twins[sure.Device.Inbox].Expect(post.Message);
                _newest[sure.Device.Inbox] = post.Message;
            }

            publisher.Publish(new Publication(post.Sent) { Answered = code => post.Message.Acknowledge($"0x{code:X2}") });
        }

        if (!await World.EventuallyAsync(() => Task.FromResult(publisher.Open.Count == 0)))
        {
            throw new StuckException("restored mqtt device: is never acknowledged", $"{publisher.Name} in {backup.Name}");
        }
    }
}
