using System.Net;
using System.Net.Sockets;
using System.Text;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>A device in the east, whose messages a stream in the west captures.</summary>
[Trait("Stage", "extended")]
public sealed class FarStreamTests(FarStreamTests.Servers servers) : IClassFixture<FarStreamTests.Servers>
{
    private readonly string _name = UniqueName.Next("name");

    private INatsJSContext Streams => servers.Nats.CreateJetStreamContext();

    [Theory, InlineData(4, 1, false), InlineData(5, 2, false), InlineData(4, 1, true)]
    public async Task A_message_waits_for_room_there(int version, int qos, bool isSilent)
    {
        var stream = await CreateAsync("west", new() { MaxMsgs = 1, NoAck = isSilent });
        using var device = await ConnectAsync(servers.Port, Hello.Lasting(version));
        await device.PublishAsync(_name, "fills it");
        await UntilRefusedAsync("west", () => device.SendAsync(device.EncodePublish(_name, "waits", qos, id: 1)));
        await stream.UpdateAsync(stream.Info.Config with { MaxMsgs = -1 });
        Assert.Equal(0, await device.ExpectAckAsync(qos == 1 ? PubAck : PubRec, 1));
        Assert.Equal(["fills it", "waits"], await ReadAsync());
    }

    [Theory, InlineData("east"), InlineData("west")]
    public async Task A_message_that_fits_does_not_overtake_one_that_waits(string region)
    {
        var stream = await CreateAsync(region, new() { MaxBytes = 1000 });
        using var device = await ConnectAsync(servers.Port, 5);
        await device.PublishAsync(_name, "0".PadRight(500));
        await UntilRefusedAsync(
            region, () => device.SendAsync([.. device.EncodePublish(_name, "1".PadRight(500), 1, id: 1), .. device.EncodePublish(_name, "2", 1, id: 2)]));
        await stream.UpdateAsync(stream.Info.Config with { MaxBytes = -1 });
        Assert.Equal((0, 0), (await device.ExpectAckAsync(PubAck, 1), await device.ExpectAckAsync(PubAck, 2)));
        Assert.Equal(["0", "1", "2"], (await ReadAsync()).Select(static payload => payload.TrimEnd()));
    }

    [Theory, InlineData(1000, -1, false), InlineData(-1, 1000, false), InlineData(1000, -1, true)]
    public async Task One_that_can_never_pass_gets_its_reason(int maxMessageBytes, int maxBytes, bool isSilent)
    {
        await CreateAsync("west", new() { MaxMsgSize = maxMessageBytes, MaxBytes = maxBytes, NoAck = isSilent });
        using var device = await ConnectAsync(servers.Port, 5);
        Assert.Equal((0x83, 0), (await device.PublishAsync(_name, new string('x', 2000)), await device.PublishAsync(_name, "fits")));
        Assert.Equal(["fits"], await ReadAsync());
    }

    /// <summary>The stream's leader does not see the first message, and so takes the others for the rest of a run that began at another leader.</summary>
    [Fact]
    public async Task Messages_behind_one_that_can_never_pass_are_stored_although_their_device_leaves_and_count_as_no_refusal()
    {
        await CreateAsync("west", new() { MaxMsgSize = 1000 });
        var before = await CountRefusedAsync("west");
        using var device = await ConnectAsync(servers.Port, 5);
        string[] payloads = [new('x', 2000), "1", "2"];
        await device.SendAsync([.. payloads.SelectMany((payload, place) => device.EncodePublish(_name, payload, 1, place + 1)), .. Packet(0xE0, [])]);
        while (await device.ReadAsync() is not null)
        {
            // Until the server has ended the connection.
        }

        await Eventually.HoldsAsync(async () => (await ReadAsync()).Count == 2);
        Assert.Equal(["1", "2"], await ReadAsync());
        Assert.Equal(before, await CountRefusedAsync("west"));
    }

