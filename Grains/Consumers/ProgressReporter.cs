using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Replication;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Brings a subscription's progress into the channel's log: what was sent and acknowledged, and how much further it may go. One
/// report is under way at a time. Runs in the subscription's turns.
/// Invariant: nothing is sent beyond <see cref="Reserved"/>, which the log has, so that the next leader knows what may have
/// been sent.
/// </summary>
internal sealed class ProgressReporter
{
    /// <summary>Acks reach the log this long after they arrive at the latest, unless something else takes them along.</summary>
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(50);

    /// <summary>The same where acks remove messages from a stream: clients look at the stream right afterwards, or publish into the room.</summary>
    private static readonly TimeSpan RemovalDelay = TimeSpan.FromMilliseconds(2);

    /// <summary>
    /// Messages that a subscription far behind may be ahead of the log. After a change of the leader at most so many messages are flagged as redelivered
    /// although they were never sent.
    /// </summary>
    private const ulong MaxStride = 16 * 1024;

    private readonly ulong _subscription;
    private readonly IChannelView _channel;
    private readonly IDeliveryProgress _plan;
    private readonly RangeSet _acknowledged = new();
    private readonly ITimer _timer;
    private readonly Action _onReserved;
    private readonly Action<Exception> _onFailed;
    private Task _underWay = Task.CompletedTask;
    private TimeSpan? _dueIn;
    private bool _isStopped;
    private ulong _reportedLastSent;

    /// <summary>Beyond what the members may get: as far as it takes not to wait for the log, which members with little in flight would at every step.</summary>
    private ulong _stride;
    private bool _isShort;
    private bool _isReserving;

