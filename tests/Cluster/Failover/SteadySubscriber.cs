using System.Diagnostics;
using Bayou.ClusterTests.Hosting;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan;
using Bayou.TestKit.Stan.Wire;

namespace Bayou.ClusterTests.Failover;

/// <summary>Acknowledges each new message of a channel, and notes the longest pause between two.</summary>
internal sealed class SteadySubscriber(NatsConnection connection, StanClient client) : IAsyncDisposable
{
    private readonly Lock _noting = new();
    private TaskCompletionSource _next = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long? _last;

    public TimeSpan Silence { get; private set; }

    public static async Task<SteadySubscriber> StartAsync(ClusterNode gateway, string channel)
    {
        var connection = await ServerCluster.ConnectAsync(gateway);
        var client = await StanClient.ConnectAsync(connection);
        var subscriber = new SteadySubscriber(connection, client);
        var subscription = await client.SubscribeAsync(channel, static request => request.StartPosition = StartPosition.NewOnly);
        subscription.Drain(message =>
        {
            subscription.Ack(MsgProto.Parser.ParseFrom(message.Payload));
            subscriber.NoteDelivery();
        });
        return subscriber;
    }

    /// <summary>Waits for a delivery after this call.</summary>
    public Task NextAsync()
    {
        lock (_noting)
        {
            _next = new(TaskCreationOptions.RunContinuationsAsynchronously);
            return _next.Task.WaitAsync(Timeouts.Long);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await client.CloseAsync();
        await connection.DisposeAsync();
    }

    private void NoteDelivery()
    {
        lock (_noting)
        {
            var pause = _last is { } last ? Stopwatch.GetElapsedTime(last) : TimeSpan.Zero;
            (Silence, _last) = (pause > Silence ? pause : Silence, Stopwatch.GetTimestamp());
            _next.TrySetResult();
        }
    }
}