    /// <summary>The error for such a subject has the status of those that pass.</summary>
    [Fact]
    public async Task One_whose_subject_a_transform_makes_too_long_gets_its_reason()
    {
        var transform = new SubjectTransform { Src = $"{_name}.*", Dest = $"{new string('d', 64_000)}.{{{{wildcard(1)}}}}" };
        await Streams.CreateStreamAsync(new StreamConfig(_name, [$"{_name}.*"]) { SubjectTransform = transform, Placement = new() { Cluster = "west" } });
        using var device = await ConnectAsync(servers.Port, 5);
        Assert.Equal((0x83, 0), (await device.PublishAsync($"{_name}/{new string('x', 2000)}", ""), await device.PublishAsync($"{_name}/x", "")));
    }

    [Theory, InlineData("east"), InlineData("west")]
    public async Task No_stream_captures_the_acks_for_a_device(string region)
    {
        await CreateAsync("west", new());
        var wide = await Streams.CreateStreamAsync(new StreamConfig($"{_name}-wide", ["$PUBACK.>"]) { Placement = new() { Cluster = region } });
        using var device = await ConnectAsync(servers.Port, 5);
        await device.PublishAsync(_name, "first");
        await device.PublishAsync("$PUBACK/0123456789ABCDEF/1/2", "looks like an ack");
        var last = await Streams.PublishAsync("$PUBACK.own", "of a client");
        await wide.DeleteAsync();
        Assert.Equal(1UL, last.Seq);
    }

    [Fact]
    public async Task One_for_a_region_that_is_away_waits_for_it()
    {
        await CreateAsync("west", new());
        using var device = await ConnectAsync(servers.Port, 5);
        await servers.Regions["west", 0].StopAsync();
        await servers.Regions["east", 0].WaitForPageAsync("/gatewayz", static page => !Regions.OutboundOf(page).Any());
        await device.SendAsync(device.EncodePublish(_name, "waits", 1, id: 1));
        servers.Regions["west", 0] = await servers.Regions["west", 0].StartAgainAsync();
        await servers.Regions.JoinedAsync();
        Assert.Equal(0, await device.ExpectAckAsync(PubAck, 1));
        Assert.Equal(["waits"], await ReadAsync());
    }

    /// <summary>A server passes messages on in this way when their stream has just left it. A NATS client stands in for the device's server.</summary>
    [Theory, InlineData(false), InlineData(true)]
    public async Task A_server_that_cannot_pass_a_message_on_sends_back_the_rest_of_its_run(bool isSilent)
    {
        await CreateAsync("west", new() { NoAck = isSilent });
        await using var sender = await TestKit.Nats.NatsConnection.ConnectAsync(servers.Regions["east", 0].Port);
        var acks = sender.Subscribe("$PUBACK.0123456789ABCDEF.*.*");
        await servers.Regions["west", 0].StopAsync();
        await servers.Regions["east", 0].WaitForPageAsync("/gatewayz", static page => !Regions.OutboundOf(page).Any());
        var run = isSilent ? "a" : "b";
        sender.Publish(_name, "first"u8, $"$PUBACK.0123456789ABCDEF.1.{run}0");
        sender.Publish(_name, "second"u8, $"$PUBACK.0123456789ABCDEF.2.{run}1");
        await sender.RoundTripAsync();
        servers.Regions["west", 0] = await servers.Regions["west", 0].StartAgainAsync();
        await servers.Regions.JoinedAsync();
        Assert.Contains("out of reach", (await acks.NextAsync()).Text, StringComparison.Ordinal);
        Assert.Contains("an earlier message", (await acks.NextAsync()).Text, StringComparison.Ordinal);
    }

