using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Edges;

/// <summary>A leaf with <c>forward</c>, its devices, and the operator who looks after its outbox.</summary>
internal sealed class Truck
{
    /// <summary>A header of the devices, which must reach the hub.</summary>
    public const string NameHeader = "Trip";

    private const int UsualMaxPayload = 1 << 20;
    private const int RoomForHeaders = 100;
    private const int MostClosures = 5;

    /// <summary>The usual duplicate window, and some seconds for clocks that jump.</summary>
    private static readonly TimeSpan Forgotten = TimeSpan.FromSeconds(125);

    private readonly Workload _workload;
    private readonly Account _account;
    private readonly JsonObject _forward;
    private readonly string[] _subjects;
    private readonly string _outbox;
    private readonly int _replicas;
    private readonly bool _isEdited;
    private readonly bool _hasCamera;
    private readonly HashSet<Message> _withUsedIds = [];
    private readonly Destination _waiting;
    private RelayedStream _hub = null!;
    private JetStreamClient _owner = null!;
    private string[] _forwarded;
    private string _lastProblem = "";
    private int _closures;

    public Truck(Workload workload, Site site, Account account)
    {
        (_workload, Site, _account) = (workload, site, account);
        _forwarded = _subjects = [$"trips.{site}.position.*", $"trips.{site}.photo", $"trips.{site}.debug.>"];
        (_isEdited, _hasCamera, _replicas) = (Random.Chance(0.45), Random.Chance(0.55), Math.Min(3, site.Servers.Count));
        _forward = new JsonObject { ["subjects"] = _subjects.ToJson() };
        AddAtTimes(0.6, "max_in_flight", Random.Pick(1, 1, 2, 7, 1000));
        AddAtTimes(0.8, "max_bytes", Random.Pick(_hasCamera ? 3_000_000 : 5_000, 30_000_000, 30_000_000));
        AddAtTimes(0.2, "replicas", _replicas);
        AddAtTimes(0.2, "name", "trips");
        AddAtTimes(0.2, "domain", site.Hubs[0].Domain!);
        AddAtTimes(0.2, "stream", ForwardWorkload.Stream);
        _outbox = _forward["name"] is { } name ? $"$FORWARD_{name}" : "$FORWARD";
        _waiting = Ledger.Open("outbox", $"{_outbox} of {site}", account, Promise.AtLeastOnce);
        site.RemoteOf(account)["forward"] = _forward;
        site.Processes.ForEach(server => server.Logged += ReadLog);
        workload.Tell($"gives {site} the forward {_forward.ToJsonString()}");

        void AddAtTimes(double share, string key, JsonNode value)
        {
            if (Random.Chance(share))
            {
                _forward[key] = value;
            }
        }
    }

    public Site Site { get; }

    private World World => _workload.World;

    private Ledger Ledger => _workload.Ledger;

    private Random Random => _workload.Random;

    private string PhotoSubject => _subjects[1];

    /// <summary>Order is promised with one message in flight, and only while no message can go to the hub directly.</summary>
    public string OrderKeyOf(Message message) => (int?)_forward["max_in_flight"] == 1 && !_isEdited ? message.Publisher : message.Name;

    public async Task SetUpAsync(RelayedStream hub)
    {
        (_hub, _owner) = (hub, _workload.ConnectJetStream(Site, _account.Owner, "mechanic"));
        await _owner.InsistAsync($"STREAM.INFO.{_outbox}", isAlsoPassing: static answer => !answer.IsSuccess);
    }

