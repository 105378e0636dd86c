using Bayou.ClusterTests.Hosting;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;

namespace Bayou.ClusterTests.Failover;

/// <summary>Acknowledges each new message of a channel.</summary>
internal sealed class SteadySubscriber(NatsConnection connection, StanClient client) : IAsyncDisposable
{
    public DeliveryPauses Pauses { get; } = new();

    public static async Task<SteadySubscriber> StartAsync(ClusterNode gateway, string channel)
    {
        var connection = await ServerCluster.ConnectAsync(gateway);
        var client = await StanClient.ConnectAsync(connection);
        var subscriber = new SteadySubscriber(connection, client);
        var subscription = await client.SubscribeAsync(channel, static request => request.StartPosition = StartPosition.NewOnly);
        subscription.Drain(message =>
        {
            subscription.Ack(MsgProto.Parser.ParseFrom(message.Payload));
            subscriber.Pauses.NoteDelivery();
        });
        return subscriber;
    }

    public async ValueTask DisposeAsync()
    {
        await client.CloseAsync();
        await connection.DisposeAsync();
    }
}
