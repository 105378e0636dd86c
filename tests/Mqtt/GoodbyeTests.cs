using System.Net;
using System.Net.Sockets;
using System.Text;
using Bayou.TestKit;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>Bytes that have arrived count, however their connection ends. The user of these clients has a rate, so that their packets wait.</summary>
public sealed class GoodbyeTests(SharedServer server)
{
    private const int Count = 130;

    private readonly string _name = UniqueName.Next("name");

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_goodbye_behind_other_packets_counts_after_a_reset_and_in_a_takeover(bool resets)
    {
        // A takeover waits for half of this time, and the usual second is too short for a busy disk.
        await using var patient = new MqttServer { More = "bayou { calls { step_timeout: \"1m\" } }" };
        var port = await (resets ? server : patient).GetPortAsync();
        using var watcher = await ConnectAsync(port);
        await watcher.SubscribeAsync(_name);
        var hello = new Hello { WillTopic = _name, Login = resets ? ("chatty", "c") : null };
        using var sensor = await ConnectAsync(port, hello);

        // The acknowledgements meet a socket that is reset. Each SUBSCRIBE takes a write to the store.
        await sensor.SendAsync(resets
            ? [.. Enumerable.Range(1, Count).SelectMany(id => sensor.EncodePublish($"{_name}/reading", "", qos: 1, id))]
            : [.. Enumerable.Range(1, 3).SelectMany(id => Packet(0x82, [.. Two(id), .. Text($"{_name}/{id}"), 1]))]);
        await sensor.ReadAsync();
        await sensor.SendAsync([.. sensor.EncodePublish(_name, "last"), 0xE0, 0]);
        if (resets)
        {
            sensor.Reset();
            Assert.Equal("last", await watcher.TakeAsync());
        }

        // The connection before has ended once this one is accepted.
        using var next = await ConnectAsync(port, new Hello { Id = hello.Id });
        await next.PublishAsync(_name, "no will");
        Assert.True(resets || await watcher.TakeAsync() == "last");
        Assert.Equal("no will", await watcher.TakeAsync());
    }

    /// <summary>A server that wakes up finds each CONNECT before the goodbye of the connection that it replaces.</summary>
    [Fact]
    public async Task A_goodbye_that_is_still_in_the_socket_counts_in_a_takeover()
    {
        await using var patient = new MqttServer { More = "bayou { calls { step_timeout: \"1m\" } }" };
        using var watcher = await ConnectAsync(await patient.GetPortAsync());
        await watcher.SubscribeAsync(_name);
        var (process, hello) = (await patient.GetAsync(), new Hello { WillTopic = _name });
        for (var round = 0; round < 20; round++)
        {
            using var next = await OpenAsync(patient.Port, version: 4);
            using var former = await ConnectAsync(patient.Port, hello);
            process.Freeze();
            await next.SendAsync(new Hello { Id = hello.Id }.Encode());
            await former.SendAsync([0xE0, 0]);
            former.EndOutput();
            process.Thaw();
            await next.ExpectAsync(0x20);
            await next.PublishAsync(_name, "no will");
            Assert.Equal("no will", await watcher.TakeAsync());
        }
    }

    /// <summary>A server that wakes up finds a command for the device first, and writes it to a socket that is reset.</summary>
    [Theory, InlineData(true), InlineData(false)]
    public async Task A_goodbye_that_is_still_in_the_socket_counts_when_a_write_fails(bool encrypts)
    {
        using var certificates = new TestCertificates();
        var tls = $"tls {{ cert_file: \"{certificates.CertificateFile("server")}\", key_file: \"{certificates.KeyFile("server")}\" }}";
        await using var own = new MqttServer { MoreMqtt = encrypts ? tls : "" };
        using var controller = await ConnectAsync(await own.GetPortAsync(), new Hello(), encrypts: encrypts);
        await controller.SubscribeAsync(_name);
        var process = await own.GetAsync();
        for (var round = 0; round < 20; round++)
        {
            using var device = await ConnectAsync(own.Port, new Hello { WillTopic = _name }, encrypts: encrypts);
            await device.SubscribeAsync($"{_name}/command");
            process.Freeze();
            await controller.PublishAsync($"{_name}/command", "report", qos: 0);
            await device.SendAsync([.. device.EncodePublish(_name, "last"), 0xE0, 0]);
            device.Reset();
            process.Thaw();
            Assert.Equal("last", await controller.TakeAsync());
        }
    }

