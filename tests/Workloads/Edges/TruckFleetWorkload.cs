using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Edges;

/// <summary>
/// Alike trucks that make some trips and are switched off in between. They lose their connection and get other settings, and the hub is full at times.
/// Until the end it refuses their photos, and has for their logs only a subscriber, or a stream without room. Only the hub has an operator: each outbox must
/// empty by itself, and the hub must have each message once.
/// </summary>
public sealed class TruckFleetWorkload(World world) : Workload(world)
{
    private const string Stream = "FLEET";
    private const string FullStream = "LOGS";
    private const string Outbox = "$FORWARD";
    private const string Logs = "fleet.*.log";
    private const int LargestAtFirst = 1000;

    /// <summary>A truck waits so long for a stream to take a subject or a message.</summary>
    private const int SecondsUntilAside = 60;

    /// <summary>Longer than the duplicate window, so that an outage can outlast it.</summary>
    private static readonly TimeSpan TripTime = TimeSpan.FromMinutes(4);

    private readonly JsonObject _config = new()
    {
        ["name"] = Stream,
        ["subjects"] = new JsonArray("fleet.*.position", "fleet.*.debug"),
        ["discard"] = "new",
        ["max_msgs"] = 5,
        ["max_msg_size"] = LargestAtFirst,
    };

    private RelayedStream _hub = null!;

    public override bool Fits => World.Options.Trucks > 0;

    public override double Share => 1;

    private Account Account => World.Accounts[0];

    public override void Configure()
    {
        foreach (var truck in World.Leaves)
        {
            truck.RemoteOf(Account)["forward"] = new JsonObject { ["subjects"] = SubjectsOf(truck, withDebug: true) };
        }
    }

    public override async Task SetUpAsync()
    {
        _hub = new RelayedStream(this, World.Main, Account, Stream, Ledger.Open("fleet", Stream, Account, Promise.Once));
        _hub.Owner.Nats.Subscribe(Logs, _ => Ledger.Count("fleet: logs that a subscriber has heard"));
        await _hub.Owner.CreateStreamAsync(_config);
        await _hub.Owner.CreateStreamAsync(new JsonObject
        {
            ["name"] = FullStream,
            ["subjects"] = World.Leaves.Where(static (_, place) => place % 2 == 0).Select(LogOf).ToJson(),
            ["discard"] = "new",
            ["max_bytes"] = 1,
        });
    }

    public override Task RunAsync() => Task.WhenAll([MakeRoomAsync(), .. World.Leaves.Select(LiveAsync)]);

    public override async Task SettleAsync()
    {
        _config["max_msgs"] = -1;
        await _hub.Owner.RequireAsync($"STREAM.UPDATE.{Stream}", _config);
        await World.WaitAsync(SecondsUntilAside);
        if (!await World.EventuallyAsync(HasAllThatCanPassAsync))
        {
            Ledger.Report("fleet: messages wait behind one that the hub refuses", $"{_hub.Destination.Missing.Count(one => !_hub.Has(one))} are missing");
        }

        await _hub.Owner.RequireAsync($"STREAM.DELETE.{FullStream}");
        (_config["max_msg_size"], _config["subjects"]) = (-1, new JsonArray("fleet.>"));
        await _hub.Owner.RequireAsync($"STREAM.UPDATE.{Stream}", _config);
        await Task.WhenAll(World.Leaves.Select(AwaitEmptyAsync));
        await _hub.ReadOnAsync();
        _hub.Judge();
    }

    private static JsonArray SubjectsOf(Site truck, bool withDebug) =>
        withDebug ? new($"fleet.{truck}.position", LogOf(truck), $"fleet.{truck}.debug") : new($"fleet.{truck}.position", LogOf(truck));

    private static string LogOf(Site truck) => $"fleet.{truck}.log";

    private static bool CanPass(Message message) => message.Payload.Length <= LargestAtFirst && !message.Subject.EndsWith(".log", StringComparison.Ordinal);

    private async Task<bool> HasAllThatCanPassAsync()
    {
        await _hub.ReadOnAsync();
        return _hub.Destination.Missing.All(message => _hub.Has(message) || !CanPass(message));
    }

