namespace Bayou.Worlds.Simulated.Grains;

/// <summary>Runs the tasks of one activation in their order, so that its awaits come back to it. They go on after its end, as in Orleans.</summary>
internal sealed class ActivationScheduler(GrainNode node, IGrainContext activation) : TaskScheduler, IWorkItemScheduler
{
    private readonly Queue<Task> _tasks = new();
    private bool _isPosted;
    private bool _isRunning;

    /// <summary>The action does not get the request context of the code that queues it.</summary>
    public void QueueAction(Action action)
    {
        using var flow = ExecutionContext.SuppressFlow();
        new Task(() => Run(action), TaskCreationOptions.DenyChildAttach).Start(this);
    }

    public void QueueAction(Action<object> action, object state) => QueueAction(() => action(state));

    void IWorkItemScheduler.QueueTask(Task task) => task.Start(this);

    protected override void QueueTask(Task task)
    {
        _tasks.Enqueue(task);
        if (!_isPosted)
        {
            _isPosted = true;
            node.Post(RunTasks);
        }
    }

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => _isRunning && !taskWasPreviouslyQueued && TryExecuteTask(task);

    protected override IEnumerable<Task> GetScheduledTasks() => _tasks;

    private void Run(Action action)
    {
        try
        {
            action();
        }
        catch (Exception exception)
        {
            node.Watch(Task.FromException(exception));
        }
    }

    private void RunTasks()
    {
        // An await prefers a synchronization context to the scheduler.
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        var outer = OrleansParts.Enter(activation);
        _isRunning = true;
        for (var left = _tasks.Count; left > 0 && node.Process.IsAlive; left--)
        {
            TryExecuteTask(_tasks.Dequeue());
        }

        _isRunning = false;
        OrleansParts.Enter(outer);
        SynchronizationContext.SetSynchronizationContext(context);

        // Other threads would run meanwhile, so later tasks wait for another event.
        _isPosted = _tasks.Count > 0;
        if (_isPosted)
        {
            node.Post(RunTasks);
        }
    }
}
