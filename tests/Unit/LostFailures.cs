using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit;

/// <summary>The server logs an error for each failed task that nothing has awaited. The runtime reports such a task when it collects it.</summary>
internal static class LostFailures
{
    /// <summary>Checks that a scenario leaves no such task. It gets the exception to fail with, and must keep no reference to it.</summary>
    public static async Task AssertNoneAsync(Func<Exception, Task> scenario)
    {
        // Other tests may leave failures too.
        var (own, lost) = (UniqueName.Next("failure"), new ConcurrentQueue<string>());
        EventHandler<UnobservedTaskExceptionEventArgs> note = (_, failed) => lost.Enqueue(failed.Exception.Message);
        TaskScheduler.UnobservedTaskException += note;
        try
        {
            // Each failed task refers to the exception until its finalizer has run.
            var failure = await Task.Run(() => RunAsync(scenario, own));
            await Eventually.HoldsAsync(() =>
            {
                GC.Collect();
                GC.WaitForPendingFinalizers();
                return Task.FromResult(!failure.IsAlive);
            });
        }
        finally
        {
            TaskScheduler.UnobservedTaskException -= note;
        }

        Assert.DoesNotContain(lost, message => message.Contains($"({own})", StringComparison.Ordinal));
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static async Task<WeakReference> RunAsync(Func<Exception, Task> scenario, string message)
    {
        var failure = new IOException(message);
        var weak = new WeakReference(failure, trackResurrection: true);
        await scenario(failure);
        return weak;
    }
}
