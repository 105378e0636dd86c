using System.Diagnostics;
using System.Text;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using NATS.Client.JetStream;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>Limits of users, and their names in streams.</summary>
public sealed class UserTests(SharedServer server)
{
    private readonly string _name = UniqueName.Next("s");

    [Fact]
    public async Task A_flood_of_a_device_and_a_program_is_slowed_together()
    {
        using var device = await ConnectAsync(await server.GetPortAsync(), new Hello(4) { Login = ("chatty", "c") });
        await device.PublishAsync(_name, "the stores are open");
        await using var program = await server.ConnectNatsAsync("chatty:c@");
        var watch = Stopwatch.StartNew();
        for (var i = 0; i < 100; i++)
        {
            await program.PublishAsync(_name, i);
        }

        await program.PingAsync();
        await device.SendAsync([.. Enumerable.Range(1, 100).SelectMany(id => device.EncodePublish(_name, "x", qos: 1, id))]);
        foreach (var id in Enumerable.Range(1, 100))
        {
            await device.ExpectAckAsync(PubAck, id);
        }

        Assert.InRange(watch.Elapsed, TimeSpan.FromSeconds(0.95), Timeouts.Long);
    }

    [Fact]
    public async Task A_device_at_the_limit_of_its_user_replaces_itself_and_no_other_gets_in()
    {
        var (port, hello) = (await server.GetPortAsync(), new Hello(5) { Login = ("single", "s") });
        using var first = await ConnectAsync(port, hello);
        using var other = await ConnectAsync(port, hello with { Id = "other" }, code: 0x97);
        using var second = await ConnectAsync(port, hello);
        Assert.Equal(0x8E, await first.ExpectEndAsync());
    }

    [Fact]
    public async Task A_stream_names_the_user_of_a_device_and_not_of_its_will()
    {
        await using var nats = await NatsConnection.ConnectAsync((await server.GetAsync()).Port);
        await nats.AskJetStreamAsync("STREAM.CREATE." + _name, $$"""{"name":"{{_name}}","subjects":["open.{{_name}}"],"metadata":{"bayou.sender":"on"} }""");

        // The log keeps a message only while a session waits for it.
        using var away = await ConnectAsync(server.Port, Hello.Lasting());
        await away.SubscribeAsync("open/" + _name, 1);
        await away.DisconnectAsync();
        byte[] claim = [0x26, .. Text("bayou-sender"), .. Text("boss")];
        var hello = new Hello(5) { Login = ("sensor", "s"), WillTopic = "open/" + _name, WillProperties = claim };
        using var device = await ConnectAsync(await server.GetPortAsync(), hello);
        await device.PublishAsync("open/" + _name, "x", properties: claim);
        Assert.DoesNotContain("boss", await ReadHeadersAsync(nats, "$MQTT_log", $$"""{"last_by_subj":"open.{{_name}}"}"""), StringComparison.Ordinal);
        device.EndOutput();
        await Eventually.HoldsAsync(async () =>
            (await nats.AskJetStreamAsync("STREAM.INFO." + _name)).GetProperty("state").GetProperty("messages").GetInt32() == 2);

        Assert.Equal(
            "NATS/1.0\r\nBayou-Sender: {\"kind\":\"client\",\"account\":\"HOME\",\"user\":\"sensor\"}\r\nNmqtt-Pub:1\r\n\r\n",
            await ReadHeadersAsync(nats, _name, """{"seq":1}"""));
        Assert.Equal("NATS/1.0\r\nBayou-Sender: {\"kind\":\"server\"}\r\nNmqtt-Pub:0\r\n\r\n", await ReadHeadersAsync(nats, _name, """{"seq":2}"""));
    }

    [Fact, Trait("Stage", "long")]
    public async Task Each_server_and_gateway_of_a_cluster_names_its_clients_and_the_names_outlive_a_server()
    {
        await using var cluster = new ThreeServers();
        await cluster.StartAsync();
        await cluster.AddGatewayAsync();
        await using var nats = await NatsConnection.ConnectAsync(cluster.Servers[3].Port);
        await nats.AskJetStreamAsync("STREAM.CREATE.S", """{"name":"S","num_replicas":3,"metadata":{"bayou.sender":"on"}}""");
        foreach (var member in cluster.Servers)
        {
            // These servers ask for no login, so the name in the address proves nothing.
            await using var client = PatientNats.Open(member.Port, "boss:x@");
            await client.CreateJetStreamContext().GetStreamAsync("S");
            (await client.CreateJetStreamContext().PublishAsync("S", "x", headers: new() { ["Bayou-Sender"] = "boss" })).EnsureSuccess();
        }

        await cluster.Servers[0].KillAsync();
        foreach (var sequence in Enumerable.Range(1, 4))
        {
            Assert.Equal(
                "NATS/1.0\r\nBayou-Sender: {\"kind\":\"client\",\"account\":\"$G\"}\r\n\r\n", await ReadHeadersAsync(nats, "S", $$"""{"seq":{{sequence}}}"""));
        }
    }

    private static async Task<string> ReadHeadersAsync(NatsConnection nats, string stream, string request) => Encoding.UTF8.GetString(
        (await nats.AskJetStreamAsync("STREAM.MSG.GET." + stream, request)).GetProperty("message").GetProperty("hdrs").GetBytesFromBase64());
}
