using Bayou.Replication;

namespace Bayou.Grains.Consumers;

/// <summary>Runs the work of one subscription in turns, never two at once.</summary>
internal interface ISerialExecutor
{
    /// <summary>Queues a turn. Any thread.</summary>
    void Post(Action turn);

    /// <summary>Queues an asynchronous turn; completes or fails when the turn has ended, including its awaits. Any thread.</summary>
    Task<T> RunAsync<T>(Func<Task<T>> turn);
}

/// <summary>Runs turns on the replica scheduler. As a task scheduler, it also runs each continuation after an await as a turn.</summary>
internal sealed class SerialExecutor(IReplicaScheduler scheduler, Action<Exception> onFailed) : TaskScheduler, ISerialExecutor, IThreadPoolWorkItem
{
    /// <summary>Most turns run in a row, before other work gets the thread.</summary>
    private const int MaxRow = 64;

    private readonly Queue<Task> _tasks = new();
    private bool _isRunning;

    public override int MaximumConcurrencyLevel => 1;

    public void Post(Action turn) => _ = Task.Factory.StartNew(() => Run(turn), CancellationToken.None, TaskCreationOptions.DenyChildAttach, this);

    public Task<T> RunAsync<T>(Func<Task<T>> turn) =>
        Task.Factory.StartNew(turn, CancellationToken.None, TaskCreationOptions.DenyChildAttach, this).Unwrap();

    void IThreadPoolWorkItem.Execute()
    {
        for (var count = 0; count < MaxRow; count++)
        {
            if (!TryTake(out var task))
            {
                return;
            }

            TryExecuteTask(task);
        }

        scheduler.Schedule(this);
    }

    protected override void QueueTask(Task task)
    {
        lock (_tasks)
        {
            _tasks.Enqueue(task);
            if (_isRunning)
            {
                return;
            }

            _isRunning = true;
        }

        scheduler.Schedule(this);
    }

    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    protected override IEnumerable<Task> GetScheduledTasks()
    {
        lock (_tasks)
        {
            return _tasks.ToArray();
        }
    }

    private void Run(Action turn)
    {
        try
        {
            turn();
        }
        catch (Exception exception)
        {
            // No caller awaits a posted turn, so its failure is reported here.
            onFailed(exception);
        }
    }

    private bool TryTake(out Task task)
    {
        lock (_tasks)
        {
            _isRunning = _tasks.TryDequeue(out task!);
            return _isRunning;
        }
    }
}
