using System.Text.Json;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;
using Google.Protobuf;
using Xunit;

namespace Bayou.Conformance.Routes;

/// <summary>
/// Two servers with a streaming side each, joined by a route. Requests of clients are answered by their own server alone; messages of the streaming side
/// reach clients at both.
/// </summary>
public sealed class StreamingOverRoutesTests : IAsyncLifetime
{
    private readonly TemporaryDirectory _directory = new();
    private readonly List<NatsConnection> _connections = [];
    private ServerProcess _first = null!;
    private ServerProcess _second = null!;

    public async ValueTask InitializeAsync()
    {
        string[] urls = [$"nats://127.0.0.1:{FreePort.Find()}", $"nats://127.0.0.1:{FreePort.Find()}"];
        ServerLaunch[] launches =
        [
            .. urls.Select((url, index) => new ServerLaunch
            {
                Directory = _directory.File($"{index}"),
                Flags = ["-st", "memory", "-cluster", url, "-cluster_name", "east", "-routes", string.Join(',', urls)],
            }),
        ];
        var servers = await Task.WhenAll(launches.Select(ServerProcess.StartAsync));
        (_first, _second) = (servers[0], servers[1]);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var connection in _connections)
        {
            await connection.DisposeAsync();
        }

        await _first.DisposeAsync();
        await _second.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    [Trait("Features", "O2")]
    public async Task Publish_IsTakenByOneServerAndSeenByEverySubscriber()
    {
        var here = await ConnectAsync(_first);
        var there = await ConnectAsync(_second);
        var witness = there.Subscribe("_STAN.pub.test-cluster.>");
        await ReachAsync(there, here);
        var client = await StanClient.ConnectAsync(here);
        var channel = UniqueName.Next("channel");
        for (var i = 0; i < 10; i++)
        {
            await client.PublishAsync(channel, $"{i}");
        }

        for (var i = 0; i < 10; i++)
        {
            Assert.Equal($"_STAN.pub.test-cluster.{channel}", (await witness.NextAsync()).Subject);
        }

        Assert.Equal(10, client.Acks.Count);
        Assert.Equal(1, await CountChannelsAsync(_first));
        Assert.Equal(0, await CountChannelsAsync(_second));
    }

    [Fact]
    [Trait("Stage", "extended")]
    public async Task Delivery_ReachesAnInboxOnAnotherServer()
    {
        var here = await ConnectAsync(_first);
        var there = await ConnectAsync(_second);
        var inbox = UniqueName.Inbox();
        var received = there.Subscribe(inbox);
        await ReachAsync(there, here);
        var client = await StanClient.ConnectAsync(here);
        var channel = UniqueName.Next("channel");
        var request = new SubscriptionRequest
        {
            ClientId = client.Id,
            Subject = channel,
            Inbox = inbox,
            MaxInFlight = 1024,
            AckWaitInSecs = 30,
            StartPosition = StartPosition.First,
        };
        var answer = await here.RequestAsync(client.Subjects.SubRequests, request.ToByteArray());
        Assert.Equal("", SubscriptionResponse.Parser.ParseFrom(answer.Payload).Error);
        for (var i = 1; i <= 100; i++)
        {
            await client.PublishAsync(channel, $"{i}");
        }

        for (ulong i = 1; i <= 100; i++)
        {
            Assert.Equal(i, MsgProto.Parser.ParseFrom((await received.NextAsync()).Payload).Sequence);
        }
    }

    [Fact]
    [Trait("Features", "O4")]
    [Trait("Stage", "extended")]
    public async Task Heartbeat_IsAnsweredFromAnotherServer()
    {
        var here = await ConnectAsync(_first);
        var there = await ConnectAsync(_second);
        var inbox = UniqueName.Inbox();
        there.Subscribe(inbox, message => there.Publish(message.ReplyTo, ""u8));
        await ReachAsync(there, here);
        (var client, var response) = await StanClient.TryConnectAsync(here, UniqueName.Next("client"), request => request.HeartbeatInbox = inbox);
        Assert.Equal("", response.Error);

        // The server sends a heartbeat to the first client, and refuses the second one only after an answer.
        (_, response) = await StanClient.TryConnectAsync(await ConnectAsync(_first), client.Id);
        Assert.Equal("stan: clientID already registered", response.Error);
    }

    private static async Task<int> CountChannelsAsync(ServerProcess server)
    {
        using var http = new HttpClient();
        var page = await http.GetStringAsync(new Uri(server.Monitoring, "streaming/channelsz"));
        return JsonSerializer.Deserialize<JsonElement>(page).GetProperty("total").GetInt32();
    }

    /// <summary>Waits until the other server knows the subscriptions of this connection.</summary>
    private static async Task ReachAsync(NatsConnection from, NatsConnection to)
    {
        var echo = UniqueName.Next("echo");
        to.Subscribe(echo, message => to.Publish(message.ReplyTo, "x"u8));
        await to.RoundTripAsync();
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while ((await from.RequestAsync(echo, "x"u8)).IsNoResponders)
        {
            await Task.Delay(Timeouts.Silence / 40, timeout.Token);
        }
    }

    private async Task<NatsConnection> ConnectAsync(ServerProcess server)
    {
        var connection = await NatsConnection.ConnectAsync(server.Port);
        _connections.Add(connection);
        return connection;
    }
}
