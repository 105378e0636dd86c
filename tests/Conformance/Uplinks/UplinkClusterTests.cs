using System.Text;
using Bayou.Gateway.Settings;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Xunit;

namespace Bayou.Conformance.Uplinks;

/// <summary>
/// Servers of one cluster that find each other through the nats-server whose clients they are: one of them answers its clients, and another one when that
/// fails.
/// </summary>
public sealed class UplinkClusterTests : IAsyncLifetime
{
    private const string Channel = "orders";
    private const string Turn = "This server now serves the streaming clients";

    private static readonly TimeSpan ClientTimeout = TimeSpan.FromSeconds(10);

    private readonly TemporaryDirectory _directory = new();
    private readonly List<ServerProcess> _servers = [];
    private OracleServer? _nats;

    public async ValueTask InitializeAsync()
    {
        Assert.SkipUnless(OracleServer.IsInstalled, "nats-server is not installed: there is nothing to be a client of.");
        _nats = await OracleServer.StartAsync(new GatewayOptions());
        string[] names = ["a", "b", "c"];
        var configuration = _directory.File("here.conf");
        await File.WriteAllTextAsync(configuration, "cluster { host: 127.0.0.1 }");
        for (var i = 0; i < names.Length; i++)
        {
            _servers.Add(ServerProcess.Begin(new ServerLaunch
            {
                Directory = _directory.File(names[i]),
                Flags =
                [
                    "-DV", "-SDV", "-c", configuration, "-ns", $"nats://127.0.0.1:{_nats.Port}", "-clustered", "-cluster_node_id", names[i], "-cluster_peers",
                        string.Join(',', names),
                ],
            }));
        }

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

    [Fact]
    [Trait("Stage", "long")]
    public async Task ServerThatAnswers_IsKilled_AndAnotherOneTakesItsPlace()
    {
        await using var connection = await NatsConnection.ConnectAsync(_nats!.Port);
        var first = await AnsweringAsync(_servers);
        var client = await StanClient.ConnectAsync(connection);
        var durable = await client.SubscribeAsync(Channel, static request => request.DurableName = "d");
        var before = await PublishAsync(client, 1, 10);
        AssertAll(before, await TakeToAsync(durable, before[^1]));

        await first.KillAsync();
        await AnsweringAsync(_servers.Where(server => server != first));
        var after = await PublishAsync(client, before[^1] + 1, 10);

        // Acks that were on their way to the server are lost with it, so that their messages come again.
        AssertAll(after, (await TakeToAsync(durable, after[^1])).Where(number => number > before[^1]));
        Assert.Equal("", await durable.UnsubscribeAsync());
        await client.CloseAsync();
    }

    /// <summary>
    /// Publishes numbers until as many as wanted are accepted. A cluster that waits for a silent server refuses some, and publishes without a leader get no
    /// answer; both may be stored all the same.
    /// </summary>
    private static async Task<List<int>> PublishAsync(StanClient client, int first, int count)
    {
        var accepted = new List<int>(count);
        for (var i = first; accepted.Count < count; i++)
        {
            try
            {
                var answer = await client.TryPublishAsync(Channel, Encoding.UTF8.GetBytes($"{i}")).WaitAsync(ClientTimeout);
                if (answer.Error.Length == 0)
                {
                    accepted.Add(i);
                }
            }
            catch (TimeoutException)
            {
                // Not accepted, as far as a client can know.
            }
        }

        return accepted;
    }

    /// <summary>Takes and acknowledges messages up to the one with this number.</summary>
    private static async Task<List<int>> TakeToAsync(StanSubscription subscription, int last)
    {
        var taken = new List<int>();
        while (taken.Count == 0 || taken[^1] < last)
        {
            taken.AddRange((await subscription.TakeAndAckAsync(1)).Select(static message => int.Parse(message.Data.ToStringUtf8())));
        }

        return taken;
    }

    /// <summary>Checks that every accepted message has come, in order and once.</summary>
    private static void AssertAll(List<int> accepted, IEnumerable<int> taken)
    {
        int[] numbers = [.. taken];
        Assert.Equal(numbers.Distinct().Order(), numbers);
        Assert.Subset(numbers.ToHashSet(), accepted.ToHashSet());
    }

    private static async Task<ServerProcess> AnsweringAsync(IEnumerable<ServerProcess> servers) =>
        await await Task.WhenAny(servers.Select(static async server =>
        {
            await server.WaitForLogAsync(Turn);
            return server;
        }));
}
