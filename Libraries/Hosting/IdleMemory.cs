using System.Runtime.InteropServices;
using Bayou.Gateway.Transports.Sockets;
using Bayou.Storage;
using Microsoft.Extensions.Hosting;

namespace Bayou.Hosting;

/// <summary>
/// Gives memory back to the system once the server is idle. The garbage collector runs only on allocation, so without this a server would keep the memory of
/// its busiest hour.
/// </summary>
internal sealed class IdleMemory(ReceiveBufferPool buffers, TimeProvider time, ISiloStore? store = null) : BackgroundService
{
    /// <summary>A server that allocates less in an <see cref="Interval"/> is at rest: heartbeats and a few messages a second.</summary>
    private const long RestBytes = 4 << 20;

    /// <summary>Growth of the process that is worth a collection.</summary>
    private const long GrowthBytes = 16 << 20;

    /// <summary>Growth of a busy server's heap that is worth a short pause to compact it.</summary>
    private const long SlackBytes = 8 << 20;

    /// <summary>Compacting a larger heap would pause the server for so long that other servers could suspect it dead.</summary>
    private const long MaxCompactedBytes = 96 << 20;

    private const int IntervalsPerMinute = 12;

    /// <summary>To collect a larger heap every minute would cost more than a hundredth of a processor.</summary>
    private const long MaxSweptBytes = 512 << 20;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly ProgramPages _program = new();

    /// <summary>Full collections up to the last <see cref="Sweep"/>.</summary>
    private int _collections;

    /// <summary>The smallest heap that a <see cref="Sweep"/> has found since the last one that compacted.</summary>
    private long _usualBytes = long.MaxValue;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(Interval, time);
        var (allocated, settled, steps) = (GC.GetTotalAllocatedBytes(), 0L, 0);
        for (var tick = 1L; await timer.WaitForNextTickAsync(stoppingToken); tick++)
        {
            if (tick % IntervalsPerMinute == 0)
            {
                // Messages stay cached for a minute or two. Otherwise a quiet server would go on filling its cache for hours.
                store?.AgeCache();
                buffers.Age();
                Sweep(isAtRest: steps > 0);
            }

            var before = allocated;
            allocated = GC.GetTotalAllocatedBytes();
            if (allocated - before > RestBytes)
            {
                steps = 0;
            }
            else if (steps++ == 0)
            {
                store?.ReleaseCache();
                buffers.Release();
                _program.Look();
                GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
            }
            else if (steps is 2 or 8 || (steps % IntervalsPerMinute == 8 && Environment.WorkingSet > settled + GrowthBytes))
            {
                // Compacts twice after work, since the grains and caches of finished work are released within half a minute. After that once a minute
                // at most: a few messages a second bring the program's pages back at once, and each compaction pauses them.
                _program.Release();
                TryCompact();
                TrimNativeMemory();
                settled = Environment.WorkingSet;
            }

            // Reading the mappings allocates too, which is no sign of work.
            allocated = GC.GetTotalAllocatedBytes();
        }
    }

    /// <summary>
    /// Runs a background collection, since a server with steady, modest work is never at rest, and the runtime lets dead buffers pile up for many minutes. That
    /// leaves holes, so a heap that has outgrown its usual size, as after a burst, is compacted.
    /// </summary>
    private void Sweep(bool isAtRest)
    {
        // The small heap of a server at rest says nothing about the heap that its work needs.
        var committed = GC.GetGCMemoryInfo().TotalCommittedBytes;
        _usualBytes = isAtRest ? _usualBytes : Math.Min(_usualBytes, committed);
        if (!isAtRest && committed - _usualBytes > SlackBytes && TryCompact())
        {
            _usualBytes = long.MaxValue;
        }
        else if (!isAtRest && GC.CollectionCount(GC.MaxGeneration) == _collections && GC.GetTotalMemory(forceFullCollection: false) <= MaxSweptBytes)
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
        }

        TrimNativeMemory();
        _collections = GC.CollectionCount(GC.MaxGeneration);
    }

    private static bool TryCompact()
    {
        var isSmall = GC.GetTotalMemory(forceFullCollection: false) <= MaxCompactedBytes;
        if (isSmall)
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        }

        return isSmall;
    }

    /// <summary>Returns free native memory to the system: the C library of most Linux systems keeps what the JIT compiler has freed.</summary>
    private static unsafe void TrimNativeMemory()
    {
        if (OperatingSystem.IsLinux() && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "malloc_trim", out var trim))
        {
            ((delegate* unmanaged<nuint, int>)trim)(0);
        }
    }
}