    public Task RunAsync()
    {
        var largest = (Site.Settings["max_payload"] is JsonValue set && set.TryGetValue(out int bytes) ? bytes : UsualMaxPayload) - RoomForHeaders;
        return Task.WhenAll(
            EditAsync(),
            Random.Chance(0.75) ? GoOfflineAsync() : Task.CompletedTask,
            DriveAsync(Random.Pick(0.5, 1), 0.5, () => (DrawSubject(), Random.Size(1, 1000))),
            DriveAsync(Random.Pick(0, 0.5, 1), 1, () => (DrawSubject(), Random.Size(1, 1000))),
            _hasCamera ? DriveAsync(Random.Pick(0, 1), 2.5, () => (PhotoSubject, DrawPhotoSize())) : Task.CompletedTask);

        int DrawPhotoSize() => Random.Chance(0.3) ? Random.Size(1, largest) : largest - Random.Size(1, largest);

        string DrawSubject() => Random.Pick(_forwarded.Except([PhotoSubject]).DefaultIfEmpty(PhotoSubject).ToList())
            .Replace("*", $"{Random.Next(3)}", StringComparison.Ordinal).Replace(">", "engine.oil", StringComparison.Ordinal);
    }

    /// <summary>Waits until the outbox is empty. If it stands, says why.</summary>
    public async Task SettleAsync()
    {
        await EmptiesAsync();
        if (await ReadWaitingAsync() is [var oldest, ..] left)
        {
            Ledger.Report("outbox: stands for good", $"{Site} has {left.Count} messages: {_lastProblem}", oldest);
            left.ForEach(message => _hub.Destination.Excuse(message, "it is still in the outbox"));
        }

        var replicas = (int)(await _owner.RequireAsync($"STREAM.INFO.{_outbox}"))["config"]!["num_replicas"]!;
        if (replicas < Math.Min(_replicas, Site.Servers.Count))
        {
            Ledger.Report("outbox: has fewer replicas than the manual says", $"{_outbox} of {Site} has {replicas}, and there are {Site.Servers.Count} servers");
        }

        // The hub's stream says what is lost; this destination is for backups.
        _waiting.Waive();
    }

    public Task CheckRestoredAsync(RestoredBackup backup) => backup.Original == Site
        ? _hub.CheckRestoredAsync(backup, _outbox, _waiting.InBackup(backup), message => _hub.HasComeAfter(message, backup.EndedAt))
        : Task.CompletedTask;

    /// <summary>Waits for as long as messages leave. With one in flight on a long line, those of a long outage take minutes.</summary>
    private async Task EmptiesAsync()
    {
        for (long count = long.MaxValue, before = 0; count > 0 && count != before;)
        {
            before = count;
            await World.EventuallyAsync(
                async () => (count = (long?)(await _owner.CallAsync($"STREAM.INFO.{_outbox}"))["state"]?["messages"] ?? count) == 0);
        }
    }

    private async Task<List<Message>> ReadWaitingAsync() => [.. (await _owner.ReadAsync(_outbox)).Select(one => Ledger.Find(one.Payload)).OfType<Message>()];

    /// <summary>Publishes as a device that gives a share of its messages ids, and uses those again that the duplicate window has forgotten.</summary>
    private async Task DriveAsync(double shareWithIds, double pause, Func<(string Subject, int Size)> draw)
    {
        var (device, used) = (_workload.Connect(Site, _account.Owner, "device"), new List<(string Id, TimeSpan At)>());
        while (await _workload.PauseAsync(pause))
        {
            var (subject, size) = draw();
            var message = Ledger.Issue(device.Name, _account, subject, size);
            var id = Random.Chance(shareWithIds) ? message.Name : null;
            if (id is not null && used.FindLastIndex(one => World.Now - one.At > Forgotten) is >= 0 and var place && Random.Chance(0.8))
            {
                id = used[place].Id;
                used.RemoveAt(place);
                _withUsedIds.Add(message);
                message.Note(device.Name, $"gives it the id {id}");
            }

            if (await PublishAsync(device, message, id) && id is not null)
            {
                used.Add((id, World.Now));
            }
        }
    }

