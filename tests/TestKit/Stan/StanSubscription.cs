using Bayou.TestKit.Nats;
using Bayou.TestKit.Stan.Wire;
using Google.Protobuf;

namespace Bayou.TestKit.Stan;

/// <summary>A subscription whose messages wait until the test takes them; it acknowledges nothing by itself.</summary>
public sealed class StanSubscription
{
    private readonly NatsSubscription _inbox;

    internal StanSubscription(StanClient client, SubscriptionRequest request, NatsSubscription inbox, string ackInbox, long responseOrder)
    {
        Client = client;
        Request = request;
        AckInbox = ackInbox;
        ResponseOrder = responseOrder;
        _inbox = inbox;
    }

    public StanClient Client { get; }

    public SubscriptionRequest Request { get; }

    public string Inbox => Request.Inbox;

    public string AckInbox { get; }

    /// <summary>Place of the answer among all messages of the connection.</summary>
    public long ResponseOrder { get; }

    /// <summary>Ends the NATS subscription to its inbox, which otherwise stays to show what comes too late.</summary>
    public void LeaveInbox() => Client.Nats.Unsubscribe(_inbox);

    /// <summary>Waits for the next message as NATS delivered it.</summary>
    public Task<NatsMessage> NextFrameAsync() => _inbox.NextAsync();

    /// <summary>Waits for the next message, which must come.</summary>
    public async Task<MsgProto> NextAsync() => MsgProto.Parser.ParseFrom((await _inbox.NextAsync()).Payload);

    /// <summary>Waits for the next message; null if none comes in time.</summary>
    public async Task<MsgProto?> NextOrNullAsync(TimeSpan timeout) =>
        await _inbox.NextOrNullAsync(timeout) is { } message ? MsgProto.Parser.ParseFrom(message.Payload) : null;

    /// <summary>Passes the messages that have arrived, and those that will, to a handler on the connection's reader.</summary>
    public void Drain(Action<NatsMessage> handler) => _inbox.Drain(handler);

    /// <summary>Takes the next messages, in the order of their arrival.</summary>
    public async Task<List<MsgProto>> TakeAsync(int count)
    {
        var messages = new List<MsgProto>(count);
        while (messages.Count < count)
        {
            messages.Add(await NextAsync());
        }

        return messages;
    }

    /// <summary>Takes the next messages, and acknowledges each at once.</summary>
    public async Task<List<MsgProto>> TakeAndAckAsync(int count)
    {
        var messages = new List<MsgProto>(count);
        while (messages.Count < count)
        {
            var message = await NextAsync();
            Ack(message);
            messages.Add(message);
        }

        return messages;
    }

    /// <summary>Whether nothing comes for a while.</summary>
    public async Task<bool> IsQuietAsync() => await _inbox.NextOrNullAsync(Timeouts.Silence) is null;

    public void Ack(ulong sequence) => Ack(Request.Subject, sequence);

    /// <summary>Acknowledges as clients do, which take the channel from the message.</summary>
    public void Ack(MsgProto message) => Ack(message.Subject, message.Sequence);

    /// <summary>Closes the subscription, which keeps a durable's position; returns the error, empty if there was none.</summary>
    public Task<string> CloseAsync() => Client.EndSubscriptionAsync(Client.Subjects.SubCloseRequests, Request.Subject, AckInbox);

    /// <summary>Unsubscribes; returns the error, empty if there was none.</summary>
    public Task<string> UnsubscribeAsync() => Client.EndSubscriptionAsync(Client.Subjects.UnsubRequests, Request.Subject, AckInbox);

    private void Ack(string channel, ulong sequence) => Client.Nats.Publish(AckInbox, new Ack { Subject = channel, Sequence = sequence }.ToByteArray());
}
