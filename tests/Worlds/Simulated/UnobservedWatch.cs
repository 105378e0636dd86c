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
    private const int MaxCollections = 30;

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
        KestrelAbortTimer.RemoveAll();

        // A part of the world that an earlier collection has found keeps all of it until its finalizer has run, which on a busy machine is late. So do the
        // work that such a finalizer queues, and the exception that it reports.
        var losses = new List<Loss>();
        for (var round = 0; round == 0 || (round < MaxCollections && _loop.IsAlive); round++)
        {
            FixedRuntime.Pool.Clear();
            GC.Collect();
            GC.WaitForPendingFinalizers();
            TakeReported(losses);
        }

        return
        [
            .. _loop.IsAlive ? [new Finding("world: is kept after its end", Kept)] : (Finding[])[],
            .. from lost in losses
               where lost.Origin is null || lost.Origin.EndedAt - lost.Origin.ThrownAt > LastMoment
               orderby lost.Origin?.ThrownAt, lost.Message
               group lost by lost.Kind into kind
               let first = kind.First()
               select new Finding($"process: leaves {kind.Key} in a task that nothing awaits", $"{first.Origin?.Process}: {first.Text}")
               {
                   FoundAt = first.Origin?.ThrownAt ?? TimeSpan.Zero,
                   Count = kind.Count(),
               },
        ];
    }

    public void Dispose()
    {
        AppDomain.CurrentDomain.FirstChanceException -= OnThrown;
        TaskScheduler.UnobservedTaskException -= OnUnobserved;
    }

    /// <summary>A method of its own, so that no variable holds an exception when it returns.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void TakeReported(List<Loss> losses)
    {
        while (_unobserved.TryDequeue(out var lost))
        {
            losses.Add(new Loss(lost.GetType().Name, lost.Message, lost.ToString(), _origins.TryGetValue(lost, out var origin) ? origin : null));
        }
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

    /// <summary>An exception without its references into the world.</summary>
    private sealed record Loss(string Kind, string Message, string Text, Origin? Origin);

    /// <summary>Where and when an exception was last thrown, and when that process ended.</summary>
    private sealed record Origin(string Process, TimeSpan ThrownAt)
    {
        public TimeSpan EndedAt { get; set; }
    }
}
