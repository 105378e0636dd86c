using Bayou.Testing;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using Xunit;

namespace Bayou.NatsNet;

/// <summary>Streams with subject transforms, republishing, mirrors and sources.</summary>
public sealed class StreamsOfStreamsTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Messages_are_published_again_copied_and_gathered()
    {
        await using var server = await BayouTestServer.StartAsync("-js");
        await using var connection = new NatsConnection(server.ClientOptions);
        var streams = new NatsJSContext(connection);
        await using var again = await connection.SubscribeCoreAsync<string>("seen.>", cancellationToken: Token);
        await streams.CreateStreamAsync(
            new StreamConfig("ORDERS", ["orders.*"]) { Republish = new Republish { Src = "orders.*", Dest = "seen.{{wildcard(1)}}" } }, Token);
        await streams.CreateStreamAsync(new StreamConfig { Name = "COPY", Mirror = new StreamSource { Name = "ORDERS" } }, Token);
        await streams.CreateStreamAsync(
            new StreamConfig { Name = "ALL", Sources = [new StreamSource { Name = "ORDERS", FilterSubject = "orders.eu" }] }, Token);
        await streams.CreateStreamAsync(new StreamConfig("SEEN", ["seen.*"]), Token);
        await streams.PublishAsync("orders.us", "one", cancellationToken: Token);
        await streams.PublishAsync("orders.eu", "two", cancellationToken: Token);

        var first = await again.Msgs.ReadAsync(Token);
        var second = await again.Msgs.ReadAsync(Token);
        Assert.Equal(("seen.us", "one", "seen.eu", "two"), (first.Subject, first.Data, second.Subject, second.Data));
        Assert.Equal("ORDERS 2 0", $"{second.Headers!["Nats-Stream"]} {second.Headers["Nats-Sequence"]} {second.Headers["Nats-Last-Sequence"]}");
        Assert.Equal((1ul, "seen.us", "one", ""), await ReadAsync(streams, "SEEN", skip: 0));
        Assert.Equal((2ul, "orders.eu", "two", ""), await ReadAsync(streams, "COPY", skip: 1));
        Assert.Equal((1ul, "orders.eu", "two", "ORDERS 2 orders.eu > orders.eu"), await ReadAsync(streams, "ALL", skip: 0));
    }

    private static async Task<(ulong Sequence, string Subject, string? Data, string Source)> ReadAsync(NatsJSContext streams, string stream, int skip)
    {
        var consumer = await streams.CreateOrderedConsumerAsync(stream, cancellationToken: Token);
        await foreach (var message in consumer.ConsumeAsync<string>(cancellationToken: Token))
        {
            if (skip-- == 0)
            {
                return (message.Metadata!.Value.Sequence.Stream, message.Subject, message.Data, message.Headers?["Nats-Stream-Source"].ToString() ?? "");
            }
        }

        throw new InvalidOperationException("The stream has ended.");
    }
}
