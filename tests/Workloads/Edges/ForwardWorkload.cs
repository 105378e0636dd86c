using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Edges;

/// <summary>Leaves that store messages and forward them to a stream of the hub, which may be full at times, and may share its subjects.</summary>
public sealed class ForwardWorkload(World world) : Workload(world)
{
    public const string Stream = "TRIPS";
    private const string Cache = "SEEN_TRIPS";

    private readonly List<Truck> _trucks = [];
    private readonly List<Depot> _depots = [];
    private Account _account = null!;
    private RelayedStream _hub = null!;
    private JsonObject _config = null!;
    private bool _hasLimitInDoubt;

    public override bool Fits => World.Leaves.Count > 0;

    /// <summary>Only a slow world outlasts the windows for duplicates.</summary>
    public override double Share => World.Slowness > 1 ? 0.9 : 0.55;

    public override void Configure()
    {
        _account = Random.Pick(World.Accounts);
        var first = Random.Pick(World.Leaves);
        _trucks.AddRange(World.Leaves.Where(leaf => leaf == first || Random.Chance(0.3)).Select(leaf => new Truck(this, leaf, _account)));
    }

    public override async Task SetUpAsync()
    {
        var home = Random.Pick(World.Regions);
        var stored = Ledger.Open("forwarding", Stream, _account, new Promise(Repeats.Never, message => TruckOf(message).OrderKeyOf(message)));
        _hub = new RelayedStream(this, home, _account, Stream, stored);
        _config = new JsonObject
        {
            ["name"] = Stream,
            ["subjects"] = new JsonArray("trips.>"),
            ["num_replicas"] = home.Replicas,
            ["placement"] = home.Placement,
            ["discard"] = "new",
            ["max_msgs"] = Random.Chance(0.5) ? Random.Next(1, 40) : -1,
        };
        Tell($"forwards to {_config.ToJsonString()} at {home} in {_account}");
        await Task.WhenAll([_hub.Owner.CreateStreamAsync(_config), .. _trucks.Select(truck => truck.SetUpAsync(_hub))]);
        foreach (var (truck, depot) in _trucks.SelectMany(truck => World.Leaves.Except([truck.Site]).Select(depot => (truck, depot))))
        {
            if (Random.Chance(0.5) && Step($"has {depot} keep the messages of {truck.Site}"))
            {
                _depots.Add(new Depot(depot, truck, ConnectJetStream(depot, _account.Owner, "depot"), IsInMemory: Random.Chance(0.5)));
                await _depots[^1].Client.CreateStreamAsync(new JsonObject
                {
                    ["name"] = _depots[^1].Stream,
                    ["subjects"] = new JsonArray($"trips.{truck.Site}.>"),
                    ["storage"] = _depots[^1].IsInMemory ? "memory" : "file",
                });
            }
        }
    }

    public override Task RunAsync() => Task.WhenAll(
    [
        _hub.WatchAsync(), MakeRoomAsync(), .. _trucks.Select(static truck => truck.RunAsync()),
        new LostAcks(this, _trucks[0].Site, _hub.Owner.Nats).RunAsync(),
    ]);

    public override async Task SettleAsync()
    {
        if ((int)_config["max_msgs"]! > 0)
        {
            // An update that got no answer may still be on its way, and must not come after the last.
            await World.WaitAsync(_hasLimitInDoubt ? 20 : 0);
            _config["max_msgs"] = -1;
            await _hub.Owner.RequireAsync($"STREAM.UPDATE.{Stream}", _config);
        }

        await Task.WhenAll(_trucks.Select(static truck => truck.SettleAsync()));
        await _hub.ReadOnAsync();

        // A leaf cannot find its own messages among those that came another way, so it may send them twice.
        var shared = _hub.Stored.Where(static stored => !IsForwarded(stored)).Select(static stored => stored.Subject).ToHashSet(StringComparer.Ordinal);
        _hub.Destination.Invited.Where(message => shared.Contains(message.Subject)).ToList().ForEach(_hub.Destination.AllowRepeat);
        foreach (var stored in _hub.Stored)
        {
            if (Ledger.Find(stored.Payload) is { } message && stored.Headers[Truck.NameHeader] != message.Name)
            {
                _hub.Destination.Report("loses a header", message);
            }
        }

        _hub.Judge();
    }

    public override Task CheckRestoredAsync(RestoredBackup backup) =>
        Task.WhenAll([_hub.CheckRestoredAsync(backup), .. _trucks.Select(truck => truck.CheckRestoredAsync(backup))]);

    /// <summary>Whether it has a leaf's id, which has three parts.</summary>
    private static bool IsForwarded(StoredMessage stored) => stored.Headers[JetStreamClient.MessageId]?.Split('.').Length == 3;

    private Truck TruckOf(Message message) => _trucks.Single(truck => message.Subject.Split('.')[1] == truck.Site.Name);

    /// <summary>Only ever raises the limit, since a lower one would remove messages.</summary>
    private async Task MakeRoomAsync()
    {
        while ((int)_config["max_msgs"]! is > 0 and var limit && await PauseAsync(6))
        {
            var raised = Math.Max(limit, _hub.Destination.Invited.Count()) + Random.Next(1, 30);
            if (Step($"raises max_msgs of {Stream} to {raised}"))
            {
                _config["max_msgs"] = raised;
                _hasLimitInDoubt |= (await _hub.Owner.CallAsync($"STREAM.UPDATE.{Stream}", _config)).IsPassing;
            }
        }
    }

    /// <summary>A leaf with a stream on the subjects of another leaf's truck.</summary>
    private sealed record Depot(Site Site, Truck Truck, JetStreamClient Client, bool IsInMemory)
    {
        public string Stream => $"{Cache}_{Truck.Site}";
    }
}
