using System.Text;
using Bayou.TestKit;
using NATS.Client.Core;
using Xunit;
using static Bayou.MqttTests.Wire;

namespace Bayou.MqttTests;

/// <summary>Requests of version 5 are answered across permissions, accounts and leaf connections.</summary>
[Trait("Stage", "extended")]
public sealed class RequestTests(RequestTests.Servers servers) : IClassFixture<RequestTests.Servers>
{
    private static readonly byte[] Correlation = [0x09, .. Binary([7, 0, 7])];

    private readonly string _name = UniqueName.Next("name");

    [Theory, InlineData(0, false), InlineData(0, true), InlineData(1, true)]
    public async Task A_device_that_may_only_answer_can_do_so(int qos, bool hasCorrelation)
    {
        using var responder = await ConnectAsync(await servers.Hub.GetPortAsync(), new Hello(5) { Login = ("responder", "r") });
        await responder.SubscribeAsync($"ask/{_name}", qos);
        using var asker = await AskAsync(servers.Hub.Port, login: null, qos, hasCorrelation);
        await AnswerAsync(responder);
        await ExpectAnswerAsync(asker, hasCorrelation);
    }

    [Theory, InlineData(0, false), InlineData(1, true)]
    public async Task A_device_answers_a_request_from_another_account(int qos, bool hasCorrelation)
    {
        using var responder = await ConnectAsync(await servers.Hub.GetPortAsync(), 5);
        await responder.SubscribeAsync($"ask/{_name}", qos);
        using var asker = await AskAsync(servers.Hub.Port, ("guest", "g"), qos, hasCorrelation);
        await AnswerAsync(responder);
        await ExpectAnswerAsync(asker, hasCorrelation);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_service_at_the_hub_answers_a_device_at_a_leaf(bool hasCorrelation)
    {
        await using var nats = await servers.Hub.ConnectNatsAsync();
        await using var requests = await nats.Connection.SubscribeCoreAsync<string>($"ask.{_name}");
        await using var near = await servers.Leaf.ConnectNatsAsync();
        await using var probes = await nats.Connection.SubscribeCoreAsync<string>($"probe.{_name}");
        await Eventually.HoldsAsync(async () =>
        {
            await near.PublishAsync($"probe.{_name}", "there?");
            return probes.Msgs.TryRead(out _);
        });

        using var asker = await AskAsync(servers.Leaf.Port, login: null, qos: 0, hasCorrelation);
        await (await requests.Msgs.ReadAsync()).ReplyAsync("answer");
        await ExpectAnswerAsync(asker, hasCorrelation);
    }

    /// <summary>Programs pass the headers of a request on for their traces.</summary>
    [Fact]
    public async Task An_answer_with_the_headers_of_its_request_is_not_the_askers_own_message()
    {
        await using var nats = await servers.Hub.ConnectNatsAsync();
        await using var requests = await nats.Connection.SubscribeCoreAsync<string>($"ask.{_name}");
        await nats.Connection.PingAsync();
        using var asker = await AskAsync(servers.Hub.Port, login: null, qos: 1, hasCorrelation: false, options: 0x05);
        var request = await requests.Msgs.ReadAsync();
        await request.ReplyAsync("answer", new NatsHeaders(request.Headers!.ToDictionary()));
        await ExpectAnswerAsync(asker, hasCorrelation: false);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task An_answer_comes_once_for_each_subscription_identifier(bool hasCorrelation)
    {
        await using var nats = await servers.Hub.ConnectNatsAsync();
        await using var requests = await nats.Connection.SubscribeCoreAsync<string>($"ask.{_name}");
        await nats.Connection.PingAsync();
        using var asker = await AskAsync(servers.Hub.Port, login: null, qos: 1, hasCorrelation);
        await asker.SubscribeAsync($"answer/{_name}/#", properties: [0x0B, 99]);
        await (await requests.Msgs.ReadAsync()).ReplyAsync("answer");
        Assert.Single([await asker.ReceiveAsync(), await asker.ReceiveAsync()], static answer => answer.Properties is [.., 0x0B, 99]);
    }

    /// <summary>The answer travels on a subject that the server has chosen, which no permission for the response topic names.</summary>
    [Theory, InlineData("denied", false), InlineData("allowed", false), InlineData("denied", true)]
    public async Task An_answer_with_correlation_data_reaches_no_bystander(string user, bool copiesHeaders)
    {
        await using var nats = await servers.Hub.ConnectNatsAsync();
        await using var requests = await NatsTests.SubscribeAsync(nats, $"ask.{_name}");
        await using var program = await servers.Hub.ConnectNatsAsync($"{user}:u@");
        await using var inboxes = await NatsTests.SubscribeAsync(program, "_INBOX.mqtt.>");
        using var device = await ConnectAsync(servers.Hub.Port);
        await device.SubscribeAsync("_INBOX/mqtt/#", 1);
        using var asker = await AskAsync(servers.Hub.Port, login: null, qos: 1, hasCorrelation: true);
        var request = await NatsTests.NextAsync(requests);
        var headers = copiesHeaders ? new NatsHeaders(request.Headers!.ToDictionary()) : null;
        await request.ReplyAsync("answer", headers);
        await nats.PublishAsync("_INBOX.mqtt.own", "of a program whose inboxes begin so", headers);

        await ExpectAnswerAsync(asker, hasCorrelation: true);
        Assert.Equal(("_INBOX/mqtt/own", "_INBOX.mqtt.own"), ((await device.ReceiveAsync()).Topic, (await NatsTests.NextAsync(inboxes)).Subject));
    }

    [Fact]
    public async Task A_leaf_that_is_denied_some_answers_gets_only_those_for_its_own_devices()
    {
        await using var nats = await servers.Hub.ConnectNatsAsync();
        await using var requests = await NatsTests.SubscribeAsync(nats, $"ask.{_name}");
        await using var leaf = new MqttServer { More = $$"""leafnodes { remotes: [ { url: "nats://limited:u@127.0.0.1:{{servers.LeafPort}}" } ] }""" };
        await using var bystander = await leaf.ConnectNatsAsync();
        await using var inboxes = await NatsTests.SubscribeAsync(bystander, "_INBOX.mqtt.>");
        await Eventually.HoldsAsync(async () =>
        {
            await nats.PublishAsync("_INBOX.mqtt.probe", "probe");
            return inboxes.Msgs.TryRead(out _);
        });

        using var far = await AskAsync(servers.Hub.Port, login: null, qos: 0, hasCorrelation: true);
        await (await NatsTests.NextAsync(requests)).ReplyAsync("secret");
        using var near = await AskAsync(leaf.Port, login: null, qos: 0, hasCorrelation: true);
        await (await NatsTests.NextAsync(requests)).ReplyAsync("answer");

        await ExpectAnswerAsync(near, hasCorrelation: true);
        Assert.Equal("answer", (await inboxes.Msgs.ReadAllAsync().FirstAsync(static message => message.Data != "probe")).Data);
    }

    /// <summary>A leaf learns the name of the hub's server from the hub's own interest.</summary>
    [Fact]
    public async Task A_leaf_that_names_the_server_of_a_device_gets_no_answer_on_a_denied_topic()
    {
        await using var nats = await servers.Hub.ConnectNatsAsync();
        await using var requests = await NatsTests.SubscribeAsync(nats, $"ask.{_name}");
        using var asker = await AskAsync(servers.Hub.Port, login: null, qos: 0, hasCorrelation: true);
        var request = await NatsTests.NextAsync(requests);
        var prefix = string.Join('.', request.ReplyTo!.Split('.')[..4]);
        await using var leaf = new MqttServer { More = $$"""leafnodes { remotes: [ { url: "nats://denied:u@127.0.0.1:{{servers.LeafPort}}" } ] }""" };
        await using var bystander = await leaf.ConnectNatsAsync();
        await using var answers = await NatsTests.SubscribeAsync(bystander, $"{prefix}.>");
        await Eventually.HoldsAsync(async () =>
        {
            await nats.PublishAsync($"{prefix}.probe", "probe");
            return answers.Msgs.TryRead(out _);
        });

        await request.ReplyAsync("answer");
        await nats.PublishAsync($"{prefix}.probe", "last");

        await ExpectAnswerAsync(asker, hasCorrelation: true);
        Assert.Equal("last", (await answers.Msgs.ReadAllAsync().FirstAsync(static message => message.Data != "probe")).Data);
    }

    private static async Task AnswerAsync(Wire responder)
    {
        var properties = (await responder.ReceiveAsync()).Properties;
        var at = Array.IndexOf(properties, (byte)0x08);
        var topic = Encoding.UTF8.GetString(properties.AsSpan(at + 3, properties[at + 2]));
        Assert.Equal(0, await responder.PublishAsync(topic, "answer", properties: properties.AsSpan().IndexOf(Correlation) >= 0 ? Correlation : []));
    }

    private static async Task ExpectAnswerAsync(Wire asker, bool hasCorrelation)
    {
        var answer = await asker.ReceiveAsync();
        Assert.Equal(("answer", hasCorrelation), (answer.Payload, answer.Properties.AsSpan().IndexOf(Correlation) >= 0));
    }

    private async Task<Wire> AskAsync(int port, (string, string)? login, int qos, bool hasCorrelation, int options = 0)
    {
        var asker = await ConnectAsync(port, new Hello(5) { Login = login });
        await asker.SubscribeAsync($"answer/{_name}", options);
        byte[] properties = [0x08, .. Text($"answer/{_name}"), .. hasCorrelation ? Correlation : []];
        await asker.SendAsync(asker.EncodePublish($"ask/{_name}", "question", qos, id: 1, properties: properties));
        if (qos > 0)
        {
            await asker.ExpectAckAsync(PubAck, 1);
        }

        return asker;
    }

    public sealed class Servers : IAsyncDisposable
    {
        public Servers()
        {
            Leaf = new() { More = $$"""leafnodes { remotes: [ { url: "nats://home:h@127.0.0.1:{{LeafPort}}" } ] }""" };
            Hub = new()
            {
                More = $$"""
                    leafnodes { listen: "127.0.0.1:{{LeafPort}}" }
                    no_auth_user: home
                    accounts {
                      HOME {
                        jetstream: enabled
                        exports: [ { service: "ask.*" } ]
                        users: [
                          { user: home, password: h }
                          { user: responder, password: r, permissions { allow_responses: true } }
                          { user: denied, password: u, permissions { subscribe { deny: "answer.>" } } }
                          { user: limited, password: u, permissions { subscribe { deny: "answer.hub.>" } } }
                          { user: allowed, password: u, permissions { subscribe: "_INBOX.>" } }
                        ]
                      }
                      GUEST { jetstream: enabled, users: [ { user: guest, password: g } ], imports: [ { service { account: HOME, subject: "ask.*" } } ] }
                    }
                    """,
            };
        }

        public int LeafPort { get; } = FreePort.Find();

        public MqttServer Hub { get; }

        public MqttServer Leaf { get; }

        public async ValueTask DisposeAsync()
        {
            await Leaf.DisposeAsync();
            await Hub.DisposeAsync();
        }
    }
}
