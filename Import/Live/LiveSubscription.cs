using System.Threading.Channels;
using Bayou.Import.Wire;
using NATS.Client.Core;

namespace Bayou.Import.Live;

/// <summary>A subscription to a channel of a running server. Nothing is acknowledged by itself.</summary>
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

        // The server holds back what is beyond. Only redeliveries could come on top, and those are here already.
        _messages = Channel.CreateBounded<FeedMessage>(new BoundedChannelOptions(maxInFlight) { FullMode = BoundedChannelFullMode.DropWrite });
    }

    /// <summary>Messages that have come, in that order. It does not end with the session, see <see cref="SourceSession.Ended"/>.</summary>
    public ChannelReader<FeedMessage> Messages => _messages.Reader;

    public Task AcknowledgeAsync(IEnumerable<ulong> sequences) => _session.AcknowledgeAsync(_channel, _ackInbox, sequences);

    /// <summary>Ends the subscription. A durable stays, with what is not acknowledged.</summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            await _session.CloseAsync(_channel, _ackInbox, _subscription!);
        }
        catch (SourceException)
        {
            // It ends with its session.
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
/// <param name="Message">What is in the channel.</param>
/// <param name="IsRedelivered">It was sent before, and not acknowledged.</param>
public readonly record struct FeedMessage(SourceMessage Message, bool IsRedelivered);
