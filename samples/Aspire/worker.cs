#:package Bayou.Client@0.5.0
#:package NATS.Net@3.4.0

using Bayou.Client;
using NATS.Client.Core;

// Aspire tells where the server is, by the name of its resource.
var url = Environment.GetEnvironmentVariable("ConnectionStrings__messaging") ?? "nats://localhost:4222";
await using var nats = new NatsConnection(new NatsOpts { Url = url });
await using var channels = await ChannelConnection.OpenAsync(nats);
await channels.PublishAsync("orders", "one coffee");
await using var orders = await channels.SubscribeAsync<string>("orders", new SubscriptionOptions { StartAt = StartPosition.First });
await foreach (var order in orders)
{
    Console.WriteLine($"{order.Sequence}: {order.Data}");
}
