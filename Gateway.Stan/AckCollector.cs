using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Stan;

/// <summary>
/// Gathers acks that come over one connection for one subscription, or for what one by wildcard has on <paramref name="channel"/>, and passes them on in
/// batches: one call is under way, and what arrives meanwhile forms the next.
/// </summary>
internal sealed class AckCollector(
    StanConnection connection, AckInbox inbox, ChannelClient channels, Task serving, ILogger logger, ChannelName? channel = null)
{
    private readonly Lock _gate = new();
    private readonly AckRoute _route = channels.RouteTo(inbox.Subscription, channel);
    private readonly List<SequenceRange> _ranges = [];
    private readonly List<(long Batch, TaskCompletionSource Delivered)> _waiting = [];
    private bool _isSending;

    /// <summary>The batch that was taken last.</summary>
    private long _lastBatch;

    /// <summary>The subscription that the acks are for.</summary>
    public SubscriptionId Subscription => inbox.Subscription;

    /// <summary>The subject on which the acks come; empty for a subscription by wildcard. On the read loop only.</summary>
    public byte[] Subject { get; set; } = [];

    /// <summary>Whether it is on its connection's list of what the present read touched. On the read loop only.</summary>
    public bool IsTouched { get; set; }

    /// <summary>Whether all that was added has reached the subscription, or is given up. Any thread.</summary>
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

    /// <summary>Sends what was gathered unless a call is under way, which will then do it.</summary>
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

    /// <summary>Completes when what was added so far has reached the subscription, whatever is added meanwhile.</summary>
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
                // Whatever it was, the next acks must find their way. The protocol provides for it: what is not acknowledged comes again.
                StreamingLog.AcksLost(logger, exception, channel?.Value ?? inbox.Subscription.ToString());
            }
        }

        connection.OnAcksChanged(this);
    }

    private bool TryTake(out SequenceRange[] ranges)
    {
        lock (_gate)
        {
            // The batch before has arrived, or is given up.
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
/// Finds the collector of the acks that one connection sends for one subscription. Gateways are not told of each subscription that ends, so a collector goes
/// when it was not used for a while. Nothing is lost with it: its connection knows it until all its acks are delivered. They wait until
/// <paramref name="serving"/> has ended.
/// </summary>
internal sealed class AckCollectors(ChannelClient channels, Task serving, ILogger logger)
{
    /// <summary>More collectors than are used within seconds, unless a client makes up ack inboxes.</summary>
    private const int Limit = 256 * 1024;

    private readonly RecentlyUsed<(StanConnection Connection, AckInbox Inbox, ChannelName? Channel), AckCollector> _recent =
        new(channels.Time) { Limit = Limit };

    /// <summary>With a <paramref name="channel"/> for what a subscription by wildcard has there.</summary>
    public AckCollector Find(StanConnection connection, AckInbox inbox, ChannelName? channel = null) =>
        _recent.GetOrAdd((connection, inbox, channel), static (key, self) => self.Create(key.Connection, key.Inbox, key.Channel), this);

    private AckCollector Create(StanConnection connection, AckInbox inbox, ChannelName? channel) =>
        new(connection, inbox, channels, serving, logger, channel);
}
