using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Replication;

namespace Bayou.Grains.Consumers;

/// <summary>
/// Drives the delivery of one subscription or consumer on the leader of its channel. It wakes up for messages and deadlines, checks that this silo still
/// leads, keeps a reservation in the log ahead of what is sent, and ends with the leader's reign. A subclass decides which receiver gets a message.
/// </summary>
/// <remarks>Everything runs in the delivery's turns, which public methods queue. Between two awaits a turn is undisturbed.</remarks>
internal abstract class DeliveryPump
{
    /// <summary>A time that never comes.</summary>
    internal const long Never = long.MaxValue;

    /// <summary>How often to ask the other replicas while they do not confirm that this silo leads.</summary>
    private const long LeasePause = 50 * TimeSpan.TicksPerMillisecond;

    /// <summary>Timers cannot wait fifty days or more. Waking too early does no harm.</summary>
    private const long LongestPause = TimeSpan.TicksPerDay;

    private readonly ITimer _timer;
    private readonly long _started;
    private int _wakeQueued;
    private bool _isAskingForLease;
    private bool _isLeaseDenied;

    protected DeliveryPump(IChannelView channel, ISerialExecutor executor, TimeProvider time, Action<Exception> onFailed)
    {
        (Channel, Executor, Time, OnFailed) = (channel, executor, time, onFailed);
        _started = time.GetTimestamp();
        _timer = time.CreateTimer(_ => executor.Post(Pump), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>For how long the delivery has run on this leader.</summary>
    public TimeSpan Age => Time.GetElapsedTime(_started);

    protected IChannelView Channel { get; }

    protected ISerialExecutor Executor { get; }

    protected TimeProvider Time { get; }

    /// <summary>Reports a failure that no caller waits for.</summary>
    protected Action<Exception> OnFailed { get; }

    /// <summary>Reports progress to the log; null for a volatile consumer.</summary>
    protected ProgressReporter? Progress { get; private set; }

    protected bool IsStopped { get; private set; }

    /// <summary>Whether finished messages of a <see cref="KeyOrder"/> are on their way into the log.</summary>
    protected bool IsSettling { get; private set; }

    /// <summary>The clock of the plans, in ticks; always above zero.</summary>
    protected long Now => Age.Ticks + 1;

    /// <summary>The next deadline at which <see cref="Give"/> has work without any event, or <see cref="Never"/>.</summary>
    protected abstract long NextDue { get; }

    /// <summary>Handles the deadlines that have passed, and sends what can be sent.</summary>
    protected abstract void Give(long now);

    /// <summary>Lets go of receivers, readers and listeners. Called when the delivery stops.</summary>
    protected abstract void Release();

    /// <summary>Starts reporting a plan's progress to the log, under the number of its subscription.</summary>
    protected ProgressReporter Report(ulong number, IDeliveryProgress plan, ulong lastSent, Action<Channels.Log.Progress>? complete = null) =>
        Progress = new ProgressReporter(number, Channel, plan, lastSent, Executor, Time, Pump, OnFailed) { Complete = complete };

    /// <summary>Queues one turn of the pump, however often it is called before that runs. Any thread.</summary>
    protected void Wake()
    {
        if (Interlocked.Exchange(ref _wakeQueued, 1) == 0)
        {
            Executor.Post(OnWake);
        }
    }

    protected void Pump()
    {
        if (IsStopped)
        {
            return;
        }

        try
        {
            Give(Now);
            Progress?.ReserveIfDue();
            Progress?.NoteSent();
            Schedule();
        }
        catch (Exception exception) when (ChannelReplica.IsFault(exception))
        {
            // Also where a client's request has run the pump: the plan may be half changed, and no timer is set.
            OnFailed(exception);
        }
    }

    /// <summary>Sets the timer to the next deadline.</summary>
    protected void Schedule()
    {
        var due = IsStopped ? Never : _isLeaseDenied ? Math.Min(NextDue, Now + LeasePause) : NextDue;
        if (due < Never)
        {
            _timer.Change(TimeSpan.FromTicks(Math.Clamp(due - Now, TimeSpan.TicksPerMillisecond, LongestPause)), Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>
    /// Whether messages may be sent. Without a lease there may be another leader, and a client would get a message from both, once without the flag of a
    /// redelivery. The other replicas are asked then, and the pump runs again when they have answered.
    /// </summary>
    protected bool IsSureToLead()
    {
        if (Channel.HoldsLease)
        {
            _isLeaseDenied = false;
            return true;
        }

        if (!_isAskingForLease)
        {
            _ = AskForLeaseAsync();
        }

        return false;
    }

    /// <summary>Brings finished messages into the log if others wait for that, and then frees their keys.</summary>
    protected void SettleIfDue(KeyOrder? order)
    {
        if (order is { ShouldSettle: true } && !IsSettling)
        {
            _ = SettleAsync(order, Progress!);
        }
    }

    /// <summary>Sends and reports nothing more.</summary>
    protected void EndNow()
    {
        if (!IsStopped)
        {
            StopSending();
            Progress?.Stop();
        }
    }

    /// <summary>Stops sending; completes when all accepted acks are in the log.</summary>
    protected async Task<bool> EndInOrderAsync()
    {
        if (!IsStopped)
        {
            StopSending();
            if (Progress is { } progress)
            {
                await progress.EndAsync();
            }
        }

        return true;
    }

    private void StopSending()
    {
        IsStopped = true;
        _timer.Dispose();
        Release();
    }

    private void OnWake()
    {
        Volatile.Write(ref _wakeQueued, 0);
        Pump();
    }

    private async Task SettleAsync(KeyOrder order, ProgressReporter progress)
    {
        IsSettling = true;
        var count = order.BeginSettling();

        // A reset replaces the reporter, and the order with it.
        while (!await progress.ReportAsync() && !IsStopped && progress == Progress)
        {
            await Task.Delay(TimeSpan.FromTicks(LeasePause), Time);
        }

        IsSettling = false;
        order.Settle(count);
        Wake();
    }

    private async Task AskForLeaseAsync()
    {
        _isAskingForLease = true;
        try
        {
            await Channel.ConfirmLeadingAsync();
        }
        catch (ReplicaUnavailableException)
        {
            // The other replicas did not confirm, so there may well be another leader.
        }
        catch (Exception exception)
        {
            OnFailed(exception);
        }

        _isAskingForLease = false;
        _isLeaseDenied = !Channel.HoldsLease;
        if (_isLeaseDenied)
        {
            Schedule();
        }
        else
        {
            Pump();
        }
    }
}
