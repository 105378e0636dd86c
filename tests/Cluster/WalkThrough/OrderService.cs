using System.Text.Json.Nodes;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;
using NATS.Net;

namespace Bayou.ClusterTests.WalkThrough;

/// <summary>The manual's order service for .NET, with a console of its own. <see cref="OrderServiceTests"/> compares the body with the page.</summary>
internal sealed class OrderService(OrderService.Terminal console)
{
    private Terminal Console => console;

    public async Task RunAsync(string[] args)
    {
        var (servers, currencies) = (args[0], args[1..]);
        await using var connection = new NatsClient(servers);
        var jetStream = connection.CreateJetStreamContext();
        await jetStream.CreateStreamAsync(new("DEAD", ["dead"]) { NumReplicas = 3 });
        var orders = await jetStream.CreateStreamAsync(
            new("ORDERS", ["orders.*.*"]) { NumReplicas = 3, Retention = StreamConfigRetention.Workqueue });
        var consumer = await orders.CreateOrUpdateConsumerAsync(new("shop")
        {
            AckWait = TimeSpan.FromSeconds(5),
            MaxDeliver = 3,
            Metadata = new Dictionary<string, string>
            {
                ["bayou.order_by"] = "tokens:2",
                ["bayou.dead_letters"] = "DEAD",
                ["bayou.on_dead_letter"] = "wait",
            },
        });

        for (var order = 1; order <= 20 && orders.Info.State.LastSeq == 0; order++)
        {
            foreach (var step in new[] { "placed", "paid", "shipped" })
            {
                var currency = order == 7 && step == "paid" ? "CHF" : "EUR";
                (await jetStream.PublishAsync($"orders.{order}.{step}", $$"""{"currency":"{{currency}}"}""")).EnsureSuccess();
            }
        }

        using var stop = new CancellationTokenSource();
        var workers = Enumerable.Range(1, 10).Select(_ => WorkAsync()).ToList();
        await Task.Run(Console.ReadLine);
        await stop.CancelAsync();
        await Task.WhenAll(workers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        async Task WorkAsync()
        {
            var oneByOne = new NatsJSConsumeOpts { MaxMsgs = 1, Expires = TimeSpan.FromSeconds(5), IdleHeartbeat = TimeSpan.FromSeconds(1) };
            await foreach (var message in consumer.ConsumeAsync<string>(opts: oneByOne, cancellationToken: stop.Token))
            {
                await Task.Delay(200);
                var currency = (string?)JsonNode.Parse(message.Data!)!["currency"];
                var isKnown = currencies.Contains(currency);
                Console.WriteLine($"{message.Subject} {(isKnown ? "done" : $"failed: {currency}")}");
                await (isKnown ? message.AckAsync() : message.NakAsync(new AckOpts { NakDelay = TimeSpan.FromSeconds(1) }));
            }
        }
    }

    /// <summary>Takes the program's output, and gives it the line that ends it.</summary>
    internal sealed class Terminal(Action<string> write, Task ended)
    {
        public void WriteLine(string line) => write(line);

        public string ReadLine()
        {
            ended.Wait();
            return "";
        }
    }
}
