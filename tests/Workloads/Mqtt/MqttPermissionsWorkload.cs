using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Operators;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Mqtt;

/// <summary>Devices whose user may not have some topics, and an operator who changes that user's permissions, mistypes them and puts them back.</summary>
public sealed class MqttPermissionsWorkload(World world) : MqttWorkload(world)
{
    private readonly JsonObject _permissions = [];
    private readonly List<Device> _restricted = [];

    /// <summary>The devices that have met a mistyped permission to subscribe.</summary>
    private readonly HashSet<Device> _met = [];

    public override bool Fits => World.HasAccounts;

    public override double Share => 0.25;

    /// <summary>Not the devices that may have had no subscriptions at the moment of a backup.</summary>
    protected override IEnumerable<Device> BackedUp => Fleet.Devices.Where(device => !_met.Contains(device));

    public override Task RunAsync() => Task.WhenAll(base.RunAsync(), EditAsync());

    protected override void AddDevices()
    {
        _permissions["subscribe"] = new JsonObject { ["allow"] = new JsonArray($"{Root}.>"), ["deny"] = new JsonArray($"{Root}.secret.>") };
        _permissions["publish"] = new JsonObject { ["allow"] = new JsonArray($"{Root}.>"), ["deny"] = new JsonArray($"{Root}.locked.>") };
        var login = Fleet.Account.AddUser("valves", _permissions);
        for (var count = Random.Next(2, 5); count > 0; count--)
        {
            var valve = AddDevice("valve", Random.Pick<uint>(0, Post.LongExpiry, MqttHello.Forever, MqttHello.Forever), login: login);
            (valve.Denied, valve.SubscribesAgain) = (new MqttFilter($"{Root}/secret/#", Qos: 0), Random.Chance(0.2));
            valve.Subscriptions.Add(new MqttFilter($"{Root}/{Random.Pick("#", "+/+", "command/+")}", Random.Next(1, 3)));
            _restricted.Add(valve);
        }

        var group = new SharedGroup(Fleet, new MqttFilter($"$share/pumps/{Root}/command/+", Random.Next(1, 3)));
        for (var count = Random.Next(1, 4); count > 0; count--)
        {
            var pump = AddDevice("pump", MqttHello.Forever, login: login, inbox: group.Inbox);
            pump.Publishes = false;
            pump.Subscriptions.Add(group.Filter);
            _restricted.Add(pump);
        }

        AddDevice("controller", MqttHello.Forever).Subscriptions.Add(new MqttFilter($"{Root}/#", Qos: 1));
    }

    protected override void Publish(Device device)
    {
        var kind = Random.Pick("command", "command", "command", "secret", "locked");
        var post = Fleet.Issue(device.Name, device.Site, new MqttMessage($"{Root}/{kind}/{Random.Next(2)}", [], Random.Next(1, 3)));
        if (kind == "locked" && _restricted.Contains(device))
        {
            post.Message.Refuse("its user may not publish there");
        }

        device.Publish(post);
    }

    private async Task EditAsync()
    {
        while (await PauseAsync(7))
        {
            var (right, isTypo, length) = (Random.Pick("subscribe", "subscribe", "publish"), Random.Chance(0.7), Random.Seconds(0.5, 6));
            var (allowed, sleeper) = (_permissions.Block(right).List("allow"), Random.Pick(_restricted));
            if (!Step($"{(isTypo ? "mistypes" : "widens")} the permission to {right} for {length.TotalSeconds:F2} s, while {sleeper.Name} sleeps and wakes"))
            {
                continue;
            }

            sleeper.Line.Leave(Ending.Goodbye, TimeSpan.FromSeconds(0.2) + (length * Random.NextDouble()));
            await World.WaitAsync(0.1);
            var from = World.Now;
            _restricted.ForEach(device => device.Subscriptions.MayBeRefused = isTypo);
            var denied = _permissions.Block(right).List("deny");
            if (isTypo && Random.Chance(0.5))
            {
                // This denial is narrower than any filter, so the subscriptions stay.
                denied.Add($"{Root}.command.0");
            }
            else
            {
                allowed.Clear();
                allowed.Add($"{Root}s.>");
            }

            if (!isTypo)
            {
                allowed.Add($"{Root}.>");
            }

            Fleet.Site.Reload();
            await World.WaitAsync(length, World.StormEnded);
            allowed.Clear();
            allowed.Add($"{Root}.>");
            denied.RemoveRange(1, denied.Count - 1);
            await Task.WhenAll(Fleet.Site.Processes.ToList().Select(ReloadAsync));
            await World.WaitAsync(0.5);
            Tell($"has put the permission to {right} back");
            if (isTypo)
            {
                ExcuseDenied(right, from);
            }
        }
    }

    /// <summary>Excuses what the manual lets a missing permission remove.</summary>
    private void ExcuseDenied(string right, TimeSpan from)
    {
        if (right == "publish")
        {
            Fleet.Devices.ForEach(device => device.Inbox.Excuse("its user may not have had the permission", post => post.Message.AcknowledgedAt is not { } at
                || (at >= from && _restricted.Exists(one => one.Name == post.Message.Publisher))));
        }

        foreach (var device in _restricted)
        {
            device.Subscriptions.MayBeRefused = false;
            if (right != "subscribe" || (!device.WasConnected(from, World.Now) && Fleet.WasSteady(Fleet.Site, from, World.Now)))
            {
                continue;
            }

            // A session that lasts keeps its subscriptions and their messages. A device without one asks again for what it was refused.
            if (!device.IsLasting || !device.Subscriptions.AreSettled)
            {
                _met.Add(device);
                device.Inbox.Excuse("its user had no permission for it");
                device.Subscriptions.Renew(areGone: false);
                device.Subscriptions.Ask();
            }
        }
    }

    /// <summary>Reloads until the server says so, since it may be down, paused or starting, or refuse the file for another operator's mistake.</summary>
    private async Task ReloadAsync(Server server)
    {
        var reloads = 0;
        server.Logged += Count;
        var isDone = await World.EventuallyAsync(async () =>
        {
            // The first line may be about a file that was read before.
            server.Reload();
            await World.WaitAsync(0.2);
            return reloads > 1 || !Fleet.Site.Processes.Contains(server);
        });
        server.Logged -= Count;
        if (!isDone)
        {
            throw new StuckException("reload: of permissions is never applied", $"{server}");
        }

        void Count(string line) => reloads += line.Contains(SiteOperator.Reloaded, StringComparison.Ordinal) ? 1 : 0;
    }
}
