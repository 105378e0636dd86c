namespace Bayou.Storage.Postgres;

/// <summary>The threads of a store, and their waits for each other. A simulation has its own, which wait in virtual time.</summary>
internal interface IStoreThreads
{
    /// <summary>Runs work that blocks. It handles its own failures.</summary>
    void Start(string name, Action work);

    /// <summary>Blocks until a condition holds; false if the limit has passed first. Code that makes the condition true calls <see cref="Wake"/>.</summary>
    bool Wait(Func<bool> condition, TimeSpan limit);

    /// <summary>Has the waiting threads check their conditions. The caller holds no lock that a condition takes.</summary>
    void Wake();
}

/// <summary>Threads of the system.</summary>
internal sealed class StoreThreads(TimeProvider time) : IStoreThreads
{
    private readonly object _signal = new();

#pragma warning disable RS0030 // A simulation replaces this class.
    public void Start(string name, Action work) => new Thread(work.Invoke) { IsBackground = true, Name = name }.Start();
#pragma warning restore RS0030

    public bool Wait(Func<bool> condition, TimeSpan limit)
    {
        var start = time.GetTimestamp();
        lock (_signal)
        {
            while (!condition())
            {
                var left = limit == Timeout.InfiniteTimeSpan ? limit : TimeSpan.FromTicks(Math.Max(0, (limit - time.GetElapsedTime(start)).Ticks));
                if (!Monitor.Wait(_signal, left))
                {
                    return condition();
                }
            }

            return true;
        }
    }

    public void Wake()
    {
        lock (_signal)
        {
            Monitor.PulseAll(_signal);
        }
    }
}
