using Bayou.TestKit;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

public sealed class NatsServerStoreTests
{
    [Fact, Trait("Stage", "long")]
    public async Task Sessions_go_on_with_their_waiting_and_retained_messages()
    {
        using var directory = new TemporaryDirectory();
        var (launch, port) = (new ServerLaunch { Directory = directory.File("data"), Flags = ["-js"] }, FreePort.Find());
        await using var first = await ServerProcess.StartAsync(launch);
        await using var nats = PatientNats.Open(launch.Port);
        await FillAsync(nats.CreateJetStreamContext(), "Taken over from nats-server. Deleted when its sessions have moved.");
        await first.StopAsync();
        await File.WriteAllTextAsync(directory.File("mqtt.conf"), $"mqtt {{ listen: \"127.0.0.1:{port}\" }}");
        await using var second = await ServerProcess.StartAsync(launch with { Flags = ["-js", "-c", directory.File("mqtt.conf")] });

        using var device = await ConnectAsync(port, Hello.Lasting() with { Id = "device" });
        using var publisher = await ConnectAsync(port);
        await publisher.PublishAsync("v1.0/b", "new");
        await device.ExpectAckAsync(PubRel, 1);
        await device.AckAsync(PubComp, 1);
        var waiting = await device.ReceiveAsync();
        Assert.Equal((true, "v1.0/a", "waiting", 1, "new"), (device.HasSession, waiting.Topic, waiting.Payload, waiting.Qos, await device.TakeAsync()));
        await device.SubscribeAsync("state/#", 2);
        var retained = await device.ReceiveAsync();
        Assert.Equal(("retained", 1, "old"), (retained.Payload, retained.Qos, await device.TakeAsync()));

        await using var later = PatientNats.Open(launch.Port);
        await Eventually.HoldsAsync(async () => (await later.RequestAsync<string>("$JS.API.STREAM.NAMES")).Data!
            .Contains("""["$MQTT_log","$MQTT_rmsgs","$MQTT_sessions"]""", StringComparison.Ordinal));
    }

    /// <summary>A server without MQTT stands for the nats-server, which itself reads its retained messages by a consumer for as long as it runs.</summary>
    [Fact, Trait("Stage", "long")]
    public async Task Sessions_of_a_live_migration_move_when_all_their_streams_are_finished()
    {
        using var directory = new TemporaryDirectory();
        var (launch, port) = (new ServerLaunch { Directory = directory.File("old"), Flags = ["-js"] }, FreePort.Find());
        await using var old = await ServerProcess.StartAsync(launch);
        await using var nats = PatientNats.Open(launch.Port);
        var streams = nats.CreateJetStreamContext();
        await FillAsync(streams, description: null);
        await using var reader = await nats.Connection.SubscribeCoreAsync<string>("$MQTT.sub.own");
        await streams.CreateOrUpdateConsumerAsync("$MQTT_rmsgs", new ConsumerConfig("$MQTT_rmsgs_own") { DeliverSubject = reader.Subject });
        await File.WriteAllTextAsync(directory.File("new.conf"), $$"""
            mqtt { listen: "127.0.0.1:{{port}}" }
            bayou { mirror { servers: [ "nats://127.0.0.1:{{launch.Port}}" ], jetstream: true } }
            """);
        await using var server = await ServerProcess.StartAsync(
            new ServerLaunch { Directory = directory.File("new"), Flags = ["-js", "-c", directory.File("new.conf")] });
        await Eventually.HoldsAsync(async () => (await MirrorAsync("status")).Output.Split("copying").Length == 5);
        (await ConnectAsync(port, Hello.Lasting() with { Id = "device" }, code: 3)).Dispose();

        await streams.PublishAsync("$MQTT.sess.hash", """{"id":"device","subs":{"v1//0.*":1,"late":1},"cons":{"v1//0.*":{"durable_name":"hash_one"}}}""");
        foreach (var stream in (string[])["$MQTT_sess", "$MQTT_rmsgs"])
        {
            Assert.StartsWith("Clients publish here", (await MirrorAsync("finish", "--stream", stream)).Output, StringComparison.Ordinal);
            (await ConnectAsync(port, Hello.Lasting() with { Id = "device" }, code: 3)).Dispose();
        }

        Assert.Equal(0, (await MirrorAsync("finish")).ExitCode);
        using var device = await ConnectAsync(port, Hello.Lasting() with { Id = "device" });
        using var publisher = await ConnectAsync(port);
        await publisher.PublishAsync("late", "new");
        Assert.Equal((true, "waiting", "new"), (device.HasSession, await device.TakeAsync(), await device.TakeAsync()));
        await device.SubscribeAsync("state", 1);
        Assert.Equal("retained", await device.TakeAsync());
        await using var here = PatientNats.Open(server.Port);
        Assert.Contains("\"allow_msg_ttl\":true", (await here.RequestAsync<string>("$JS.API.STREAM.INFO.$MQTT_rmsgs")).Data, StringComparison.Ordinal);

        Task<(int ExitCode, string Output)> MirrorAsync(params string[] words) =>
            Programs.TryAsync([ServerProgram.Path, "mirror", .. words, "--server", server.Monitoring.ToString()]);
    }

    /// <summary>The streams, the consumer and the messages are as nats-server 2.14 leaves them; one has the JSON of its earlier versions.</summary>
    private static async Task FillAsync(INatsJSContext streams, string? description)
    {
        await streams.CreateStreamAsync(new StreamConfig("$MQTT_msgs", ["$MQTT.msgs.>"]) { Retention = StreamConfigRetention.Interest });
        await streams.CreateOrUpdateConsumerAsync(
            "$MQTT_msgs", new ConsumerConfig("hash_one") { FilterSubject = "$MQTT.msgs.v1//0.*", DeliverSubject = "$MQTT.sub.one" });
        await streams.PublishAsync("$MQTT.msgs.v1//0.a", "waiting", headers: new NatsHeaders { ["Nmqtt-Pub"] = "1" });
        await streams.CreateStreamAsync(new StreamConfig("$MQTT_rmsgs", ["$MQTT.rmsgs.>"]) { MaxMsgsPerSubject = 1 });
        await streams.PublishAsync("$MQTT.rmsgs.state", "retained", headers: new NatsHeaders { ["Nmqtt-RTopic"] = "state", ["Nmqtt-RFlags"] = "3" });
        await streams.PublishAsync("$MQTT.rmsgs.state.older", """{"origin":"x","subject":"state.older","msg":"b2xk","flags":1}""");

        await streams.CreateStreamAsync(new StreamConfig("$MQTT_sess", ["$MQTT.sess.>"]) { MaxMsgsPerSubject = 1, Description = description });
        await streams.PublishAsync("$MQTT.sess.hash", """
            {"origin":"x","id":"device","subs":{"v1//0.*":1,"live":0},"cons":{"v1//0.*":{"durable_name":"hash_one"}},
             "pubrel":{"filter_subject":"$MQTT.out.pubrel.hash"}}
            """);
        await streams.CreateStreamAsync(new StreamConfig("$MQTT_out", ["$MQTT.out.>"]));
        await streams.PublishAsync("$MQTT.out.pubrel.other", "", headers: new NatsHeaders { ["Nmqtt-PubRel"] = "2" });
        await streams.PublishAsync("$MQTT.out.pubrel.hash", "", headers: new NatsHeaders { ["Nmqtt-PubRel"] = "1" });
    }
}
