using Bayou.Client.Streaming;
using NATS.Client.Core;

namespace Bayou.Client;

/// <summary>
/// The messages of a channel as they arrive: <c>await foreach (var message in subscription)</c>. The subscription survives lost connections and restarts of the
/// server. The loop ends with a <see cref="ChannelException"/> when another client has taken the client id, and ends normally when the subscription or its
/// connection is disposed of.
/// </summary>
/// <typeparam name="T">The type that messages are deserialized to.</typeparam>
public sealed class ChannelSubscription<T> : IAsyncEnumerable<ChannelMessage<T>>, IAsyncDisposable
{
    private readonly StreamingSession _session;
    private readonly Inbox _inbox;
    private readonly INatsDeserialize<T> _serializer;
    private readonly bool _manualAcks;

    internal ChannelSubscription(StreamingSession session, Inbox inbox, INatsDeserialize<T> serializer, bool manualAcks)
    {
        _session = session;
        _inbox = inbox;
        _serializer = serializer;
        _manualAcks = manualAcks;
    }

    /// <summary>
    /// Enumerates the messages. Without <see cref="SubscriptionOptions.ManualAcks"/> each message is acknowledged when the loop asks for the next one, so
    /// leaving the loop leaves the current message unacknowledged.
    /// </summary>
    public async IAsyncEnumerator<ChannelMessage<T>> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        await foreach (var received in _inbox.ReadAllAsync(cancellationToken))
        {
            var message = new ChannelMessage<T>(received, _inbox, _serializer);
            yield return message;
            if (!_manualAcks && !message.IsAcknowledged)
            {
                await message.AckAsync(cancellationToken);
            }
        }
    }

    /// <summary>
    /// Ends the subscription and deletes a durable's position at the server. In a durable queue group only the last member's call deletes the position.
    /// </summary>
    /// <exception cref="ChannelException">The server refused.</exception>
    /// <exception cref="TimeoutException">The server did not answer.</exception>
    public Task UnsubscribeAsync(CancellationToken cancellationToken = default) => _session.UnsubscribeAsync(_inbox, cancellationToken);

    /// <summary>Ends the subscription. The server keeps the position of a durable; messages that are not acknowledged will come again.</summary>
    public async ValueTask DisposeAsync() => await _session.CloseAsync(_inbox);

    /// <summary>Takes no more messages. Unlike after a close, acks still count, and the server keeps the messages for which they make room.</summary>
    internal ValueTask StopReceivingAsync() => _inbox.EndAsync(reason: null);
}