    /// <summary>The test is the device's server, and has heard of a new subject of the stream sooner than this server of its home.</summary>
    [Fact]
    public async Task A_server_that_finds_no_stream_for_a_message_sends_back_the_rest_of_its_run()
    {
        await using var home = await Regions.StartAsync(new RegionPlan("home") { Settings = "jetstream { store_dir: store }" });
        await using var nats = PatientNats.Open(home["home", 0].Port, login: "");
        var stream = await nats.CreateJetStreamContext().CreateStreamAsync(new StreamConfig("S", ["old"]));
        using var far = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await far.ConnectAsync(IPAddress.Loopback, home.GatewayPortOf("home", 0));
        await far.SendAsync(Encoding.ASCII.GetBytes("""CONNECT {"gateway":"far"}""" + "\r\n"
            + """INFO {"server_id":"FAR","headers":true,"proto":3,"gateway":"far","gateway_nrp":true,"gateway_iom":true,"bayou":{"jetstream":true}}""" + "\r\n"
            + Message("old", 1, run: 6) + Message("new", 2, run: 7) + Message("old", 3, run: 7) + Message("old", 4, run: 8)));
        await Eventually.HoldsAsync(async () =>
        {
            await stream.RefreshAsync();
            return stream.Info.State.LastSeq >= 2;
        });

        Assert.Equal("4"u8.ToArray(), (await stream.GetAsync(new StreamMsgGetRequest { Seq = 2 })).Message.Data.ToArray());

        static string Message(string subject, int number, int run) =>
            $"RMSG $G {subject} + $PUBACK.0123456789ABCDEF.{number}.{run} $JS.HOME.P1S 1\r\n{number}\r\n";
    }

    [Theory, InlineData("east", "west"), InlineData("west", "east")]
    public async Task Waiting_messages_follow_their_subject_into_a_full_stream_of_the_other_region(string from, string to)
    {
        var first = await CreateAsync(from, new() { MaxMsgs = 1 });
        using var device = await ConnectAsync(servers.Port, 5);
        await device.PublishAsync(_name, "fills it");
        await UntilRefusedAsync(from, () => device.SendAsync([.. device.EncodePublish(_name, "1", 1, id: 1), .. device.EncodePublish(_name, "2", 1, id: 2)]));
        await first.DeleteAsync();

        // A server counts no refusal of a message that it repeats itself.
        Task CreateNextAsync() => CreateAsync(to, new() { MaxMsgs = 1 }).AsTask();
        await (to == "west" ? UntilRefusedAsync(to, CreateNextAsync) : CreateNextAsync());
        await Streams.UpdateStreamAsync(first.Info.Config with { MaxMsgs = -1, Placement = new() { Cluster = to } });
        Assert.Equal((0, 0), (await device.ExpectAckAsync(PubAck, 1), await device.ExpectAckAsync(PubAck, 2)));
        Assert.Equal(["1", "2"], await ReadAsync());
    }

    [Fact]
    public async Task The_successor_of_a_far_stream_learns_the_sender_of_a_waiting_message()
    {
        var first = await CreateAsync("west", new() { MaxMsgs = 1 });
        using var device = await ConnectAsync(servers.Port, 5);
        await device.PublishAsync(_name, "fills it");
        await UntilRefusedAsync("west", () => device.SendAsync(device.EncodePublish(_name, "waits", 1, id: 1)));
        await first.DeleteAsync();
        var next = await CreateAsync("east", new() { Metadata = new Dictionary<string, string> { ["bayou.sender"] = "on" } });
        Assert.Equal(0, await device.ExpectAckAsync(PubAck, 1));
        var headers = Encoding.UTF8.GetString(Convert.FromBase64String((await next.GetAsync(new StreamMsgGetRequest { Seq = 1 })).Message.Hdrs!));
        Assert.Contains("Bayou-Sender: {\"kind\":\"client\"", headers, StringComparison.Ordinal);
    }

