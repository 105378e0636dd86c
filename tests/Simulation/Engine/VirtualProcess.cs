namespace Bayou.Simulation.Engine;

/// <summary>One run of a program: its events have their own synchronization context, wait while it is paused, and are dropped after its end.</summary>
public sealed class VirtualProcess
{
    private readonly EventLoop _loop;
    private readonly Queue<Action> _held = new();

    /// <param name="loop">Where it runs.</param>
    /// <param name="name">For the trace.</param>
    public VirtualProcess(EventLoop loop, string name)
    {
        _loop = loop;
        Name = name;
        Context = new SimulationContext(this);
    }

    public string Name { get; }

    public SimulationContext Context { get; }

    public bool IsAlive { get; private set; } = true;

    public bool IsPaused { get; private set; }

    /// <summary>Called with the exception of an event; without it the run ends.</summary>
    public Action<Exception>? Faulted { get; set; }

    /// <summary>Draws how long work waits for a thread of the <see cref="EventLoop.Pool"/>, so that it overtakes other work; null for no time.</summary>
    public Func<TimeSpan>? DrawQueueTime { get; init; }

    /// <summary>Called after every event of the process, unless the event ended it.</summary>
    public event Action? Executed;

    /// <summary>Called once when the process ends, for whatever reason.</summary>
    public event Action? Ended;

    /// <summary>Runs an action as part of this process.</summary>
    public void Schedule(TimeSpan delay, Action action) => _loop.Schedule(delay, action, this);

    public void Pause() => IsPaused = true;

    /// <summary>Continues the process: events that were held back run now, in their order.</summary>
    public void Resume()
    {
        IsPaused = false;
        while (_held.TryDequeue(out var action))
        {
            Schedule(TimeSpan.Zero, action);
        }
    }

    /// <summary>Ends the process in the middle of its work.</summary>
    public void End()
    {
        if (!IsAlive)
        {
            return;
        }

        IsAlive = false;
        _held.Clear();

        // Work that is unwound now must not go on as part of the process that has ended this one.
        var outer = _loop.Enter(this);
        Ended?.Invoke();
        _loop.Enter(outer);
    }

    /// <summary>Runs an action as an event of this process at once, unless it is paused. For an event that belongs to no process.</summary>
    public void Execute(Action action)
    {
        if (!IsAlive)
        {
            return;
        }

        if (IsPaused)
        {
            _held.Enqueue(action);
            return;
        }

        Run(action);
    }

    /// <summary>Runs an action at once, under the context of the process.</summary>
    internal void Run(Action action)
    {
        var before = SynchronizationContext.Current;
        var outer = _loop.Enter(this);
        SynchronizationContext.SetSynchronizationContext(_loop.Pool is null ? Context : null);
        try
        {
            action();
        }
        catch (PowerCutException) when (!IsAlive)
        {
            // The power was cut in the middle of the event; the process is gone.
        }
        catch (Exception e) when (Faulted is not null)
        {
            if (IsAlive)
            {
                Faulted(e);
            }
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(before);
            _loop.Enter(outer);
        }

        if (IsAlive)
        {
            Executed?.Invoke();
        }
    }
}
