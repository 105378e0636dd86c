using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Edges;

/// <summary>A stream that the clients of all regions use, with a mirror or source in one of them. It moves under traffic and kills.</summary>
public sealed class RegionsWorkload(World world) : Workload(world)
{
    private const string Stream = "PARCELS";
    private const string Copy = "PARCELS_COPY";
    private const string Consumer = "courier";
    private const int MoveInProgress = 10124;

    private static readonly string[] Stages = ["is being copied to", "is held for its handover to", "is given to", "has moved here from"];

    private Account _account = null!;
    private Site _firstHome = null!;
    private JetStreamClient _owner = null!;
    private JsonObject _config = null!;
    private Destination _stored = null!;
    private Destination _read = null!;
    private RelayedStream? _copy;
    private (string Stage, Site Site, double Delay, TimeSpan Outage)? _ambush;
    private TimeSpan? _firstMoveAt;

    public override bool Fits => World.Regions.Count > 1;

    public override double Share => 0.6;

    private bool Keeps => (string?)_config["retention"] == "limits";

    public override async Task SetUpAsync()
    {
        (_account, _firstHome) = (Random.Pick(World.Accounts), Random.Pick(World.Regions));
        _stored = Ledger.Open("stream of a region", Stream, _account, Promise.OnceInOrder);
        _read = Ledger.Open("consumer of a region", $"{Stream}.{Consumer}", _account, Promise.AtLeastOnce);
        _owner = ConnectJetStream(Random.Pick(World.Regions), _account.Owner, "owner");
        _config = new JsonObject
        {
            ["name"] = Stream,
            ["subjects"] = new JsonArray("parcels.>"),
            ["retention"] = Random.Pick("limits", "limits", "workqueue", "interest"),
            ["num_replicas"] = World.Regions.Min(static region => region.Replicas),
            ["placement"] = _firstHome.Placement,
            ["duplicate_window"] = JetStreamClient.Nanoseconds(TimeSpan.FromHours(1)),
        };
        Tell($"has {_config.ToJsonString()} in {_account}");
        await _owner.CreateStreamAsync(_config);
        await _owner.CreateConsumerAsync(
            Stream,
            new JsonObject { ["durable_name"] = Consumer, ["ack_policy"] = "explicit", ["ack_wait"] = JetStreamClient.Nanoseconds(Random.Seconds(1, 8)) });
        if (Keeps && Random.Chance(0.7))
        {
            await CreateCopyAsync(Random.Pick(World.Regions), isMirror: Random.Chance(0.6));
        }

        World.Regions.ForEach(region => region.Servers.ForEach(server => server.Logged += ReadLog));
        Detach(ReadAsync(ConnectJetStream(Random.Pick(World.Regions), _account.Owner, "courier")));
    }

    public override Task RunAsync() =>
        Task.WhenAll([MoveAsync(), _copy?.WatchAsync() ?? Task.CompletedTask, .. Enumerable.Range(0, Random.Next(1, 4)).Select(_ => PublishAsync())]);

    public override async Task SettleAsync()
    {
        var askers = World.Regions.ConvertAll(region => ConnectJetStream(region, _account.Owner, "auditor"));
        ApiAnswer[] infos = [];
        if (!await World.EventuallyAsync(async () => IsAtRest(infos = await Task.WhenAll(askers.Select(static one => one.CallAsync($"STREAM.INFO.{Stream}"))))))
        {
            var views = infos.Select(static info => info.IsSuccess ? $"{info["cluster"]?["name"]} {info["move"]?.ToJsonString()}" : $"{info}");
            throw new StuckException("stream of a region: never has one home and no move", string.Join("; ", views));
        }

        await Task.WhenAll(askers.Select(asker => this.RequireWriteAsync(_stored.Kind, () => PublishOneAsync(asker))));
        await _read.DrainAsync();
        if (Keeps)
        {
            await _owner.ReadIntoAsync(Stream, _stored);
        }
        else
        {
            _stored.Waive();
            if (!await World.EventuallyAsync(async () => (long?)(await _owner.CallAsync($"STREAM.INFO.{Stream}"))["state"]?["messages"] == 0))
            {
                Ledger.Report("stream of a region: keeps acknowledged messages", $"{Stream}: {(await _owner.CallAsync($"STREAM.INFO.{Stream}"))["state"]}");
            }
        }

        if (_copy is not null)
        {
            await _copy.AwaitOwedAsync();
            _copy.Judge();
        }
    }

    public override async Task CheckRestoredAsync(RestoredBackup backup)
    {
        await (_copy?.CheckRestoredAsync(backup) ?? Task.CompletedTask);
        if (backup.Original == _firstHome && !(_firstMoveAt <= backup.EndedAt))
        {
            var auditor = ConnectJetStream(backup.Copy, _account.Owner, "auditor");
            await auditor.ReadIntoAsync(Stream, (Keeps ? _stored : _read).InBackup(backup));
            await auditor.Nats.CloseAsync();
        }
    }

    private static bool IsAtRest(ApiAnswer[] infos) =>
        Array.TrueForAll(infos, info => info.IsSuccess && info["move"] is null && (string?)info["cluster"]?["name"] == (string?)infos[0]["cluster"]?["name"]);

