using Bayou.Workloads.Clients.Nats;

namespace Bayou.Workloads.Clients.Stan;

/// <summary>One session of NATS Streaming. Like the real clients it answers heartbeats and pings, and repeats no request.</summary>
public sealed class StanClient(NatsClient nats, string clusterId, string clientId)
{
    private const int PingSeconds = 5;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(6);

    private readonly string _connectionId = nats.NewInbox();
    private readonly List<NatsSubscription> _inboxes = [];
    private readonly Dictionary<StanSubscription, (NatsSubscription Inbox, string AckInbox)> _subscriptions = [];
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Protobuf _subjects = new([]);

    public NatsClient Nats => nats;

    /// <summary>Completes when the session has been closed, abandoned or lost.</summary>
    public Task Ended => _ended.Task;

    /// <summary>Whether the answer to a ping has said that the server no longer knows the session.</summary>
    public bool IsLost { get; private set; }

    public async Task<StanAnswer> ConnectAsync()
    {
        var heartbeats = nats.NewInbox();
        _inboxes.Add(nats.Subscribe(heartbeats, heartbeat => nats.Publish(heartbeat.ReplyTo!, [])));
        var reply = await RequestAsync($"_STAN.discover.{clusterId}", (1, clientId), (2, heartbeats), (3, 1), (4, _connectionId), (5, PingSeconds), (6, 88));
        var answer = StanAnswer.Of(reply, errorField: 5);
        if (answer.IsSuccess)
        {
            _subjects = new Protobuf(reply!.Payload);
            nats.World.Detach(clientId, KeepPingingAsync());
        }
        else
        {
            Abandon();
        }

        return answer;
    }

    public async Task<StanAnswer> PublishAsync(string channel, byte[] payload, string guid) => StanAnswer.Of(
        await RequestAsync($"{_subjects.Text(1)}.{channel}", (1, clientId), (2, guid), (3, channel), (5, payload), (6, _connectionId)), errorField: 2);

    /// <summary>Subscribes. Messages are handed over once <paramref name="confirmed"/> has been called, since their acks need the answer.</summary>
    public async Task<StanAnswer> SubscribeAsync(StanSubscription wish, Action confirmed, Action<StanMessage> received)
    {
        var (subject, early, ackInbox) = (nats.NewInbox(), new List<NatsMessage>(), (string?)null);
        var inbox = nats.Subscribe(subject, Deliver);
        _inboxes.Add(inbox);
        var reply = await RequestAsync(
            _subjects.Text(2), (1, clientId), (2, wish.Channel), (3, wish.Queue), (4, subject), (5, wish.MaxInFlight), (6, wish.AckWaitSeconds),
            (7, wish.Durable), (10, (int)wish.Start), (11, wish.StartSequence), (12, wish.StartAgo.Ticks * TimeSpan.NanosecondsPerTick));
        var answer = StanAnswer.Of(reply, errorField: 3);
        if (!answer.IsSuccess)
        {
            inbox.Dispose();
            return answer;
        }

        ackInbox = new Protobuf(reply!.Payload).Text(2);
        _subscriptions[wish] = (inbox, ackInbox);
        confirmed();
        early.ForEach(Deliver);
        return answer;

        void Deliver(NatsMessage message)
        {
            if (ackInbox is null)
            {
                early.Add(message);
                return;
            }

            var fields = new Protobuf(message.Payload);
            var (channel, sequence) = (fields.Text(2), fields.Number(1));
            received(new StanMessage(
                channel, sequence, fields.Text(3), fields.Bytes(4), fields.Number(6) != 0,
                () => nats.Publish(ackInbox, Protobuf.Encode((1, channel), (2, sequence)))));
        }
    }

    /// <summary>Ends a subscription, and keeps its durable or deletes it.</summary>
    public async Task<StanAnswer> LeaveAsync(StanSubscription wish, bool keepsDurable)
    {
        _subscriptions.Remove(wish, out var subscription);
        subscription.Inbox.Dispose();
        return StanAnswer.Of(
            await RequestAsync(_subjects.Text(keepsDurable ? 6 : 3), (1, clientId), (2, wish.Channel), (3, subscription.AckInbox)), errorField: 3);
    }

    public async Task<StanAnswer> CloseAsync()
    {
        Abandon();
        return StanAnswer.Of(await RequestAsync(_subjects.Text(4), (1, clientId)), errorField: 1);
    }

    /// <summary>Stops answering and receiving, and tells the server nothing.</summary>
    public void Abandon()
    {
        _inboxes.ForEach(static inbox => inbox.Dispose());
        _ended.TrySetResult();
    }

    private Task<NatsMessage?> RequestAsync(string subject, params (int, object?)[] fields) =>
        nats.RequestAsync(subject, Protobuf.Encode(fields), timeout: RequestTimeout);

    private async Task KeepPingingAsync()
    {
        while (!await nats.World.InTimeAsync(Ended, TimeSpan.FromSeconds(PingSeconds)))
        {
            if (await RequestAsync(_subjects.Text(7), (1, _connectionId)) is { Status: 0, Payload.Length: > 0 } && !Ended.IsCompleted)
            {
                IsLost = true;
                Abandon();
            }
        }
    }
}
