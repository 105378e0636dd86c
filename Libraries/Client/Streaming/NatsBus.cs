using System.Buffers;
using NATS.Client.Core;

namespace Bayou.Client.Streaming;

/// <summary>Adapts the application's NATS.Net connection.</summary>
internal sealed class NatsBus(INatsConnection nats) : INatsBus
{
    public string Link => nats.ServerInfo is { } server ? $"{server.Id}/{server.ClientId}" : "";

    public bool IsConnected => nats.ConnectionState == NatsConnectionState.Open;

    /// <summary>Avoids the connection's own inboxes: they share one subscription, so a server could not tell when one of them has ended.</summary>
    public string NewInbox() => $"{nats.Opts.InboxPrefix}.{Nuid.NewNuid()}";

    public ValueTask PublishAsync(string subject, ReadOnlyMemory<byte> payload, string? replyTo, CancellationToken cancellation) =>
        nats.PublishAsync(subject, payload, replyTo: replyTo, serializer: NatsRawSerializer<ReadOnlyMemory<byte>>.Default, cancellationToken: cancellation);

    public async Task<byte[]?> RequestAsync(string subject, ReadOnlyMemory<byte> payload, TimeSpan timeout, CancellationToken cancellation)
    {
        // NATS.Net would wait without limit for a connection, and would keep waiting for a reply that was lost with the connection.
        using var timeLimit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeLimit.CancelAfter(timeout);
        var link = IsConnected ? Link : null;
        using var watch = Watch(() =>
        {
            if (link is null || (IsConnected && Link == link))
            {
                return;
            }

            try
            {
                timeLimit.Cancel();
            }
            catch (ObjectDisposedException)
            {
                // The request was answered meanwhile.
            }
        });
        try
        {
            var answer = await nats.RequestAsync(
                subject,
                payload,
                requestSerializer: NatsRawSerializer<ReadOnlyMemory<byte>>.Default,
                replySerializer: NatsRawSerializer<byte[]>.Default,
                replyOpts: new NatsSubOpts { Timeout = timeout, ThrowIfNoResponders = true },
                cancellationToken: timeLimit.Token);
            return answer.Data ?? [];
        }
        catch (NatsNoRespondersException)
        {
            return null;
        }
        catch (Exception exception) when (exception is NatsNoReplyException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new TimeoutException($"No answer on {subject}.", exception);
        }
    }

    public async ValueTask<IAsyncDisposable> SubscribeAsync(string subject, MessageHandler handler, CancellationToken cancellation)
    {
        var listener = new Listener(nats, subject, handler);
        await nats.AddSubAsync(listener, cancellation);
        return listener;
    }

    public IDisposable Watch(Action onChange) => new Watcher(nats, onChange);

    private sealed class Watcher : IDisposable
    {
        private readonly INatsConnection _nats;
        private readonly Action _onChange;

        public Watcher(INatsConnection nats, Action onChange)
        {
            _nats = nats;
            _onChange = onChange;
            nats.ConnectionOpened += OnChangeAsync;
            nats.ConnectionDisconnected += OnChangeAsync;
        }

        public void Dispose()
        {
            _nats.ConnectionOpened -= OnChangeAsync;
            _nats.ConnectionDisconnected -= OnChangeAsync;
        }

        private ValueTask OnChangeAsync(object? sender, NatsEventArgs args)
        {
            _onChange();
            return ValueTask.CompletedTask;
        }
    }

    /// <summary>Calls the handler directly on the reading thread, without a queue.</summary>
    private sealed class Listener(INatsConnection nats, string subject, MessageHandler handler)
        : NatsSubBase(nats, nats.SubscriptionManager, subject, queueGroup: null, opts: null), IAsyncDisposable
    {
        protected override ValueTask ReceiveInternalAsync(
            string subject, string? replyTo, ReadOnlySequence<byte>? headersBuffer, ReadOnlySequence<byte> payloadBuffer)
        {
            handler(subject, replyTo, payloadBuffer);
            return ValueTask.CompletedTask;
        }

        protected override void TryComplete()
        {
            // There is no queue to complete.
        }
    }
}
