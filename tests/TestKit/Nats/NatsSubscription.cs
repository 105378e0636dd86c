using System.Threading.Channels;

namespace Bayou.TestKit.Nats;

/// <summary>A subscription with the messages that have arrived and were not taken yet.</summary>
public sealed class NatsSubscription
{
    private readonly Channel<NatsMessage> _messages = Channel.CreateUnbounded<NatsMessage>();
    private readonly Lock _accepting = new();
    private Action<NatsMessage>? _handler;

    internal NatsSubscription(int id, string subject, string? queue, Action<NatsMessage>? handler)
    {
        Id = id;
        Subject = subject;
        Queue = queue;
        _handler = handler;
    }

    public int Id { get; }

    public string Subject { get; }

    public string? Queue { get; }

    internal string Operation => Queue is null ? $"SUB {Subject} {Id}\r\n" : $"SUB {Subject} {Queue} {Id}\r\n";

    /// <summary>Waits for the next message, which must come.</summary>
    public async Task<NatsMessage> NextAsync() =>
        await NextOrNullAsync(Timeouts.Long) ?? throw new TimeoutException($"No message came on {Subject}.");

    /// <summary>Waits for the next message; null if none comes in time.</summary>
    public async Task<NatsMessage?> NextOrNullAsync(TimeSpan timeout)
    {
        if (_messages.Reader.TryRead(out var message))
        {
            return message;
        }

        using var deadline = new CancellationTokenSource(timeout);
        try
        {
            return await _messages.Reader.ReadAsync(deadline.Token);
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>Takes a message that has already arrived, or null.</summary>
    public NatsMessage? TakeOrNull() => _messages.Reader.TryRead(out var message) ? message : null;

    /// <summary>Passes the messages that have arrived, and those that will, to a handler on the connection's reader.</summary>
    public void Drain(Action<NatsMessage> handler)
    {
        lock (_accepting)
        {
            _handler = handler;
            while (TakeOrNull() is { } message)
            {
                handler(message);
            }
        }
    }

    internal void Accept(NatsMessage message)
    {
        lock (_accepting)
        {
            if (_handler is null)
            {
                _messages.Writer.TryWrite(message);
            }
            else
            {
                _handler(message);
            }
        }
    }
}
