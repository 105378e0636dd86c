using System.Text;
using System.Text.Json;
using Bayou.TestKit;
using NATS.Client.Core;
using NATS.Client.JetStream.Models;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>MQTT clients beside NATS clients and streams.</summary>
public sealed class NatsTests(SharedServer server)
{
    private readonly string _name = UniqueName.Next("name");

    [Theory, InlineData("a/b", "a.b"), InlineData("/a//", "/.a././"), InlineData("v1.0/living room/*", "v1//0.living/20room./2A")]
    public async Task Topics_and_subjects_stand_for_each_other(string topic, string subject)
    {
        await using var nats = await server.ConnectNatsAsync();
        await using var subscription = await SubscribeAsync(nats, $"{_name}.>");
        using var device = await ConnectAsync(server.Port, 5);
        await device.PublishAsync($"{_name}/{topic}", "up", properties: [0x26, .. Text("unit"), .. Text("°C"), 0x03, .. Text("text/plain")]);
        var message = await NextAsync(subscription);
        Assert.Equal(($"{_name}.{subject}", "up"), (message.Subject, message.Data));
        Assert.Equal(("1", "text/plain"), (message.Headers!["Nmqtt-Pub"].ToString(), message.Headers["Content-Type"].ToString()));

        await device.SubscribeAsync($"{_name}/#", 1);
        await nats.PublishAsync($"{_name}.{subject}", "down", new NatsHeaders { ["k"] = "v" });
        var received = await device.ReceiveAsync();
        Assert.Equal(($"{_name}/{topic}", "down", 0), (received.Topic, received.Payload, received.Qos));
        Assert.Equal([0x26, .. Text("k"), .. Text("v")], received.Properties);
    }

    [Fact]
    public async Task A_header_makes_a_command_wait_for_its_device()
    {
        var hello = Hello.Lasting();
        using var first = await ConnectAsync(await server.GetPortAsync(), hello);
        await first.SubscribeAsync(_name, 1);
        await first.DisconnectAsync();
        await using var nats = await server.ConnectNatsAsync();
        await nats.PublishAsync(_name, "lost");
        await nats.PublishAsync(_name, "kept", new NatsHeaders { ["Nmqtt-Qos"] = "1", ["Nats-Expected-Last-Sequence"] = "999999999" });
        var page = await (await server.GetAsync()).WaitForPageAsync(
            $"/mqttz?acc=HOME&mqtt_client={hello.Id}", static page => page.GetProperty("sessions")[0].GetProperty("waiting").GetInt32() == 1);
        Assert.Equal(_name, page.GetProperty("sessions")[0].GetProperty("subscriptions")[0].GetProperty("topic").GetString());

        using var second = await ConnectAsync(server.Port, hello);
        var command = await second.ReceiveAsync();
        Assert.Equal(("kept", 1), (command.Payload, command.Qos));
    }

    [Fact]
    public async Task A_refusal_by_the_stream_of_an_importing_account_is_not_the_devices_concern()
    {
        await using var importer = await server.ConnectNatsAsync("other:o@");
        var stream = await importer.CreateJetStreamContext().CreateStreamAsync(
            new StreamConfig(_name, [$"exported.{_name}"]) { MaxMsgs = 1, MaxMsgSize = 150, Discard = StreamConfigDiscard.New, AllowAtomicPublish = true });
        using var device = await ConnectAsync(server.Port, 5);
        foreach (var payload in (string[])["stored", "no room", new string('x', 200), "still connected"])
        {
            await device.PublishAsync($"exported/{_name}", payload);
        }

        byte[] batch = [.. ((string[])["Id", "Sequence", "Commit"]).SelectMany(static name => (byte[])[0x26, .. Text($"Nats-Batch-{name}"), .. Text("1")])];
        Assert.Equal(0, await device.PublishAsync($"exported/{_name}", "no room for a batch", properties: batch) & 0x80);
        await Eventually.HoldsAsync(async () => (await importer.CreateJetStreamContext().GetStreamAsync(stream.Info.Config.Name!)).Info.State.Messages == 1);
    }

    [Theory, InlineData(4), InlineData(5)]
    public async Task A_message_is_in_the_stream_that_captures_it_before_its_acknowledgement(int version)
    {
        await using var nats = await server.ConnectNatsAsync();
        var stream = await nats.CreateJetStreamContext().CreateStreamAsync(new StreamConfig(_name, [$"{_name}.>"]));
        using var device = await ConnectAsync(server.Port, Hello.Lasting(version));
        for (var count = 1; count <= 20; count++)
        {
            await device.PublishAsync($"{_name}/a", "reading", qos: 1 + (count % 2));
            await stream.RefreshAsync();
            Assert.Equal(count, stream.Info.State.Messages);
        }
    }

