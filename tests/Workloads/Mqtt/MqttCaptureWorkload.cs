using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Mqtt;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Mqtt;

/// <summary>
/// Meters whose readings a stream captures, and whose states it does not. The stream may be in another region, may be full until it gets room or gives up
/// its subject, and may refuse large readings for good. It has each reading that was acknowledged before, in order, and a refusal harms no other message.
/// </summary>
public sealed class MqttCaptureWorkload(World world) : MqttWorkload(world)
{
    private const string Stream = "READINGS";

    /// <summary>Its limit is on headers and payload together, and no properties are longer.</summary>
    private const int LargestMessage = 4000;

    /// <summary>Tries after the faults that show that a message goes round in circles.</summary>
    private const int HopelessTries = 4;

    private readonly List<Post> _readings = [];
    private readonly Dictionary<Device, int> _highestQos = [];
    private Site _home = null!;
    private JetStreamClient _owner = null!;
    private JsonObject _config = null!;
    private Destination _stored = null!;
    private string? _limit;
    private double _largeShare;
    private bool _isGivenUp;

    public override double Share => 0.2;

    public override async Task SetUpAsync()
    {
        _home = Fleet.Site.Role == SiteRole.Region ? Random.Pick(World.Regions) : Fleet.Site;
        _owner = ConnectJetStream(_home, Fleet.Account.Owner, "owner");
        _limit = Random.Pick<string?>(null, null, "max_msgs", "max_bytes", "max_bytes");
        _config = new JsonObject
        {
            ["name"] = Stream,
            ["subjects"] = new JsonArray($"{Root}.reading.>"),
            ["num_replicas"] = _home.Replicas,
            ["placement"] = _home.Placement,
            ["duplicate_window"] = JetStreamClient.Nanoseconds(TimeSpan.FromHours(1)),
            ["discard"] = "new",
            ["no_ack"] = Random.Chance(0.3),
            ["max_msgs"] = _limit == "max_msgs" ? Random.Size(5, 100) : -1,
            ["max_bytes"] = _limit == "max_bytes" ? Random.Size(2 * LargestMessage, 5 * LargestMessage) : -1,
            ["max_msg_size"] = _largeShare > 0 ? LargestMessage : -1,
        };
        Tell($"has {_config.ToJsonString()}");
        await Task.WhenAll(base.SetUpAsync(), _owner.CreateStreamAsync(_config));
        if (_home != Fleet.Site)
        {
            Fleet.FarSite = _home;
            await AwaitNewsOfStreamAsync();
        }
    }

    public override Task RunAsync() => Task.WhenAll(base.RunAsync(), MakeRoomAsync());

    public override async Task SettleAsync()
    {
        // A step that had no answer may have been carried out after the last one.
        await _owner.RequireAsync($"STREAM.UPDATE.{Stream}", _config);
        await base.SettleAsync();
        Fleet.Devices.ForEach(CheckThrownOut);
        AllowRepeats();
        await _owner.ReadIntoAsync(Stream, _stored);
        CheckOrder(await _owner.ReadAsync(Stream));
    }

    public override async Task CheckRestoredAsync(RestoredBackup backup)
    {
        if (backup.Original == _home)
        {
            var auditor = ConnectJetStream(backup.Copy, Fleet.Account.Owner, "auditor");
            await auditor.ReadIntoAsync(Stream, _stored.InBackup(backup));
            await auditor.Nats.CloseAsync();
        }

        await base.CheckRestoredAsync(backup);
    }

    protected override void AddDevices()
    {
        _largeShare = Random.Pick(0, 0, 0.01, 0.05);
        _stored = Ledger.Open("stream of topics", Stream, Fleet.Account, Promise.Once);
        Fleet.MayThrowOut = true;
        Fleet.Published += OnPublished;
        for (var count = Random.Next(2, 5); count > 0; count--)
        {
            var meter = AddDevice("meter", Random.Pick(0u, MqttHello.Forever, MqttHello.Forever));
            (meter.WillTopic, _highestQos[meter]) = (Random.Chance(0.5) ? $"{Root}/will/{meter.Name}" : null, Random.Pick(0, 1, 2, 2));
        }

        var display = AddDevice("display", MqttHello.Forever);
        display.Publishes = false;
        display.Subscriptions.Add(new MqttFilter($"{Root}/#", Random.Next(1, 3)));
    }

    protected override void Publish(Device device)
    {
        var (qos, isState) = (Math.Min(_highestQos[device], Random.Pick(0, 1, 1, 2, 2)), Random.Chance(0.25));
        var size = !isState && Random.Chance(_largeShare) ? LargestMessage + Random.Size(1, 2000) : Random.Size(1, 500);
        Publish(device, $"{Root}/{(isState ? "state" : "reading")}/{device.Name}", qos, size, isRetained: isState);
        if (Random.Chance(_limit == "max_bytes" ? 0.8 : 0.05))
        {
            // These two arrive while the server stores the one before, so they are one run. The small one fits where the large one finds no room.
            Publish(device, $"{Root}/reading/{device.Name}", qos, Random.Next(1000, 2000));
            Publish(device, $"{Root}/reading/{device.Name}", qos, size: 1);
        }

        if (!isState && Random.Chance(0.15))
        {
            Publish(device, $"{Root}/state/{device.Name}", qos, size: 0, isRetained: true);
        }
    }

