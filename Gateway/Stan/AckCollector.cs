using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Stan;

/// <summary>
/// Batches the acks that come over one connection for one subscription, or for the part of a wildcard subscription on <paramref name="channel"/>. One call is
/// under way at a time, and acks that arrive meanwhile form the next batch.
/// </summary>
internal sealed class AckCollector(
    StanConnection connection, AckInbox inbox, ChannelClient channels, Task serving, ILogger logger, ChannelName? channel = null)
{
    private readonly Lock _gate = new();
    private readonly AckRoute _route = channels.RouteTo(inbox.Subscription, channel);
    private readonly List<SequenceRange> _ranges = [];
    private readonly List<(long Batch, TaskCompletionSource Delivered)> _waiting = [];
    private bool _isSending;

    /// <summary>Number of the batch that was taken last.</summary>
    private long _lastBatch;

    /// <summary>The subscription that the acks are for.</summary>
    public SubscriptionId Subscription => inbox.Subscription;

    /// <summary>The subject on which the acks come; empty for a subscription by wildcard. On the read loop only.</summary>
    public byte[] Subject { get; set; } = [];

    /// <summary>Whether this collector is on its connection's <c>TouchedAcks</c> list. On the read loop only.</summary>
    public bool IsTouched { get; set; }

    /// <summary>Whether every added ack has reached the subscription or was given up. Any thread.</summary>
    public bool IsDelivered
    {
        get
        {
            lock (_gate)
            {
                return !_isSending && _ranges.Count == 0;
            }
        }
    }

    public void Add(ulong sequence)
    {
        bool isFirst;
        lock (_gate)
        {
            isFirst = !_isSending && _ranges.Count == 0;
            if (_ranges.Count > 0 && _ranges[^1].Last + 1 == sequence)
            {
                _ranges[^1] = _ranges[^1] with { Last = sequence };
            }
            else
            {
                _ranges.Add(new SequenceRange(sequence, sequence));
            }
        }

        if (isFirst)
        {
            connection.OnAcksChanged(this);
        }
    }

    /// <summary>Sends the collected acks. If a call is under way, they are sent when it ends.</summary>
    public void Send()
    {
        lock (_gate)
        {
            if (_isSending || _ranges.Count == 0)
            {
                return;
            }

            _isSending = true;
        }

        _ = SendAllAsync();
    }

    /// <summary>Completes when the acks added so far have reached the subscription; later acks are not waited for.</summary>
    public Task WhenDeliveredAsync()
    {
        var delivered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (!_isSending && _ranges.Count == 0)
            {
                return Task.CompletedTask;
            }

            _waiting.Add((_lastBatch + (_ranges.Count > 0 ? 1 : 0), delivered));
        }

        Send();
        return delivered.Task;
    }

    private async Task SendAllAsync()
    {
        await serving;
        while (TryTake(out var ranges))
        {
            try
            {
                await _route.SendAsync(new AckBatch(inbox.Secret, ranges));
            }
            catch (Exception exception)
            {
                // Later acks must still be sent, whatever failed. Losing acks is safe: unacknowledged messages are redelivered.
                StreamingLog.AcksLost(logger, exception, channel?.Value ?? inbox.Subscription.ToString());
            }
        }

        connection.OnAcksChanged(this);
    }

    private bool TryTake(out SequenceRange[] ranges)
    {
        lock (_gate)
        {
            // The previous batch has arrived or was given up, so its waiters are released.
            while (_waiting.Count > 0 && _waiting[0].Batch <= _lastBatch)
            {
                _waiting[0].Delivered.SetResult();
                _waiting.RemoveAt(0);
            }

            ranges = [.. _ranges];
            _ranges.Clear();
            _isSending = ranges.Length > 0;
            _lastBatch += _isSending ? 1 : 0;
            return _isSending;
        }
    }
}

/// <summary>
/// Finds the collector of the acks that one connection sends for one subscription. Gateways are not told of each subscription that ends, so a collector is
/// dropped after a while without use. No ack is lost by that: the connection keeps the collector until its acks are delivered. Acks wait until
/// <paramref name="serving"/> completes.
/// </summary>
internal sealed class AckCollectors(ChannelClient channels, Task serving, ILogger logger)
{
    /// <summary>More collectors than are used within seconds, unless a client makes up ack inboxes.</summary>
    private const int Limit = 256 * 1024;

    private readonly RecentlyUsed<(StanConnection Connection, AckInbox Inbox, ChannelName? Channel), AckCollector> _recent =
        new(channels.Time) { Limit = Limit };

    /// <summary>Finds or creates a collector. Pass a <paramref name="channel"/> for the acks of a wildcard subscription on that channel.</summary>
    public AckCollector Find(StanConnection connection, AckInbox inbox, ChannelName? channel = null) =>
        _recent.GetOrAdd((connection, inbox, channel), static (key, self) => self.Create(key.Connection, key.Inbox, key.Channel), this);

    private AckCollector Create(StanConnection connection, AckInbox inbox, ChannelName? channel) =>
        new(connection, inbox, channels, serving, logger, channel);
}
