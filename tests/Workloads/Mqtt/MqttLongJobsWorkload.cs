using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Mqtt;

/// <summary>
/// Clients that take long over a message while more than <c>max_waiting</c> are behind it. One that is in time loses nothing, and none holds the log for
/// ever. So low a limit would drop the messages of other workloads, so a world has this one only if it is named.
/// </summary>
public sealed class MqttLongJobsWorkload(World world) : Workload(world)
{
    private const int MaxWaiting = 20;

    private MqttClient _publisher = null!;
    private JetStreamClient _operator = null!;

    public override double Share => 0;

    public override bool Fits => World.Sites.Count == 1 && World.Slowness == 1;

    /// <summary>The checks count the clients that the server disconnects, and the seconds until then. A store that refuses ends connections too.</summary>
    public override bool NeedsCalm => true;

    public override void Configure()
    {
        World.Main.Settings.Block("mqtt")["max_waiting"] = MaxWaiting;
        World.Main.Processes.ForEach(static server => server.Settings.Block("mqtt")["listen"] = server.ListenOf(Port.Mqtt));
    }

    public override async Task RunAsync()
    {
        (_publisher, _operator) = ((await ConnectAsync()).Client, ConnectJetStream(World.Main, World.Accounts[0].Owner, "operator"));
        await Task.WhenAll(
            TakeOverFromHungAsync(), HandOnTwiceAsync(), WorkAloneAsync(), StayBehindAloneAsync(), EndEachConnectionAsync(),
            HelpLateAsync("first"), HelpLateAsync("second"), HangInTurnAsync(), FallBehindTwiceAsync(), JoinFullAsync(),
            AddFiltersAsync("waiting", window: 1), AddFiltersAsync("passed", window: 10), SubscribeToOldAsync(), SubscribeAgainAsync(), ComeAndGoAsync(),
            FallBehindSteadilyAsync("slow", "slow"), FallBehindSteadilyAsync("slower", "$share/workers/slower"), SaveOftenAsync(), CatchUpAsync(),
            LetExpireAsync());
        Ledger.Count("mqtt: long jobs beyond max_waiting");
    }

    private static void FinishJob(Worker worker)
    {
        worker.Client.HoldAcks(false);
        worker.Client.HoldAcks(true);
    }

    /// <summary>The job of a member that hangs has to wait until the other has finished its own.</summary>
    private async Task TakeOverFromHungAsync()
    {
        var (hung, healthy, seconds) = (await JoinAsync("hung"), await JoinAsync("hung"), Random.Next(24, 30));
        await PublishAsync("hung", 3 * MaxWaiting);
        for (var jobs = 0; jobs < 4; jobs++)
        {
            await World.WaitAsync(seconds);
            FinishJob(healthy);
        }

        Check(!hung.IsConnected, "mqtt member that hangs: stays connected");
        await FinishAsync(healthy, 3 * MaxWaiting, "mqtt member that takes over from one that hangs");
    }

    /// <summary>Two members leave in the middle of a job, as when their servers restart in turn.</summary>
    private async Task HandOnTwiceAsync()
    {
        var holder = await BeginPassedJobAsync("rolling");
        foreach (var seconds in (int[])[Random.Next(10, 25), Random.Next(20, 25)])
        {
            var next = await JoinAsync("rolling");
            await World.WaitAsync(seconds);
            holder.Leave();
            holder = next;
        }

        await JoinAsync("rolling");
        await World.WaitAsync(Random.Next(25, 30));
        await FinishAsync(holder, 1, "mqtt member that is the third to have a job");
    }

    /// <summary>The shared subscription would end with the connection of its only member.</summary>
    private async Task WorkAloneAsync()
    {
        var worker = await JoinAsync("alone");
        await PublishAsync("alone", MaxWaiting + 2);
        await World.WaitAsync(Random.Next(40, 100));
        await FinishAsync(worker, 1 + (MaxWaiting * 9 / 10), "mqtt member that is alone with too many messages");
    }

    private async Task StayBehindAloneAsync()
    {
        var worker = await BeginPassedJobAsync("behind");
        await PublishAsync("behind", MaxWaiting / 2);
        await World.WaitAsync(90);
        Check(await CountInLogAsync("behind") <= MaxWaiting / 2, "mqtt member that is alone with a job that others have passed: holds the log");
        await FinishAsync(worker, 1 + (MaxWaiting / 2), "mqtt member that is alone with a job that others have passed");
    }

