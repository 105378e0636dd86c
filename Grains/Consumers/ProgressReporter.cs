using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Replication;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Reports a subscription's progress to the channel's log: the messages sent and acknowledged, and how far it may send. One report is under way at a time. Runs
/// in the subscription's turns. Invariant: nothing is sent beyond <see cref="Reserved"/>, which is in the log, so the next leader knows which messages may have
/// been sent.
/// </summary>
internal sealed class ProgressReporter
{
    /// <summary>Longest delay before acks are reported to the log; an earlier report takes them along.</summary>
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(50);

    /// <summary>The delay where acks remove messages from a stream: clients inspect the stream right afterwards, or publish into the freed room.</summary>
    private static readonly TimeSpan RemovalDelay = TimeSpan.FromMilliseconds(2);

    /// <summary>
    /// Limit of the stride: how many messages a subscription with a large backlog reserves ahead. After a change of leader, at most this many are flagged as
    /// redelivered although they were never sent.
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
    private ulong _reportedDeliveries;

    /// <summary>Messages reserved ahead so that sending need not wait for the log, as it would at every step for members with a small MaxInFlight.</summary>
    private ulong _stride;
    private bool _isShort;
    private bool _isReserving;

    /// <summary>
    /// Starts at the position in the log. <paramref name="onReserved"/> is called when the subscription may send further, <paramref name="onFailed"/> on an
    /// unexpected failure.
    /// </summary>
    public ProgressReporter(
        ulong subscription, IChannelView channel, IDeliveryProgress plan, ulong lastSent, ISerialExecutor executor, TimeProvider time, Action onReserved,
        Action<Exception> onFailed)
    {
        _subscription = subscription;
        _channel = channel;
        _plan = plan;
        _onReserved = onReserved;
        _onFailed = onFailed;
        (_reportedLastSent, _reportedDeliveries) = (lastSent, plan.Deliveries);
        Reserved = lastSent;
        _timer = time.CreateTimer(_ => executor.Post(OnDue), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Adds to each report what only its delivery knows.</summary>
    public Action<Progress>? Complete { get; init; }

    /// <summary>The sequence up to which the log allows the subscription to send.</summary>
    public ulong Reserved { get; private set; }

    /// <summary>Ends when the last reservation that was asked for is in the log, or has failed.</summary>
    public Task Reserving { get; private set; } = Task.CompletedTask;

    /// <summary>How many messages beyond the last sent one the next reservation covers.</summary>
    private ulong Reach => !_plan.HasReceivers ? 0 : Math.Max(_plan.Reach, _stride);

    /// <summary>A redelivery counts too: a new leader would give its number out again.</summary>
    private bool HasSent => _plan.LastSent != _reportedLastSent || _plan.Deliveries != _reportedDeliveries || _plan.Failed.News.Count > 0;

    public void Acknowledge(SequenceRange range)
    {
        _acknowledged.Add(range);
        Schedule(_channel.Stream is { Retention: not StreamRetention.Limits } ? RemovalDelay : Delay);
    }

    /// <summary>Schedules a report if messages were sent, or deliveries failed, since the last one.</summary>
    public void NoteSent()
    {
        if (HasSent)
        {
            Schedule(Delay);
        }
    }

    /// <summary>Requests the next reservation before the current one is used up.</summary>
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

    /// <summary>Reports all progress and reserves nothing further, for when the last member may be leaving.</summary>
    public Task FlushAsync()
    {
        _plan.CatchUp();
        return _underWay = ReportAfterAsync(_underWay, mustReserve: false, isLast: true);
    }

    /// <summary>Flushes, and then stops reporting for good.</summary>
    public async Task EndAsync()
    {
        await FlushAsync();
        Stop();
    }

    /// <summary>Reports all progress now; false if the report did not reach the log.</summary>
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
        _plan.CatchUp();
        if (_plan.CountTo(_channel.LastSequence) == 0)
        {
            _stride = 0;
        }

        _underWay = ReportAfterAsync(_underWay, mustReserve: false);
    }

    /// <summary>Reports once the previous report has ended. Never throws, since the next report awaits this task.</summary>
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
        // The reservation keeps covering the messages that an earlier leader may have sent, until they are sent again.
        var reserved = Math.Max(_plan.Ahead(reach), _plan.MaybeSent);
        var hasNews = mustReserve || !_acknowledged.IsEmpty || HasSent || Reserved != reserved;
        if (_isStopped || !hasNews)
        {
            return !_isStopped;
        }

        // Until the proposal is committed, the lower of the old and the new reservation applies.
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

        Complete?.Invoke(progress);
        _acknowledged.Clear();
        _plan.Failed.ClearNews();
        (_reportedLastSent, _reportedDeliveries) = (_plan.LastSent, _plan.Deliveries);
        try
        {
            await _channel.ProposeAsync(new ChannelCommand { Progress = progress });
            Reserved = reserved;
            return true;
        }
        catch (ReplicaUnavailableException)
        {
            (_reportedLastSent, _reportedDeliveries) = (Math.Min(_reportedLastSent, reported), 0);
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

/// <summary>The progress of a subscription or consumer, as it is reported to the channel's log.</summary>
internal interface IDeliveryProgress
{
    /// <summary>Highest sequence that was delivered or skipped.</summary>
    ulong LastSent { get; }

    /// <summary>Highest sequence that an earlier leader may have sent.</summary>
    ulong MaybeSent { get; }

    /// <summary>How many messages after <see cref="LastSent"/> the receivers may need soon.</summary>
    ulong Reach { get; }

    bool HasReceivers { get; }

    FailedDeliveries Failed { get; }

    /// <summary>Deliveries so far, where they are counted.</summary>
    ulong Deliveries { get; }

    /// <summary>Counts the messages to deliver after <see cref="LastSent"/>, up to a sequence.</summary>
    ulong CountTo(ulong sequence) => sequence > LastSent ? sequence - LastSent : 0;

    /// <summary>The sequence reached after delivering <c>count</c> more messages.</summary>
    ulong Ahead(ulong count) => LastSent + count;

    /// <summary>Adds to <see cref="Failed"/> what only the regular reports have to tell, and those that others wait for need not.</summary>
    void CatchUp()
    {
    }
}
