using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Bayou.Simulation.Engine;

/// <summary>
/// The runtime's thread pool without its threads: an <see cref="EventLoop"/> takes the queued work and runs it as events. So tasks, pipes, channels and
/// Kestrel run in a repeatable order as they are, and the server pays nothing for a seam. The runtime's own timers have a queue apart, and never fire.
/// </summary>
/// <remarks>A process has one pool and never gets it back. So it runs one simulation at a time, and nothing else that needs the pool, such as xunit.</remarks>
public sealed class VirtualThreadPool
{
    private static VirtualThreadPool? _taken;

    private readonly ConcurrentQueue<object> _queue;
    private readonly ExecutionContext _cleanContext = ExecutionContext.Capture()!;

    private VirtualThreadPool()
    {
        if (ThreadPool.ThreadCount > 1 || !ThreadPool.SetMinThreads(1, 1) || !ThreadPool.SetMaxThreads(1, 1))
        {
            throw new InvalidOperationException("The thread pool is in use already.");
        }

        var isAsleep = new Baton();
        ThreadPool.UnsafeQueueUserWorkItem(Sleep, isAsleep, preferLocal: false);
        isAsleep.Take();
        var queues = typeof(ThreadPool).GetField("s_workQueue", BindingFlags.Static | BindingFlags.NonPublic)?.GetValue(null);
        _queue = queues?.GetType().GetField("workItems", BindingFlags.Instance | BindingFlags.NonPublic)?.GetValue(queues) as ConcurrentQueue<object>
            ?? throw new NotSupportedException("This runtime keeps the queue of its thread pool in another place.");
    }

    /// <summary>Puts the pool's only thread to sleep for good.</summary>
    public static VirtualThreadPool TakeOver() => _taken ??= new VirtualThreadPool();

    /// <summary>Drops what an earlier simulation has left.</summary>
    public void Clear() => _queue.Clear();

    /// <summary>Takes the oldest piece of work; null if there is none.</summary>
    internal Action? Take() => _queue.TryDequeue(out var work) ? new Work(this, work).Run : null;

    private static void Sleep(Baton isAsleep)
    {
        isAsleep.Pass();
        Thread.Sleep(Timeout.Infinite);
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "ExecuteDirectly")]
    private static extern void Execute(Task task, Thread thread);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "set_IsThreadPoolThread")]
    private static extern void SetIsPoolThread(Thread thread, bool value);

    /// <summary>Other events are not on the pool, like the threads of sockets in the server, which hand long work over to it.</summary>
    private void Run(object work)
    {
        var thread = Thread.CurrentThread;
        SetIsPoolThread(thread, value: true);
        try
        {
            if (work is Task task)
            {
                Execute(task, thread);
            }
            else
            {
                ((IThreadPoolWorkItem)work).Execute();
            }
        }
        finally
        {
            SetIsPoolThread(thread, value: false);
            ExecutionContext.Restore(_cleanContext);
        }
    }

    private sealed class Work(VirtualThreadPool pool, object item)
    {
        public void Run() => pool.Run(item);

        public override string ToString() => item.GetType().ToString();
    }
}