    /// <summary>Another member joins only after the time of the only one was up. That one is the first or the second to have the job.</summary>
    private async Task HelpLateAsync(string turn)
    {
        var hung = await BeginPassedJobAsync(turn);
        if (turn == "second")
        {
            var next = await JoinAsync(turn);
            await World.WaitAsync(8);
            hung.Leave();
            hung = next;
        }

        await World.WaitAsync(Random.Next(45, 60));
        var helper = await JoinAsync(turn);
        await World.WaitAsync(35);
        Check(!hung.IsConnected, $"mqtt member that hangs as the {turn} with a job: stays connected");
        await FinishAsync(helper, 1, $"mqtt member that joins late, when the {turn} with a job hangs");
    }

    /// <summary>Each server counts the time, but only the first to find it over acts.</summary>
    private async Task HangInTurnAsync()
    {
        Worker[] workers = [await BeginPassedJobAsync("poison"), await JoinAsync("poison"), await JoinAsync("poison"), await JoinAsync("poison")];
        await World.WaitAsync(95);
        Check(await CountInLogAsync("poison") == 0, "mqtt message that makes each member hang: holds the log");
        Check(workers.Count(static one => !one.IsConnected) == 2, "mqtt message that makes each member hang: does not disconnect exactly two");
    }

    /// <summary>The first server to drop messages brings the others within the limit before they find the time over.</summary>
    private async Task FallBehindTwiceAsync()
    {
        await JoinAsync("twice");
        await PublishAsync("twice", MaxWaiting + 2);
        await World.WaitAsync(Random.Seconds(45, 50).TotalSeconds);
        await PublishAsync("twice", MaxWaiting / 2);
        await World.WaitAsync(55);
        Check(await CountInLogAsync("twice") <= MaxWaiting, "mqtt member that is alone and late for a second time: holds the log");
    }

    /// <summary>A job that is given up still fills the window of its member.</summary>
    private async Task JoinFullAsync()
    {
        await BeginPassedJobAsync("full");
        await World.WaitAsync(90);
        var helper = await JoinAsync("full");
        await PublishAsync("full", 4);
        await FinishAsync(helper, 4, "mqtt member that joins one whose job is given up");
    }

    /// <summary>No member lives long enough for its time to be up.</summary>
    private async Task EndEachConnectionAsync()
    {
        var holder = await BeginPassedJobAsync("fatal");
        for (var count = 0; count < 16; count++)
        {
            var next = await JoinAsync("fatal");
            await World.WaitAsync(Random.Next(4, 8));
            holder.Leave();
            holder = next;
        }

        Check(await CountInLogAsync("fatal") == 0, "mqtt message that ends each connection: holds the log");
        holder.Leave();
    }

    /// <summary>The later messages come by a filter that is neither the oldest nor the newest.</summary>
    private async Task AddFiltersAsync(string name, int window)
    {
        var device = await ConnectAsync(window);
        device.Client.LeavesOpen = message => message.Topic == $"{name}/open";
        await SubscribeAsync(device, $"{name}/open");
        await PublishAsync($"{name}/open", 1);
        await SubscribeAsync(device, $"{name}/later");
        for (var count = 0; count < 30 && device.IsConnected; count++)
        {
            await PublishAsync($"{name}/later", MaxWaiting / 4);
            await SubscribeAsync(device, $"{name}/{count}");
            await World.WaitAsync(2);
        }

        Check(!device.IsConnected, $"mqtt device that keeps adding filters: is not limited in its {name} messages");
    }

    /// <summary>The record of the session never shows more than a few messages since the subscription began.</summary>
    private async Task SubscribeAgainAsync()
    {
        var device = await ConnectAsync(window: 10);
        device.Client.LeavesOpen = static message => message.Topic == "again/open";
        await SubscribeAsync(device, "again/open");
        await PublishAsync("again/open", 1);
        for (var count = 0; count < 50 && device.IsConnected; count++)
        {
            device.Client.Unsubscribe("again/later", static _ => { });
            await SubscribeAsync(device, "again/later");
            await PublishAsync("again/later", MaxWaiting / 4);
            await World.WaitAsync(2);
        }

        Check(!device.IsConnected || await CountInLogAsync("again.later") < 10 * MaxWaiting, "mqtt device that keeps subscribing again: holds the log");
    }

