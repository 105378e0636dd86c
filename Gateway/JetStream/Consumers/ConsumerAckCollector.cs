using Bayou.Gateway.Channels;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.JetStream.Consumers;

/// <summary>Batches the clients' acks for one consumer: one call is under way at a time, and acks that arrive meanwhile form the next batch.</summary>
internal sealed partial class ConsumerAckCollector(Func<ValueTask<StreamSettings?>> findStream, string consumer, ChannelClient channels, ILogger logger)
{
    private readonly Lock _gate = new();
    private readonly List<ConsumerAck> _acks = [];
    private readonly List<Action<bool?>> _awaiting = [];
    private readonly List<StreamingConnection> _clients = [];
    private bool _isConfirmed;
    private bool _isSending;

    /// <summary>
    /// Adds a client's ack. <paramref name="onTaken"/> is called once the consumer has the ack or, if <paramref name="isConfirmed"/>, once the ack is in the
    /// channel's log. Its argument is false if there is no such consumer, and null if the outcome is unknown.
    /// </summary>
    /// <returns>True for the first ack of a batch: the caller must see to it that <see cref="Send"/> is called.</returns>
    public bool Add(in ConsumerAck ack, StreamingConnection client, Action<bool?>? onTaken = null, bool isConfirmed = false)
    {
        client.OnRequestIssued();
        lock (_gate)
        {
            _acks.Add(ack);
            _clients.Add(client);
            _isConfirmed |= isConfirmed;
            if (onTaken is not null)
            {
                _awaiting.Add(onTaken);
            }

            return _acks.Count == 1;
        }
    }

    /// <summary>Sends the collected acks. If a call is under way, they are sent when it ends.</summary>
    public void Send()
    {
        lock (_gate)
        {
            if (_isSending || _acks.Count == 0)
            {
                return;
            }

            _isSending = true;
        }

        _ = SendAllAsync();
    }

    private async Task SendAllAsync()
    {
        while (TryTake(out var acks, out var clients, out var awaiting, out var isConfirmed))
        {
            bool? isTaken = null;
            try
            {
                isTaken = await findStream() is { } stream && await channels.AcknowledgeAsync(new ChannelName(stream.Channel), consumer, acks, isConfirmed);
            }
            catch (Exception exception)
            {
                // Later acks must still be sent, whatever failed. Losing acks is safe: unacknowledged messages are redelivered.
                LogAcksLost(exception, consumer);
            }

            Array.ForEach(awaiting, tell => tell(isTaken));
            Array.ForEach(clients, static client => client.OnRequestEnded());
        }
    }

    private bool TryTake(out ConsumerAck[] acks, out StreamingConnection[] clients, out Action<bool?>[] awaiting, out bool isConfirmed)
    {
        lock (_gate)
        {
            (acks, clients, awaiting, isConfirmed) = ([.. _acks], [.. _clients], [.. _awaiting], _isConfirmed);
            _acks.Clear();
            _clients.Clear();
            _awaiting.Clear();
            _isConfirmed = false;
            return _isSending = acks.Length > 0;
        }
    }

    [LoggerMessage(3202, LogLevel.Warning, "Acknowledgements of JetStream consumer {Consumer} were lost; its messages are redelivered")]
    private partial void LogAcksLost(Exception exception, string consumer);
}
