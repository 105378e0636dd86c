using System.Net;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.Conformance.Routes;

/// <summary>
/// Streaming clients that are connected to none of their cluster's servers: the cluster has three, and in the same mesh are a nats-server and a Bayou server
/// with another cluster id.
/// </summary>
public sealed class ForeignClientsTests : IAsyncLifetime
{
    private const string Channel = "orders";
    private const int CountOfEach = 500;

    /// <summary>Channel without a deduplication window, which stores a message twice if two servers take it.</summary>
    private const string Unchecked = "unchecked";
    private const int UncheckedOfEach = 50;

    private const string Turn = "answers the streaming clients of foreign servers: True";

    private static readonly TimeSpan AckWait = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ClientTimeout = TimeSpan.FromSeconds(3);

    private readonly TemporaryDirectory _directory = new();
    private readonly List<ServerProcess> _servers = [];
    private OracleServer? _nats;

    public async ValueTask InitializeAsync()
    {
        Assert.SkipUnless(OracleServer.IsInstalled, "nats-server is not installed: there is no foreign server.");
        int[] ports = [.. Enumerable.Range(0, 4).Select(static _ => FreePort.Find())];
        var urls = string.Join(',', ports.Select(static port => $"nats://127.0.0.1:{port}"));
        var configuration = _directory.File("once.conf");
        await File.WriteAllTextAsync(configuration, $"bayou {{ channels {{ {Channel}: {{ deduplication_window: \"5m\" }} }} }}");
        string[] names = ["a", "b", "c"];
        for (var i = 0; i < ports.Length; i++)
        {
            string[] part = i < names.Length
                ? ["-c", configuration, "-clustered", "-cluster_node_id", names[i], "-cluster_peers", string.Join(',', names)]
                : ["-cid", "other", "-st", "memory"];
            _servers.Add(ServerProcess.Begin(new ServerLaunch
            {
                Directory = _directory.File($"{i}"),
                Flags = ["-DV", .. part, "-cluster", $"nats://127.0.0.1:{ports[i]}", "-cluster_name", "east", "-routes", urls],
            }));
        }

        _nats = await OracleServer.StartAsync(new GatewayOptions
        {
            Cluster = new ClusterOptions { Name = "east", Routes = [.. ports.Select(static port => new RouteUrl("127.0.0.1", port))] },
        });
        await Task.WhenAll(_servers.Select(static server => server.ReadyAsync()));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
        {
            await server.DisposeAsync();
        }

        if (_nats is not null)
        {
            await _nats.DisposeAsync();
        }

        _directory.Dispose();
    }

    /// <summary>Publishers send unacknowledged messages again, as applications do. The subscriber loses its server, and continues at the nats-server.</summary>
    [Fact]
    [Trait("Stage", "long")]
    public async Task Publishes_AreStoredOnce_WhileTheServerThatAnswersIsKilled()
    {
        var answering = await AnsweringAsync(_servers.Take(3));
        IPEndPoint[] places = [new(IPAddress.Loopback, answering.Port), new(IPAddress.Loopback, _nats!.Port)];
        await using var moving = await NatsConnection.ConnectAsync(places, reconnects: true);
        var subscriber = await StanClient.ConnectAsync(moving);
        var subscription = await subscriber.SubscribeAsync(Channel, static request => request.AckWaitInSecs = (int)AckWait.TotalSeconds);

        await using var toNats = await NatsConnection.ConnectAsync(_nats.Port);
        await using var toOther = await NatsConnection.ConnectAsync(_servers[3].Port);
        var publishers = new[] { await ConnectAsync(toNats), await ConnectAsync(toOther) };
        await Task.WhenAll(publishers.Select(static client => client.PublishAsync(Unchecked, 1, UncheckedOfEach)));
        var taken = await subscriber.SubscribeAsync(Unchecked);
        await taken.TakeAndAckAsync(publishers.Length * UncheckedOfEach);
        Assert.True(await taken.IsQuietAsync());

        var half = new TaskCompletionSource();
        var publishing = Task.WhenAll(publishers.Select((client, place) => PublishAsync(client, place * CountOfEach, half)));
        await half.Task.WaitAsync(Timeouts.Long);
        await answering.KillAsync();

        // Messages on their way to the lost server come again, until their acks have arrived.
        var received = new HashSet<string>();
        var deliveries = 0;
        while (await subscription.NextOrNullAsync(received.Count < 2 * CountOfEach ? Timeouts.Long : 3 * AckWait) is { } message)
        {
            subscription.Ack(message);
            received.Add(message.Data.ToStringUtf8());
            Assert.InRange(++deliveries, 1, 20 * CountOfEach);
        }

        await publishing;
        var stored = await (await ConnectAsync(toNats)).SubscribeAsync(Channel);
        var messages = await stored.TakeAndAckAsync(2 * CountOfEach);
        Assert.Equal(received.Order(StringComparer.Ordinal), messages.Select(static message => message.Data.ToStringUtf8()).Order(StringComparer.Ordinal));
        Assert.True(await stored.IsQuietAsync());
    }

    private static async Task PublishAsync(StanClient client, int first, TaskCompletionSource half)
    {
        for (var i = first; i < first + CountOfEach; i += 50)
        {
            await Task.WhenAll(Enumerable.Range(i, 50).Select(number => InsistAsync(client, $"{number}")));
            if (i >= first + (CountOfEach / 2))
            {
                half.TrySetResult();
            }
        }
    }

    private static async Task InsistAsync(StanClient client, string text)
    {
        var message = client.NewMessage(Channel, System.Text.Encoding.UTF8.GetBytes(text));
        while (true)
        {
            try
            {
                if ((await client.SendAsync(message).WaitAsync(ClientTimeout)).Error.Length == 0)
                {
                    return;
                }
            }
            catch (TimeoutException)
            {
                // The server that had the request is gone, or has no successor yet.
            }
        }
    }

    /// <summary>Connects as soon as a server of the cluster answers there.</summary>
    private static async Task<StanClient> ConnectAsync(NatsConnection nats)
    {
        using var timeout = new CancellationTokenSource(Timeouts.Long);
        while ((await nats.RequestAsync(StanClient.Discover, "x"u8)).IsNoResponders)
        {
            await Task.Delay(Timeouts.Silence / 40, timeout.Token);
        }

        return await StanClient.ConnectAsync(nats);
    }

    private static async Task<ServerProcess> AnsweringAsync(IEnumerable<ServerProcess> servers) =>
        await await Task.WhenAny(servers.Select(static async server =>
        {
            await server.WaitForLogAsync(Turn);
            return server;
        }));
}
