using System.Threading.Channels;
using Bayou.Import.Wire;
using NATS.Client.Core;

namespace Bayou.Import.RunningServer;

/// <summary>A subscription to a channel of a running server. Messages are not acknowledged automatically.</summary>
public sealed class LiveSubscription : IAsyncDisposable
{
    private readonly SourceSession _session;
    private readonly string _channel;
    private readonly Channel<FeedMessage> _messages;
    private IAsyncDisposable? _subscription;
    private string _ackInbox = "";

    internal LiveSubscription(SourceSession session, string channel, int maxInFlight)
    {
        (_session, _channel) = (session, channel);

        // The server sends no more than maxInFlight messages. Only redeliveries could exceed that, and they can be dropped: the originals have arrived.
        _messages = Channel.CreateBounded<FeedMessage>(new BoundedChannelOptions(maxInFlight) { FullMode = BoundedChannelFullMode.DropWrite });
    }

    /// <summary>Received messages, in order of arrival. The reader does not complete when the session ends; see <see cref="SourceSession.Ended"/>.</summary>
    public ChannelReader<FeedMessage> Messages => _messages.Reader;

    public Task AcknowledgeAsync(IEnumerable<ulong> sequences) => _session.AcknowledgeAsync(_channel, _ackInbox, sequences);

    /// <summary>Ends the subscription. The server keeps a durable and its unacknowledged messages.</summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            await _session.CloseAsync(_channel, _ackInbox, _subscription!);
        }
        catch (SourceException)
        {
            // The subscription ends with its session anyway.
        }
    }

    internal void Begin(IAsyncDisposable subscription, string ackInbox) => (_subscription, _ackInbox) = (subscription, ackInbox);

    internal Task OnMessage(NatsMsg<byte[]> message)
    {
        var content = MsgProto.Parser.ParseFrom(message.Data ?? []);
        _messages.Writer.TryWrite(new FeedMessage(
            new SourceMessage(content.Sequence, content.Timestamp, content.Reply.Memory, content.Data.Memory), content.Redelivered));
        return Task.CompletedTask;
    }
}

/// <summary>A message as a subscriber gets it.</summary>
/// <param name="Message">The message as stored in the channel.</param>
/// <param name="IsRedelivered">Whether the message was sent before and not acknowledged.</param>
public readonly record struct FeedMessage(SourceMessage Message, bool IsRedelivered);
