using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Bayou.Silo;
using Bayou.Simulation.Engine;
using Bayou.Workloads.Ledgers;
using Microsoft.Extensions.Logging;

namespace Bayou.Worlds.Simulated;

/// <summary>
/// Finds the exceptions of tasks that nothing has awaited, if the program would log them as errors. The runtime reports those from finalizers, at moments that
/// no seed repeats. Once a whole world is garbage, all have been reported, so that set is the same in each run.
/// </summary>
internal sealed class UnobservedWatch : IDisposable
{
    private const string Kept = "A static field or a timer of the runtime refers to it, and hides its failed tasks.";
    private const int MaxCollections = 3;

    /// <summary>A task that fails this shortly before its process ends may have a waiter that never got its turn.</summary>
    private static readonly TimeSpan LastMoment = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentQueue<Exception> _unobserved = new();
    private readonly ConditionalWeakTable<Exception, Origin> _origins = [];
    private readonly WeakReference _loop = new(target: null);

    public UnobservedWatch()
    {
        AppDomain.CurrentDomain.FirstChanceException += OnThrown;
        TaskScheduler.UnobservedTaskException += OnUnobserved;
    }

    public void Follow(EventLoop loop) => _loop.Target = loop;

    /// <summary>Collects the world, to which the caller must have no reference left, and returns what it has lost.</summary>
    public List<Finding> Collect()
    {
        FixedRuntime.Pool.Clear();
        KestrelAbortTimer.RemoveAll();

        // A part of the world that an earlier collection has found keeps all of it until its finalizer has run, which on a busy machine is late.
        for (var round = 0; round == 0 || (round < MaxCollections && _loop.IsAlive); round++)
        {
            GC.Collect();
            GC.WaitForPendingFinalizers();
        }

        return
        [
            .. _loop.IsAlive ? [new Finding("world: is kept after its end", Kept)] : (Finding[])[],
            .. from lost in _unobserved
               let origin = _origins.TryGetValue(lost, out var found) ? found : null
               where origin is null || origin.EndedAt - origin.ThrownAt > LastMoment
               orderby origin?.ThrownAt, lost.Message
               group (lost, origin) by lost.GetType().Name into kind
               let first = kind.First()
               select new Finding($"process: leaves {kind.Key} in a task that nothing awaits", $"{first.origin?.Process}: {first.lost}")
               {
                   FoundAt = first.origin?.ThrownAt ?? TimeSpan.Zero,
                   Count = kind.Count(),
               },
        ];
    }

    public void Dispose()
    {
        AppDomain.CurrentDomain.FirstChanceException -= OnThrown;
        TaskScheduler.UnobservedTaskException -= OnUnobserved;
    }

    private void OnThrown(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        if (_loop.Target is EventLoop { Running: { } process } loop)
        {
            var origin = new Origin(process.Name, loop.Now) { EndedAt = process.IsAlive ? TimeSpan.MaxValue : loop.Now };
            process.Ended += () => origin.EndedAt = loop.Now;
            _origins.AddOrUpdate(thrown.Exception, origin);
        }
    }

    private void OnUnobserved(object? sender, UnobservedTaskExceptionEventArgs failed)
    {
        foreach (var lost in failed.Exception.Flatten().InnerExceptions.Where(static one => ServerProcess.LevelOfUnobserved(new(one)) == LogLevel.Error))
        {
            _unobserved.Enqueue(lost);
        }
    }

    /// <summary>Where and when an exception was last thrown, and when that process ended.</summary>
    private sealed record Origin(string Process, TimeSpan ThrownAt)
    {
        public TimeSpan EndedAt { get; set; }
    }
}
