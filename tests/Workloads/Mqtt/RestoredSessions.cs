using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Mqtt;

/// <summary>
/// Connects the lasting devices to a restored backup, without subscribing. Their sessions must be there with the messages that waited, and get new ones.
/// </summary>
internal sealed class RestoredSessions(Fleet fleet, RestoredBackup backup)
{
    /// <summary>Further messages that are sent if some do not arrive, to tell a session that skips a few from one that gets none.</summary>
    private const int Followers = 60;

    private readonly OrderedDictionary<Inbox, Destination> _twins = [];
    private readonly List<(Subscription Subscription, Device Device)> _sure = [];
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
        if (_twins.Values.Any(static twin => !twin.IsSettled))
        {
            await PublishAsync(publisher, Followers + _sure.Count);
        }

        await Task.WhenAll(_twins.Values.Select(static twin => twin.DrainAsync()));
        _lines.ForEach(static line => line.Stop());
    }

    private void OpenTwin(Inbox inbox)
    {
        var twin = _twins[inbox] = inbox.Owed.InBackup(backup, Promise.AtLeastOnce);
        foreach (var message in twin.Invited.ToList())
        {
            // A loss at the original site is reported there. A member gets its copy only after the acknowledgement.
            var post = fleet[message];
            if (!inbox.Owed.HasArrived(message) || inbox.IsShared || !_sure.Exists(sure => sure.Device.Inbox == inbox && Takes(sure, post.Topic)))
            {
                twin.Excuse(message, "it need not have waited in a session that is checked");
            }
        }

        twin.Circumstance = message => fleet[message].Site != backup.Copy ? null
            : _twins.Any(other => SharesName(inbox, other.Key) && other.Value.HasArrived(message)) ? SharedGroup.TakenByNamesake
            : twin.Invited.Any(later => later.SentAt > message.SentAt && twin.HasArrived(later)) ? "published after the restore, before others that arrive"
            : "published after the restore";
    }

    private static bool SharesName(Inbox one, Inbox other) => one != other && one.IsShared && other.IsShared
        && one.Devices[0].Subscriptions.All[0].Filter.ShareName == other.Devices[0].Subscriptions.All[0].Filter.ShareName;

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
            if (fleet.Find(delivery.Payload) is { } post && device.Subscriptions.All.Any(one => Takes((one, device), post.Topic)))
            {
                twin.Allow(post.Message);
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
                // What a group loses while its members are away shows at the original site.
                if (!sure.Device.Inbox.IsShared || _lines.Count > 1)
                {
                    _twins[sure.Device.Inbox].Expect(post.Message);
                }
            }

            publisher.Publish(new Publication(post.Sent) { Answered = code => post.Message.Acknowledge($"0x{code:X2}") });
        }

        if (!await World.EventuallyAsync(() => Task.FromResult(publisher.Open.Count == 0)))
        {
            throw new StuckException("restored mqtt device: is never acknowledged", $"{publisher.Name} in {backup.Name}");
        }
    }
}
