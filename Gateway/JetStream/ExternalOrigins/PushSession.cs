using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.ExternalOrigins;

/// <summary>The subscription to one push consumer on another server. One caller at a time.</summary>
internal sealed class PushSession(RemoteApi api, string stream, RemoteConsumer consumer, ConsumerConfig config, PushedMessages pushed) : IAsyncDisposable
{
    public static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(1);

    private IAsyncDisposable? _subscription;

    public string Consumer => consumer.Name;

    /// <summary>Whether the origin removes the messages that are released.</summary>
    public bool Acknowledges => config.AckPolicy != AckPolicy.None;

    public bool AcksByFlowControl => config.AckPolicy == AckPolicy.FlowControl;

    public PushedMessages Pushed => pushed;

    /// <summary>Whether the last ack or answer to flow control reached no subscriber; null if none was sent yet.</summary>
    public bool? IsUnheard { get; private set; }

    /// <summary>The configuration of a consumer that only reads, and that ends by itself.</summary>
    public static ConsumerConfig Reading(string name, string deliverSubject) => new()
    {
        Name = name,
        DeliverSubject = deliverSubject,
        MaxDeliveries = 1,
        IdleHeartbeat = Heartbeat,
        FlowControl = true,
        InactiveThreshold = TimeSpan.FromSeconds(10),
    };

    /// <summary>Subscribes, which makes the consumer begin. The last two arguments are those of <see cref="PushedMessages"/>.</summary>
    public static async Task<PushSession> BeginAsync(RemoteApi api, string stream, RemoteConsumer consumer, string subject, ulong after, long newest)
    {
        var config = RemoteApi.Read<ConsumerConfig>(consumer.Config);
        var session = new PushSession(api, stream, consumer, config, new PushedMessages(consumer, config.AckPolicy, after, newest));
        session._subscription = await api.Connection.SubscribeAsync(subject, session.Pushed.Take);
        return session;
    }

    /// <summary>Releases what is stored, and returns the messages behind it; none if there is none within a heartbeat, or if the deliveries are over.</summary>
    public async Task<(List<StoredMessage> Messages, ulong PendingCount)> ReadAsync(ulong stored, CancellationToken end)
    {
        for (var begun = api.Time.GetTimestamp(); ;)
        {
            var (isOver, answers) = (pushed.IsOver, pushed.Release(stored));
            foreach (var answer in answers)
            {
                var isHeard = await api.Connection.PublishAsync(answer.Subject, replyTo: null, [], answer.Headers);
                IsUnheard = answer.IsOptional ? IsUnheard : !isHeard;
            }

            var (next, left) = (pushed.Peek(), Heartbeat - api.Time.GetElapsedTime(begun));
            if (next.Messages.Count > 0 || isOver || left <= TimeSpan.Zero)
            {
                return next;
            }

            await pushed.News.WaitAsync(left, api.Time, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            end.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Whether the consumer is still there; null without an answer, which on a slow connection waits behind the messages.</summary>
    public async Task<bool?> ExistsAsync(CancellationToken end)
    {
        try
        {
            return (await api.AskAsync<RemoteConsumer>($"CONSUMER.INFO.{stream}.{consumer.Name}", "", end)).Error is null;
        }
        catch (UnansweredException exception) when (exception.InnerException is TimeoutException)
        {
            return null;
        }
    }

    public ValueTask DisposeAsync() => _subscription?.DisposeAsync() ?? ValueTask.CompletedTask;
}
