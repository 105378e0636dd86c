using System.Text;
using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Mqtt;

/// <summary>
/// Connections break in the moment in which their server crashes, or in which all others pause. Or devices end their sessions by a clean start then.
/// Each will must reach a session once, and be retained. Other faults would add repetitions, so a world has this workload only if it is named.
/// </summary>
public sealed class MqttWillsWorkload(World world) : Workload(world)
{
    private const int DevicesPerRound = 12;

    /// <summary>Seconds. No world lasts as long, so only the end of its session publishes such a will.</summary>
    private const int EndlessDelay = 1_000_000;

    private readonly List<MqttMessage> _wills = [];

    public override double Share => 0;

    public override bool Fits => World.Sites is [{ Servers.Count: 3 }] && World.Slowness == 1;

    public override void Configure() => MqttSite.TurnOn(this, World.Main);

    public override async Task RunAsync()
    {
        // The streams of MQTT get a replica on each server that is there when the first device comes.
        await World.WaitAsync(10);
        var watcher = new MqttClient(World, NewClientName("watcher"));
        await ReadAsync(watcher, expectedCount: 0);
        for (var round = 0; await PauseAsync(1); round++)
        {
            await BreakConnectionsAsync(Random.Pick(World.Main.Servers), crashes: round % 2 == 1, comeBack: round % 4 is 1 or 2);
            await World.WaitAsync(10);
        }

        // A repetition would have come by then.
        await World.WaitAsync(40);
        var sent = await ReadAsync(watcher, _wills.Count);
        Check(_wills, sent, "mqtt will in a fault");
        var retained = _wills.FindAll(static will => will.IsRetained);
        Check(retained, await ReadAsync(new MqttClient(World, NewClientName("reader")), retained.Count), "retained mqtt will in a fault");
    }

    private async Task BreakConnectionsAsync(Server server, bool crashes, bool comeBack)
    {
        var struck = crashes ? [server] : World.Main.Servers.FindAll(other => other != server);
        if (!Step($"breaks connections at {server}, and {(crashes ? "kills it" : "pauses the others")}") || !struck.TrueForAll(static one => one.TryHold()))
        {
            return;
        }

        var (delay, connections) = (comeBack ? EndlessDelay : Random.Pick(0, 0, 1), new List<MqttConnection>());
        while (connections.Count < DevicesPerRound)
        {
            connections.Add(await ConnectDeviceAsync(server, delay));
        }

        // The wills are at different steps when the fault comes.
        foreach (var connection in connections)
        {
            connection.End(Ending.Crash);
            await World.WaitAsync(0.002 * Random.NextDouble());
        }

        await World.WaitAsync(comeBack ? 1 : delay);
        var returning = comeBack ? connections.ConvertAll(static connection => connection.Hello with { Will = null, SessionExpiry = 0 }) : [];
        foreach (var hello in returning)
        {
            await new MqttClient(World, hello.ClientId).DialAsync(server, () => hello);
            await World.WaitAsync(0.002 * Random.NextDouble());
        }

        if (crashes)
        {
            await server.Machine.KillAsync();
        }
        else
        {
            struck.ForEach(static one => one.Machine.SetPaused(true));
            await World.WaitAsync(Random.Pick(7, 12, 25));
            struck.ForEach(static one => one.Machine.SetPaused(false));
        }

        struck.ForEach(static one => one.Release());
        foreach (var hello in returning)
        {
            // The fault may have come before the first try has ended the session.
            var device = new MqttClient(World, hello.ClientId);
            await ConnectAsync(device, server, _ => hello);
            device.Connection!.End(Ending.Goodbye);
        }
    }

    private async Task<MqttConnection> ConnectDeviceAsync(Server server, int delay)
    {
        var device = new MqttClient(World, NewClientName("device"));
        await ConnectAsync(device, server, hello => hello with
        {
            // A CONNECT that has failed may have left its will too, so each try has a topic of its own.
            Will = new($"{Name}/{NewClientName("will")}", Encoding.ASCII.GetBytes(device.Name), Random.Pick(1, 2), IsRetained: Random.Chance(0.5))
            {
                Properties = [new(PropertyKind.WillDelay, delay)],
            },
            SessionExpiry = delay > 0 ? MqttHello.Forever : Random.Pick(0u, MqttHello.Forever),
        });
        _wills.Add(device.Connection!.Hello.Will!);
        return device.Connection;
    }

    /// <summary>Connects a lasting session, and returns the topics that it gets.</summary>
    private async Task<List<string>> ReadAsync(MqttClient reader, int expectedCount)
    {
        var topics = new List<string>();
        reader.Received = message => topics.AddRange(_wills.Select(static will => will.Topic).Where(topic => topic == message.Topic));
        await ConnectAsync(reader, World.Main.Servers[0], static hello => hello with { SessionExpiry = MqttHello.Forever });
        var isSubscribed = reader.Connection!.IsSessionPresent;
        if (!isSubscribed)
        {
            reader.Subscribe(new MqttFilter($"{Name}/#", Qos: 1), identifier: 0, _ => isSubscribed = true);
        }

        await World.EventuallyAsync(() => Task.FromResult(isSubscribed && topics.Count >= expectedCount));
        await World.WaitAsync(1);
        reader.Connection?.End(Ending.Goodbye);
        return topics;
    }

    private async Task ConnectAsync(MqttClient client, Server server, Func<MqttHello, MqttHello> complete)
    {
        var isConnected = await World.EventuallyAsync(async () =>
        {
            var accepted = new TaskCompletionSource();
            client.Accepted = _ => accepted.SetResult();
            if (await client.DialAsync(server, () => complete(new MqttHello(client.Name, World.Accounts[0].Owner, IsVersion5: true))) is { } connection)
            {
                await Task.WhenAny(accepted.Task, connection.Ended);
            }

            return client.Connection is not null;
        });
        if (!isConnected)
        {
            throw new StuckException("mqtt device: cannot connect between faults", $"{client.Name} at {server}");
        }
    }

    private void Check(List<MqttMessage> wills, List<string> topics, string kind)
    {
        foreach (var will in wills)
        {
            if (topics.Count(topic => topic == will.Topic) is not 1 and var count)
            {
                Ledger.Report($"{kind}: {(count == 0 ? "is lost" : "is stored twice")}", $"{will}");
            }

            Ledger.Count("mqtt: wills that meet a fault");
        }
    }
}
