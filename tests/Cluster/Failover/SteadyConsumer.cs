using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;

namespace Bayou.ClusterTests.Failover;

/// <summary>When a consumer that gets no messages pulls again.</summary>
internal enum PullHabit
{
    /// <summary>As NATS.Net does by default: after two missed heartbeats of 15 seconds.</summary>
    Default,

    /// <summary>When it is told of a new leader, or has missed two heartbeats of a second.</summary>
    Prompt,
}

/// <summary>A durable pull consumer of NATS.Net that acknowledges each new message of a stream.</summary>
internal sealed class SteadyConsumer(ClusterNode gateway, string stream, PullHabit habit) : IAsyncDisposable
{
    private const int DefaultBatch = 1000;

    private readonly NatsConnection _nats = new(new NatsOpts { Url = gateway.Endpoint.ToString() });
    private readonly CancellationTokenSource _stopping = new();
    private Task _consuming = Task.CompletedTask;

    public string Name { get; } = UniqueName.Next("steady");

    public DeliveryPauses Pauses { get; } = new();

    public static async Task<SteadyConsumer> StartAsync(ClusterNode gateway, string stream, PullHabit habit)
    {
        var steady = new SteadyConsumer(gateway, stream, habit);
        var settings = new ConsumerConfig(steady.Name) { DeliverPolicy = ConsumerConfigDeliverPolicy.New };
        steady._consuming = steady.ConsumeAsync(await new NatsJSContext(steady._nats).CreateConsumerAsync(stream, settings));
        return steady;
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _consuming;
        await new NatsJSContext(_nats).DeleteConsumerAsync(stream, Name, CancellationToken.None);
        await _nats.DisposeAsync();
        _stopping.Dispose();
    }

    private async Task ConsumeAsync(INatsJSConsumer consumer)
    {
        while (!_stopping.IsCancellationRequested)
        {
            using var ending = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
            var options = habit == PullHabit.Default ? null : new NatsJSConsumeOpts
            {
                MaxMsgs = DefaultBatch,
                IdleHeartbeat = TimeSpan.FromSeconds(1),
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
