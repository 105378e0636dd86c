using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;

namespace Bayou.ProcessTests.Streams;

/// <summary>The limits of a server for the bytes of its streams.</summary>
public sealed class ServerLimitTests : IAsyncDisposable
{
    private const int InsufficientResources = 10023;

    private static readonly string Payload = new('x', 30_000);

    private readonly ConfiguredServers _servers = new();

    public ValueTask DisposeAsync() => _servers.DisposeAsync();

    [Fact]
    public async Task PublishesBeyondTheLimit_AreRefused_AlsoAfterARestart_UntilThereIsRoom()
    {
        var server = await _servers.StartAsync(ConfiguredServers.BayouServer, "", "max_file_store: 100000, max_memory_store: 40000");
        var client = await _servers.ConnectAsync(server);
        await client.CreateAsync("A");
        await client.CreateAsync("B");
        await client.CreateAsync("M", "\"storage\":\"memory\",");
        Assert.Equal([0, 0, 0, InsufficientResources, 0, InsufficientResources], await PublishAsync(client, "A", "B", "A", "B", "M", "M"));

        await server.KillAsync();
        server = await _servers.RestartAsync(server);
        await server.WaitForLogAsync("JetStream is on. This server has 3 streams with 4 messages");
        client = await _servers.ConnectAsync(server);
        Assert.Equal([InsufficientResources], await PublishAsync(client, "B"));

        await client.Connection.AskJetStreamAsync("STREAM.PURGE.B");
        Assert.Equal([0, InsufficientResources], await PublishAsync(client, "A", "B"));

        await client.Connection.AskJetStreamAsync("STREAM.DELETE.A");
        await client.CreateAsync("RING", "\"max_bytes\":100000,");

        // The answer to a deletion does not wait for the replica to give its room back.
        await Eventually.HoldsAsync(async () => await PublishAsync(client, "RING") is [0]);
        Assert.Equal([0, 0, 0, 0, InsufficientResources], await PublishAsync(client, "RING", "RING", "RING", "RING", "B"));
    }

    /// <summary>Publishes one message to each stream, and returns the error codes; 0 for a message that is stored.</summary>
    private static async Task<List<int>> PublishAsync(StreamClient client, params string[] streams)
    {
        List<int> codes = [];
        foreach (var stream in streams)
        {
            var ack = await client.PublishAsync(stream + ".a", Payload);
            codes.Add(ack.TryGetProperty("error", out var error) ? error.GetProperty("err_code").GetInt32() : 0);
        }

        return codes;
    }
}
