using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Mqtt;

/// <summary>Devices that publish, come and go. A derived class says which devices there are, what they publish, and what else happens to them.</summary>
public abstract class MqttWorkload(World world) : Workload(world)
{
    /// <summary>A device publishes nothing more while so many of its messages are open.</summary>
    private const int MostOpen = 16;

    protected Fleet Fleet { get; private set; } = null!;

    protected NatsPeer Program { get; private set; } = null!;

    protected string Root => Fleet.Root;

    /// <summary>The devices whose sessions each backup must have.</summary>
    protected virtual IEnumerable<Device> BackedUp => Fleet.Devices;

    public override void Configure()
    {
        var home = DrawHome();
        Fleet = new Fleet(this, home, Random.Pick(World.Accounts));
        MqttSite.TurnOn(this, Fleet.Site);
        Tell($"has its devices at {Fleet.Site} in {Fleet.Account}");
        AddDevices();
        foreach (var device in Fleet.Devices)
        {
            Tell($"{device.Name} at {device.Site}: {device.Hello}; {string.Join("; ", device.Subscriptions.All.Select(static one => one.Filter))}");
        }
    }

    public override async Task SetUpAsync()
    {
        Program = new NatsPeer(Fleet);
        Fleet.Devices.ForEach(static device => device.Line.Start());
        if (!await World.EventuallyAsync(() => Task.FromResult(Fleet.Devices.TrueForAll(static device => device.IsReady))))
        {
            throw new StuckException("mqtt device: cannot connect to a new site", $"{Fleet.Devices.Find(static device => !device.IsReady)?.Line}");
        }

        if (Fleet.Site.Settings.ContainsKey("jetstream"))
        {
            await MqttSite.CheckReplicasAsync(Fleet);
        }
    }

    public override async Task RunAsync()
    {
        // The last server has only just been started.
        Fleet.ReadyAt = World.Now + TimeSpan.FromSeconds(1);
        Fleet.Site.BackupBegins += OnBackupBegins;
        await World.WaitAsync(1);
        await Task.WhenAll(PublishAsync(Random.Pick(0.08, 0.15, 0.4)), StirAsync(Random.Pick(0.5, 1, 3)), Fleet.Retained.WatchAsync());
        Fleet.Site.BackupBegins -= OnBackupBegins;
        Fleet.Devices.ForEach(static device => device.Client.HoldAcks(isHolding: false));
    }

    public override async Task SettleAsync()
    {
        await Task.WhenAll(Fleet.Devices.Select(SettleAsync));
        await Fleet.Retained.AuditAsync();

        // One more message for each device, which a subscription that has been lost would miss.
        Fleet.Devices.ForEach(PublishAny);
        await Task.WhenAll(Fleet.Devices.Select(SettleAsync));
        Fleet.Devices.ForEach(static device => device.CheckPassing());
        Fleet.Wills.Check();
        Forgive();
    }

    public override async Task CheckRestoredAsync(RestoredBackup backup)
    {
        if (backup.Original == Fleet.Site)
        {
            await new RestoredSessions(Fleet, backup).CheckAsync(BackedUp);
            await Fleet.Retained.AuditAsync(backup);
        }
    }

    /// <summary>Draws the site of most of the devices.</summary>
    protected virtual Site DrawHome() => Random.Chance(0.6) ? World.Sites.MaxBy(static site => site.Processes.Count)! : Random.Pick(World.Sites);

    protected abstract void AddDevices();

    /// <summary>Publishes one message of a device that is connected.</summary>
    protected abstract void Publish(Device device);

    /// <summary>Draws what a device does next.</summary>
    protected virtual (string Action, Action Take) DrawAction(Device device)
    {
        var (absence, isVersion5) = (Random.Seconds(0.01, 8 * World.Slowness), device.Hello.IsVersion5);
        var ending = Random.Pick(Ending.Goodbye, Ending.Goodbye, Ending.Crash, Ending.Forsaken, isVersion5 ? Ending.GoodbyeWithWill : Ending.Crash);
        return Random.Chance(0.2) ? (device.Client.IsHoldingAcks ? "acknowledges again" : "stops acknowledging", ToggleAcks)
            : ending == Ending.Forsaken ? ("connects a second time", () => device.Line.Leave(ending, TimeSpan.Zero))
            : ($"ends with {ending} for {absence.TotalSeconds:F2} s", () => device.Line.Leave(ending, absence));

        void ToggleAcks() => device.Client.HoldAcks(!device.Client.IsHoldingAcks && World.IsStorming);
    }

    /// <summary>The symptom of a device that will never be rid of its messages, where that shows before it is overdue; null for any other.</summary>
    protected virtual string? FindStuck(Device device) => null;

