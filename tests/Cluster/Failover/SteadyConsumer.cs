using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;

namespace Bayou.ClusterTests.Failover;

/// <summary>A durable pull consumer, with the defaults of NATS.Net, that acknowledges each new message of a stream.</summary>
internal sealed class SteadyConsumer(ClusterNode gateway, string stream) : IAsyncDisposable
{
    private const int DefaultBatch = 1000;

    private readonly NatsConnection _nats = new(new NatsOpts { Url = gateway.Endpoint.ToString() });
    private readonly CancellationTokenSource _stopping = new();
    private readonly string _name = UniqueName.Next("steady");
    private Task _consuming = Task.CompletedTask;

    public DeliveryPauses Pauses { get; } = new();

    public static async Task<SteadyConsumer> StartAsync(ClusterNode gateway, string stream)
    {
        var steady = new SteadyConsumer(gateway, stream);
        var settings = new ConsumerConfig(steady._name) { DeliverPolicy = ConsumerConfigDeliverPolicy.New };
        steady._consuming = steady.ConsumeAsync(await new NatsJSContext(steady._nats).CreateConsumerAsync(stream, settings));
        return steady;
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _consuming;
        await new NatsJSContext(_nats).DeleteConsumerAsync(stream, _name, CancellationToken.None);
        await _nats.DisposeAsync();
        _stopping.Dispose();
    }

    /// <summary>Begins again after each change of leader. NATS.Net itself would pull again only when it misses heartbeats.</summary>
    private async Task ConsumeAsync(INatsJSConsumer consumer)
    {
        while (!_stopping.IsCancellationRequested)
        {
            using var ending = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
            var options = new NatsJSConsumeOpts
            {
                MaxMsgs = DefaultBatch,
                NotificationHandler = (notification, _) =>
                    notification is NatsJSLeadershipChangeNotification && !ending.IsCancellationRequested ? ending.CancelAsync() : Task.CompletedTask,
            };
            try
            {
                await foreach (var message in consumer.ConsumeAsync<byte[]>(opts: options, cancellationToken: ending.Token))
                {
                    await message.AckAsync(cancellationToken: CancellationToken.None);
                    Pauses.NoteDelivery();
                }
            }
            catch (OperationCanceledException) when (ending.IsCancellationRequested)
            {
                // Ended before its first pull was sent.
            }
        }
    }
}