    [Fact]
    public async Task A_message_is_retained_before_the_first_device_has_connected()
    {
        await using var nats = await server.ConnectNatsAsync("fresh:f@");
        await nats.PublishAsync("interval", "60", new NatsHeaders { ["Nmqtt-Retain"] = "1" });
        await nats.PingAsync();
        using var device = await ConnectAsync(server.Port, new Hello { Login = ("fresh", "f") });
        await device.PublishAsync("later", "", retain: true);
        await device.SubscribeAsync("interval");
        Assert.Equal("60", await device.TakeAsync());
    }

    /// <summary>Permissions are checked against the destination of a mapping, and not against its source.</summary>
    [Fact, Trait("Stage", "extended")]
    public async Task A_mapped_message_is_retained_before_the_first_device_has_connected()
    {
        await using var own = new MqttServer
        {
            More = """
                mappings { "old.interval": "new.interval" }
                authorization { users: [{ user: u, password: p, permissions: { publish: "new.*" } }] }
                """,
        };
        await using var nats = await own.ConnectNatsAsync("u:p@");
        await nats.PublishAsync("old.interval", "60", new NatsHeaders { ["Nmqtt-Retain"] = "1" });
        await nats.PingAsync();
        using var device = await ConnectAsync(own.Port, new Hello { Login = ("u", "p") });
        await device.PublishAsync("new/later", "", retain: true);
        await device.SubscribeAsync("new/+");
        Assert.Equal("60", await device.TakeAsync());
    }

    [Fact]
    public async Task A_message_that_is_published_again_with_its_headers_has_the_qos_that_is_asked_for()
    {
        await using var nats = await server.ConnectNatsAsync();
        using var device = await ConnectAsync(server.Port);
        await device.SubscribeAsync(_name, 2);
        await nats.PublishAsync(_name, "online", new NatsHeaders { ["Nmqtt-Pub"] = "1", ["Nmqtt-Ordered"] = "1", ["Nmqtt-Qos"] = "2" });
        Assert.Equal(2, (await device.ReceiveAsync()).Qos);
    }

    [Fact]
    public async Task Nats_clients_read_and_set_retained_messages()
    {
        await using var nats = await server.ConnectNatsAsync();
        using var device = await ConnectAsync(server.Port);
        await device.PublishAsync($"{_name}/state", "on", retain: true);
        Assert.Equal("on", (await nats.RequestAsync<string>($"$JS.API.DIRECT.GET.$MQTT_rmsgs.$MQTT.rmsgs.{_name}.state")).Data);

        await nats.PublishAsync($"{_name}.state", "off", new NatsHeaders { ["Nmqtt-Retain"] = "1" });
        await Eventually.HoldsAsync(async () => (await nats.RequestAsync<string>($"$JS.API.DIRECT.GET.$MQTT_rmsgs.$MQTT.rmsgs.{_name}.state")).Data == "off");
        await device.SubscribeAsync($"{_name}/+");
        Assert.Equal("off", await device.TakeAsync());
    }

    [Fact]
    public async Task More_retained_messages_than_a_window_holds_all_come()
    {
        using var device = await ConnectAsync(await server.GetPortAsync());
        var numbers = Enumerable.Range(1, 3000).ToArray();
        await device.SendAsync([.. numbers.SelectMany(number => device.EncodePublish($"{_name}/{number}", $"{number}", qos: 1, number, flags: 1))]);
        foreach (var number in numbers)
        {
            await device.ExpectAckAsync(PubAck, number);
        }

        await device.SubscribeAsync($"{_name}/#", 1);
        foreach (var number in numbers)
        {
            Assert.Equal($"{number}", await device.TakeAsync());
        }
    }

    [Fact]
    public async Task A_device_calls_a_service_and_gets_its_correlation_data_back()
    {
        await using var nats = await server.ConnectNatsAsync();
        await using var requests = await SubscribeAsync(nats, _name);

        // The ack of a stream is no answer.
        await nats.CreateJetStreamContext().CreateStreamAsync(new StreamConfig(_name, [_name]));
        using var device = await ConnectAsync(server.Port, 5);
        await device.SubscribeAsync($"{_name}/answers");
        foreach (var correlation in (byte[][])[[], [0x09, .. Binary([0, 1, 255])]])
        {
            await device.PublishAsync(_name, "time?", properties: [0x08, .. Text($"{_name}/answers"), .. correlation]);
            await (await NextAsync(requests)).ReplyAsync("noon");
            var answer = await device.ReceiveAsync();
            Assert.Equal(($"{_name}/answers", "noon"), (answer.Topic, answer.Payload));
            Assert.Equal(correlation, answer.Properties);
        }
    }

