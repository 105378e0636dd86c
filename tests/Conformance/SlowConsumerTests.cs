using System.Text.Json;
using Bayou.Gateway.Settings;
using Xunit;

namespace Bayou.Conformance;

/// <summary>A client that does not read its messages.</summary>
public sealed class SlowConsumerTests
{
    /// <summary>A message of the largest size: a few of them are more than may be pending, however long publishers are held back.</summary>
    private static readonly string Large = $"PUB a 1000000\r\n{new string('x', 1_000_000)}\r\n";

    private static readonly string Batch = string.Concat(Enumerable.Repeat($"PUB a 10000\r\n{new string('x', 10_000)}\r\n", 100));

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task TooMuchPending_ClosesItAndLeavesTheOthersAlone(ServerKind kind)
    {
        // nats-server holds publishers back for so long that the deadline passes first, so it is short there.
        var deadline = TimeSpan.FromSeconds(kind == ServerKind.Gateway ? 30 : 2);
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions { MaxPendingBytes = 4 * 1024 * 1024, WriteDeadline = deadline });
        using var slow = await server.ConnectAsync();
        using var healthy = await server.ConnectAsync();
        using var publisher = await server.ConnectAsync();
        await slow.RoundTripAsync(RawClient.Quiet + "SUB a 1\r\n");
        await healthy.RoundTripAsync(RawClient.Quiet + "SUB a 1\r\n");
        await publisher.RoundTripAsync(RawClient.Quiet);

        var received = 0;
        var sent = 0;
        while (await CountSlowConsumersAsync(server) == 0)
        {
            await publisher.RoundTripAsync(Large);
            sent++;
            received += SubscriptionTests.CountMessages(await healthy.RoundTripAsync());
            Assert.True(sent < 100, "100 MB were taken for a client that does not read.");
        }

        Assert.Equal(sent, received);
        Assert.DoesNotContain("-ERR", await slow.ReadToEndAsync(), StringComparison.Ordinal);
        var reason = kind == ServerKind.Gateway ? "Slow Consumer (Pending Bytes)" : "Slow Consumer (";
        Assert.Contains(reason, await GetClosedAsync(server), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(ServerKind.Oracle)]
    [InlineData(ServerKind.Gateway)]
    public async Task WriteThatTakesTooLong_ClosesIt(ServerKind kind)
    {
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions { WriteDeadline = TimeSpan.FromMilliseconds(300) });
        using var slow = await server.ConnectAsync();
        using var publisher = await server.ConnectAsync();
        await slow.RoundTripAsync(RawClient.Quiet + "SUB a 1\r\n");
        await publisher.RoundTripAsync(RawClient.Quiet);
        for (var sent = 0; sent < 2_000; sent += 100)
        {
            await publisher.RoundTripAsync(Batch);
        }

        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(10));
        while (await CountSlowConsumersAsync(server) == 0)
        {
            await Task.Delay(50, timeout.Token);
        }

        Assert.Contains("Slow Consumer (Write Deadline)", await GetClosedAsync(server), StringComparison.Ordinal);
    }

    /// <summary>
    /// Clients publish, to themselves or to each other, ten times what may be pending before they read anything. They are held back until they read.
    /// </summary>
    [Theory]
    [InlineData(ServerKind.Oracle, 1)]
    [InlineData(ServerKind.Oracle, 2)]
    [InlineData(ServerKind.Gateway, 1)]
    [InlineData(ServerKind.Gateway, 2)]
    [Trait("Stage", "extended")]
    public async Task ClientsThatReadLate_LoseNothing(ServerKind kind, int clientCount)
    {
        const int Batches = 40;
        await using var server = await TestServer.StartAsync(kind, new GatewayOptions { MaxPendingBytes = 4 * 1024 * 1024 });
        var clients = await Task.WhenAll(Enumerable.Range(0, clientCount).Select(_ => server.ConnectAsync()));
        foreach (var (number, client) in clients.Index())
        {
            await client.RoundTripAsync(RawClient.Quiet + $"SUB to.{(number + 1) % clientCount} 1\r\n");
        }

        Task[] publishing = [.. clients.Select((client, number) => PublishAsync(client, $"to.{number}", Batches))];
        await Task.Delay(TimeSpan.FromSeconds(1), TestContext.Current.CancellationToken);
        foreach (var received in await Task.WhenAll(clients.Select(static client => client.ReadUntilAsync("end\r\n"))))
        {
            Assert.Equal((Batches * 100) + 1, SubscriptionTests.CountMessages(received));
        }

        await Task.WhenAll(publishing);
        foreach (var client in clients)
        {
            client.Dispose();
        }
    }

    private static async Task PublishAsync(RawClient client, string subject, int batches)
    {
        var batch = Batch.Replace("PUB a ", $"PUB {subject} ", StringComparison.Ordinal);
        for (var i = 0; i < batches; i++)
        {
            await client.SendAsync(batch);
        }

        await client.SendAsync($"PUB {subject} 3\r\nend\r\n");
    }

    private static async Task<long> CountSlowConsumersAsync(TestServer server)
    {
        using var varz = JsonDocument.Parse(await GetAsync(server, "varz"));
        return varz.RootElement.GetProperty("slow_consumers").GetInt64();
    }

    /// <summary>Page of closed connections, once it shows a slow consumer: it is written a moment after the counter.</summary>
    private static async Task<string> GetClosedAsync(TestServer server)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(10));
        while (true)
        {
            var page = await GetAsync(server, "connz?state=closed&sort=stop");
            if (page.Contains("Slow Consumer", StringComparison.Ordinal))
            {
                return page;
            }

            await Task.Delay(20, timeout.Token);
        }
    }

    private static async Task<string> GetAsync(TestServer server, string page)
    {
        using var http = new HttpClient();
        return await http.GetStringAsync(new Uri($"http://127.0.0.1:{server.MonitoringPort}/{page}"));
    }
}