    /// <summary>Excuses messages for reasons that show only afterwards. Nothing more is published.</summary>
    protected virtual void Forgive()
    {
    }

    protected Device AddDevice(string role, uint sessionExpiry, Site? site = null, Inbox? inbox = null, Login? login = null)
    {
        var (name, isVersion5) = (NewClientName(role), Random.Chance(0.5) || sessionExpiry is not (0 or MqttHello.Forever));
        var id = Random.Pick(name, name, name, $"{name} *.>/ü", name.PadRight(Random.Pick(255, 256, 2000), '-'));
        var hello = new MqttHello(id, login ?? Fleet.Account.Owner, isVersion5)
        {
            SessionExpiry = sessionExpiry,
            KeepAlive = Random.Pick(0, 1, 2, 2, 5, 60) * World.Slowness,
            ReceiveMaximum = Random.Pick(1, 3, 20, ushort.MaxValue),
            Aliases = Random.Pick(0, 2, 64),
        };
        Fleet.Devices.Add(new Device(Fleet, site ?? Fleet.Site, name, hello, inbox));
        return Fleet.Devices[^1];
    }

    /// <summary>Publishes a message of a device, with properties where it can have some.</summary>
    protected void Publish(Device device, string topic, int qos, int size, bool isRetained = false)
    {
        var properties = device.Hello.IsVersion5 && Random.Chance(0.4) ? Properties.Draw(Random, $"{Root}-answers") : [];
        device.Publish(Fleet.Issue(device.Name, device.Site, new MqttMessage(topic, [], qos, isRetained) { Properties = properties }, size));
    }

    private void PublishAny(Device device)
    {
        if (device is { Publishes: true, Client: { Connection: not null, Open.Count: < MostOpen } })
        {
            Publish(device);
        }
    }

    private async Task PublishAsync(double pause)
    {
        var publishers = Fleet.Devices.FindAll(static device => device.Publishes);
        while (await PauseAsync(pause))
        {
            var device = Random.Pick(publishers);
            for (var count = Random.Chance(0.05) ? Random.Next(2, 8) : 1; count > 0; count--)
            {
                PublishAny(device);
            }
        }
    }

    /// <summary>Has devices act, often in the very moment in which others publish.</summary>
    private async Task StirAsync(double pause)
    {
        while (await PauseAsync(pause))
        {
            var device = Random.Pick(Fleet.Devices);
            var ((action, take), span) = (DrawAction(device), Random.Chance(0.7) ? Random.Seconds(0.0002, 0.002) : TimeSpan.Zero);
            if (device.Client.Connection is not null && Step($"{device.Name} {action}"))
            {
                var flurry = FlurryAsync(span > TimeSpan.Zero ? 5 : 0, span);
                await WaitExactlyAsync(span / 2);
                take();
                await flurry;
            }
        }
    }

    private void OnBackupBegins() => Detach(FlurryAsync(40, Random.Seconds(0.03, 0.3)));

    private async Task FlurryAsync(int count, TimeSpan span)
    {
        var publishers = Fleet.Devices.FindAll(static device => device.Publishes);
        for (var number = 0; number < count && World.IsStorming; number++)
        {
            PublishAny(publishers[number % publishers.Count]);
            await WaitExactlyAsync(span / count);
        }
    }

    /// <summary>A delay of the runtime counts whole milliseconds, and a line between two servers is shorter.</summary>
    private Task<bool> WaitExactlyAsync(TimeSpan time) => World.InTimeAsync(new TaskCompletionSource().Task, time);

    /// <summary>Waits until a device is back, and rid of its messages and its former connections.</summary>
    private async Task SettleAsync(Device device)
    {
        await World.EventuallyAsync(() => Task.FromResult(FindUnsettled(device) is null || FindStuck(device) is not null));
        if ((FindStuck(device) ?? FindUnsettled(device)) is { } symptom)
        {
            Ledger.Report(symptom, $"{device.Line}; {device.Hello}; its first open message: {device.Client.Open.FirstOrDefault()?.Message}");
            device.TakeNewId();
            device.Publishes = false;
        }
    }

    private static string? FindUnsettled(Device device) =>
        device.Client.Connection is null && device.Line.Connections.TakeLast(3).All(static one => one.AcceptedAt is null)
            ? "mqtt device: can never connect again"
        : device.Client.Open.Count > 0 ? "mqtt device: is never acknowledged"
        : !device.IsReady ? "mqtt device: never stays connected with its subscriptions"
        : device.Line.Connections.Exists(one => one is { Ending: Ending.Forsaken, IsSocketOpen: true } && one.Hello.ClientId == device.Hello.ClientId)
            ? "mqtt device: stays connected twice"
        : null;
}