    /// <summary>No connection lasts long enough for its time to be up.</summary>
    private async Task ComeAndGoAsync()
    {
        var device = await ConnectAsync(window: 10, expiry: 600);
        device.Client.LeavesOpen = static message => message.Topic == "sleepy/open";
        await SubscribeAsync(device, "sleepy/+");
        await PublishAsync("sleepy/open", 1);
        for (var count = 0; count < 12; count++)
        {
            await PublishAsync("sleepy/later", MaxWaiting * 3 / 4);
            await World.WaitAsync(7);
            device.Leave();
            await World.WaitAsync(4);
            await DialAsync(device);
        }

        Check(await CountInLogAsync("sleepy.open") == 0, "mqtt device that comes and goes with an open message: holds the log");
    }

    /// <summary>Each message is acknowledged in time, and four times as many arrive.</summary>
    private async Task FallBehindSteadilyAsync(string topic, string filter)
    {
        var worker = await ConnectAsync();
        worker.Client.HoldAcks(true);
        await SubscribeAsync(worker, filter);
        for (var count = 0; count < 30; count++)
        {
            await PublishAsync(topic, 4);
            await World.WaitAsync(4);
            FinishJob(worker);
        }

        Check(await CountInLogAsync(topic) <= 3 * MaxWaiting, $"mqtt subscriber to {filter} that is always too slow: holds the log");
        Check(worker.IsConnected || filter == topic, "mqtt member that is always too slow: is disconnected");
    }

    /// <summary>As a busy session with QoS 2 does, this one saves its record more often than a sweep can count and write.</summary>
    private async Task SaveOftenAsync()
    {
        var device = await ConnectAsync(expiry: 600);
        device.Client.HoldAcks(true);
        await SubscribeAsync(device, "restless");
        for (var count = 0; count < 11 && device.IsConnected; count++)
        {
            await PublishAsync("restless", count == 0 ? 2 * MaxWaiting : 4);
            for (var end = World.Now + TimeSpan.FromSeconds(4); World.Now < end && device.IsConnected; await World.WaitAsync(count < 8 ? 1 : 0))
            {
                await SubscribeAsync(device, "restless");
            }

            FinishJob(device);
        }

        Check(!device.IsConnected, "mqtt device that is too slow and often saves its session: is not limited");
    }

    /// <summary>The burst lasts for several sweeps, and so goes on after the first has found too many messages.</summary>
    private async Task CatchUpAsync()
    {
        var device = await ConnectAsync();
        device.Client.HoldAcks(true);
        await SubscribeAsync(device, "burst");
        for (var count = 0; count < 20; count++)
        {
            await PublishAsync("burst", count < 4 ? MaxWaiting : 0);
            await World.WaitAsync(5);
            FinishJob(device);
        }

        await FinishAsync(device, 4 * MaxWaiting, "mqtt device that slowly catches up");
    }

    /// <summary>Messages that have expired take no room from the one that has not.</summary>
    private async Task LetExpireAsync()
    {
        var device = await ConnectAsync(window: 10, expiry: 600);
        await SubscribeAsync(device, "brief");
        device.Leave();
        await World.WaitAsync(1);
        await PublishAsync("brief", 1);
        await PublishAsync("brief", MaxWaiting - 5, new MqttProperty(PropertyKind.MessageExpiry, 1));
        await World.WaitAsync(70);
        Check(await CountInLogAsync("brief") == 1, "mqtt messages that have expired: stay in the log");
        await PublishAsync("brief", MaxWaiting / 2);
        await World.WaitAsync(10);
        await DialAsync(device);
        await FinishAsync(device, 1 + (MaxWaiting / 2), "mqtt device for which messages have expired");
    }

