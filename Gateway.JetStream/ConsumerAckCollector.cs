using Bayou.Gateway.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.JetStream;

/// <summary>Gathers what clients say about the messages of one consumer: one call is under way, and what comes meanwhile forms the next.</summary>
internal sealed partial class ConsumerAckCollector(Func<ValueTask<StreamSettings?>> findStream, string consumer, ChannelClient channels, ILogger logger)
{
    private readonly Lock _gate = new();
    private readonly List<ConsumerAck> _acks = [];
    private readonly List<Action<bool?>> _awaiting = [];
    private readonly List<StreamingConnection> _clients = [];
    private bool _isConfirmed;
    private bool _isSending;

    /// <summary>
    /// Adds an ack of a client. <paramref name="onTaken"/> is called once the consumer has it, or the channel's log if <paramref name="isConfirmed"/>:
    /// with false where there is no such consumer, with null where that is not known.
    /// </summary>
    public void Add(in ConsumerAck ack, StreamingConnection client, Action<bool?>? onTaken = null, bool isConfirmed = false)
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
        }
    }

    /// <summary>Sends what was gathered, unless a call is under way, which will then do it.</summary>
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
                // Whatever it was, the next acks must find their way. The protocol provides for it: what is not acknowledged comes again.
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
