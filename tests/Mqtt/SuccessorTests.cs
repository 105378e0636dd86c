using System.Text;
using Bayou.TestKit;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using NATS.Net;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>Messages that wait for a full stream when an operator changes its subjects, or replaces it.</summary>
[Trait("Stage", "extended")]
public sealed class SuccessorTests(SuccessorTests.Server server) : IClassFixture<SuccessorTests.Server>
{
    private readonly string _name = UniqueName.Next("name");

    [Theory, InlineData(4, 1, false), InlineData(5, 2, false), InlineData(5, 1, true)]
    public async Task The_successor_stores_them_by_its_own_rules_and_in_their_order(int version, int qos, bool isDeleted)
    {
        await using var nats = await server.ConnectNatsAsync();
        var full = await CreateFullAsync(nats, new() { SubjectTransform = new() { Src = $"{_name}.*", Dest = "old.{{wildcard(1)}}" } });
        using var watcher = await ConnectAsync(server.Port);
        await watcher.SubscribeAsync($"{_name}/+");
        using var device = await ConnectAsync(server.Port, Hello.Lasting(version));
        await SendAsync(1, 2, 3);

        await (isDeleted ? (Task)full.DeleteAsync().AsTask() : full.UpdateAsync(GiveUpSubjects(full)).AsTask());
        var next = await nats.CreateJetStreamContext().CreateStreamAsync(
            new StreamConfig(isDeleted ? _name : $"{_name}-next", [$"{_name}.*"]) { Metadata = new Dictionary<string, string> { ["bayou.sender"] = "on" } });
        await SendAsync(4, 5);

        for (var id = 1; id <= 5; id++)
        {
            Assert.Equal(0, await device.ExpectAckAsync(qos == 1 ? PubAck : PubRec, id));
            var stored = (await next.GetAsync(new StreamMsgGetRequest { Seq = (ulong)id })).Message;
            Assert.Equal(($"{_name}.{id}", $"{id}"), (stored.Subject, Encoding.UTF8.GetString(stored.Data.Span)));
            Assert.Contains("\"user\":\"home\"", Encoding.UTF8.GetString(Convert.FromBase64String(stored.Hdrs!)), StringComparison.Ordinal);
        }

        await device.PublishAsync($"{_name}/last", "last");
        Assert.Equal("last", await watcher.TakeAsync());

        // A ping would not show that a message of QoS 2 is published: it may still wait for its session to be saved.
        async Task SendAsync(params int[] ids)
        {
            await device.SendAsync([.. ids.SelectMany(id => device.EncodePublish($"{_name}/{id}", $"{id}", qos, id))]);
            foreach (var id in ids)
            {
                Assert.Equal($"{id}", await watcher.TakeAsync());
            }
        }
    }

    [Fact]
    public async Task One_that_the_successor_can_never_take_gets_its_reason()
    {
        await using var nats = await server.ConnectNatsAsync();
        var full = await CreateFullAsync(nats, new());
        using var device = await ConnectAsync(server.Port, 5);
        await device.SendAsync([.. device.EncodePublish($"{_name}/1", new string('x', 2000), 1, id: 1), .. device.EncodePublish($"{_name}/2", "", 1, id: 2)]);
        await device.PingAsync();
        await full.DeleteAsync();
        var next = await nats.CreateJetStreamContext().CreateStreamAsync(new StreamConfig(_name, [$"{_name}.*"]) { MaxMsgSize = 1000 });
        Assert.Equal((0x83, 0), (await device.ExpectAckAsync(PubAck, 1), await device.ExpectAckAsync(PubAck, 2)));
        Assert.Equal($"{_name}.2", (await next.GetAsync(new StreamMsgGetRequest { Seq = 1 })).Message.Subject);
    }

    [Fact]
    public async Task They_go_on_waiting_for_a_stream_that_changes_other_subjects()
    {
        await using var nats = await server.ConnectNatsAsync();
        var full = await CreateFullAsync(nats, new());
        using var device = await ConnectAsync(server.Port, 5);
        await device.SendAsync(device.EncodePublish($"{_name}/1", "", 1, id: 1));
        await device.PingAsync();
        await full.UpdateAsync(full.Info.Config with { Subjects = [$"{_name}.1", $"{_name}.a.b"] });
        await full.PurgeAsync(new StreamPurgeRequest());
        Assert.Equal(0, await device.ExpectAckAsync(PubAck, 1));
        Assert.Equal($"{_name}.1", (await full.GetAsync(new StreamMsgGetRequest { Seq = 2 })).Message.Subject);
    }

    [Theory, InlineData("shared", true), InlineData("unshared", false)]
    public async Task The_successor_in_another_account_learns_the_user_only_if_the_import_shares_it(string import, bool isNamed)
    {
        await using var nats = await server.ConnectNatsAsync();
        var config = new StreamConfig(_name, [$"{import}.{_name}"]);
        var full = await nats.CreateJetStreamContext().CreateStreamAsync(config with { Discard = StreamConfigDiscard.New, MaxMsgs = 1 });
        using var device = await ConnectAsync(server.Port, new Hello(5) { Login = ("guest", "g") });
        await device.PublishAsync($"{import}/{_name}", "fills it");
        await device.SendAsync(device.EncodePublish($"{import}/{_name}", "waits", 1, id: 1));
        await device.PingAsync();
        await device.PingAsync();
        await full.DeleteAsync();
        var next = await nats.CreateJetStreamContext().CreateStreamAsync(config with { Metadata = new Dictionary<string, string> { ["bayou.sender"] = "on" } });
        Assert.Equal(0, await device.ExpectAckAsync(PubAck, 1));
        var headers = Encoding.UTF8.GetString(Convert.FromBase64String((await next.GetAsync(new StreamMsgGetRequest { Seq = 1 })).Message.Hdrs!));
        Assert.Contains(isNamed ? "\"account\":\"AWAY\",\"user\":\"guest\"" : "\"account\":\"AWAY\"}", headers, StringComparison.Ordinal);
    }

    private StreamConfig GiveUpSubjects(INatsJSStream stream) => stream.Info.Config with { Subjects = [_name], SubjectTransform = null };

    private async Task<INatsJSStream> CreateFullAsync(NatsClient nats, StreamConfig config)
    {
        var streams = nats.CreateJetStreamContext();
        var stream = await streams.CreateStreamAsync(config with { Name = _name, Subjects = [$"{_name}.*"], Discard = StreamConfigDiscard.New, MaxMsgs = 1 });
        (await streams.PublishAsync($"{_name}.0", "fills it")).EnsureSuccess();
        return stream;
    }

    /// <summary>Its messages wait in encrypted form, and a successor has longer to appear than a test may take.</summary>
    public sealed class Server : MqttServer
    {
        protected override string Configuration => $$"""
            jetstream { key: "a long random text" }
            mqtt { listen: "127.0.0.1:{{Port}}" }
            bayou { calls { timeout: "5m" } }
            no_auth_user: home
            accounts {
              HOME { jetstream: enabled, users: [ { user: home, password: h } ], exports: [ { service: "shared.*" }, { service: "unshared.*" } ] }
              AWAY {
                jetstream: enabled
                users: [ { user: guest, password: g } ]
                imports: [ { service: { account: HOME, subject: "shared.*" }, share: true }, { service: { account: HOME, subject: "unshared.*" } } ]
              }
            }
            """;
    }
}