    /// <summary>A sensor that sleeps between its readings need not wait for CONNACK. A server that wakes up finds all its connections at once.</summary>
    [Fact]
    public async Task Packets_behind_a_connect_count_in_a_takeover()
    {
        await using var patient = new MqttServer { More = "bayou { calls { step_timeout: \"1m\" } }" };
        using var watcher = await ConnectAsync(await patient.GetPortAsync());
        await watcher.SubscribeAsync(_name);
        var (process, hello) = (await patient.GetAsync(), new Hello { WillTopic = _name });
        var sensors = await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => OpenAsync(patient.Port, version: 4)));
        process.Freeze();
        await Task.WhenAll(sensors.Select(sensor => sensor.SendAsync([.. hello.Encode(), .. sensor.EncodePublish(_name, "reading"), 0xE0, 0])));
        process.Thaw();
        for (var count = 0; count < sensors.Length; count++)
        {
            Assert.Equal("reading", await watcher.TakeAsync());
        }

        Array.ForEach(sensors, static sensor => sensor.Dispose());
    }

    /// <summary>The watcher takes one message at a time, so that the will is still in the log when the device is back.</summary>
    [Theory, InlineData(true), InlineData(false)]
    public async Task A_message_of_qos_0_on_the_topic_of_a_will_does_not_overtake_it(bool retains)
    {
        using var watcher = await ConnectAsync(await server.GetPortAsync(), new Hello(5) { Properties = [0x21, .. Two(1)] });
        await watcher.SubscribeAsync($"{_name}/+", 1);
        var hello = new Hello { WillTopic = $"{_name}/state", WillQos = 1, IsWillRetained = retains };
        using var first = await ConnectAsync(server.Port, hello);
        await first.PublishAsync($"{_name}/reading", "open");
        var open = await watcher.ReceiveAsync();
        using var second = await ConnectAsync(server.Port, hello);
        await second.PublishAsync(hello.WillTopic, "online", qos: 0, retains);
        await second.PublishAsync(_name, "behind it");

        await watcher.AckAsync(PubAck, open.Id);
        Assert.Equal("gone", await watcher.TakeAsync());
        Assert.True(await watcher.ReceiveAsync() is { Payload: "online", Qos: 0, Properties: [] });
        await watcher.SubscribeAsync(hello.WillTopic, 1);
        Assert.True(!retains || await watcher.ReceiveAsync() is { Payload: "online", Qos: 0, IsRetained: true });
    }

    /// <summary>The drops of other sessions show that sweeps have looked at this one. The larger count of alarms fills a page of the log.</summary>
    [Theory, InlineData(1), InlineData(1030), Trait("Stage", "extended")]
    public async Task Messages_of_qos_0_on_the_topic_of_a_will_push_out_none_of_qos_1_and_heartbeats_are_not_stored(int alarmCount)
    {
        const int Room = 70;
        var limit = alarmCount + Room;
        await using var own = new MqttServer { MoreMqtt = $"max_waiting: {limit}" };
        Hello[] away = [Hello.Lasting(), Hello.Lasting(), Hello.Lasting(), Hello.Lasting()];
        foreach (var (place, hello) in away.Index())
        {
            using var first = await ConnectAsync(await own.GetPortAsync(), hello);
            await first.SubscribeAsync($"{place}/#", 1);
            await first.DisconnectAsync();
        }

        using var device = await ConnectAsync(own.Port, new Hello { WillTopic = "0/state", WillQos = 1 });
        await PublishAsync("0/alarm", alarmCount);
        string[] states = ["online", .. Enumerable.Range(0, 100).Select(static minutes => $"up {minutes}")];
        foreach (var payload in states.Prepend("online").Prepend("online"))
        {
            await device.PublishAsync("0/state", payload, qos: 0);
        }

        var process = await own.GetAsync();
        await OverfillAsync(1);
        var file = process.Launch.Flags.Single(static flag => flag.EndsWith(".conf", StringComparison.Ordinal));
        var former = await File.ReadAllTextAsync(file);
        await File.WriteAllTextAsync(file, former.Replace($"max_waiting: {limit}", $"max_waiting: {limit += Room}", StringComparison.Ordinal));
        process.Reload();
        await process.WaitForLogAsync("Reloaded server configuration");
        await PublishAsync("0/alarm", Room + 1);
        await OverfillAsync(2);
        await OverfillAsync(3);

        using var back = await ConnectAsync(own.Port, away[0]);
        foreach (var payload in Enumerable.Repeat("alarm", alarmCount).Concat(states).Concat(Enumerable.Repeat("alarm", Room + 1)))
        {
            Assert.Equal(payload, await back.TakeAsync());
        }

        async Task OverfillAsync(int place)
        {
            await PublishAsync($"{place}", limit + 1);
            await process.WaitForLogAsync($"{away[place].Id}\" in account $G has more than {limit}");
        }

        async Task PublishAsync(string topic, int count)
        {
            await device.SendAsync([.. Enumerable.Range(1, count).SelectMany(id => device.EncodePublish(topic, "alarm", qos: 1, id))]);
            for (var id = 1; id <= count; id++)
            {
                await device.ExpectAckAsync(PubAck, id);
            }
        }
    }

    /// <summary>The next connection sets the fence only if the will may still be on its way.</summary>
    [Theory, InlineData(0), InlineData(1)]
    public async Task A_retained_will_names_the_fence_that_would_stop_it(byte delay)
    {
        await using var nats = await server.ConnectNatsAsync();
        using var watcher = await ConnectAsync(server.Port);
        await watcher.SubscribeAsync(_name);
        var hello = Hello.Lasting(5) with { WillTopic = _name, IsWillRetained = true, WillProperties = [0x18, 0, 0, 0, delay] };
        (await ConnectAsync(server.Port, hello)).Dispose();
        Assert.Equal("gone", await watcher.TakeAsync());

        const string Get = "$JS.API.DIRECT.GET.$MQTT_rmsgs";
        await Eventually.HoldsAsync(async () => (await nats.RequestAsync<string>($"{Get}.$MQTT.rmsgs.{_name}")).Data == "gone");
        var fence = (await nats.RequestAsync<string>($"{Get}.$MQTT.rmsgs.{_name}")).Headers!["Nats-Expected-Last-Subject-Sequence-Subject"].ToString();
        Assert.StartsWith("fence.", fence, StringComparison.Ordinal);
        using var next = await ConnectAsync(server.Port, Hello.Lasting(5) with { Id = hello.Id });
        Assert.Equal(delay > 0, (await nats.RequestAsync<string>($"{Get}.{fence}")).Headers!.ContainsKey("Nats-Sequence"));
    }

    /// <summary>Also fails if Kestrel no longer has the property by which the server reaches its pipe.</summary>
    [Fact]
    public async Task The_last_message_of_a_nats_client_counts_after_a_reset()
    {
        using var watcher = await ConnectAsync(await server.GetPortAsync());
        await watcher.SubscribeAsync($"{_name}/+");
        using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await client.ConnectAsync(IPAddress.Loopback, (await server.GetAsync()).Port);
        await client.ReceiveAsync(new byte[4096]);
        var many = string.Concat(Enumerable.Repeat($"PUB {_name} 0\r\n\r\n", Count));
        await client.SendAsync(Encoding.ASCII.GetBytes($"CONNECT {{\"user\":\"chatty\",\"pass\":\"c\"}}\r\nPUB {_name}.a 5\r\nfirst\r\n{many}"));
        Assert.Equal("first", await watcher.TakeAsync());
        await client.SendAsync(Encoding.ASCII.GetBytes($"PUB {_name}.a 4\r\nlast\r\n"));
        client.Close(timeout: 0);
        Assert.Equal("last", await watcher.TakeAsync());
    }
}