    private Task<ApiAnswer> CreateCopyAsync(Site site, bool isMirror)
    {
        var copied = Ledger.Open(isMirror ? "mirror in a region" : "source in a region", Copy, _account, Promise.OnceInOrder);
        _copy = new RelayedStream(this, site, _account, Copy, copied);
        var config = new JsonObject { ["name"] = Copy, ["num_replicas"] = site.Replicas, ["placement"] = site.Placement };
        var origin = new JsonObject { ["name"] = Stream };
        config[isMirror ? "mirror" : "sources"] = isMirror ? origin : new JsonArray(origin);
        Tell($"has {config.ToJsonString()}");
        return _copy.Owner.CreateStreamAsync(config);
    }

    private async Task PublishAsync()
    {
        var publisher = ConnectJetStream(Random.Pick(World.Sites.FindAll(static site => site.Role != SiteRole.Copy)), _account.Owner, "publisher");
        while (await PauseAsync(0.4))
        {
            await PublishOneAsync(publisher);
        }
    }

    private async Task<Message> PublishOneAsync(JetStreamClient publisher)
    {
        var message = Ledger.Issue(publisher.Name, _account, $"parcels.{Random.Next(4)}", Random.Size(1, 3000));
        _stored.Expect(message);
        _read.Expect(message);
        _copy?.Destination.Expect(message);
        await publisher.PublishAsync(message);
        return message;
    }

    /// <summary>Leaves some messages without an ack, so that a move has pending ones to take along.</summary>
    private async Task ReadAsync(JetStreamClient courier)
    {
        var confirmed = new HashSet<Message>();
        while (!World.Ended.IsCancellationRequested)
        {
            var taken = new List<(Message Message, Task<bool> IsConfirmed)>();
            await courier.PullAsync(Stream, Consumer, Random.Next(1, 10), seconds: 2, delivery =>
            {
                if (!(World.IsStorming && Random.Chance(0.15)) && _read.Receive(delivery.Payload, $"{delivery}") is { } message)
                {
                    if (confirmed.Contains(message))
                    {
                        _read.Report("comes again after its ack was confirmed", message);
                    }

                    _read.Finish(message, courier.Name);
                    taken.Add((message, courier.ConfirmAsync(delivery)));
                }
            });
            foreach (var (message, isConfirmed) in taken)
            {
                confirmed.UnionWith(await isConfirmed ? [message] : []);
            }
        }
    }

    private async Task MoveAsync()
    {
        var (administrator, isRestless) = (ConnectJetStream(Random.Pick(World.Regions), World.System.Owner, "administrator"), Random.Chance(0.85));
        var target = _firstHome;
        while (isRestless && await PauseAsync(5))
        {
            var (way, isCancelled, delay) = (Random.Next(3), Random.Chance(0.2), Random.Seconds(0.001, 1));
            var ambush = (Stage: Random.Pick(Stages), Site: Random.Pick(World.Regions), Random.Seconds(0.0001, 0.1).TotalSeconds, Random.Seconds(0.1, 8));
            target = Random.Pick(World.Regions.FindAll(region => region != target));
            _ambush = Random.Chance(0.4) && Step($"will kill a server of {ambush.Site} when {Stream} {ambush.Stage} a cluster") ? ambush : null;
            if (!Step($"moves {Stream} to {target}{(isCancelled ? $", and cancels that after {delay.TotalSeconds:F3} s" : "")}"))
            {
                continue;
            }

            (_firstMoveAt, _config["placement"]) = (_firstMoveAt ?? World.Now, target.Placement);
            var answer = way == 0
                ? await administrator.CallAsync($"ACCOUNT.STREAM.MOVE.{_account}.{Stream}", target.Placement)
                : await _owner.CallAsync($"STREAM.UPDATE.{Stream}", _config);
            Ledger.Count(answer.IsSuccess ? "moves: accepted" : answer.Error == MoveInProgress ? "moves: refused during another" : "moves: failed");
            if (isCancelled && await World.WaitAsync(delay, World.StormEnded))
            {
                Ledger.Count("moves: cancelled", (await administrator.CallAsync($"ACCOUNT.STREAM.CANCEL_MOVE.{_account}.{Stream}")).IsSuccess ? 1 : 0);
            }
        }
    }

    private void ReadLog(string line)
    {
        if (!line.Contains($"{Stream} ", StringComparison.Ordinal))
        {
            return;
        }

        Ledger.Count("moves: finished", line.Contains("has moved to", StringComparison.Ordinal) ? 1 : 0);
        if (_ambush is { } ambush && line.Contains(ambush.Stage, StringComparison.Ordinal))
        {
            _ambush = null;
            Detach(KillAsync(Random.Pick(ambush.Site.Mortals), ambush.Delay, ambush.Outage));
        }
    }

    private async Task KillAsync(Server server, double delay, TimeSpan outage)
    {
        if (await World.WaitAsync(TimeSpan.FromSeconds(delay), World.StormEnded) && !World.IsLull && server.TryHold())
        {
            Tell($"kills {server} for {outage.TotalSeconds:F2} s");
            Ledger.Count("moves: kills");
            await server.Machine.KillAsync();
            await World.WaitAsync(outage, World.StormEnded);
            server.Release();
        }
    }
}
