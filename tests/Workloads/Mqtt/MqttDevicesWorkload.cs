using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Mqtt;

/// <summary>Devices that send each other states and commands, change their subscriptions, reboot and start clean. One may be at another site.</summary>
public class MqttDevicesWorkload(World world) : MqttWorkload(world)
{
    private readonly List<string> _commands = [];
    private readonly Dictionary<Device, string> _states = [];

    public override double Share => 0.25;

    protected override void AddDevices()
    {
        _commands.AddRange([$"{Root}/command", .. Enumerable.Range(0, 3).Select(_ => $"{Root}/command/{DrawLevel()}")]);
        for (var count = Random.Next(3, 7); count > 0; count--)
        {
            Add(Random.Pick<uint>(0, 0, 2, 10, Post.LongExpiry, MqttHello.Forever - 1, MqttHello.Forever, MqttHello.Forever, MqttHello.Forever), Fleet.Site);
        }

        if (World.Sites.FindAll(site => site != Fleet.Site) is [_, ..] others && Random.Chance(0.6))
        {
            var far = Random.Pick(others);
            MqttSite.TurnOn(this, far);
            Add(MqttHello.Forever, far);
        }
    }

    protected override void Publish(Device device)
    {
        var (qos, size) = (Random.Pick(0, 1, 1, 2, 2), Random.Chance(0.01) ? Random.Size(16_000, 70_000) : Random.Size(1, 600));
        switch (Random.Next(10))
        {
            case 0:
                Program.Publish(new MqttMessage(Random.Pick(_commands), [], qos, IsRetained: Random.Chance(0.2)), size);
                break;
            case < 5:
                Publish(device, _states[device], Math.Max(qos, Random.Next(2)), Random.Chance(0.05) ? -1 : size, isRetained: true);
                break;
            default:
                Publish(device, Random.Pick(_commands), qos, size);
                break;
        }
    }

    protected override (string Action, Action Take) DrawAction(Device device)
    {
        var (filter, wanted) = (DrawFilter(device), device.Subscriptions.Wanted.ToList());
        return Random.Next(16) switch
        {
            0 when device.Hello.SessionExpiry > 0 => ("starts clean", device.StartClean),
            1 or 2 => ($"subscribes to {filter}", () => device.Subscriptions.Add(filter)),
            3 when wanted is [var oldest, _, ..] => ($"unsubscribes from {oldest.Filter.Text}", () => device.Subscriptions.Remove(oldest)),
            4 or 5 => ("will reboot at its next PUBREC", () => device.RebootsAtReceipt = true),
            _ => base.DrawAction(device),
        };
    }

    private void Add(uint sessionExpiry, Site site)
    {
        var device = AddDevice("device", sessionExpiry, site);
        _states[device] = $"{Root}/state/{device.Name}";
        device.WillTopic = Random.Chance(0.7) ? $"{Root}/{Random.Pick("state", "will")}/{device.Name}" : null;
        device.SubscribesAgain = Random.Chance(0.3);
        (device.KeepsRetainFlag, device.SkipsOwn) = (device.Hello.IsVersion5 && Random.Chance(0.2), device.Hello.IsVersion5 && Random.Chance(0.3));
        for (var count = Random.Next(1, 4); count > 0; count--)
        {
            device.Subscriptions.Add(DrawFilter(device));
        }
    }

    private string DrawLevel() => Random.Pick("valve", "pump", "", "living room", "v1.0", "*", ">", "$x", "größe", "a/b/c", new string('l', 256));

    private MqttFilter DrawFilter(Device device)
    {
        var text = Random.Pick($"{Root}/#", $"{Root}/+/+", $"{Root}/state/+", $"{Root}/will/#", $"{Root}/command/#", Random.Pick(_commands));
        var filter = new MqttFilter(text, Random.Pick(0, 1, 1, 2, 2));
        return !device.Hello.IsVersion5 ? filter : filter with
        {
            NoLocal = device.SkipsOwn,
            RetainAsPublished = device.KeepsRetainFlag,
            RetainHandling = device.KeepsRetainFlag ? MqttFilter.NeverRetained : Random.Next(3),
        };
    }
}