    /// <summary>The log has the earlier messages of a new filter for other sessions.</summary>
    private async Task SubscribeToOldAsync()
    {
        var device = await ConnectAsync();
        device.Client.HoldAcks(true);
        await SubscribeAsync(device, "job");
        await PublishAsync("job", 2);
        foreach (var topic in (string[])["old/1", "old/2"])
        {
            var other = await ConnectAsync();
            other.Client.HoldAcks(true);
            await SubscribeAsync(other, topic);
            await PublishAsync(topic, MaxWaiting);
        }

        await SubscribeAsync(device, "old/+");
        await World.WaitAsync(60);
        await FinishAsync(device, 2, "mqtt device whose new filter matches earlier messages");
    }

    /// <summary>Returns the only member, which has a job that too many others have passed.</summary>
    private async Task<Worker> BeginPassedJobAsync(string topic)
    {
        var holder = await JoinAsync(topic);
        await PublishAsync(topic, 1);
        var quick = await JoinAsync(topic);
        quick.Client.HoldAcks(false);
        await PublishAsync(topic, 2 * MaxWaiting);
        await World.EventuallyAsync(() => Task.FromResult(quick.Count == 2 * MaxWaiting));
        quick.Leave();
        return holder;
    }

    /// <summary>Lets a client acknowledge all at once. It must still be connected, and get so many messages.</summary>
    private async Task FinishAsync(Worker worker, int count, string role)
    {
        worker.Client.HoldAcks(false);
        await World.WaitAsync(5);
        Check(worker.IsConnected, $"{role}: is disconnected");
        Check(worker.Count >= count, $"{role}: loses messages", $"{worker.Client.Name} has {worker.Count} of {count}");
    }

    private void Check(bool holds, string symptom, string details = "")
    {
        if (!holds)
        {
            Ledger.Report(symptom, details);
        }
    }

    private async Task<int> CountInLogAsync(string subject) =>
        (int?)(await _operator.RequireAsync("STREAM.INFO.$MQTT_log", new JsonObject { ["subjects_filter"] = subject }))["state"]!["subjects"]?[subject] ?? 0;

    private async Task PublishAsync(string topic, int count, params MqttProperty[] properties)
    {
        var answered = 0;
        for (var number = 0; number < count; number++)
        {
            _publisher.Publish(new(new MqttMessage(topic, [], Qos: 1) { Properties = properties }) { Answered = _ => answered++ });
        }

        await World.EventuallyAsync(() => Task.FromResult(answered == count));
    }

    /// <summary>Adds a member that takes one job at a time, and acknowledges none until it is told to.</summary>
    private async Task<Worker> JoinAsync(string topic)
    {
        var worker = await ConnectAsync();
        worker.Client.HoldAcks(true);
        await SubscribeAsync(worker, $"$share/workers/{topic}");
        return worker;
    }

    private async Task SubscribeAsync(Worker worker, string filter)
    {
        if (worker.Client.Connection is { } connection)
        {
            var answered = new TaskCompletionSource();
            worker.Client.Subscribe(new MqttFilter(filter, Qos: 1), identifier: 0, _ => answered.SetResult());
            await World.InTimeAsync(Task.WhenAny(answered.Task, connection.Ended), World.Patience);
        }
    }

    private async Task<Worker> ConnectAsync(int window = 1, uint expiry = 0)
    {
        var name = NewClientName("worker");
        var hello = new MqttHello(name, World.Accounts[0].Owner, IsVersion5: true) { KeepAlive = 0, ReceiveMaximum = window, SessionExpiry = expiry };
        var worker = new Worker(new MqttClient(World, name), hello);
        worker.Client.Received = _ => worker.Count++;
        await DialAsync(worker);
        return worker;
    }

    private async Task DialAsync(Worker worker)
    {
        var server = Random.Pick(World.Main.Processes);
        await World.EventuallyAsync(async () =>
        {
            var connection = await worker.Client.DialAsync(server, () => worker.Hello);
            await World.EventuallyAsync(() => Task.FromResult(worker.IsConnected || connection is not { EndedAt: null }));
            return worker.IsConnected;
        });
    }

    private sealed class Worker(MqttClient client, MqttHello hello)
    {
        public MqttClient Client => client;

        public MqttHello Hello => hello;

        /// <summary>The messages that it has got.</summary>
        public int Count { get; set; }

        public bool IsConnected => client.Connection is not null;

        public void Leave() => client.Connection?.End(Ending.Goodbye);
    }
}
