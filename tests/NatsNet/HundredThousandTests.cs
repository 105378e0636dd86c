using Bayou.TestKit;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using Xunit;

namespace Bayou.NatsNet;

/// <summary>A program whose connections and server fail.</summary>
[Trait("Stage", "long")]
public sealed class HundredThousandTests
{
    private const int Count = 100_000;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Messages_are_read_by_a_consumer_that_is_killed_and_resumed_and_across_a_kill_of_the_server()
    {
        await using var server = new JetStreamServer();
        var port = (await server.GetAsync()).Port;
        await using (var connection = Connect(port))
        {
            var jetStream = new NatsJSContext(connection);
            await jetStream.CreateStreamAsync(new StreamConfig("NUMBERS", ["numbers"]), Token);
            await jetStream.CreateOrUpdateConsumerAsync("NUMBERS", new ConsumerConfig("reader") { MaxAckPending = 2000 }, Token);
            for (var first = 0; first < Count; first += 1000)
            {
                await Task.WhenAll(Enumerable.Range(first, 1000).Select(async number =>
                    (await jetStream.PublishAsync("numbers", number, cancellationToken: Token)).EnsureSuccess()));
            }
        }

        var seen = new HashSet<int>();
        await ReadAsync(port, seen, Count / 4, static () => Task.CompletedTask);
        await ReadAsync(port, seen, Count / 2, static () => Task.CompletedTask);
        await ReadAsync(port, seen, Count, server.KillAndRestartAsync);
        Assert.Equal(Count, seen.Count);
    }

    /// <summary>Reads until so many messages were seen, and causes a failure on the way, after which the connection is gone.</summary>
    private static async Task ReadAsync(int port, HashSet<int> seen, int until, Func<Task> happen)
    {
        await using var connection = Connect(port);
        var consumer = await new NatsJSContext(connection).GetConsumerAsync("NUMBERS", "reader", Token);
        var middle = (seen.Count + until) / 2;
        var happening = Task.CompletedTask;
        await foreach (var message in consumer.ConsumeAsync<int>(cancellationToken: Token))
        {
            if (seen.Add(message.Data) && seen.Count == middle)
            {
                happening = happen();
            }

            if (seen.Count == until)
            {
                break;
            }

            await message.AckAsync(cancellationToken: Token);
        }

        await happening;
    }

    private static NatsConnection Connect(int port) => new(new NatsOpts { Url = $"nats://127.0.0.1:{port}", RequestTimeout = Timeouts.Long });

    private sealed class JetStreamServer : RunningServer
    {
        protected override IReadOnlyList<string> Flags => ["-js"];
    }
}
