using System.Buffers;
using System.Globalization;
using Bayou.Client.Streaming.Wire;
using Google.Protobuf;
using NATS.Client.Core;

namespace Bayou.Client.Streaming;

/// <summary>
/// Tracks the publishes that the server has not acknowledged. While the server is out of reach they are held back, new ones too, and afterwards they are sent
/// in order.
/// </summary>
/// <param name="bus">The NATS connection.</param>
/// <param name="registration">The client's session at the server.</param>
/// <param name="clientId">The client's id.</param>
/// <param name="options">The in-flight limit and the publish timeout.</param>
/// <param name="wake">Triggers a check of the session, which ends with <see cref="SendHeldAsync"/>.</param>
/// <param name="time">For deadlines.</param>
internal sealed class PublishWindow(
    INatsBus bus, Registration registration, string clientId, ChannelConnectionOptions options, Action wake, TimeProvider time)
        : IAsyncDisposable
{
    /// <summary>The server's error both for a bad channel name and for an unknown client.</summary>
    private const string InvalidPublish = "stan: invalid publish request";

    private readonly SemaphoreSlim _room = new(options.MaxPublishesInFlight);
    private readonly SortedDictionary<long, PendingPublish> _pending = [];
    private readonly Lock _gate = new();
    private readonly string _inbox = bus.NewInbox();
    private readonly string _messageIds = Nuid.NewNuid();
    private IAsyncDisposable? _answers;
    private Exception? _end;
    private long _lastNumber;
    private bool _isHeld;

    public async Task OpenAsync(CancellationToken cancellation) => _answers = await bus.SubscribeAsync($"{_inbox}.*", OnAnswer, cancellation);

    public async Task PublishAsync(string channel, ReadOnlyMemory<byte> payload, string? messageId, CancellationToken cancellation)
    {
        using var timeLimit = new CancellationTokenSource(options.PublishTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeLimit.Token, cancellation);
        PendingPublish? publish = null;
        try
        {
            await _room.WaitAsync(either.Token);
            publish = Add(channel, payload, messageId, out var isHeld);
            if (!isHeld)
            {
                await SendAsync(publish, either.Token);
            }

            await publish.Answer.Task.WaitAsync(either.Token);
        }
        catch (OperationCanceledException exception) when (!cancellation.IsCancellationRequested)
        {
            throw new TimeoutException(
                $"No acknowledgement from channel {channel} within {options.PublishTimeout.TotalSeconds:0.#} s. The message may have been stored.", exception);
        }
        finally
        {
            if (publish is not null)
            {
                Remove(publish);
            }
        }
    }

    /// <summary>Holds new publishes back until the server is reachable again.</summary>
    public void Hold()
    {
        lock (_gate)
        {
            _isHeld = true;
        }
    }

    /// <summary>Marks all pending publishes to be sent again, since they may have been lost.</summary>
    /// <param name="withRefused">Also resends refused publishes, because the server did not know the client.</param>
    public void Repeat(bool withRefused)
    {
        lock (_gate)
        {
            _isHeld = true;
            foreach (var publish in _pending.Values)
            {
                publish.IsSent = false;
                publish.IsRefused &= !withRefused;
            }
        }
    }

    /// <summary>Sends the held publishes in order, and fails those that were refused although the server knows the client.</summary>
    public async Task SendHeldAsync(CancellationToken cancellation)
    {
        PendingPublish[] pending;
        lock (_gate)
        {
            pending = [.. _pending.Values];
        }

        foreach (var publish in pending)
        {
            if (publish.IsRefused)
            {
                publish.Answer.TrySetException(new ChannelException(InvalidPublish));
            }
            else if (!publish.IsSent)
            {
                publish.IsSent = true;
                try
                {
                    await SendAsync(publish, cancellation);
                }
                catch (NatsPayloadTooLargeException exception)
                {
                    publish.Answer.TrySetException(exception);
                }
            }
        }

        bool isHeld;
        lock (_gate)
        {
            isHeld = _isHeld = _pending.Values.Any(static publish => !publish.IsSent);
        }

        if (isHeld)
        {
            wake();
        }
    }

    /// <summary>Fails all pending and future publishes.</summary>
    public void Fail(Exception reason)
    {
        lock (_gate)
        {
            _end ??= reason;
            foreach (var publish in _pending.Values)
            {
                publish.Answer.TrySetException(_end);
            }
        }
    }

    public ValueTask DisposeAsync() => _answers?.DisposeAsync() ?? ValueTask.CompletedTask;

    private PendingPublish Add(string channel, ReadOnlyMemory<byte> payload, string? messageId, out bool isHeld)
    {
        lock (_gate)
        {
            if (_end is not null)
            {
                _room.Release();
                throw _end;
            }

            var number = ++_lastNumber;
            isHeld = _isHeld;
            var publish = new PendingPublish(number, channel, payload, messageId ?? string.Create(CultureInfo.InvariantCulture, $"{_messageIds}.{number}"))
            {
                IsSent = !isHeld,
            };
            _pending.Add(number, publish);
            return publish;
        }
    }

    private void Remove(PendingPublish publish)
    {
        lock (_gate)
        {
            _pending.Remove(publish.Number);
        }

        _room.Release();
    }

    private ValueTask SendAsync(PendingPublish publish, CancellationToken cancellation)
    {
        var message = new PubMsg
        {
            ClientId = clientId,
            Guid = publish.MessageId,
            Subject = publish.Channel,
            Data = UnsafeByteOperations.UnsafeWrap(publish.Payload),
            ConnId = registration.ConnId,
        };
        return bus.PublishAsync(
            $"{registration.Subjects.PubPrefix}.{publish.Channel}",
            message.ToByteArray(),
            string.Create(CultureInfo.InvariantCulture, $"{_inbox}.{publish.Number}"),
            cancellation);
    }

    /// <summary>Handles a pub ack. The last token of the subject is the number of its publish.</summary>
    private void OnAnswer(string subject, string? replyTo, in ReadOnlySequence<byte> payload)
    {
        if (!long.TryParse(subject.AsSpan(_inbox.Length + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            return;
        }

        // An empty payload means that the request had no responders.
        var error = payload.IsEmpty ? null : PubAck.Parser.ParseFrom(payload).Error;
        var isHeard = error is not null && !Registration.IsPassing(error);
        PendingPublish? publish;
        lock (_gate)
        {
            if (!_pending.TryGetValue(number, out publish))
            {
                return;
            }

            publish.IsSent &= isHeard;
            _isHeld |= !isHeard;
        }

        if (!isHeard)
        {
            wake();
        }
        else if (error == InvalidPublish)
        {
            publish.IsRefused = true;
            wake();
        }
        else if (error!.Length > 0)
        {
            publish.Answer.TrySetException(new ChannelException(error));
        }
        else
        {
            publish.Answer.TrySetResult();
        }
    }
}