    [Theory, InlineData("0"), InlineData("1")]
    public async Task A_service_calls_a_device(string qos)
    {
        await using var nats = await server.ConnectNatsAsync();
        using var device = await ConnectAsync(server.Port, 5);
        await device.SubscribeAsync(_name, 1);
        var answer = nats.RequestAsync<string, string>(_name, "temperature?", new NatsHeaders { ["Nmqtt-Qos"] = qos }).AsTask();
        var request = await device.ReceiveAsync();
        Assert.Equal((0x08, qos), (request.Properties[0], $"{request.Qos}"));
        await device.PublishAsync(Encoding.UTF8.GetString(request.Properties[3..]), "21", qos: 0);
        Assert.Equal("21", (await answer).Data);
    }

    [Fact]
    public async Task An_account_hears_when_a_device_comes_and_goes_and_the_pages_show_it()
    {
        await using var nats = await server.ConnectNatsAsync();
        await using var events = await SubscribeAsync(nats, "$MQTT.events.*");
        using var publisher = await ConnectAsync(server.Port);
        using (var device = await ConnectAsync(server.Port, new Hello { Id = _name }))
        {
            await device.SubscribeAsync($"{_name}/+", 1);
            await publisher.PublishAsync($"{_name}/a", "unacknowledged");
            await device.ReceiveAsync();
            var page = await (await server.GetAsync()).GetPageAsync($"/connz?subs=1&mqtt_client={_name}");
            var shown = page.GetProperty("connections").EnumerateArray().Single();
            Assert.Equal(("mqtt", 1), (shown.GetProperty("type").GetString(), shown.GetProperty("mqtt_pending").GetInt32()));
            Assert.Equal($"{_name}.*", shown.GetProperty("subscriptions_list")[0].GetString());
        }

        List<string> subjects = [];
        while (subjects.Count < 2 && await NextAsync(events) is var message)
        {
            subjects.AddRange(JsonElement.Parse(message.Data!).GetProperty("client_id").GetString() == _name ? [message.Subject] : (string[])[]);
        }

        Assert.Equal(["$MQTT.events.connected", "$MQTT.events.disconnected"], subjects);
    }

    [Fact]
    public async Task A_mapped_message_is_logged_and_retained_under_its_new_subject()
    {
        using var device = await ConnectAsync(await server.GetPortAsync());
        using var watcher = await ConnectAsync(server.Port);
        await watcher.SubscribeAsync($"+/{_name}", 1);
        await device.PublishAsync($"old/{_name}", "moved", retain: true);
        var live = await watcher.ReceiveAsync();
        await watcher.SubscribeAsync($"+/{_name}", 1);
        var retained = await watcher.ReceiveAsync();
        Assert.Equal(($"new/{_name}", 1, $"new/{_name}", true), (live.Topic, live.Qos, retained.Topic, retained.IsRetained));
    }

    [Fact]
    public async Task Birth_certificates_of_sparkplug_are_kept()
    {
        using var node = await ConnectAsync(await server.GetPortAsync());
        await node.PublishAsync($"spBv1.0/{_name}/NBIRTH/edge", "node", qos: 0);
        await node.PublishAsync($"spBv1.0/{_name}/DBIRTH/edge/pump", "device", qos: 0);
        await node.PublishAsync($"spBv1.0/{_name}/DDATA/edge/pump", "data");
        await node.SubscribeAsync($"$sparkplug/certificates/spBv1.0/{_name}/#");
        Assert.Equal(("node", "device"), (await node.TakeAsync(), await node.TakeAsync()));
    }

    internal static async Task<INatsSub<string>> SubscribeAsync(NatsClient nats, string subject)
    {
        var subscription = await nats.Connection.SubscribeCoreAsync<string>(subject);
        await nats.PingAsync();
        return subscription;
    }

    internal static Task<NatsMsg<string>> NextAsync(INatsSub<string> subscription) => subscription.Msgs.ReadAsync().AsTask().WaitAsync(Timeouts.Long / 2);
}