    /// <summary>Returns whether the outbox has stored it at the first try.</summary>
    private async Task<bool> PublishAsync(NatsClient device, Message message, string? id)
    {
        Headers headers = [(NameHeader, message.Name)];
        headers.AddRange(id is null ? [] : [(JetStreamClient.MessageId, id)]);
        headers.AddRange(Random.Chance(0.1) ? [("Nats-Expected-Stream", _outbox)] : []);
        _hub.Destination.Allow(message);
        _waiting.Allow(message);
        var answer = new ApiAnswer(await device.RequestAsync(message.Subject, message.Payload, headers));
        var isInDoubt = answer.IsLost;
        if (isInDoubt && id is not null)
        {
            if (World.Slowness > 1)
            {
                // The first try may be held up for longer than the window.
                _hub.Destination.AllowRepeat(message);
            }

            answer = new ApiAnswer(await device.RequestAsync(message.Subject, message.Payload, headers));
        }

        // Around a reload the hub or another leaf may answer in place of the outbox.
        if (answer.IsSuccess && (string?)answer["stream"] == _outbox)
        {
            _hub.Destination.Expect(message);
            _waiting.Expect(message);
            message.Acknowledge($"{answer} at {device.Server}");
            Ledger.Count(message.Payload.Length > 100_000 ? "forwarding: large messages" : "forwarding: small messages");
            Ledger.Count("forwarding: ids used again", _withUsedIds.Contains(message) ? 1 : 0);
            return !isInDoubt;
        }

        if (isInDoubt || _isEdited)
        {
            message.Note(device.Name, $"gives it up in doubt: {answer}");
        }
        else
        {
            message.Refuse($"{answer}");
        }

        return false;
    }

    private async Task EditAsync()
    {
        var remote = Site.RemoteOf(_account);
        while (_isEdited && await _workload.PauseAsync(7))
        {
            var (left, isRemoved, outage) = (Random.Pick(_subjects), Random.Chance(0.15), Random.Seconds(0.1, 5));
            var subjects = _forwarded.Contains(left) && _forwarded.Length > 1 ? [.. _forwarded.Except([left])] : _subjects;
            if (isRemoved && _workload.Step($"removes the forward of {Site} for {outage.TotalSeconds:F2} s"))
            {
                remote.Remove("forward");
                Site.Reload();
                await World.WaitAsync(outage, World.StormEnded);
                remote["forward"] = _forward;
                Site.Reload();
            }
            else if (!isRemoved && _workload.Step($"has {Site} forward {string.Join(", ", subjects)}"))
            {
                SetSubjects(subjects);
            }
        }
    }

    /// <summary>Turns the remote off and on again, so that messages wait also in a world without faults of the network.</summary>
    private async Task GoOfflineAsync()
    {
        var remote = Site.RemoteOf(_account);
        while (await _workload.PauseAsync(7))
        {
            var outage = Random.Seconds(2, 10) * World.Slowness;
            if (!World.IsLull && _workload.Step($"disables the remote of {Site} for {outage.TotalSeconds:F2} s"))
            {
                remote["disabled"] = true;
                Site.LineTroubles.Begin(World.Now);
                Site.Reload();
                await World.WaitAsync(outage, World.StormEnded);
                remote.Remove("disabled");
                Site.LineTroubles.End(World.Now);
                Site.Reload();
            }
        }
    }

    private void SetSubjects(string[] subjects)
    {
        (_forwarded, _forward["subjects"]) = (subjects, subjects.ToJson());
        Site.Reload();
        Ledger.Count("forwarding: reloads");
    }

    private void ReadLog(string line)
    {
        _lastProblem = line.Contains("is stuck, retrying", StringComparison.Ordinal) ? line : _lastProblem;
        if (_hasCamera && line.Contains("Leafnode connection closed: Maximum Message Payload", StringComparison.Ordinal) && ++_closures == MostClosures)
        {
            Ledger.Report("outbox: closes the leaf's connection again and again for max_payload, after a large message within it", $"{Site}: {line}");
        }
    }
}
