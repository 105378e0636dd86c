namespace Bayou.Simulation.Engine;

/// <summary>
/// Event queue of a run, in order of virtual time; of two events at the same time the one that was scheduled first runs first. Everything runs on the thread
/// that calls <see cref="RunNext"/>, or on a <see cref="Fiber"/> while that thread waits for it. An event that is scheduled from another thread has escaped
/// from the simulation, and ends the run.
/// </summary>
public sealed class EventLoop : IDisposable
{
    private readonly PriorityQueue<ScheduledEvent, EventOrder> _queue = new();
    private readonly List<Fiber> _fibers = [];
    private readonly Stack<Fiber> _idleFibers = new();
    private VirtualProcess? _running;
    private Exception? _failure;
    private long _scheduled;
    private long _now;

    public EventLoop(Trace? trace = null)
    {
        Trace = trace ?? new Trace();
        Trace.Loop = this;
        RunningThread = Environment.CurrentManagedThreadId;
    }

    /// <summary>Virtual time since the run began.</summary>
    public TimeSpan Now => new(_now);

    /// <summary>Number of events so far.</summary>
    public long EventCount { get; private set; }

    /// <summary>Limit on events: a run with more is in an endless loop.</summary>
    public long MaxEventCount { get; set; } = long.MaxValue;

    public Trace Trace { get; }

    /// <summary>
    /// The runtime's thread pool, if the run has taken it over. Processes then have no synchronization context, as in the server, and what they queue becomes
    /// their events.
    /// </summary>
    public VirtualThreadPool? Pool { get; init; }

    /// <summary>Process whose code runs now; null for the code of the run itself.</summary>
    public VirtualProcess? Running => _running;

    /// <summary>Called before each event, with its process. Two runs that should be the same are compared by this.</summary>
    public Action<VirtualProcess?, Action>? Watch { get; set; }

    /// <summary>Id of the only thread that runs; all others wait.</summary>
    internal int RunningThread { get; set; }

    /// <summary>
    /// Runs <paramref name="action"/> after a delay. As part of <paramref name="process"/> it is held back while the process is paused, and dropped after its
    /// end.
    /// </summary>
    public void Schedule(TimeSpan delay, Action action, VirtualProcess? process = null)
    {
        ArgumentNullException.ThrowIfNull(action);
        ArgumentOutOfRangeException.ThrowIfLessThan(delay, TimeSpan.Zero);
        if (Environment.CurrentManagedThreadId != RunningThread)
        {
            _failure ??= new InvalidOperationException($"Work escaped to another thread and came back from there:\n{Environment.StackTrace}");
            return;
        }

        _queue.Enqueue(new ScheduledEvent(process, action), new EventOrder(_now + delay.Ticks, _scheduled++));
    }

    /// <summary>Runs the next event; false when there is none.</summary>
    public bool RunNext()
    {
        ThrowIfFailed();
        if (!_queue.TryDequeue(out var next, out var order))
        {
            return false;
        }

        _now = order.Time;
        if (EventCount++ >= MaxEventCount)
        {
            throw new InvalidOperationException($"After {MaxEventCount} events there is no end in sight.");
        }

        Watch?.Invoke(next.Process, next.Action);
        if (next.Process is null)
        {
            next.Action();
            Enter(process: null);
        }
        else
        {
            next.Process.Execute(next.Action);
        }

        ThrowIfFailed();
        return true;
    }

    /// <summary>
    /// Ends the run after the present event. An exception would not be enough: between the code that finds a fault and the loop there may be a task that is
    /// never awaited.
    /// </summary>
    public void Fail(Exception failure) => _failure ??= failure;

    /// <summary>Runs events until <paramref name="isDone"/>, at most up to a time; returns whether it is done.</summary>
    public bool RunUntil(Func<bool> isDone, TimeSpan limit)
    {
        ArgumentNullException.ThrowIfNull(isDone);
        while (!isDone())
        {
            if (!_queue.TryPeek(out _, out var order) || order.Time > limit.Ticks)
            {
                return false;
            }

            RunNext();
        }

        return true;
    }

    /// <summary>Runs all events up to a time, and advances the time to it.</summary>
    public void RunUntil(TimeSpan time)
    {
        RunUntil(static () => false, time);
        _now = Math.Max(_now, time.Ticks);
    }

    /// <summary>Ends the threads of the fibers.</summary>
    public void Dispose()
    {
        foreach (var fiber in _fibers)
        {
            fiber.Dispose();
        }
    }

    /// <summary>Gives what was queued on the pool to the process that has run so far, and returns that one. From here on another one runs.</summary>
    internal VirtualProcess? Enter(VirtualProcess? process)
    {
        var before = _running;
        while (Pool?.Take() is { } work)
        {
            if (before is not { IsAlive: false })
            {
                Schedule(before?.DrawQueueTime?.Invoke() ?? TimeSpan.Zero, work, before);
            }
        }

        _running = process;
        return before;
    }

    private void ThrowIfFailed()
    {
        if (_failure is { } failure)
        {
            throw failure;
        }
    }

    internal Fiber RentFiber()
    {
        if (!_idleFibers.TryPop(out var fiber))
        {
            _fibers.Add(fiber = new Fiber(this));
        }

        return fiber;
    }

    internal void ReturnFiber(Fiber fiber) => _idleFibers.Push(fiber);

    private readonly record struct ScheduledEvent(VirtualProcess? Process, Action Action);

    private readonly record struct EventOrder(long Time, long Number) : IComparable<EventOrder>
    {
        public int CompareTo(EventOrder other) => Time != other.Time ? Time.CompareTo(other.Time) : Number.CompareTo(other.Number);
    }
}