    private async Task AwaitEmptyAsync(Site truck)
    {
        var observer = ConnectJetStream(truck, Account.Owner, "observer");
        if (!await World.EventuallyAsync(async () => (long?)(await observer.CallAsync($"STREAM.INFO.{Outbox}"))["state"]?["messages"] == 0))
        {
            Ledger.Report("fleet: a truck needs a person", $"{truck} has {(await observer.CallAsync($"STREAM.INFO.{Outbox}"))["state"]}");
        }
    }

    private async Task MakeRoomAsync()
    {
        while (await World.WaitAsync(World.Storm / 8, World.StormEnded))
        {
            _config["max_msgs"] = Math.Max((int)_config["max_msgs"]!, _hub.Destination.Invited.Count() + Random.Next(10 * World.Leaves.Count));
            Tell($"raises max_msgs of {Stream} to {_config["max_msgs"]}");
            await _hub.Owner.RequireAsync($"STREAM.UPDATE.{Stream}", _config);
        }
    }

    /// <summary>In a week a truck makes about one trip a day.</summary>
    private async Task LiveAsync(Site truck)
    {
        var server = truck.Servers[0];
        while (World.IsStorming)
        {
            using (var trip = CancellationTokenSource.CreateLinkedTokenSource(World.StormEnded))
            {
                Task[] work = [PublishAsync(truck, trip.Token), DisturbAsync(truck, trip.Token)];
                await World.WaitAsync(TripTime, World.StormEnded);
                End(trip);
                await Task.WhenAll(work);
            }

            var rest = World.Storm * Random.NextDouble() * 2 / 7;
            if (World.IsStorming && Step($"switches {truck} off for {rest.TotalSeconds:F0} s") && server.TryHold())
            {
                await server.Machine.CutPowerAsync();
                await World.WaitAsync(rest, World.StormEnded);
                server.Release();
            }
        }

        // Cancels on the world's own thread, which CancelAsync would leave.
        static void End(CancellationTokenSource trip) => trip.Cancel();
    }

    /// <summary>Uses few ids, so that each comes again after the duplicate window.</summary>
    private async Task PublishAsync(Site truck, CancellationToken end)
    {
        var device = Connect(truck, Account.Owner, "device");
        while (await World.WaitAsync(Random.Seconds(0.5, 30), end))
        {
            var stored = truck.RemoteOf(Account)["forward"]!["subjects"]!.AsArray().Select(static one => (string)one!).Except([LogOf(truck)]).ToList();
            var subject = Random.Chance(0.05) ? LogOf(truck) : Random.Pick(stored);
            var message = Ledger.Issue(device.Name, Account, subject, Random.Chance(0.08) ? 2 * LargestAtFirst : 100);
            _hub.Destination.Allow(message);
            var answer = new ApiAnswer(await device.RequestAsync(subject, message.Payload, Random.Chance(0.3) ? [(JetStreamClient.MessageId, subject)] : null));
            if (answer.IsSuccess && (string?)answer["stream"] == Outbox && answer["duplicate"] is null)
            {
                _hub.Destination.Expect(message);
                message.Acknowledge($"{answer}");
                Ledger.Count(message.Payload.Length > LargestAtFirst ? "fleet: photos" : "fleet: small messages");
            }
        }

        await device.CloseAsync();
    }

    /// <summary>Cuts the connection, and reloads the settings while messages wait.</summary>
    private async Task DisturbAsync(Site truck, CancellationToken end)
    {
        var (machine, hub) = (truck.Servers[0].Machine, World.Main.Servers[0].Machine);
        while (await World.WaitAsync(Random.Seconds(5, 100), end))
        {
            var outage = Random.Seconds(2, 200);
            var forward = new JsonObject
            {
                ["subjects"] = SubjectsOf(truck, withDebug: Random.Chance(0.5)),
                ["name"] = Random.Pick("", "", "centre", "office"),
                ["max_in_flight"] = Random.Pick(2, 256, 256),
            };
            if (Step($"cuts {truck} off for {outage.TotalSeconds:F0} s, and gives it the forward {forward.ToJsonString()}"))
            {
                World.Stage.SetCut(machine, hub, isCut: true);
                await World.WaitAsync(outage / 2, end);
                truck.RemoteOf(Account)["forward"] = forward;
                truck.Reload();
                await World.WaitAsync(outage / 2, end);
                World.Stage.SetCut(machine, hub, isCut: false);
                Ledger.Count("fleet: outages with a reload");
            }
        }
    }
}
