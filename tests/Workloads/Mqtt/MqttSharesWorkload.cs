using Bayou.Workloads.Clients.Mqtt;

namespace Bayou.Workloads.Mqtt;

/// <summary>Services that divide the readings of sensors among their members by shared subscriptions. Members join, leave, crash, or are all away.</summary>
public sealed class MqttSharesWorkload(World world) : MqttWorkload(world)
{
    private readonly List<SharedGroup> _groups = [];

    public override double Share => 0.2;

    public override Task SetUpAsync()
    {
        // A message that may have gone to a queue group during a fault is excused, so most worlds have none.
        if (Random.Chance(0.2))
        {
            var chosen = Random.Pick(_groups);
            chosen.AddProgram();
            _groups.ForEach(group => group.Inbox.HasQueueGroup = group.Filter.ShareName == chosen.Filter.ShareName);
        }

        return base.SetUpAsync();
    }

    protected override void Forgive()
    {
        foreach (var group in _groups)
        {
            group.Forgive();
            var namesakes = _groups.FindAll(other => other.Filter.ShareName == group.Filter.ShareName);
            group.Inbox.Excuse("a queue group with the share name was chosen", post => namesakes.Exists(other => other.MayHaveTaken(post)));
        }
    }

    protected override void AddDevices()
    {
        for (var count = Random.Next(1, 4); count > 0; count--)
        {
            var text = $"$share/{Random.Pick("backend", "backend", "audit.v1")}/{Root}/{Random.Pick("#", "+/alarm", "+/+", "hall/#")}";
            if (!_groups.Exists(group => group.Filter.Text == text))
            {
                _groups.Add(new SharedGroup(Fleet, new MqttFilter(text, Random.Next(1, 3))));
                AddMembers(_groups[^1]);
            }
        }

        for (var count = Random.Next(2, 5); count > 0; count--)
        {
            AddDevice("sensor", Random.Pick(0u, MqttHello.Forever));
        }

        // An ordinary subscriber gets all, whatever the groups do.
        Fleet.Devices[^1].Subscriptions.Add(new MqttFilter($"{Root}/+/alarm", Qos: 1));
    }

    protected override void Publish(Device device) =>
        Publish(device, $"{Root}/{Random.Pick("hall", "yard")}/{Random.Pick("alarm", "heat")}", Random.Pick(0, 1, 1, 1, 2), Random.Size(1, 300));

    protected override (string Action, Action Take) DrawAction(Device device)
    {
        // Members are restarted more often than anything else happens.
        var (own, absence) = (_groups.Find(group => group.Inbox == device.Inbox), Random.Seconds(0.01, 1));
        var subscription = device.Subscriptions.Wanted.FirstOrDefault();
        return own is null ? base.DrawAction(device)
            : subscription is null ? ($"joins {own.Filter.Text}", () => device.Subscriptions.Add(own.Filter))
            : Random.Chance(0.5) ? ($"restarts in good order within {absence.TotalSeconds:F2} s", () => device.Line.Leave(Ending.Goodbye, absence))
            : Random.Chance(0.15) && device != own.Inbox.Devices[0] ? ($"leaves {own.Filter.Text}", () => device.Subscriptions.Remove(subscription))
            : base.DrawAction(device);
    }

    private void AddMembers(SharedGroup group)
    {
        for (var count = Random.Pick(1, 2, 2, 3, 3); count > 0; count--)
        {
            // The first member lasts and never unsubscribes, so the shared subscription never ends.
            var isClean = group.Inbox.Devices.Count > 0 && Random.Chance(0.3);
            var member = AddDevice("member", isClean ? 0 : Random.Pick<uint>(Post.LongExpiry, MqttHello.Forever, MqttHello.Forever), inbox: group.Inbox);
            (member.Publishes, member.SubscribesAgain, member.Client.Lingers) = (false, Random.Chance(0.5), isClean);
            member.Subscriptions.Add(group.Filter);
        }
    }
}