    [Theory, InlineData("east", "west"), InlineData("west", "east")]
    public async Task A_full_stream_that_moves_under_traffic_loses_none(string from, string to)
    {
        var stream = await CreateAsync(from, new() { MaxMsgs = 1 });
        using var device = await ConnectAsync(servers.Port, 5);
        var count = 0;
        await stream.UpdateAsync(stream.Info.Config with { Placement = new() { Cluster = to } });
        var moved = servers.Regions[from, 0].WaitForLogAsync($"Stream {_name} has moved");
        while ((!moved.IsCompleted && count < 500) || count < 2)
        {
            await device.SendAsync(device.EncodePublish(_name, $"{++count}", 1, count));
            await Task.WhenAny(moved, Task.Delay(1, TestContext.Current.CancellationToken));
        }

        await moved;
        await Streams.UpdateStreamAsync(stream.Info.Config with { MaxMsgs = -1, Placement = new() { Cluster = to } });
        for (var id = 1; id <= count; id++)
        {
            Assert.Equal(0, await device.ExpectAckAsync(PubAck, id));
        }

        Assert.Equal(Enumerable.Range(1, count), (await ReadAsync()).Select(int.Parse).Order());
    }

    /// <summary>A stream is handed over only once it has come to rest.</summary>
    [Fact]
    public async Task A_busy_device_does_not_keep_a_stream_from_moving()
    {
        var stream = await CreateAsync("east", new());
        using var device = await ConnectAsync(servers.Port, 5);
        var (count, window) = (0, 20);
        await stream.UpdateAsync(stream.Info.Config with { Placement = new() { Cluster = "west" } });
        var moved = servers.Regions["east", 0].WaitForLogAsync($"Stream {_name} has moved");
        for (var answered = 0; answered < count || !moved.IsCompleted; await device.ExpectAckAsync(PubAck, IdOf(++answered)))
        {
            while (count < answered + window && !moved.IsCompleted)
            {
                await device.SendAsync(device.EncodePublish(_name, "", 1, IdOf(++count)));
            }
        }

        await moved;
        Assert.Equal(count, (await Streams.GetStreamAsync(_name)).Info.State.Messages);
        Assert.DoesNotContain($"The move of stream {_name} ", servers.Regions["east", 0].Log, StringComparison.Ordinal);

        static int IdOf(int number) => (number % 1000) + 1;
    }

    private ValueTask<INatsJSStream> CreateAsync(string region, StreamConfig limits) =>
        Streams.CreateStreamAsync(limits with { Name = _name, Subjects = [_name], Discard = StreamConfigDiscard.New, Placement = new() { Cluster = region } });

    private async Task UntilRefusedAsync(string region, Func<Task> cause)
    {
        var before = await CountRefusedAsync(region);
        await cause();
        await Eventually.HoldsAsync(async () => await CountRefusedAsync(region) > before);
    }

    private Task<double> CountRefusedAsync(string region) => servers.Regions[region, 0].ReadMetricAsync("bayou_gateway_publishes_refused_total");

    private async Task<List<string>> ReadAsync()
    {
        var (stream, payloads) = (await Streams.GetStreamAsync(_name), new List<string>());
        for (var sequence = 1UL; sequence <= stream.Info.State.LastSeq; sequence++)
        {
            payloads.Add(Encoding.UTF8.GetString((await stream.GetAsync(new StreamMsgGetRequest { Seq = sequence })).Message.Data.Span));
        }

        return payloads;
    }

    public sealed class Servers : IAsyncLifetime
    {
        public int Port { get; } = FreePort.Find();

        public Regions Regions { get; private set; } = null!;

        public NatsClient Nats { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            const string Store = "jetstream { store_dir: store }\n";
            Regions = await Regions.StartAsync(
                new("east") { Settings = $"{Store}mqtt {{ listen: \"127.0.0.1:{Port}\" }}\nbayou {{ calls {{ timeout: 300s }} }}" },
                new("west") { Settings = Store });
            Nats = PatientNats.Open(Regions["east", 0].Port, login: "");
        }

        public async ValueTask DisposeAsync()
        {
            await Nats.DisposeAsync();
            await Regions.DisposeAsync();
        }
    }
}