    /// <summary>
    /// Begins where the log says; <paramref name="onReserved"/> is called when the subscription may go further, <paramref name="onFailed"/>
    /// when something went wrong that should not.
    /// </summary>
    public ProgressReporter(
        ulong subscription, IChannelView channel, IDeliveryProgress plan, ulong lastSent, ITurns turns, TimeProvider time, Action onReserved,
        Action<Exception> onFailed)
    {
        _subscription = subscription;
        _channel = channel;
        _plan = plan;
        _onReserved = onReserved;
        _onFailed = onFailed;
        _reportedLastSent = lastSent;
        Reserved = lastSent;
        _timer = time.CreateTimer(_ => turns.Post(OnDue), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>How far the log says that the subscription may go.</summary>
    public ulong Reserved { get; private set; }

    /// <summary>Ends when the last reservation that was asked for is in the log, or has failed.</summary>
    public Task Reserving { get; private set; } = Task.CompletedTask;

    /// <summary>How far beyond what was sent the next reservation goes.</summary>
    private ulong Reach => !_plan.HasReceivers ? 0 : Math.Max(_plan.Reach, _stride);

    public void Acknowledge(SequenceRange range)
    {
        _acknowledged.Add(range);
        Schedule(_channel.Stream is { Retention: not StreamRetention.Limits } ? RemovalDelay : Delay);
    }

    /// <summary>Something may have been sent, or sent in vain, since the last report.</summary>
    public void NoteSent()
    {
        if (_plan.LastSent > _reportedLastSent || _plan.Failed.News.Count > 0)
        {
            Schedule(Delay);
        }
    }

    /// <summary>Sees to the next reservation before this one is used up.</summary>
    public void ReserveIfDue()
    {
        if (_plan.CountTo(_channel.LastSequence) == 0)
        {
            return;
        }

        _isShort |= Reserved <= _plan.LastSent && _plan.Reach > 0;
        if (!_isReserving && Reach > 0 && _plan.CountTo(Reserved) < (Reach + 1) / 2)
        {
            if (_isShort)
            {
                (_stride, _isShort) = (Math.Min(2 * Reach, MaxStride), false);
            }

            _isReserving = true;
            Reserving = _underWay = ReportAfterAsync(_underWay, mustReserve: true);
        }
    }

    /// <summary>Brings everything into the log and reserves nothing more, for when the last member may be leaving.</summary>
    public Task FlushAsync() => _underWay = ReportAfterAsync(_underWay, mustReserve: false, isLast: true);

    /// <summary>The same, once and for all.</summary>
    public async Task EndAsync()
    {
        await FlushAsync();
        Stop();
    }

    /// <summary>Brings everything into the log now; false if it did not get there.</summary>
    public Task<bool> ReportAsync()
    {
        var report = ReportAfterAsync(_underWay, mustReserve: false);
        _underWay = report;
        return report;
    }

    public void Stop()
    {
        _isStopped = true;
        _timer.Dispose();
    }

    private void Schedule(TimeSpan delay)
    {
        if (!(_dueIn <= delay) && !_isStopped)
        {
            _dueIn = delay;
            _timer.Change(delay, Timeout.InfiniteTimeSpan);
        }
    }

    private void OnDue()
    {
        _dueIn = null;
        if (_plan.CountTo(_channel.LastSequence) == 0)
        {
            _stride = 0;
        }

        _underWay = ReportAfterAsync(_underWay, mustReserve: false);
    }

    /// <summary>Never fails, as the next one waits for it.</summary>
    private async Task<bool> ReportAfterAsync(Task previous, bool mustReserve, bool isLast = false)
    {
        await previous;
        try
        {
            var before = Reserved;
            var isReported = await TryReportAsync(mustReserve, isLast ? 0 : Reach);

            // Cleared before the callback, which may use up the reservation at once and ask for the next one.
            _isReserving &= !mustReserve;
            if (Reserved > before)
            {
                _onReserved();
            }

            return isReported;
        }
        catch (Exception exception)
        {
            _isReserving = false;
            _onFailed(exception);
            return false;
        }
    }

    /// <summary>A report that fails is made again a little later; if leadership is gone for good, the next leader redelivers.</summary>
    private async Task<bool> TryReportAsync(bool mustReserve, ulong reach)
    {
        // What an earlier leader may have sent is never forgotten before it is sent again.
        var reserved = Math.Max(_plan.Ahead(reach), _plan.MaybeSent);
        var hasNews = mustReserve || !_acknowledged.IsEmpty || _plan.Failed.News.Count > 0 || _plan.LastSent != _reportedLastSent || Reserved != reserved;
        if (_isStopped || !hasNews)
        {
            return !_isStopped;
        }

        // Between the proposal and its commit nothing goes further than both the old reservation and the new one allow.
        var reported = _reportedLastSent;
        Reserved = Math.Min(Reserved, reserved);
        var progress = new Progress { Subscription = _subscription, LastSent = _plan.LastSent, ReservedTo = reserved, Deliveries = _plan.Deliveries };
        foreach (var range in _acknowledged.Ranges)
        {
            progress.Acknowledged.Add(new Channels.Log.Range { First = range.First, Last = range.Last });
        }

        foreach (var sequence in _plan.Failed.News)
        {
            progress.Failed.Add(new FailedMessage { Sequence = sequence, Deliveries = _plan.Failed.CountOf(sequence) });
        }

        _acknowledged.Clear();
        _plan.Failed.ClearNews();
        _reportedLastSent = _plan.LastSent;
        try
        {
            await _channel.ProposeAsync(new ChannelCommand { Progress = progress });
            Reserved = reserved;
            return true;
        }
        catch (ReplicaUnavailableException)
        {
            _reportedLastSent = Math.Min(_reportedLastSent, reported);
            foreach (var range in progress.Acknowledged)
            {
                _acknowledged.Add(new SequenceRange(range.First, range.Last));
            }

            foreach (var message in progress.Failed)
            {
                _plan.Failed.Renew(message.Sequence);
            }

            Schedule(Delay);
            return false;
        }
    }
}

/// <summary>How far a reader of the channel is, as its log has to know it.</summary>
internal interface IDeliveryProgress
{
    /// <summary>Highest sequence that was given out, or passed over.</summary>
    ulong LastSent { get; }

    /// <summary>How far an earlier leader may have got.</summary>
    ulong MaybeSent { get; }

    /// <summary>How many messages behind <see cref="LastSent"/> it may get before long.</summary>
    ulong Reach { get; }

    /// <summary>Whether a receiver is there.</summary>
    bool HasReceivers { get; }

    /// <summary>Failed deliveries.</summary>
    FailedDeliveries Failed { get; }

    /// <summary>Deliveries so far, where they are counted.</summary>
    ulong Deliveries { get; }

    /// <summary>How many messages behind <see cref="LastSent"/> it gets up to this one.</summary>
    ulong CountTo(ulong sequence) => sequence > LastSent ? sequence - LastSent : 0;

    /// <summary>The sequence of the last one where it gets so many more.</summary>
    ulong Ahead(ulong count) => LastSent + count;
}
