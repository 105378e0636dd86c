using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Mqtt;

/// <summary>
/// Subscriptions begin at each server in the moment in which a topic gets a retained value that is passed on before it is stored. Each must get that value,
/// as a new message or as a retained one. A fault may lose such a value, so a world has this workload only if it is named.
/// </summary>
public sealed class MqttNewValuesWorkload(World world) : Workload(world)
{
    private static readonly byte[] Value = "new"u8.ToArray();

    /// <summary>A user that may publish nothing but answers.</summary>
    private Login? _responder;

    public override double Share => 0;

    public override bool Fits => World.Sites is [{ Servers.Count: 3 }] && World.HasAccounts && World.Slowness == 1;

    private Login Owner => World.Accounts[0].Owner;

    public override void Configure()
    {
        MqttSite.TurnOn(this, World.Main);
        _responder = World.Accounts[0].AddUser("responder", new JsonObject { ["allow_responses"] = true });
        World.Accounts[0].Settings.Block("mappings").Merge(new JsonObject
        {
            ["weighted.*"] = new JsonArray(
                new JsonObject { ["destination"] = "left.$1", ["weight"] = 50 }, new JsonObject { ["destination"] = "right.$1", ["weight"] = 50 }),
            ["first.*"] = "second.$1",
            ["second.*"] = "third.$1",
        });
    }

    public override async Task RunAsync()
    {
        // Each way has a server of its own, so that none gains from what another has set up there.
        var servers = World.Main.Servers;
        var readers = await Task.WhenAll(servers.Select(server => ConnectAsync(server, will: null)));
        var programs = servers.Select(server => Connect(() => [server], Owner, "program")).ToList();
        var device = await ConnectAsync(servers[1], will: null);
        var responder = Connect(() => [servers[0]], _responder!, "responder");
        await CheckDeniedAsync(responder, await ConnectAsync(servers[0], will: null, _responder), programs[0]);
        for (var round = 0; await PauseAsync(0.1); round++)
        {
            var (level, qos, way) = ($"value{round}", Random.Next(2), round % 3);
            var doomed = way == 2 ? await ConnectAsync(servers[2], new MqttMessage($"first/{level}", Value, qos, IsRetained: true)) : null;
            var (symptom, publish) = way switch
            {
                0 => ("of a NATS client", () => programs[0].Publish($"plain.{level}", Value, HeadersOf(qos))),
                1 => ("behind a weighted mapping", () => device.Publish(new(new MqttMessage($"weighted/{level}", Value, qos, IsRetained: true)))),
                _ => ("of a will behind a chain of mappings", (Action)(() => doomed!.Connection!.End(Ending.Crash))),
            };
            if (Step($"sets {level}, {symptom}"))
            {
                await RaceAsync(level, readers, programs[way], publish, $"mqtt retained value {symptom}: is missed by a new subscription");
            }
        }

        await CheckAnswerAsync(responder, programs[0]);
        if (Step($"pauses {servers[0]}") && servers[0].TryHold())
        {
            await CheckSilenceAsync(servers[0], readers[1]);
            servers[0].Release();
        }
    }

    private static Headers HeadersOf(int qos) => [("Nmqtt-Qos", $"{qos}"), ("Nmqtt-Retain", "1")];

    /// <summary>The readers subscribe as the value is sent, or as soon as a watcher at its server has got it.</summary>
    private async Task RaceAsync(string level, MqttClient[] readers, NatsClient watcher, Action publish, string symptom)
    {
        var (seen, served, missing) = (new TaskCompletionSource(), new TaskCompletionSource(), readers.ToList());
        using var watching = watcher.Subscribe($"*.{level}", _ => seen.TrySetResult());
        await World.EventuallyAsync(watcher.FlushAsync);
        publish();
        await World.InTimeAsync(seen.Task, Random.Chance(0.5) ? TimeSpan.FromSeconds(5) : Random.Seconds(0.00001, 0.001));
        foreach (var reader in readers)
        {
            reader.Received = message =>
            {
                if (message.Topic.EndsWith($"/{level}", StringComparison.Ordinal) && missing.Remove(reader) && missing.Count == 0)
                {
                    served.SetResult();
                }
            };
            reader.Subscribe(new MqttFilter($"+/{level}", Random.Next(2)), identifier: 0, static _ => { });
        }

        await World.InTimeAsync(served.Task, TimeSpan.FromSeconds(5));
        missing.ForEach(reader => Ledger.Report(symptom, $"{reader.Name} at {reader.Connection?.Server} lacks {level}"));
        Ledger.Count("mqtt: retained values that meet new subscriptions");
    }

    /// <summary>A server that has announced itself to the others is asked by each of their subscriptions.</summary>
    private async Task CheckDeniedAsync(NatsClient denied, MqttClient deniedDevice, NatsClient watcher)
    {
        using var watching = watcher.Subscribe(
            "$MQTT.server.values.>", _ => Ledger.Report("mqtt retained value that is denied: makes the servers ask each other", denied.Name));
        await World.EventuallyAsync(watcher.FlushAsync);
        await World.EventuallyAsync(denied.FlushAsync);
        foreach (var level in (string[])["plain", "first", "weighted"])
        {
            var answered = new TaskCompletionSource();
            denied.Publish($"{level}.denied", Value, HeadersOf(qos: 0));
            deniedDevice.Publish(new(new MqttMessage($"{level}/denied", Value, Qos: 1, IsRetained: true)) { Answered = _ => answered.SetResult() });
            await World.InTimeAsync(answered.Task, World.Patience);
        }

        await World.EventuallyAsync(denied.FlushAsync);
        await World.EventuallyAsync(watcher.FlushAsync);
    }

    /// <summary>The right to answer a request holds once, so no earlier look at it may use it up.</summary>
    private async Task CheckAnswerAsync(NatsClient responder, NatsClient asker)
    {
        using var serving = responder.Subscribe("question", request => responder.Publish(request.ReplyTo!, Value, HeadersOf(qos: 0)));
        await World.EventuallyAsync(responder.FlushAsync);
        if (await asker.RequestAsync("question", []) is null)
        {
            Ledger.Report("mqtt retained value that answers a request: is denied", responder.Name);
        }
    }

    /// <summary>Only the first subscriptions may wait for a server that is silent, and for new leaders.</summary>
    private async Task CheckSilenceAsync(Server silent, MqttClient reader)
    {
        silent.Machine.SetPaused(true);
        var isQuick = false;
        for (var tries = 0; tries < 10 && !isQuick && reader.Connection is not null; tries++)
        {
            var answered = new TaskCompletionSource();
            reader.Subscribe(new MqttFilter($"silence/{tries}", Qos: 0), identifier: 0, _ => answered.SetResult());
            isQuick = await World.InTimeAsync(answered.Task, TimeSpan.FromSeconds(1));
            await World.InTimeAsync(answered.Task, World.Patience);
        }

        silent.Machine.SetPaused(false);
        if (!isQuick && reader.Connection is not null)
        {
            Ledger.Report("mqtt subscriptions: each waits for a silent server", $"{reader.Name}, while {silent} is paused");
        }
    }

    private async Task<MqttClient> ConnectAsync(Server server, MqttMessage? will, Login? login = null)
    {
        var client = new MqttClient(World, NewClientName("device"));
        await World.EventuallyAsync(async () =>
        {
            await client.DialAsync(server, () => new MqttHello(client.Name, login ?? Owner, IsVersion5: false) { KeepAlive = 0, Will = will });
            await World.WaitAsync(0.3);
            return client.Connection is not null;
        });
        return client;
    }
}