    protected override string? FindStuck(Device device) =>
        device.Client.Open.Any(static open => !open.IsTaken && open.Message.Payload.Length > LargestMessage)
        && device.Line.Connections.TakeLast(HopelessTries).Count(
            one => one is { AcceptedAt: not null, Ending: Ending.ByServer } && !Fleet.Site.Troubles.AreBetween(one.OpenedAt, World.Now)) == HopelessTries
            ? "mqtt device: is thrown out again and again, for a message that a stream refuses for good"
            : null;

    private void OnPublished(Post post)
    {
        if (post.Topic.StartsWith($"{Root}/reading/", StringComparison.Ordinal))
        {
            _readings.Add(post);
            if (post.Sent.Payload.Length <= LargestMessage)
            {
                _stored.Expect(post.Message);
                ExcuseIfGivenUp(post);
            }
        }
    }

    private void ExcuseIfGivenUp(Post post)
    {
        if (_isGivenUp && post.Message.AcknowledgedAt is null)
        {
            _stored.Excuse(post.Message, "the stream gives up its subject");
        }
    }

    /// <summary>Lets the stream have a reading as often as it was sent, unless QoS 2 prevents that.</summary>
    private void AllowRepeats()
    {
        foreach (var post in _readings.Where(static post => !post.IsStoredOnce && post.Sent.Payload.Length <= LargestMessage))
        {
            for (var count = post.Resends; count > 0; count--)
            {
                _stored.AllowRepeat(post.Message);
            }
        }
    }

    /// <summary>A refusal ends a connection only if a stream fails, or if far more waits than a meter sends.</summary>
    private void CheckThrownOut(Device device)
    {
        if (_highestQos.ContainsKey(device) && device.Line.Connections.Find(one => one is { AcceptedAt: not null, Reason: Reason.QuotaExceeded }
                && Fleet.WasSteady(Fleet.Site, one.EndedAt!.Value, one.EndedAt.Value)) is { } connection)
        {
            Ledger.Report("mqtt device: is thrown out, for a message that a stream refuses", $"{device.Name} at {connection.EndedAt?.TotalSeconds:F3} s");
        }
    }

    /// <summary>The ledger only compares messages of which one was acknowledged before the other was sent. A meter does not wait for that.</summary>
    private void CheckOrder(List<StoredMessage> stored)
    {
        var posts = stored.Select(one => Fleet.Find(one.Payload)).OfType<Post>().Where(static post => post is { Sent.Qos: > 0, IsSentAgain: false });
        foreach (var series in posts.GroupBy(static post => (post.Connection, post.Sent.Qos)).Where(static series => series.Key.Connection is not null))
        {
            foreach (var (_, overtaken) in series.Zip(series.Skip(1)).Where(pair => _readings.IndexOf(pair.Second) < _readings.IndexOf(pair.First)))
            {
                _stored.Report("out of the order of its connection", overtaken.Message);
            }
        }
    }

    /// <summary>Until a server has heard of a stream in another region, no stream captures the readings of its meters.</summary>
    private async Task AwaitNewsOfStreamAsync()
    {
        foreach (var server in Fleet.Site.Processes)
        {
            var asker = new JetStreamClient(Connect(() => [server], Fleet.Account.Owner, "asker"));
            await asker.InsistAsync($"STREAM.INFO.{Stream}", isAlsoPassing: static answer => answer.Error == ApiAnswer.StreamNotFound);
            await asker.Nats.CloseAsync();
        }
    }

    private async Task MakeRoomAsync()
    {
        if (_limit is not null)
        {
            // After each step the stream fills up once more, and the first message that it refuses can be overtaken.
            for (var steps = _limit == "max_bytes" ? Random.Next(0, 20) : 0; steps > 0 && await PauseAsync(1); steps--)
            {
                _config[_limit] = (int)_config[_limit]! + LargestMessage;
                await _owner.RequireAsync($"STREAM.UPDATE.{Stream}", _config);
            }

            await PauseAsync(20);
            _isGivenUp = Random.Chance(0.4);
            Tell(_isGivenUp ? $"gives {Stream} another subject" : $"lifts the limit of {Stream}");
            _config[_isGivenUp ? "subjects" : _limit] = _isGivenUp ? new JsonArray($"{Root}.other") : -1;
            _readings.FindAll(static post => post.Sent.Payload.Length <= LargestMessage).ForEach(ExcuseIfGivenUp);
            await _owner.RequireAsync($"STREAM.UPDATE.{Stream}", _config);
        }
    }
}
